// Fragments and reassembles messages, so that any entry can reach a node with a small message size
// limit.
// Spec: feeds.md.

import { concatenate, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { freeBuffer } from '../base/free-buffer.ts'
import { markFreeable } from './batch-buffers.ts'

/** The most bytes of a message: the largest entry, or the longest HAVE, plus a margin. */
export const MESSAGE_BYTES_MAX = 512 * 1_024
/** Every node accepts parts of this size. */
export const PART_BYTES_MIN = 256

const IS_FIRST = 1
const IS_LAST = 2

/** The frames of a message, with at most `bytesMax` of its bytes in each. */
export function splitMessage(message: Uint8Array, bytesMax: number): Uint8Array[] {
  const parts: Uint8Array[] = []
  for (let start = 0; start < message.length; start += bytesMax) {
    const flags = (start === 0 ? IS_FIRST : 0) | (start + bytesMax >= message.length ? IS_LAST : 0)
    parts.push(concatenate([Uint8Array.of(flags), message.subarray(start, start + bytesMax)]))
  }
  return parts
}

/** Reassembles the message fragments from one peer. */
export class FragmentAssembler {
  #begun: Writer | undefined

  /**
   * @returns the message if this part completes one. Parts without their beginning are ignored.
   * @throws WireError if the message is too long (feeds.md 2.3).
   */
  handlePart(part: Uint8Array): Uint8Array | undefined {
    const [flags = 0] = part
    const bytes = part.subarray(1)
    const begun = flags & IS_FIRST ? new Writer() : this.#begun
    this.#begun = undefined
    if (begun === undefined) return undefined
    if (begun.size + bytes.length > MESSAGE_BYTES_MAX) {
      throw new WireError('feeds.md 2.3', `a message of more than ${MESSAGE_BYTES_MAX} bytes`)
    }
    if (flags & IS_LAST && begun.size === 0) return bytes

    const { octets } = begun
    begun.bytes(bytes)
    if (begun.octets !== octets) freeBuffer(octets)

    if (flags & IS_LAST) return markFreeable(begun.finish())
    this.#begun = begun
    return undefined
  }
}
