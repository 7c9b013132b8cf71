import t from 'tap'
import { RolloutReport } from '../../../../cli/subcommands/deploy/rollout-report.ts'
import { createSite } from '../../../support/deploy.ts'
import { wholeList } from '../../../support/list-patterns.ts'

async function observe(site) {
  const { simulation } = site
  const lyre = await site.node('observer')
  await simulation.run(5_000)
  const warnings = []
  const warn = (text) => warnings.push(text)
  const report = new RolloutReport({ lyre, network: simulation, print() {}, printJson() {}, warn })
  await simulation.run(1_000)
  return { report, warnings }
}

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
  const { report, warnings } = await observe(site)
  const rollout = await site.deploy('one', { onRollout: (next) => report.update(next) })
  for (const program of programs) await simulation.runUntil(program.stop())
  const returned = await startOn('b', undefined)
  await simulation.run(5_000)
  report.end(rollout, true)
  t.match(warnings, { length: 1, 0: /^a\/app has not come back .* --back$/ })

  void returned.every(1_000, () => Promise.reject(new Error('no pump')))
  await simulation.run(10_000)
  report.end(rollout, true)
  t.match(warnings.at(-1), /no pump \(a round .*\) \[round-failed\]$/)
})

t.test('a deploy names each machine that peers miss once, unless it took part', async (t) => {
  const site = await createSite(['a'])
  const { simulation, networkKey } = site
  t.teardown(() => simulation.stop())
  for (const name of ['a/app', 'b', 'b/app']) {
    const lyre = simulation.createLyre({ name, networkKey })
    await simulation.runUntil(lyre.start())
    await simulation.run(3_000)
    simulation.crash(lyre)
  }
  await simulation.run(45_000)
  const { report, warnings } = await observe(site)
  report.warnOfAbsent(await site.deploy('one'))
  t.match(warnings, { length: 1, 0: /^b is missing, .*--expect$/ })
})

t.test('a failed deploy says if a program was down before', async (t) => {
  const site = await createSite(['a'])
  t.teardown(() => site.simulation.stop())
  const warningsOf = async (version: string): Promise<string[]> => {
    const { report, warnings } = await observe(site)
    const onRollout = (next) => report.update(next)
    const result = await site.deploy(version, { onRollout, probationMs: 30_000 })
    report.end(result.rollout ?? result, result.rollout === undefined)
    return warnings
  }
  t.same(await warningsOf('dies'), [])
  site.nodes.a.report('monitor-failed', 'app.service does not keep running')
  t.match(await warningsOf('dies too'), wholeList([/^a program on a was already down/]))
  t.same(await warningsOf('mended'), [])
})
