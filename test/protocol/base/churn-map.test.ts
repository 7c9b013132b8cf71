/** A map for values that live only briefly. */

import t from 'tap'
import { ChurnMap } from '../../../protocol/base/churn-map.ts'

t.test('a churn map keeps its values in their order, until they are deleted', async (t) => {
  const map = new ChurnMap()
  for (const key of ['a', 'b', 'c']) map.set(key, key.toUpperCase())
  for (const key of ['b', 'unknown']) map.delete(key)
  t.strictSame([...map.values()], ['A', 'C'])
  t.strictSame([map.size, map.get('a'), map.get('b'), map.has('b')], [2, 'A', undefined, false])
})
