/** A map with a limit. */

import t from 'tap'
import { RecentMap } from '../../../protocol/base/recent-map.ts'

t.test('a full map forgets the entry that was set longest ago', async (t) => {
  const map = new RecentMap(2).set('a', 1).set('b', 2).set('a', 3).set('c', 4)
  t.same(Object.fromEntries(map), { a: 3, c: 4 })
})

t.test('a map without room keeps nothing', async (t) => {
  t.equal(new RecentMap(0).set('a', 1).size, 0)
})
