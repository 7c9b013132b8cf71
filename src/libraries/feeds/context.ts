// What the parts of an open feed share.

import type { NodeClock, Scope } from '../kit.ts'
import type { Authority } from './authority.ts'
import type { Ledger } from './ledger.ts'
import type { Links } from './links.ts'
import type { FeedSettings } from './options.ts'
import type { Reports } from './reports.ts'
import type { Store } from './store/types.ts'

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
export interface FeedContext {
  readonly scope: Scope
  readonly clock: NodeClock
  readonly random: () => number
  readonly settings: FeedSettings
  readonly reports: Reports
  readonly authority: Authority
  readonly store: Store
  readonly ledger: Ledger
  readonly links: Links
}
