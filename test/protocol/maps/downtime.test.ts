/** The time that a holder was off. */

import t from 'tap'
import { addDowntime, downtimeOf, leftMsOf } from '../../../protocol/maps/downtime.ts'
import { encodeBatch, ParsedMapFile } from '../../../protocol/maps/file-format.ts'
import { Copy, entryOf, hash } from './copies.ts'

const WRITTEN_AT = Date.UTC(2027, 0, 1)
const READING = { bootId: 'a'.repeat(32), uptimeMs: 1, now: 2, wall: 1_000 }

function cardWith(downtimes, head = {}) {
  const card = entryOf('card', 1, { writtenAt: WRITTEN_AT, expiresMs: 100, ...head })
  for (const ms of downtimes) addDowntime(card, ms)
  return card
}

t.test(
  'the downtime is what the wall clock has advanced over a reboot (maps.md 8.4)',
  async (t) => {
    const rebooted = { ...READING, bootId: 'b'.repeat(32), wall: 5_000 }
    t.equal(downtimeOf(READING, rebooted), 4_000)
    t.equal(downtimeOf(READING, { ...rebooted, wall: 0 }), 0)
    t.equal(downtimeOf(READING, { ...READING, wall: 5_000 }), undefined)
    t.equal(downtimeOf({ ...READING, wall: undefined }, rebooted), undefined)
    t.equal(downtimeOf(undefined, rebooted), undefined)
    t.equal(downtimeOf(READING, { ...rebooted, wall: WRITTEN_AT }), 0, 'a clock leaves 1970')
  },
)

t.test('only a value that expires adds up its downtimes (maps.md 8.4)', async (t) => {
  const heads = [{}, { expiresMs: 0 }]
  t.strictSame(
    heads.map((head) => cardWith([20, 0, 30], head).downtimeMs),
    [50, undefined],
  )
})

t.test('a downtime counts only when the wall clock agrees (maps.md 8.5)', async (t) => {
  t.equal(leftMsOf(cardWith([]), 10, WRITTEN_AT + 500), 90)
  t.equal(leftMsOf(cardWith([60]), 10, WRITTEN_AT + 500), 30)
  t.equal(leftMsOf(cardWith([900]), 10, WRITTEN_AT + 20), 80)
  t.equal(leftMsOf(cardWith([900]), 10, 0), 90)
})

t.test('a table expires an entry at the earlier time that it is given', async (t) => {
  const { table } = new Copy()
  const card = cardWith([])
  table.restore(card, 0)
  table.endAt(card, 10)
  t.same([table.pollTimeout(), table.handleTimeout(10)], [10, true])
})

t.test('a file keeps the wall clock and the downtimes (maps.md 8.4)', async (t) => {
  const log = new ParsedMapFile(hash, 'f', encodeBatch('f', 0, READING, [cardWith([60])]))
  while (log.advance());
  t.same([log.reading, log.entries[0].downtimeMs], [READING, 60])
})
