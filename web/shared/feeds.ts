// What the page and its server exchange about the entries of feeds.

import type { FeedEntry } from '../../src/libraries/feeds/types.ts'
import type { ShownValue } from './operations.ts'

export type TailEntry = FeedEntry<ShownValue>

/** The reply to `{ feedTail: NAME }`. */
export interface FeedTail {
  /** The latest first. */
  readonly entries: readonly TailEntry[]
  /** Why entries may be missing. */
  readonly warnings: readonly string[]
}
