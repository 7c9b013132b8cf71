/** The padding of segments, and how opening tells a torn write over it from damage. */

import t from 'tap'
import { Writer } from '../../../protocol/base/bytes.ts'
import { FRAME_BYTES, recordsIn, writeRecord } from '../../../protocol/base/checksummed-records.ts'
import { isPadding, paddingAt, unpaddedSizeOf } from '../../../protocol/feeds/padding.ts'
import { decodeBody } from '../../../protocol/feeds/segment.ts'

const FILE = 'segment'

/** Adds records that end at these offsets, and then padding. */
function segmentOf(ends: number[], writer = new Writer()): Uint8Array {
  for (const end of ends) {
    writeRecord(writer, FILE, writer.size, new Uint8Array(end - writer.size - FRAME_BYTES).fill(2))
  }
  return writer.bytes(paddingAt(FILE, writer.size)).finish()
}

function sizeOf(bytes: Uint8Array): number {
  const records = [...recordsIn(FILE, 0, bytes)].filter((record) => !isPadding(record))
  return unpaddedSizeOf(FILE, bytes, records)
}

t.test('padding fills its block, and readers skip it (storage.md 11.1)', async (t) => {
  const offsets = [100, 505, 4_083, 4_084, 4_096, 4_097]
  t.same(
    offsets.map((offset) => paddingAt(FILE, offset).length),
    [3_996, 0, 13, 0, 0, 4_095],
  )
  const [record] = recordsIn(FILE, 100, paddingAt(FILE, 100))
  t.same([record.end, decodeBody(record.body)], [4_096, undefined])
})

t.test('each mix of old and new sectors ends at a whole record (storage.md 11.2)', async (t) => {
  const wrong = []
  // These ends put the border of a sector at each place in the frame of the padding.
  for (let end = 2_545; end <= 2_560; end++) {
    const before = segmentOf([end])
    if (before.length === end) continue
    const ends = [end, end + 200, end + 700, end + 900]
    const after = segmentOf(ends)

    for (let lost = 0; lost < 16; lost++) {
      const torn = after.slice()
      for (const [bit, start] of [2_048, 2_560, 3_072, 3_584].entries()) {
        if (lost & (1 << bit)) torn.set(before.subarray(start, start + 512), start)
      }
      const isWhole = (size: number) =>
        Buffer.compare(torn.subarray(0, size), after.subarray(0, size)) === 0
      if (sizeOf(torn) !== ends.findLast(isWhole)) wrong.push({ end, lost })
    }
  }
  t.same(wrong, [])
})

t.test('a damaged last record is not taken for a torn write (storage.md 11.3)', async (t) => {
  for (const byte of [0, 0xff]) {
    for (const end of [520, 1_024, 4_096]) {
      t.equal(sizeOf(segmentOf([508, 700]).fill(byte, 512, end)), 4_096)
    }
  }
})

t.test('records stay if they follow damage, or padding that a release has left', async (t) => {
  t.equal(sizeOf(segmentOf([100, 200, 300]).fill(0, 150, 160)), 300)
  const extended = segmentOf([4_200, 4_300], new Writer().bytes(segmentOf([100])))
  t.equal(sizeOf(extended), 4_300)
  t.equal(sizeOf(extended.fill(0, 4_000, 4_150)), 4_300)
})
