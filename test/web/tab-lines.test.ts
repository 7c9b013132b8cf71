/** The lines for a tab, and the memory of all tabs. */

import t from 'tap'
import { TabLines } from '../../web/server/tabs/tab-send-queue.ts'

t.test('lines wait while the stream is full, and confirmed ones are not written', async (t) => {
  const lines = new TabLines('a', { bytes: 0 })
  const numbers = []
  let room = 1
  const write = (event) => numbers.push(JSON.parse(event.slice('data:'.length)).number)
  lines.listen({ write, isFull: () => numbers.length >= room }, 0)
  for (let count = 0; count < 4; count++) lines.add({})
  lines.confirm(2)
  room = 9
  lines.flush()
  t.same(numbers, [1, 3, 4])
})

t.test('tabs share a limit, and confirmed lines leave it', async (t) => {
  const total = { bytes: 0 }
  const lines = new TabLines('a', total)
  lines.add({ text: 'x'.repeat(100_000) })
  t.same([lines.isBehind, lines.hasMemoryFor(16e6)], [false, true])
  total.bytes += 260e6
  t.same([lines.isBehind, lines.hasMemoryFor(16e6), lines.hasMemoryFor(1_000)], [true, false, true])
  lines.confirm(Number.POSITIVE_INFINITY)
  t.equal(total.bytes, 260e6)
})
