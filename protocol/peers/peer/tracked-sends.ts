// What the end of a node still owes to one peer. Messages to a peer arrive in order, so it is
// enough to remember where the last one of each kind ends: if that one has arrived, all have.
// Spec: harmony.md 6.8 and 6.11.

import type { QueuePosition } from '../../base/queue-position.ts'

/**
 * `message`: a whisper or shout of the program. `result`: that of a call which has ended during a
 * stop. `value`: a live value of the program. `kept`: such a value with `keepMs`. `latest`: what
 * gets a moment and no warning, such as a shout with the policy `keep-latest`.
 */
export type TrackedKind = 'message' | 'result' | 'value' | 'kept' | 'latest'

/** Each position counts the messages of the application, up to and including the tracked one. */
export class TrackedSends implements Record<TrackedKind, number> {
  message = 0
  result = 0
  value = 0
  kept = 0
  latest = 0
  /** How many messages the program has sent since all of its earlier ones were confirmed. */
  messageCount = 0
  /** The end of the last message that the peer has answered, which proves that it has read it. */
  answered: QueuePosition | undefined = undefined

  handleAnswer(position: QueuePosition): void {
    if (position.contents > (this.answered?.contents ?? 0)) this.answered = position
  }
}
