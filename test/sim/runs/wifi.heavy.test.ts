/** The WiFi of a workload's run. */

import t from 'tap'
import { describePlan, planRun, readRepro, run } from '../../../sim/runs/run.ts'
import { readWifi, wifiLine } from '../../../sim/sweeps/wifi-flag.ts'

t.test('a swarm draws a WiFi for some small runs, unless the options decide', async (t) => {
  const countOf = (options) =>
    Array.from({ length: 100 }, (_, seed) => planRun({ seed, ...options })).filter(
      ({ wifi }) => wifi !== undefined,
    ).length
  t.ok(countOf({}) > 10 && countOf({}) < 40)
  t.same(
    [{ wifi: 'none' }, { faults: 'crash' }, { nodes: 21 }, { workload: 'flood' }].map(countOf),
    [0, 0, 0, 0],
  )
  t.equal(countOf({ wifi: 'g', faults: 'none' }), 100)
})

t.test('a saved plan repeats its WiFi, and a plan without one has cables', async (t) => {
  const plan = planRun({ seed: 1, nodes: 3, ms: 10_000, faults: 'none', wifi: 'g' })
  const { digest, airtime } = await run(plan)
  t.match(await run(readRepro(JSON.parse(JSON.stringify(plan)))), { digest, airtime })
  t.ok(describePlan(plan).includes('wifi.standard=g'))
  const wired = await run(readRepro({ ...plan, wifi: undefined }))
  t.not(wired.digest, digest)
  t.equal(wired.airtime, undefined)
  t.throws(() => readRepro({ ...plan, wifi: { dtimMs: 0 } }), { message: /wifi.dtimMs has to be/ })
})

t.test('the text of --wifi has the standard, and the settings that are not defaults', async (t) => {
  for (const line of ['none', 'n', 'g,basicRateMbps=5.5,broadcastLoss=1e-7,isolation=true']) {
    t.equal(wifiLine(readWifi(line)), line)
  }
  t.match(readWifi('n, isolation'), { isolation: true })
  t.throws(() => readWifi('n,dtimMs=long'), { message: /dtimMs has to be a number .* not long/ })
  t.throws(() => readWifi('n,dtimMs='), { message: /dtimMs has to be a number/ })
})
