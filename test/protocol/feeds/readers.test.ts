/** The position of a folder, the readers that a holder knows, and the states of a store. */

import t from 'tap'
import { outcomeOf } from '../../../protocol/feeds/acks.ts'
import { SavedIds } from '../../../protocol/feeds/archived-id-set.ts'
import { admit, ExpectedReaders, NO_ORIGIN } from '../../../protocol/feeds/expected-readers.ts'
import { finishedIn, handledIn } from '../../../protocol/feeds/history-comparison.ts'
import {
  decodeLimits,
  decodeTips,
  encodeLimits,
  encodeTips,
} from '../../../protocol/feeds/limits-and-tips-codec.ts'
import { rangeAt } from '../../../protocol/feeds/ranges.ts'
import { isSurelyPassed, Position } from '../../../protocol/feeds/read-position.ts'
import { Bookmark } from '../../../protocol/feeds/reader-bookmark.ts'
import { matchesReader, readerKeyOf } from '../../../protocol/feeds/reader-ids.ts'
import { progressIn, unreachedOf } from '../../../protocol/feeds/reader-progress.ts'
import {
  bytesOnFullDisk,
  chooseVictim,
  defaultBytesFor,
  grownSegmentBytesOf,
} from '../../../protocol/feeds/retention.ts'
import { decodePosition, encodePosition } from '../../../protocol/feeds/saved-state.ts'

const [origin, epoch, A, B] = ['9', '1', 'a', 'b'].map((digit) => digit.repeat(16))
const hex = (text) => new Uint8Array(Buffer.from(text.replaceAll(' ', ''), 'hex'))
const range = (first, last) => ({ first, last })
const epochRanges = [{ epoch, first: 1, last: 9_000 }]
const open = (position) => position.open(origin, epochRanges, epochRanges[0])
const ack = (folder, last, more = {}) => ({
  reader: readerKeyOf('pi', folder),
  name: 'pi',
  origin,
  branchPositions: [{ epochRanges, ranges: [range(1, last)], passed: [] }],
  ...more,
})

t.test(
  'a new name goes on, unless entries for it were skipped (feeds.md 4.6, feeds.md 4.9)',
  async (t) => {
    const first = new Bookmark()
    t.equal(first.saved, undefined)
    open(first.use('valve'))(range(1, 5), false)
    for (const to of ['fan', 'lamp', 'fan']) first.handleSkip(to)
    first.use('renamed')
    first.start = { boot: 'b', uptime: 7 }
    first.isForgotten = true
    const bookmark = new Bookmark(decodePosition(encodePosition(first.saved)))
    t.same(bookmark.saved, first.saved)
    const finishedAs = (name) =>
      finishedIn(bookmark.use(name).branchPositionsOf(origin), epochRanges)
    t.same(['renamed', 'valve', 'fan'].map(finishedAs), [[range(1, 5)], [range(1, 5)], []])
    bookmark.rewind(1, A)
    bookmark.rewind(3)
    t.same(finishedIn(bookmark.formerBranchPositionsOf(origin), epochRanges), [range(1, 2)])
    t.equal(bookmark.skippedOwnCount, 2)
    bookmark.use('valve')
    for (let at = 0; at < 70; at++) bookmark.handleSkip(`${at}`)
    t.same(finishedAs('any'), [], 'too many names were skipped')
    t.equal(bookmark.skippedOwnCount, 1)
  },
)

t.test('a saved position without counts has skipped one entry for each name', async (t) => {
  // The reader 'r' has skipped entries for 'a' and 'b'.
  const bytes = Uint8Array.of(1, 1, 0x72, 1, 0, 0, 2, 1, 0x61, 1, 0x62)
  const countsOf = (...tail) => decodePosition(Uint8Array.of(...bytes, ...tail)).parts[0].skipped
  t.same(Object.fromEntries(countsOf(0)), { a: 1, b: 1 })
  t.same(Object.fromEntries(countsOf(8, 3, 5)), { a: 3, b: 5 })
})

t.test('a position tells handled entries from a thousand passed ones (feeds.md 4.7)', async (t) => {
  const position = new Position()
  for (let at = 1; at <= 4_000; at++) open(position)(range(at, at), at % 2 === 1)
  open(position)(range(3_000, 4_000), true)
  const branchPositions = position.branchPositionsOf(origin)
  const handled = handledIn(branchPositions, epochRanges)
  const verdictOf = (at) =>
    rangeAt(handled, at)
      ? 'handled'
      : branchPositions.some((it) => isSurelyPassed(it, at))
        ? 'passed'
        : '?'
  t.same([2, 2_000, 2_001, 3_999, 4_000].map(verdictOf), [
    '?',
    'handled',
    'passed',
    'passed',
    'handled',
  ])
  t.equal(branchPositions.length, 17)
})

t.test('an entry is read when all expected readers have finished it (feeds.md 7.6)', async (t) => {
  const readOf = (...acks) => new ExpectedReaders(acks).readOf({ origin, epochRanges })
  t.same(readOf(), [])
  t.same(readOf(ack(A, 5), ack(B, 3)), [range(1, 3)])
  t.same(readOf(ack(A, 5), ack(B, 3, { origin: A })), [])
  for (const other of [
    ack(undefined, 1),
    ack(B, 1, { isForgotten: true }),
    ack(B, 1, { isTransient: true }),
  ]) {
    t.same(readOf(ack(A, 5), other), [range(1, 5)])
  }
  t.ok(new ExpectedReaders([ack(undefined, 1)]).has('pi'))
  t.same(
    ['pi', 'AAAAAA', 'aa'].map((word) => matchesReader(ack(A, 1), word)),
    [true, true, false],
  )
})

