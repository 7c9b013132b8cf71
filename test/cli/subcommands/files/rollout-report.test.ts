import t from 'tap'
import { RolloutReport } from '../../../../cli/subcommands/files/rollout-report.ts'
import { createSite } from '../../../support/deploy.ts'

t.test('a deploy warns of missing nodes and failing loops on a machine that passed', async (t) => {
  const site = await createSite(['a', 'b'])
  const { simulation } = site
  t.teardown(() => simulation.stop())
  const startOn = async (host, name) => {
    const { machine } = simulation.node(site.nodes[host])
    const lyre = simulation.createLyre({ name, networkKey: site.networkKey }, { machine })
    await lyre.start()
    return lyre
  }
  const programs = [await startOn('a', 'a/app'), await startOn('b', undefined)]
  const lyre = await site.node('observer')
  await simulation.run(5_000)
  const warnings = []
  const warn = (text) => warnings.push(text)
  const report = new RolloutReport({ lyre, network: simulation, print() {}, printJson() {}, warn })
  const rollout = await site.deploy('one', { onRollout: (next) => report.update(next) })
  for (const program of programs) await simulation.runUntil(program.stop())
  const returned = await startOn('b', undefined)
  await simulation.run(5_000)
  report.end(rollout, true)
  t.match(warnings, { length: 1, 0: /^a\/app has not come back .* --back$/ })

  void returned.every(1_000, () => Promise.reject(new Error('no pump')))
  await simulation.run(10_000)
  report.end(rollout, true)
  t.match(warnings.at(-1), /no pump \[round-failed\]$/)
})
