// A place in the messages to one peer, which the peer machine hands out and takes back.

import type { Uuid } from './bytes.ts'

/** The end of a message of the application. */
export interface QueuePosition {
  readonly uuid: Uuid
  /** How many messages of the application end here or earlier. */
  readonly contents: number
  /** Their bytes, as links.md 1.1 counts them. */
  readonly bytes: number
}
