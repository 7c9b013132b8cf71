import t from 'tap'
import { andMore, listFirst, withMore } from '../../../protocol/base/short-lists.ts'

t.test('a shortened list says how many items it leaves out', async (t) => {
  t.equal(listFirst(['a', 'b', 'c'], 2), 'a, b and 1 more')
  t.equal(andMore(2, '; '), '; and 2 more')
  t.same(withMore(['a'], 2), ['a', 'and 2 more'])
})

t.test('a list that fits gets no count', async (t) => {
  for (const countMax of [2, 3]) t.equal(listFirst(['a', 'b'], countMax), 'a, b')
  t.same(withMore(['a'], 0), ['a'])
})
