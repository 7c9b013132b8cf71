// Copies what a handler returns or yields, because its author cannot know when that is sent.
// Spec: calls.md 3.14.

import { sampleOf } from '../base/frame-samples.ts'
import type { Frames } from '../zre/zre.ts'
import { bytesOf, type EncodedValue, SMALL_CALL_BYTES } from './calls.ts'

const CHANGED = 'its buffer has changed while too many answers waited: return a copy'

/** Copies the binary parts of a message. Its first frame is Lyre's own. */
export function withCopiedBytes(content: Frames): Frames {
  return content.length === 1 ? content : content.map((frame, at) => (at > 0 ? copy(frame) : frame))
}

interface HeldResult {
  readonly value: EncodedValue | undefined
  /** The size of its copy. 0 if its bytes are still those of the handler. */
  readonly bytes: number
  readonly sample: number
}

/**
 * The results that wait for slow callers. Their copies are limited, because a thousand calls may
 * all return the same picture. Of further results, only short JSON is kept, and bytes are checked
 * for changes.
 */
export class HeldResults<Call> {
  readonly #results = new Map<Call, HeldResult>()
  #freeBytes: number

  constructor(bytesMax: number) {
    this.#freeBytes = bytesMax
  }

  /** @returns false if the result is too large, and has to be encoded again later. */
  hold(call: Call, { text, frames }: EncodedValue): boolean {
    const hasRoom = this.#freeBytes > 0
    const bytes = hasRoom ? text.length + bytesOf(frames) : 0
    const isKept = hasRoom || text.length <= SMALL_CALL_BYTES
    const value = isKept ? { text, frames: hasRoom ? frames.map(copy) : frames } : undefined
    this.#results.set(call, { value, bytes, sample: sampleOf(frames) })
    this.#freeBytes -= bytes
    return isKept
  }

  /**
   * @param encode encodes the result as it is now.
   * @throws TypeError if its bytes have changed.
   */
  get(call: Call, encode: () => EncodedValue): EncodedValue {
    const { value = encode(), bytes, sample } = this.#results.get(call) as HeldResult
    if (sampleOf(value.frames) !== sample) throw new TypeError(CHANGED)
    return bytes > 0 ? value : { text: value.text, frames: value.frames.map(copy) }
  }

  /** The size of a result. 0 if the call has none. */
  bytesOf(call: Call): number {
    const held = this.#results.get(call)
    if (held === undefined) return 0
    const { value } = held
    return value ? value.text.length + bytesOf(value.frames) : Number.POSITIVE_INFINITY
  }

  delete(call: Call): void {
    this.#freeBytes += this.#results.get(call)?.bytes ?? 0
    this.#results.delete(call)
  }
}

/** The slice() of a Buffer would be a view. */
function copy(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes)
}
