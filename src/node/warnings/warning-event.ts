// The event `warning`.

import type { WarningCode } from './codes.ts'
import type { Finding } from './finding.ts'

/** A problem that the node cannot solve by itself. Later versions may add codes. */
export interface WarningEvent {
  readonly type: 'warning'
  /** Its kind. docs/reference/codes.md explains each. */
  readonly code: WarningCode
  /** The problem in a sentence. */
  readonly text: string
  /** Possible causes, the likeliest first. Empty if the node sees none. */
  readonly causes: readonly Finding[]
  /** Set if the last peer said goodbye: then probably nothing is wrong. */
  readonly afterGoodbye?: true
  /** With `offer-failed`: the uuid of the peer that has failed to fetch. */
  readonly peerUuid?: string
  /** With `round-failed`: what the round threw. */
  readonly error?: unknown
}
