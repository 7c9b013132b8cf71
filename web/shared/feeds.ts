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

/** `{ feedExport }` is answered with a ticket, and `{ exportNotes: TICKET }` with its warnings. */
export interface ExportQuery {
  readonly feed: string
  /** The uuid of the logger. */
  readonly peer: string
  readonly since: number
  readonly until: number
  readonly timeZone: string
  /** The name of the download. */
  readonly file: string
}
