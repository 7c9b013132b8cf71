// Puts the pieces of a shout together for a trace, which shows one shout.
// Spec: links.md 9.

import { WireError } from '../../../protocol/base/errors.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { isPiece } from '../../../protocol/links/pieces.ts'
import { ShoutAssembler } from '../../../protocol/links/shout-assembler.ts'
import type { Passage } from '../transport/traffic-counters.ts'

/** The peer machine has the limits, and ends the session of a peer that exceeds them. */
const NO_LIMITS = { bytesMax: NEVER, framesMax: NEVER }

/** The pieces between this node and one peer, in one direction. */
export class TracedPieces {
  readonly #assembler = new ShoutAssembler()
  #bytes = 0
  /** The sequences of the pieces so far. A resumed session may send some of them again. */
  readonly #sequences = new Set<number>()

  /** @returns what the trace shows in place of a message, if anything. */
  pass(passage: Passage): Passage | undefined {
    const { message } = passage
    if (message.type !== 'shout' || !isPiece(message.group)) return passage
    if (this.#sequences.has(message.sequence)) return undefined
    this.#sequences.add(message.sequence)
    this.#bytes += passage.bytes

    try {
      const shout = this.#assembler.add(message, NO_LIMITS)
      const whole = shout && { ...passage, message: { ...message, ...shout }, bytes: this.#bytes }
      if (this.#assembler.bytes === 0) {
        this.#sequences.clear()
        this.#bytes = 0
      }
      return whole
    } catch (error) {
      if (error instanceof WireError) return passage
      throw error
    }
  }
}
