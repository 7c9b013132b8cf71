// Cuts a shout into pieces.
// Spec: links.md 9.

import { concatenate, Writer } from '../base/bytes.ts'
import { SendBuffers } from '../base/send-buffers.ts'
import type { Shout } from './pieces.ts'
import { LAST_PIECE_GROUP, PIECE_GROUP } from './pieces.ts'

/** What is left of a shout that leaves in pieces. */
export class ShoutCutter {
  readonly #head: Uint8Array
  #rest: Uint8Array

  constructor({ group, content }: Shout) {
    const head = new Writer().text1(group)
    for (const frame of content) head.u32(frame.length)
    this.#head = head.finish()
    this.#rest = content.length === 1 ? (content[0] as Uint8Array) : concatenate(content)
    // The confirmation of one piece must not free the memory of the others.
    SendBuffers.abandon(this.#rest)
  }

  /** The next piece. It is the last one if at most `bytes` are left. */
  cut(bytes: number): Shout {
    const piece = this.#rest.subarray(0, bytes)
    this.#rest = this.#rest.subarray(piece.length)
    return this.#rest.length === 0
      ? { group: LAST_PIECE_GROUP, content: [piece, this.#head] }
      : { group: PIECE_GROUP, content: [piece] }
  }
}
