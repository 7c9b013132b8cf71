// Copies what a handler returns or yields, because its author cannot know when that is sent.
// Spec: calls.md 3.14.

import { sampleOf } from '../base/frame-samples.ts'
import type { Frames } from '../zre/zre.ts'
import { bytesOf, type EncodedValue } from './calls.ts'

const CHANGED = 'its buffer has changed while too many answers waited: return a copy'

/** Copies the binary parts of a message. Its first frame is Lyre's own. */
export function withCopiedBytes(content: Frames): Frames {
  return content.length === 1 ? content : content.map((frame, at) => (at > 0 ? copy(frame) : frame))
}

/**
 * The results that wait for slow callers. Their copies are limited, because a thousand calls may
 * all return the same picture. Further results are only checked for changes.
 */
export class HeldResults<Call> {
  /** A copy of each result, or else a sample of its bytes. */
  readonly #results = new Map<Call, EncodedValue | number>()
  #freeBytes: number

  constructor(bytesMax: number) {
    this.#freeBytes = bytesMax
  }

  /** @returns whether the result is copied. */
  hold(call: Call, { text, frames }: EncodedValue): boolean {
    const hasRoom = this.#freeBytes > 0
    this.#results.set(call, hasRoom ? { text, frames: frames.map(copy) } : sampleOf(frames))
    if (hasRoom) this.#freeBytes -= text.length + bytesOf(frames)
    return hasRoom
  }

  /**
   * @param encode encodes the result as it is now.
   * @throws TypeError if its bytes have changed.
   */
  get(call: Call, encode: () => EncodedValue): EncodedValue {
    const held = this.#results.get(call)
    if (typeof held === 'object') return held
    const { text, frames } = encode()
    if (sampleOf(frames) !== held) throw new TypeError(CHANGED)
    return { text, frames: frames.map(copy) }
  }

  delete(call: Call): void {
    const held = this.#results.get(call)
    if (typeof held === 'object') this.#freeBytes += held.text.length + bytesOf(held.frames)
    this.#results.delete(call)
  }
}

/** The slice() of a Buffer would be a view. */
function copy(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes)
}