t.test('a segment is delivered unless its readers have only jumped over it', async (t) => {
  const readerWith = (last, passed) =>
    progressIn(
      { branchPositions: [{ epochRanges, ranges: [range(1, last)], passed }] },
      epochRanges,
    )
  const unreachedWith = (...readers) => unreachedOf([range(1, 9)], readers)
  t.same(unreachedWith(), [range(1, 9)])
  t.same(unreachedWith(readerWith(20, [range(3, 4)])), [])
  t.same(unreachedWith(readerWith(2, []), readerWith(20, [range(1, 15)])), [range(3, 9)])
})

t.test('a reader that has gone on is not forgotten (feeds.md 7.7)', async (t) => {
  const forgotten = ack(A, 5, { isForgotten: true })
  const counts = (known) => admit(forgotten, true, known).length
  t.same([undefined, ack(A, 5), ack(A, 6), forgotten].map(counts), [1, 1, 0, 0])
  t.same(
    [5, 6].map((last) => admit(ack(A, last), true, forgotten)[0][1]),
    [true, false],
  )
})

t.test('a holder keeps what a reader takes back (feeds.md 7.8)', async (t) => {
  t.equal(admit(ack(A, 6), false, ack(A, 5)).length, 1)
  t.same(admit(ack(A, 2), false, ack(A, 5)), [
    [ack('0'.repeat(16), 5, { isForgotten: true }), true],
    [ack(A, 2), false],
  ])
})

t.test(
  'limits and tips have a version (storage.md 8.1, storage.md 9.1, storage.md 9.2)',
  async (t) => {
    const limits = { bytesMax: 65_536, keepMs: 0, keepsUnread: true, fullBytes: 5 }
    const tip = {
      id: A,
      origin,
      writer: 'w',
      since: 1,
      first: 2,
      epochRanges: [{ epoch, ...range(1, 9) }],
    }
    const tips = { own: [tip], copies: [{ id: B, last: 7 }] }
    const samples = [
      hex('01 01 808004 00 05'),
      hex(`01 01 ${A} ${origin} 0177 01 02 01 ${epoch} 0008 01 ${B} 07`),
    ]
    t.same([encodeLimits(limits), encodeTips(tips)], samples)
    t.same([decodeLimits(samples[0]), decodeTips(samples[1])], [limits, tips])
    t.throws(() => decodeLimits(hex('02')), { rule: 'feeds.md 8.1' })
  },
)

t.test('sizes follow what a store has (storage.md 7.4, storage.md 8.2)', async (t) => {
  const MIB = 2 ** 20
  t.same(
    [0, 64.5, 80, 900].map((size) => defaultBytesFor(size * MIB) / MIB),
    [64, 64, 128, 1_024],
  )
  t.same([0, MIB].map(grownSegmentBytesOf), [65_536, MIB / 3])
  t.same([bytesOnFullDisk(8 * MIB, 1), bytesOnFullDisk(9, 1)], [7 * MIB, 65_536])
})

t.test(
  'a forgotten reader decides only if it is alone, and a joined range nothing (feeds.md 7.3)',
  async (t) => {
    const withPassed = (passed, more) => ({
      ...ack(A, 0, more),
      branchPositions: [{ epochRanges, ranges: [range(1, 999)], passed }],
    })
    const joined = Array.from({ length: 64 }, (_, at) => range(2 * at + 2, 2 * at + 2))
    const cases = [
      [withPassed([range(2, 2)]), ack(B, 1, { isForgotten: true })],
      [withPassed([range(2, 2)], { isForgotten: true })],
      [withPassed(joined)],
    ]
    t.same(
      cases.map((acks) => outcomeOf(acks, epochRanges, 2)),
      ['passed', 'passed', 'unknown'],
    )
  },
)

t.test(
  'retention leaves a log that has to stay, also over the limit (storage.md 7.3)',
  async (t) => {
    const own = { isOwn: true, isEmpty: false, charge: 99_000, changedAt: 0 }
    const never = () => false
    t.equal(
      chooseVictim([own], 65_536, { mayShrink: never, mayEnd: never, isRead: never }),
      undefined,
    )
  },
)

t.test('a reader is expected from its announcement on (feeds.md 7.11)', async (t) => {
  const announcement = ack(A, 0, { origin: NO_ORIGIN, branchPositions: [] })
  const readWith = (...more) =>
    new ExpectedReaders([announcement, ...more]).readOf({ origin, epochRanges })
  t.same(readWith(ack(B, 9)), [])
  t.same(readWith(ack(B, 9), ack(A, 5)), [range(1, 5)])
  t.same(readWith(ack(B, 9), ack(A, 5, { isForgotten: true })), [range(1, 9)])
})

t.test('the ids of a deleted file count as saved only when they are added again', async (t) => {
  for (const blockRanges of [1, 100]) {
    const ids = new SavedIds(blockRanges)
    for (const number of [1, 2, 2, 3]) ids.add(A, number, number)
    ids.add(B, 1, 1)
    for (const upTo of [2, 1]) ids.handleDeleted(upTo)
    ids.add(A, 1, 2)
    ids.add(A, 2, 4)
    t.same([ids.has(B, 1), ...[1, 2, 3].map((it) => ids.has(A, it))], [false, false, true, true])
  }
})
