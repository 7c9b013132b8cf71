/** Many nodes that start at once on one access point, as after a power cut. */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'

t.test('fifty nodes on 802.11g meet within 20 s, and none exits (harmony.md 7.12)', async (t) => {
  const simulation = new Simulation({ seed: 1, wifi: 'g' })
  const lyres = Array.from({ length: 50 }, () => simulation.createLyre())
  const counts = {}
  simulation.react((_, { type }) => {
    counts[type] = (counts[type] ?? 0) + 1
  })
  for (const lyre of lyres) await lyre.start()
  await simulation.run(20_000)
  t.same(counts, { enter: 50 * 49 })
})
