// What the page and its server exchange about the entries of feeds.

import type { Figure } from '../../protocol/descriptions/fields.ts'
import type { FeedEntry } from '../../src/libraries/feeds/types.ts'
import type { Findings, ShownValue } from './operations.ts'

export type TailEntry = FeedEntry<ShownValue>

/** The reply to `{ feedTail: NAME }`. */
export interface FeedTail {
  /** The latest first. */
  readonly entries: readonly TailEntry[]
  /** Why entries may be missing. */
  readonly warnings: readonly string[]
}

/** The longest month, with a change of the clocks. */
export const MONTH_MS = 31 * 86_400_000 + 7_200_000

/** An archive that a tab may read. */
export interface ArchiveRow {
  readonly feed: string
  /** The uuid of its logger. */
  readonly uuid: string
  /** The name of its logger. */
  readonly node: string
}

/** Some days of an archive. */
export interface ArchiveRange {
  readonly feed: string
  /** The uuid of the logger. */
  readonly peer: string
  readonly since: number
  readonly until: number
  readonly timeZone: string
}

/** `{ feedExport }` is answered with a ticket. */
export interface ExportQuery extends ArchiveRange {
  /** The name of the download. It is a workbook if that ends in `.xlsx`, and otherwise CSV. */
  readonly file: string
  /** Whether the headers of a workbook have titles and units. */
  readonly titles?: boolean
}

export interface HistoryQuery extends ArchiveRange {
  readonly every: 'hour' | 'day'
}

/** The figures of one writer for each interval. They are null where it has none. */
export interface HistoryLine {
  readonly writer: string
  readonly mins: (number | null)[]
  readonly means: (number | null)[]
  readonly maxes: (number | null)[]
  /** For a boolean, how many entries were true. */
  readonly sums: (number | null)[]
  /** How many entries have the field. */
  readonly counts: (number | null)[]
}

export interface HistoryField {
  readonly name: string
  readonly title?: string
  readonly unit?: string | undefined
  /** The only figures to show. Default: all. */
  readonly figures?: readonly Figure[]
  /** Its means are then the percentage of entries that were true. */
  readonly isBoolean: boolean
  readonly lines: readonly HistoryLine[]
}

/** The reply to `{ feedHistory }`. */
export interface History extends Findings, Pick<HistoryQuery, 'every'> {
  /** The start of each interval, and the end of the last one. */
  readonly times: readonly number[]
  readonly writers: readonly string[]
  readonly fields: readonly HistoryField[]
}
