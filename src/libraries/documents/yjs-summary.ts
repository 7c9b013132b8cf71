// A summary of a Yjs document: its size as a big-endian double, and a checksum of 32 bits. The size
// counts each insertion and each deletion, so it only grows. A state vector would miss deletions,
// and grows with each author.

import { type Doc, snapshot } from 'yjs'

const SUMMARY_BYTES = 12
const CHECKSUM_OFFSET = 8

export function summarize(doc: Doc): Uint8Array {
  const { size, checksum } = measure(doc)
  const view = new DataView(new ArrayBuffer(SUMMARY_BYTES))
  view.setFloat64(0, size)
  view.setInt32(CHECKSUM_OFFSET, checksum)
  return new Uint8Array(view.buffer)
}

/**
 * Whether a peer's summary shows changes that `doc` lacks. If the peer's document is smaller, its
 * changes are detected only after it has caught up.
 */
export function isAhead(summary: Uint8Array, doc: Doc): boolean {
  if (summary.length < SUMMARY_BYTES) return false
  const view = new DataView(summary.buffer, summary.byteOffset, SUMMARY_BYTES)
  const { size, checksum } = measure(doc)
  const theirs = view.getFloat64(0)
  return theirs === size ? view.getInt32(CHECKSUM_OFFSET) !== checksum : theirs > size
}

function measure(doc: Doc): { size: number; checksum: number } {
  const { sv: inserted, ds: deleted } = snapshot(doc)
  let size = 0
  let checksum = 0
  for (const [client, count] of inserted) {
    let hash = mix(mix(0, client), count)
    size += count
    for (const { clock, len } of deleted.clients.get(client) ?? []) {
      hash = mix(mix(hash, clock), len)
      size += len
    }
    // XOR, because the order of the clients differs between copies of a document.
    checksum ^= hash
  }
  return { size, checksum }
}

/** A step of FNV-1a, with a whole number in place of a byte. */
function mix(hash: number, value: number): number {
  return Math.imul(hash ^ value, 0x0100_0193)
}
