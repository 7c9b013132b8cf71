// Copies what a handler returns or yields, because its author cannot know when that is sent.
// Spec: calls.md 3.14.

import { isEqual } from '../base/bytes.ts'
import type { Frames } from '../zre/zre.ts'
import type { EncodedValue } from './calls.ts'

/** Copies the binary parts of a message. Its first frame is Lyre's own. */
export function withCopiedBytes(content: Frames): Frames {
  return content.length === 1 ? content : content.map((frame, at) => (at > 0 ? copy(frame) : frame))
}

/**
 * Copies a result that has to wait. It shares an equal earlier one, because a thousand calls of a
 * slow caller may all return the same picture.
 */
export function copyOrShare(value: EncodedValue, earlier: EncodedValue | undefined): EncodedValue {
  const { text, frames } = value
  const isSame =
    earlier?.text === text &&
    earlier.frames.length === frames.length &&
    earlier.frames.every((frame, at) => isEqual(frame, frames[at] as Uint8Array))
  return isSame ? earlier : { text, frames: frames.map(copy) }
}

/** The slice() of a Buffer would be a view. */
function copy(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes)
}
