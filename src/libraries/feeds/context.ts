// What the parts of an open feed share.

import type { FeedBase } from './feed-base.ts'
import type { Links } from './peer-links.ts'
import type { PeerStates } from './remembered-peers.ts'

/** Tracks one call of a handler across its awaits, like AsyncLocalStorage. */
export interface CallStore {
  run<Result>(call: object, act: () => Result): Result
  getStore(): object | undefined
  /** Turns the tracking and its overhead off until the next run(). */
  disable(): void
}

/** Creates the CallStore of one reader. */
export type HandlerCalls = () => CallStore

/** The parts of a feed that its reader, its keeper and its holder depend on. */
export interface FeedContext extends FeedBase {
  readonly peerStates: PeerStates
  readonly links: Links
}
