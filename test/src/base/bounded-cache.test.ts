/** A map that cannot grow without end. */

import t from 'tap'
import { BoundedCache } from '../../../src/base/bounded-cache.ts'

t.test('entries that are not set again are forgotten', async (t) => {
  const recent = new BoundedCache<string, number>(3)
  for (const key of 'abc') recent.set(key, 1)
  t.notOk(recent.hasForgotten)
  for (const key of 'ade') recent.set(key, 2)
  recent.delete('d')
  t.strictSame(
    [...'abcde'].map((key) => recent.get(key)),
    [2, undefined, undefined, undefined, 2],
  )
  t.ok(recent.hasForgotten)
})
