/** `lyre deploy` and `lyre status` with a project file, and simulated machines. */

import t from 'tap'
import { errorWithOutput } from '../../../../src/fleet/common/output-tail.ts'
import { begin, FAN, POSIX } from '../../../support/project-site.ts'

t.test('a deploy needs no flag, and --back neither builds nor compares', POSIX, async (t) => {
  const { site, describe, command } = await begin(t)
  t.has(await command('deploy'), { code: 0 })
  t.has(await command('deploy', 'two'), { code: 0 })
  t.same([...site.texts(), site.read('a', '.env')], ['two', 'two', undefined])
  t.match(await command('status'), { code: 0, text: /All machines have the settings/ })

  describe({ build: 'exit 1', machines: { a: FAN, b: { programs: ['pump'] } } })
  t.has(await command('deploy --back'), { code: 0 })
  t.same(site.texts(), ['one', 'one'])
})

t.test('a failed deploy prints the crash once, and names the way back', POSIX, async (t) => {
  const { site, command } = await begin(t, (name) => ({
    trial() {
      if (site.read(name) === `not ${name}`)
        throw errorWithOutput('fan has ended', ' and said ', 'Error: no fan\n    at /fan.js:1:1')
    },
  }))
  await command('deploy')
  t.notMatch((await command('deploy', 'not a')).errors, /different versions|--back/)

  const { code, text, errors } = await command('deploy', 'not b')
  t.equal(code, 1)
  t.equal(`${text}${errors}`.match(/no fan/g).length, 1)
  t.match(errors, '\n  b printed:\n    Error: no fan\n    at /fan.js:1\n')
  t.match(errors, /different versions: the new one stays on a\.\n.* deploy --back --project/)
  t.match((await command('deploy --json', 'not b')).text, /"event":"error".*no fan \| at/)

  t.has(await command('deploy --back'), { code: 0 })
  t.same(site.texts(), ['one', 'one'])
})

t.test('a deploy fails if a loop begins to fail, and --back mends it', POSIX, async (t) => {
  const { site, command } = await begin(t)
  void site.nodes.b.every(1_000, () => {
    if (site.read('b') === 'typo') throw new Error('fann is not defined')
  })
  t.has(await command('deploy'), { code: 0 })
  t.match(await command('deploy --probation 10s', 'typo'), {
    code: 1,
    errors: /but b: .*fann is not defined.* deploy --back/s,
  })
  t.has(await command('deploy --back'), { code: 0 })
})

t.test('a deploy sends no local data, and a machine keeps what it has', POSIX, async (t) => {
  const { site, describe, command } = await begin(t)
  describe({ data: ['db', 'a.db'], exclude: ['!db'] })
  t.has(await command('deploy'), { code: 0, errors: '' })
  describe({ data: ['db', 'a.db'] })
  for (const line of ['deploy', 'deploy --back']) {
    t.has(await command(line, 'two'), { code: 0, errors: '' })
    t.same([site.read('a', 'db/log'), site.read('a', 'a.db')], ['one', undefined])
  }
})

t.test(
  'each difference stops a script, unless it sends only code that can run',
  POSIX,
  async (t) => {
    const { site, describe, command } = await begin(t)
    describe({ machines: { a: FAN, b: { programs: ['fan', 'pump'] } } })
    const lacking = /b lacks the program pump.*pull.* install b --project/s
    t.match(await command('deploy'), { code: 2, errors: lacking })
    t.match(await command('deploy --code-only'), { code: 2, errors: lacking })
    t.match(await command('status'), { code: 1, text: lacking })
    t.same(site.tried, [])

    describe({ machines: { a: { ...FAN, env: { BED: 'north' } } } })
    const differing = /a lacks the variable BED.*b runs app .* is not in lyre.jsonc/s
    t.match(await command('deploy --yes'), {
      code: 2,
      errors: /variable BED.*--apply.*--code-only/,
    })
    t.same(site.tried, [])
    t.match(await command('deploy --code-only'), {
      code: 0,
      errors: /b runs app .* is not in lyre.jsonc.*a lacks the variable BED.*still fails/s,
    })
    t.match(await command('status'), { code: 1, text: differing })
  },
)

t.test('a machine that is off is named, and holds up no other', POSIX, async (t) => {
  const { site, command } = await begin(t)
  site.off('b')
  await site.simulation.run(60_000)
  const startedAt = site.simulation.now
  t.match(await command('deploy'), { code: 1, errors: /all machines except b/ })
  t.same(site.tried, ['a one'])
  t.ok(site.simulation.now - startedAt < 30_000)
  t.match(await command('status'), { code: 1, text: /b is missing \(fan\)/ })

  site.off('a')
  t.match(await command('deploy'), { code: 1, errors: /no machine of lyre.jsonc is here/ })
})

t.test('an updater that announces no settings gets the version', POSIX, async (t) => {
  const { site, describe, command } = await begin(t)
  await site.on('old', { packages: ['app'] })
  describe({ machines: { a: FAN, b: FAN, old: FAN } })
  t.match(await command('deploy'), { code: 0, errors: /old has unknown settings/ })
  t.equal(site.read('old'), 'one')
})

t.test(
  'a machine that has missed settings keeps its code, except in a rollback',
  POSIX,
  async (t) => {
    const { site, describe, command, boot, project } = await begin(t)
    await command('deploy')
    for (const name of ['a', 'b']) site.off(name)
    describe({ env: { LIMIT: '55' } })
    await boot('a')
    await command('deploy', 'two')
    await command('deploy', 'three')

    await boot('b', project)
    await site.simulation.run(60_000)
    t.same(site.texts(), ['three', 'one'])
    t.match(await command('status'), {
      code: 1,
      text: /run lyre deploy.*variable LIMIT.*sent by .*run different code/s,
    })

    t.has(await command('deploy --back'), { code: 0 })
    t.same(site.texts(), ['two', 'two'])
  },
)

t.test('a rollback names the settings that have changed since its version', POSIX, async (t) => {
  const { site, describe, command, boot } = await begin(t)
  await command('deploy')
  site.off('a')
  describe({ machines: { a: { ...FAN, env: { LIMIT: '55' } }, b: FAN } })
  await boot('a')
  await site.simulation.run(60_000)
  await command('deploy', 'two')
  t.match(await command('deploy --back'), {
    code: 0,
    errors: /since that version.*a still sets LIMIT/,
  })
})

t.test('the same files again do not use up the way back', POSIX, async (t) => {
  const { site, command } = await begin(t)
  await command('deploy')
  await command('deploy', 'two')
  await command('deploy --name colleague', 'two')
  await command('deploy --back')
  t.same(site.texts(), ['one', 'one'])
})

t.test("one machine's settings restart no other (facts.md 4.3)", POSIX, async (t) => {
  const { site, describe, command, boot } = await begin(t)
  await command('deploy', 'one', 1)
  site.off('a')
  describe({ machines: { a: { ...FAN, env: { LIMIT: '55' } }, b: FAN, c: FAN } })
  await boot('a')
  await boot('c')
  await site.simulation.run(60_000)
  t.has(await command('deploy', 'one', 1), { code: 0 })
  t.same(site.tried.toSorted(), ['a one', 'b one', 'c one'])
})
