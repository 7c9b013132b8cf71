// Encodes the strings of messages. TextEncoder.encode() allocates memory for each one, which takes
// longer than sending it.

import { utf8 } from './bytes.ts'

/** utf8() converts shorter strings by itself, and V8 keeps their bytes in its heap. */
const LENGTH_MIN = 33
const LENGTH_MAX = 1_024
const SLAB_BYTES = 16_384

const encoder = /* @__PURE__ */ new TextEncoder()
let slab: ArrayBuffer | undefined
let end = SLAB_BYTES

/**
 * Like utf8(), but the result may share its buffer with other strings. Copy it before you keep it
 * for long, or it keeps that whole buffer in memory.
 */
export function utf8InSlab(text: string): Uint8Array {
  const { length } = text
  if (length < LENGTH_MIN || length > LENGTH_MAX) return utf8(text)
  // A UTF-16 unit takes at most three bytes.
  if (slab === undefined || end + 3 * length > SLAB_BYTES) {
    slab = new ArrayBuffer(SLAB_BYTES)
    end = 0
  }

  const start = end
  end += encoder.encodeInto(text, new Uint8Array(slab, start)).written
  return new Uint8Array(slab, start, end - start)
}
