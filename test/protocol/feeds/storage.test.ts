/** The formats and decisions of the store of a feed. */

import t from 'tap'
import { utf8, Writer } from '../../../protocol/base/bytes.ts'
import {
  crc32,
  decodeState,
  encodeState,
  recordsIn,
  writeRecord,
} from '../../../protocol/base/checksummed-records.ts'
import { batchFrom, epochRangeOf } from '../../../protocol/feeds/batch.ts'
import { ageAt, timeOffsetOf } from '../../../protocol/feeds/entry-ages.ts'
import { EPOCH_RANGES_MAX, extendEpochRanges } from '../../../protocol/feeds/epoch-ranges.ts'
import {
  coarsen,
  countOf,
  intersect,
  rangeAt,
  subtract,
  unite,
} from '../../../protocol/feeds/ranges.ts'
import { chooseVictim, LOGS_MAX, segmentBytesOf } from '../../../protocol/feeds/retention.ts'
import {
  bytesOfBatch,
  decodeBody,
  encodeBody,
  epochRangesAfter,
  isAfter,
  isNext,
  splitBatch,
} from '../../../protocol/feeds/segment.ts'
import {
  folderNameOf,
  journalFileOf,
  parseSegmentFile,
  segmentFileOf,
  versionOf,
  witnessFileOf,
} from '../../../protocol/feeds/storage.ts'

const [A, B, C] = ['a', 'b', 'c'].map((digit) => digit.repeat(16))
const ranges = (...pairs) => pairs.map(([first, last]) => ({ first, last }))
const hex = (...parts) => Uint8Array.from(Buffer.from(parts.join('').replaceAll(' ', ''), 'hex'))
const u64 = (number) => number.toString(16).padStart(16, '0')
const SOURCE = { origin: C, writer: 'pi', stamp: { boot: A, uptime: 7, time: 9 } }
const PLAIN = { value: utf8('x'), isJson: false, to: undefined, expiresMs: undefined }
const BATCH = {
  epoch: B,
  epochFirst: 4,
  parent: A,
  first: 5,
  entries: [{ value: utf8('1'), isJson: true, to: 'v', expiresMs: 3 }, PLAIN],
  writtenAt: 6,
  age: { ms: 8, isExact: true },
}

t.test('ranges behave as sets of numbers', async (t) => {
  const set = unite(ranges([8, 9], [1, 3], [2, 2], [4, 4], [7, 6], [12, 12]))
  t.same(set, ranges([1, 4], [8, 9], [12, 12]))
  t.same(subtract(set, ranges([2, 2], [4, 8], [12, 13])), ranges([1, 1], [3, 3], [9, 9]))
  t.same(intersect(set, ranges([3, 8])), ranges([3, 4], [8, 8]))
  t.same([countOf(set), rangeAt(set, 9), rangeAt(set, 5)], [7, set[1], undefined])
  t.same([coarsen(set, 3), coarsen(set, 2)], [set, ranges([1, 9], [12, 12])])
})

t.test('marks get sparser with their distance from the tip (storage.md 3.2)', async (t) => {
  let epochRanges = []
  for (let first = 1; first < 10_000; first += 2) {
    for (const last of [first, first + 1])
      epochRanges = extendEpochRanges(epochRanges, { epoch: u64(first), first, last })
  }
  t.same(
    [epochRanges.length, epochRanges[0].last, epochRanges.at(-32).first],
    [EPOCH_RANGES_MAX, 2, 10_001 - 64],
  )
  const isClose = ({ first }, index) =>
    first - 1 - epochRanges[index].last < (10_000 - epochRanges[index].last) / 3
  t.ok(epochRanges.slice(1).every(isClose))
})

t.test('names say what a file is (storage.md 1.1 and 1.2)', async (t) => {
  t.equal(folderNameOf('a'), 'a-af63dc4c8601ec8c')
  t.match(folderNameOf('Barn/é:1'), /^barn_1-/)
  for (const [isOwn, kind] of [
    [true, 'own'],
    [false, 'copy'],
  ]) {
    const name = { isOwn, id: A, first: 12 }
    const file = `${kind}-${A}-0000000000000012.v1`
    t.same([segmentFileOf(name), parseSegmentFile(file)], [file, name])
  }
  t.equal(parseSegmentFile(journalFileOf('clock', 3)), undefined)
  t.same(['clock-1.v1', 'x.v12', '.DS_Store'].map(versionOf), [1, 12, 0])
})

t.test('a record counts only where it was written (storage.md 2.1)', async (t) => {
  t.equal(crc32(utf8('123456789')), 0xcbf43926)
  const checksum = crc32(utf8('f@3x')).toString(16).padStart(8, '0')
  const record = hex('f54c7972 00000001', checksum, '78')
  t.same(writeRecord(new Writer(), 'f', 3, utf8('x')).finish(), record)
  const bytes = Uint8Array.of(0xf5, 0, ...record, ...record, ...record.slice(0, -1))
  t.same([...recordsIn('f', 1, bytes)], [{ offset: 3, end: 16, body: utf8('x') }])
  t.same([...recordsIn('g', 1, bytes)], [])
})

