// Lets a program give the memory of a received message back.

import { giveUpFrame } from '../../protocol/base/frame-ownership.ts'
import { UsageError } from '../errors.ts'

/**
 * Frees the large frames of a received message, which spares the process long garbage collections.
 * The frames and their views become empty, so call it only when your program has finished with
 * them, including its own writes to files and sockets. Frames that you have passed to Lyre stay
 * intact for as long as Lyre needs them.
 *
 * It does nothing on Node.js 20, in the simulator, for frames below 64 KiB, and for a message that
 * several handlers or loops have received.
 * @param content the content of a message, or one of its frames.
 * @returns whether Lyre has taken a frame back.
 */
export function freeContent(content: Uint8Array | readonly Uint8Array[]): boolean {
  if (ArrayBuffer.isView(content)) return giveUpFrame(content)
  if (!Array.isArray(content) || !content.every((frame): boolean => ArrayBuffer.isView(frame))) {
    throw new UsageError('freeContent() takes the content of a message, or one of its frames')
  }

  let isTaken = false
  for (const frame of content) {
    if (giveUpFrame(frame)) isTaken = true
  }
  return isTaken
}
