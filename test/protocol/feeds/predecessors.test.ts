/** The formats and rules by which a new reader learns what was delivered to its name. */

import t from 'tap'
import { decodeFeedMessage, encodeFeedMessage } from '../../../protocol/feeds/feeds.ts'
import { admitMessage } from '../../../protocol/feeds/message-authorization.ts'
import { PositionAge } from '../../../protocol/feeds/position-age.ts'
import { decodePosition, encodePosition } from '../../../protocol/feeds/saved-state.ts'

const origin = '07'.repeat(8)
const epoch = '01'.repeat(8)
const HISTORY = [{ epoch, first: 1, last: 9 }]
const BEGINNING = { boot: 'a', uptime: 1_000 }
const HANDLED = {
  type: 'handled',
  name: 'v',
  origin,
  isWriter: true,
  keepers: ['k'],
  branchPositions: [{ epochRanges: HISTORY, ranges: [{ first: 1, last: 3 }], passed: [] }],
}

function bytesOf(hex: string): Uint8Array {
  return new Uint8Array(Buffer.from(hex.replaceAll(' ', ''), 'hex'))
}

function batch(first: number, ms: number, isExact = true) {
  return { epoch, epochFirst: 1, first, age: { ms, isExact } }
}

t.test('a query and its answer have the bytes of the grammar (feeds.md 10.2)', async (t) => {
  const hello = { type: 'hello', isReader: false, isKeeper: false, partBytesMax: 1 }
  for (const [message, hex] of [
    [hello, '01 08 01'],
    [{ type: 'query', name: 'v', origin }, `06 0176 ${origin}`],
    [HANDLED, `07 0176 ${origin} 01 01016b 01 01${epoch}0008 010002 00`],
  ]) {
    t.same(encodeFeedMessage(message), bytesOf(hex))
    t.same(decodeFeedMessage(bytesOf(hex)), message)
  }
})

t.test('an answer counts only from the writer or a keeper (feeds.md 10.3)', async (t) => {
  const counts = (right: string, isWriter: boolean, isForeign = false): boolean => {
    const sender = { allows: (it: string) => it === right, isForeign: () => isForeign }
    return admitMessage(sender, { ...HANDLED, isWriter }) !== undefined
  }
  t.ok(counts('append', true))
  t.ok(counts('keep', false))
  t.notOk(counts('append', false))
  t.notOk(counts('append', true, true))
  t.notOk(counts('none', true))
})

t.test('the age of a position comes last in its file (feeds.md 10.1)', async (t) => {
  const age = { boot: 'a', uptime: 5, ageMs: 3, marks: [[origin, HISTORY[0]]] }
  const parts = [{ name: 'v', skipped: [], origins: [] }]
  const position = { parts, start: undefined, isForgotten: false, age }
  const bytes = bytesOf(`01 01760000 00 00 10 0161 05 03 01 ${origin} 01${epoch}0008`)
  t.same(encodePosition(position), bytes)
  t.same(decodePosition(bytes), position)
})

t.test('an entry is new if it is certainly younger than the position', async (t) => {
  const saved = new PositionAge(BEGINNING).savedAt(3_000)
  const isNew = (boot: string, ms: number, isExact = true): boolean => {
    const age = new PositionAge({ boot, uptime: 5_000 }, saved)
    return age.markIfNew(origin, HISTORY, batch(1, ms, isExact), 5_000)
  }
  t.same([isNew('a', 3_999), isNew('a', 4_000)], [true, false])
  t.same([isNew('b', 6_999), isNew('b', 7_000)], [true, false], 'after a reboot')
  t.notOk(isNew('a', 0, false))
})

t.test('an entry of unknown age is new if it follows a new one in its history', async (t) => {
  const before = new PositionAge(BEGINNING)
  before.markIfNew(origin, HISTORY, batch(5, 0), 2_000)
  const age = new PositionAge({ boot: 'b', uptime: 0 }, before.savedAt(2_000))
  const branch = [
    { epoch, first: 1, last: 4 },
    { epoch: origin, first: 5, last: 9 },
  ]
  t.notOk(age.markIfNew(origin, HISTORY, batch(4, 0, false), 0))
  t.notOk(age.markIfNew(origin, branch, batch(6, 0, false), 0))
  t.ok(age.markIfNew(origin, HISTORY, batch(6, 0, false), 0))
})
