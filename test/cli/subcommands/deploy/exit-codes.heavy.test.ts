/** The exit codes of `lyre status` and `lyre deploy` with a project file, in each situation. */

import t from 'tap'
import { begin, FAN, POSIX } from '../../../support/project-site.ts'

/** They run in this order, and each deploy brings other code. */
const COMMANDS = ['status', 'deploy --probation 10s', 'deploy --code-only', 'deploy --back']

const fail = () => {
  throw new Error('no probe')
}

/** Starts a node on the machine `b`, or on a machine of its own. */
async function startNode({ simulation, networkKey }, name) {
  const machine = name.startsWith('b/') ? 'b' : undefined
  const lyre = simulation.createLyre({ name, networkKey }, { machine })
  await lyre.start()
  return lyre
}

const SITUATIONS = {
  'all is well': [() => {}, [0, 0, 0, 0]],
  'a machine is off': [({ site }) => site.off('b'), [1, 1, 1, 1]],
  'a variable differs': [({ describe }) => describe({ env: { BED: '1' } }), [1, 2, 0, 0]],
  'a program is missing': [
    ({ describe }) => describe({ machines: { a: FAN, b: { programs: ['fan', 'pump'] } } }),
    [1, 2, 2, 2],
  ],
  'a machine is not in the file': [
    ({ describe }) => describe({ machines: { a: FAN } }),
    [0, 0, 0, 0],
  ],
  'a loop failed before': [
    async ({ site }) => void (await startNode(site, 'b/fan')).every(1_000, fail),
    [1, 0, 0, 0],
  ],
  'a loop fails with the new version': [
    async ({ site }) =>
      void (await startNode(site, 'b/fan')).every(
        1_000,
        () => site.read('b') === COMMANDS[1] && fail(),
      ),
    [0, 1, 0, 0],
  ],
  'a stranger begins to fail': [
    async ({ site }) =>
      void (await startNode(site, 'stranger')).every(
        1_000,
        () => site.read('b') !== 'one' && fail(),
      ),
    [0, 0, 0, 0],
  ],
  'code is changed by hand': [
    ({ site }) => site.nodes.b.report('update-replaced', 'it was changed by hand'),
    [1, 1, 1, 1],
  ],
}

for (const [situation, [arrange, wanted]] of Object.entries(SITUATIONS)) {
  t.test(`if ${situation}, the exit codes are ${wanted}`, POSIX, async (t) => {
    const setup = await begin(t)
    await setup.command('deploy')
    await arrange(setup)
    await setup.site.simulation.run(60_000)

    const results = []
    for (const line of COMMANDS) results.push(await setup.command(line, line))
    t.same(
      results.map(({ code }) => code),
      wanted,
      { results },
    )
  })
}