t.test('headers and batches have the bytes of the grammar (storage.md 3.1)', async (t) => {
  const source = [C, '02 7069', A, u64(7), u64(9)].join('')
  const numbers = [B, u64(4), u64(5), u64(6), u64(8)].join('')
  const first = { ...BATCH, parent: undefined, entries: [PLAIN], age: { ms: 8, isExact: false } }
  const vectors = [
    [
      { since: 2, epochRanges: [{ epoch: B, first: 1, last: 3 }] },
      hex('01', source, u64(2), B, u64(1), u64(3)),
    ],
    [
      { batch: BATCH },
      hex('02', source, '03', A, numbers, '07 0176', u64(3), '00000001 31 00 00000001 78'),
    ],
    [{ batch: first }, hex('02', source, '00', numbers, '00 00000001 78')],
  ]
  for (const [content, bytes] of vectors) {
    t.same(encodeBody({ ...SOURCE, ...content }), bytes)
    t.same(decodeBody(bytes), { ...SOURCE, ...content })
    t.equal(decodeBody(bytes.slice(0, -1)), undefined)
  }
  t.equal(decodeBody(hex('03', source)), undefined)
  const longest = encodeBody({ ...SOURCE, writer: 'w'.repeat(255), batch: BATCH })
  t.equal(bytesOfBatch(BATCH), writeRecord(new Writer(), 'f', 0, longest).size)
})

t.test('a state is read only if it is whole (storage.md 6.1)', async (t) => {
  const bytes = encodeState('f', 5, utf8('x'))
  t.same(decodeState('f', Uint8Array.of(...bytes, 0, 0)), { count: 5, state: utf8('x') })
  const short = writeRecord(new Writer(), 'f', 0, utf8('x')).finish()
  for (const torn of [bytes.slice(0, 5), bytes.slice(0, -1), short])
    t.equal(decodeState('f', torn), undefined)
})

t.test('a batch is divided between its entries', async (t) => {
  t.same(splitBatch(BATCH, 22), [BATCH])
  t.same(splitBatch(BATCH, 0), [{ ...BATCH, entries: [BATCH.entries[0]] }, batchFrom(BATCH, 6)])
  t.equal(batchFrom(BATCH, 5), BATCH)
})

t.test('a batch follows only a tip of its own history (storage.md 4.1)', async (t) => {
  const opening = { ...BATCH, first: 4 }
  const check = (batch, epoch, first, last) =>
    [isNext, isAfter].map((is) => is(batch, { epoch, first, last })).join()
  t.equal(check(BATCH, B, 4, 4), 'true,true')
  t.equal(check(opening, A, 1, 3), 'true,true')
  t.equal(check(opening, C, 1, 2), 'false,true', 'after a hole')
  t.equal(check(opening, C, 1, 3), 'false,false', 'another parent')
  t.equal(check(BATCH, A, 1, 4), 'false,false', 'a branch')
  t.equal(check(BATCH, B, 3, 4), 'false,false', 'another beginning')
  t.equal(check(BATCH, B, 4, 5), 'false,false', 'a repeat')
})

t.test('a batch after a hole tells where its parent ended', async (t) => {
  const own = epochRangeOf(BATCH)
  const after = (epoch, last) => epochRangesAfter(BATCH, { epoch, first: 1, last })
  t.same([epochRangesAfter(BATCH, undefined), after(A, 3)], [[own], [own]])
  t.same(after(A, 2), [{ epoch: A, first: 1, last: 3 }, own])
  t.same(after(C, 1), [{ epoch: A, first: 3, last: 3 }, own])
})

t.test('only known durations add to an age (storage.md 5.1 and 5.2)', async (t) => {
  const stamp = { boot: A, uptime: 100, time: 500 }
  const ageIn = (boot, uptime, ms = 7) => {
    const time =
      uptime + 10 + timeOffsetOf([{ boot: C, uptime: 1, time: 1 }, stamp], { boot, uptime })
    return ageAt({ age: { ms, isExact: true }, stamp }, { boot, uptime: uptime + 10, time })
  }
  t.same(ageIn(A, 300), { ms: 217, isExact: true })
  t.same(ageIn(B, 300), { ms: 17, isExact: false })
  t.same(ageIn(A, 50), { ms: 17, isExact: false }, 'after a return to a snapshot')
  t.equal(ageIn(A, 300, Number.MAX_SAFE_INTEGER).ms, Number.MAX_SAFE_INTEGER)
})

t.test(
  'retention takes from the largest, and ends the quietest (storage.md 7.1 and 7.2)',
  async (t) => {
    const log = (blocks, changedAt, isOwn = false) => ({
      isOwn,
      isEmpty: false,
      charge: blocks * 4_096,
      changedAt,
    })
    const own = log(4, 0, true)
    const isRead = ({ changedAt }) => changedAt === 7
    const permits = { mayShrink: () => true, mayEnd: (it) => it !== own, isRead }
    const choose = (copies, blocks) => chooseVictim([own, ...copies], blocks * 4_096, permits)
    t.equal(choose([log(3, 1)], 7), undefined)
    t.same(choose([log(3, 1)], 6), { log: own, isWhole: false })
    t.same(choose([log(2, 1), log(3, 2)], 8), { log: log(3, 2), isWhole: false })
    const many = Array.from({ length: LOGS_MAX }, (_, index) => log(1, LOGS_MAX - index))
    for (const blocks of [10, 10_000])
      t.same(choose(many, blocks), { log: log(1, 7), isWhole: true })
    t.same(choose([log(1, 2), log(1, 1)], 3), { log: log(1, 1), isWhole: true })
    const sizes = [1, 65_536, 2 ** 30].map((bytesMax) => segmentBytesOf(bytesMax, 1))
    t.same([...sizes, segmentBytesOf(2 ** 26, 64)], [4_096, 8_192, 2 ** 20, 2 ** 18])
  },
)

t.test('the witness of a journal has a name of its own (storage.md 6.2)', async (t) => {
  t.equal(witnessFileOf('position'), 'has-position.v1')
})
