// Gives each message the bytes that it had at the program's call, because a program may fill its
// buffer again right away (docs/adr/0034).

import { SendBuffers } from '../../protocol/base/send-buffers.ts'
import type { Content } from '../base/message-content.ts'

/** The frames of a message end with those of its content. A channel puts its mark before them. */
export class ContentCopies {
  readonly buffers = new SendBuffers()
  readonly #isObserved: boolean

  /** @param isObserved whether a simulation or a capture gets the frames, and may keep them. */
  constructor(isObserved: boolean) {
    this.#isObserved = isObserved
  }

  /** Whether beforeSending() has something to do. A connection copies small frames by itself. */
  isNeededBefore(frames: readonly Uint8Array[]): boolean {
    const isSmall = frames.length === 1 && !SendBuffers.isLarge(frames[0] as Uint8Array)
    return this.#isObserved || !isSmall
  }

  /** @param recipientCount how many peers may get the message at most. */
  beforeSending(frames: Uint8Array[], content: Content, recipientCount: number): void {
    if (recipientCount === 0) return
    replaceGiven(frames, content, (frame) => {
      if (this.#isObserved) return new Uint8Array(frame)
      return SendBuffers.isLarge(frame) ? this.buffers.copyLarge(frame, recipientCount) : frame
    })
  }

  /** The message waits in a queue, which holds this very array. */
  afterQueueing(frames: Uint8Array[], content: Content): void {
    if (this.#isObserved) return
    replaceGiven(frames, content, (frame) =>
      SendBuffers.isLarge(frame) ? frame : this.buffers.copySmall(frame),
    )
  }
}

/** A large string needs no copy, because Lyre has encoded it into memory of its own. */
function replaceGiven(
  frames: Uint8Array[],
  content: Content,
  copy: (frame: Uint8Array) => Uint8Array,
): void {
  const parts: readonly unknown[] = Array.isArray(content) ? content : [content]
  const offset = frames.length - parts.length
  for (let index = offset; index < frames.length; index++) {
    const frame = frames[index] as Uint8Array
    if (typeof parts[index - offset] !== 'string' || !SendBuffers.isLarge(frame))
      frames[index] = copy(frame)
  }
}
