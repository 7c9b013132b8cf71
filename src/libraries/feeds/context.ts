// What the parts of an open feed share.

import type { FeedBase } from './feed-base.ts'
import type { Ledger } from './ledger.ts'
import type { Links } from './links.ts'

/** Follows one call of a handler through its awaits. */
export interface CallStore {
  run<Result>(call: object, act: () => Result): Result
  getStore(): object | undefined
  /** Ends the cost of following, until the next run(). */
  disable(): void
}

/** Makes the store of one reader. */
export type HandlerCalls = () => CallStore

/** The parts of a feed on which its reader, its keeper and its holder stand. */
export interface FeedContext extends FeedBase {
  readonly ledger: Ledger
  readonly links: Links
}
