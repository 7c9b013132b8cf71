/**
 * The times of recovery in tools/bench/README.md. With LYRE_RUNS, each way gets each kind of
 * outage for an hour, too.
 */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'
import { createNodes, interrupt, meet, OUTAGES, type Outage, type Way } from './outages.ts'

/**
 * Seconds: after an outage, after a switch that comes late, and after a late link between two
 * groups.
 */
const LIMITS: Readonly<Record<Way, readonly [number, number, number]>> = {
  beacons: [3, 2, 2],
  scan: [8, 25, 120],
  'seed addresses': [5, 5, 5],
  'gossip, one hub': [8, 8, 8],
  'gossip, two hubs': [8, 8, 8],
  'multicast DNS': [6, 6, 6],
}

for (const [row, [way, [usual, lateSwitch, lateLink]]] of Object.entries(LIMITS).entries()) {
  t.test(`six nodes meet again soon after an outage: ${way}`, async (t) => {
    for (const [column, outage] of (Object.keys(OUTAGES) as Outage[]).entries()) {
      const limit = { 'late switch': lateSwitch, 'late link': lateLink }[outage as string] ?? usual
      const hasHour = process.env.LYRE_RUNS !== undefined || (row + column) % 3 === 0
      for (const [seed, seconds] of (hasHour ? [40, 300, 3_600] : [40, 300]).entries()) {
        await using simulation = new Simulation({ seed, fidelity: 'message' })
        const nodes = createNodes(simulation, way as Way, 6)
        await interrupt(simulation, nodes, { outage, ms: 1_000 * seconds })
        const ms = await meet(simulation, nodes)
        t.ok(ms <= 1_000 * limit, `${outage}, ${seconds} s: ${ms} ms`)
      }
    }
  })
}

t.test('multicast DNS needs few packets, when idle and after an outage (mdns.md 8)', async (t) => {
  await using simulation = new Simulation({ seed: 1, fidelity: 'message' })
  const nodes = createNodes(simulation, 'multicast DNS', 30)
  const countFor = async (ms: number) => {
    const before = simulation.statistics.datagrams
    await simulation.run(ms)
    return simulation.statistics.datagrams - before
  }
  await interrupt(simulation, nodes, { outage: 'network', ms: 40_000 })
  const burst = await countFor(30_000)
  t.ok(burst <= 6 * nodes.length, `${burst} packets after the outage`)
  const idle = (await countFor(300_000)) / 300
  t.ok(idle <= 0.5 + nodes.length / 40, `${idle} packets a second`)
})
