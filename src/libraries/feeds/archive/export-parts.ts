// What an export asks of a folder or a logger, and the parts of the answer. Spec: storage.md.

import type { Figure } from '../../../../protocol/descriptions/fields.ts'
import type { ClockJump } from '../../../../protocol/feeds/archive-clock.ts'
import type { TimeRange } from '../../../../protocol/feeds/archive-coverage.ts'
import type { ArchiveGap } from '../../../../protocol/feeds/archive-gaps.ts'
import type { SavedEntry } from '../../../../protocol/feeds/archive-lines.ts'
import type { FieldPath } from '../../../../protocol/feeds/archive-summary.ts'
import { CALENDAR_UNITS, type CalendarUnit, shown, UsageError } from '../../kit.ts'
import type { ExportCoverage } from '../types.ts'

export interface ArchiveQuery extends TimeRange {
  /** Asks for a summary in place of the entries. */
  readonly every?: CalendarUnit | undefined
  /** Whether the export includes the invalid entries. Default: it only counts them. */
  readonly invalid?: 'show' | 'skip' | undefined
  /** That of `every`. */
  readonly timeZone?: string | undefined
}

/** The entries of one writer whose clock disagreed with the logger's. */
export interface ClockMismatch {
  readonly writer: string
  /** The largest difference. It is positive if the writer was ahead. */
  offsetMs: number
  exportedCount: number
  /** These lie in the range only by the writer's clock. */
  leftOutCount: number
}

/** A numeric field of a summary. */
export interface SummaryColumn {
  readonly name: string
  /** Whether all its values in the range are booleans. */
  readonly isBoolean: boolean
}

/** How people know a column. */
export interface ColumnLabel {
  readonly name: string
  readonly title: string
  readonly unit?: string | undefined
  /** The only figures that people should see. */
  readonly figures?: readonly Figure[]
}

export type Figures = readonly [count: number, min: number, max: number, sum: number]

/** One interval of one writer. A column without a value has null in place of its figures. */
export type PackedRow = readonly [
  since: number,
  until: number,
  writer: string,
  count: number,
  figures: readonly (Figures | null)[],
]

/** An export is a series of these. `fields` comes first, and `columns` before any `rows`. */
export interface ExportPart {
  readonly fields?: readonly FieldPath[]
  /** Comes with `fields`. Without it, some readers would add up the summary again. */
  readonly isDigested?: true
  /** Comes with `fields` from a logger. */
  readonly labels?: readonly ColumnLabel[]
  readonly entries?: readonly SavedEntry[]
  readonly columns?: readonly SummaryColumn[]
  readonly rows?: readonly PackedRow[]
  readonly coverage?: Omit<ExportCoverage, 'text'>
  readonly gap?: ArchiveGap
  readonly mismatch?: ClockMismatch
  /** It has left entries with a doubtful time. */
  readonly jump?: ClockJump
  /** The name of a writer that lacks the right to append. */
  readonly refused?: string
  /** Invalid entries of the range that the export leaves out. */
  readonly invalid?: { readonly writer: string; readonly count: number }
  /** The values have more fields than the summary has figures for. */
  readonly hasMoreFields?: true
  /** Entries without an age that their writer dates outside the range, which may be wrong. */
  readonly unaged?: { readonly writer: string; readonly count: number }
  /** The range goes beyond this end of the folder, and the feed may have more entries there. */
  readonly edge?: { readonly side: 'begins' | 'ends'; readonly at: number }
  /** A writer that is offline, and can have more entries of the range than its last saved one. */
  readonly absent?: {
    readonly writer: string
    readonly lastAt: number
    /** It has said goodbye, or was in reach until the end of the range. */
    readonly isSettled?: true
  }
}

/** A writer that fell silent this long before a range counts as retired. */
export const RETIRED_MS = 31 * 86_400_000

/** @throws UsageError if it is no unit of the calendar. */
export function checkEvery(every: unknown): CalendarUnit | undefined {
  const unit = CALENDAR_UNITS.find((one) => one === every)
  if (every === undefined || unit) return unit
  throw new UsageError(`every (--every) has to be hour, day or month, not ${shown(every)}`)
}
