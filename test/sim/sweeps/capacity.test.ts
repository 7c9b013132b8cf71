/** The search for the count that reaches a share of the airtime. */

import t from 'tap'
import { CapacitySearch } from '../../../sim/sweeps/capacity.ts'

async function search(load: (count: number) => number) {
  const tried: number[] = []
  const search = new CapacitySearch(async (count) => {
    tried.push(count)
    return Math.min(1, load(count))
  })
  return { counts: [await search.find(0.5), await search.find(0.8)], tried }
}

t.test('it finds both counts within 2 %, in a few runs, however the load grows', async (t) => {
  const loads: ((count: number) => number)[] = [
    (count) => 0.01 + 0.003 * count,
    (count) => 0.01 + count ** 2 / 9_000,
    (count) => 0.45 + 0.0007 * count,
    (count) => 0.13 * count,
    (count) => (count < 37 ? 0.1 : 1),
    (count) => 0.008 * count + 0.005 * (count % 3),
  ]
  for (const load of loads) {
    const { counts, tried } = await search(load)
    for (const [index, share] of [0.5, 0.8].entries()) {
      let exact = 1
      while (load(exact) < share) exact++
      t.ok(Math.abs(counts[index] / exact - 1) <= 0.02, `${load}: ${counts[index]} for ${exact}`)
    }
    t.ok(tried.length <= 14 && new Set(tried).size === tried.length, `runs with ${tried}`)
  }
})

t.test('few runs are on full air, also if the air jams all of a sudden', async (t) => {
  const load = (count: number) => (count < 111 ? 0.01 + 0.0017 * count + count ** 2 / 29_000 : 1)
  const { counts, tried } = await search(load)
  t.ok(Math.abs(counts[1] - 111) <= 2, `${counts}`)
  t.ok(tried.length <= 9, `runs with ${tried}`)
})

t.test('one copy may fill the air, and a thousand may not', async (t) => {
  t.same(await search(() => 1), { counts: [1, 1], tried: [1] })
  t.same((await search(() => 0.1)).counts, [undefined, undefined])
})
