/** The indexes that keep the work and the memory of a feed in proportion. */

import t from 'tap'
import { Acks, decidedIn } from '../../../protocol/feeds/acks.ts'
import { SavedIds } from '../../../protocol/feeds/archived-id-set.ts'
import { WaitIndex } from '../../../protocol/feeds/wait-index.ts'

const name = (id) => id.toString(16).padStart(16, '0')
const range = (first, last) => ({ first, last })
const epochRanges = [{ epoch: name(1), first: 1, last: 9 }]
const ack = (reader, last, passed = []) => ({
  reader,
  name: reader,
  origin: name(9),
  branchPositions: [{ epochRanges, ranges: [range(1, last)], passed }],
})

t.test('a change finds only the waits that it decides', async (t) => {
  const awaited = new WaitIndex()
  for (const number of [1, 2, 3, 2 ** 40]) awaited.add(number, `a${number}`)
  awaited.add(2, 'b')
  t.same(awaited.handleDecided([range(2, 2)]), ['a2', 'b'])
  t.same(awaited.handleDecided([range(2, 4)]), ['a3'])
  t.same(awaited.handleDecided([range(2, 2 ** 41)]), [`a${2 ** 40}`])
  for (const number of [1, 2, 3, 4, 2 ** 40]) awaited.delete(number, `a${number}`)
  t.same([awaited.all, awaited.isEmpty], [['b'], false])
})

t.test('an entry is decided if one reader has handled it, or all have passed it', async (t) => {
  const acks = [ack('a', 6, [range(2, 5)]), ack('b', 3, [range(2, 3)])]
  t.same(decidedIn(acks, epochRanges), [range(1, 3), range(6, 6)])
  t.same(decidedIn([], epochRanges), [])
})

t.test('receipts tell whose have changed, while somebody watches', async (t) => {
  const acks = new Acks()
  const names = []
  acks.put(ack('a', 2), false)
  acks.watch((it) => names.push(it.name))
  acks.put(ack('a', 1), true)
  acks.put(ack('b', 1), true)
  t.same(names, ['b'])
})

t.test('saved ids are found in each block, and the oldest are forgotten', async (t) => {
  const ids = new SavedIds(4)
  const added = ['2-5', '2-6', '2-9', '2-1', '2-2', '1-7', '3-4', '3-1']
  for (const id of added) ids.add(name(Number(id[0])), Number(id[2]), 1)
  const all = Array.from({ length: 50 }, (_, index) => [Math.floor(index / 10), index % 10])
  const found = () => all.filter(([epoch, number]) => ids.has(name(epoch), number))
  t.same(
    found().map((id) => id.join('-')),
    added.sort(),
  )
  for (let epoch = 10; epoch < 10 + 64 * 4; epoch++) ids.add(name(epoch), 1, 1)
  t.same(found(), [
    [3, 1],
    [3, 4],
  ])
})
