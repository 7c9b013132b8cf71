// Frees the buffers behind large batches, which would cause full garbage collections. The values
// of entries are views, also of caches and of a peer's frames, so only marked buffers are freed.

import { CAN_FREE, freeBuffer } from '../base/free-buffer.ts'
import type { Batch } from './batch.ts'

/** Smaller buffers are not worth the bookkeeping. */
const MARKED_BYTES_MIN = 16_384

const marked = new WeakSet<ArrayBufferLike>()

/** Marks a new buffer whose entries go to a single user, so that freeBatches() may free it. */
export function markFreeable(bytes: Uint8Array): Uint8Array {
  if (CAN_FREE && bytes.length >= MARKED_BYTES_MIN) marked.add(bytes.buffer)
  return bytes
}

/** Frees the marked buffers behind the batches of one answer. Their values become empty. */
export function freeBatches(batches: readonly Batch[]): void {
  if (!CAN_FREE) return
  for (const { entries } of batches) {
    const buffer = entries[0]?.value.buffer
    if (buffer !== undefined && marked.delete(buffer)) freeBuffer(new Uint8Array(buffer))
  }
}

/** Frees the result of a Writer after it was copied. Its buffer can be larger than it. */
export function freeEncoded(bytes: Uint8Array): void {
  if (CAN_FREE && bytes.length >= MARKED_BYTES_MIN) freeBuffer(new Uint8Array(bytes.buffer))
}
