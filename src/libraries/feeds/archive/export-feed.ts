// Implements exportFeed(): gets a range of time from a folder or a logger.

import { cellOf, headOf } from '../../../../protocol/base/csv.ts'
import type { TimeRange } from '../../../../protocol/feeds/archive-coverage.ts'
import type { SavedEntry } from '../../../../protocol/feeds/archive-lines.ts'
import type { Peer } from '../../../../protocol/peers/peer/peer-record.ts'
import {
  type AsJson,
  captureSite,
  checkNode,
  checkSignal,
  checkType,
  copyOptions,
  type Lyre,
  parseDate,
  refuseUnknownOptions,
  shown,
  TimeFormat,
  UsageError,
  usageWarningsOf,
} from '../../kit.ts'
import { IncompleteExportError } from '../errors.ts'
import type { ExportCoverage, ExportDoubt, ExportGap, SummaryRow } from '../types.ts'
import { askLogger } from './archive-service.ts'
import { EntryTable } from './entry-table.ts'
import { describeCoverage, describeGap, doubtIn, warningOf } from './export-notes.ts'
import { checkEvery, type ExportPart } from './export-parts.ts'
import { readFolder } from './folder-export.ts'
import { SummaryTable } from './summary-table.ts'

/** Milliseconds since 1970, a Date, or a string such as `2026-06-01`, which is a local midnight. */
// biome-ignore lint/style/noRestrictedGlobals: this is only the type of an option.
export type ExportTime = number | Date | string

/** The options of exportFeed(). Give `feed` or `folder`. */
export interface ExportFeedOptions {
  /** Asks the logger that saves this feed with `serve: true`. */
  readonly feed?: string | undefined
  /** Chooses among several loggers: a peer, its uuid or its name. */
  readonly peer?: string | Peer | undefined
  /** Reads a folder of saveFeed(). The node need not be started. */
  readonly folder?: string | undefined
  /** Default: from the first entry. */
  readonly since?: ExportTime | undefined
  /** Exclusive. Default: up to the last entry. */
  readonly until?: ExportTime | undefined
  /** Gives a summary for each interval of the calendar and each writer, in place of the entries. */
  readonly every?: 'hour' | 'day' | 'month' | undefined
  /**
   * With `show`, the entries that the logger's schema has refused follow the others, marked with
   * `isInvalid`. Default: `skip`, which counts them in the coverage and in a warning.
   */
  readonly invalid?: 'show' | 'skip' | undefined
  /** For dates, `every`, and the times in CSV, such as `Europe/Berlin`. Default: the local one. */
  readonly timeZone?: string | undefined
  /** Gets each gap that can touch the range. Without it, the loop throws after the last entry. */
  readonly onGap?: ((gap: ExportGap) => void) | undefined
  /** Gets what the export has of each writer, after the last entry. */
  readonly onCoverage?: ((coverage: ExportCoverage) => void) | undefined
  /** Gets each warning, such as two clocks that disagree. Default: a warning of the node. */
  readonly onWarning?: ((text: string) => void) | undefined
  /** Is also called for each warning which means that the export may be incomplete. */
  readonly onDoubt?: ((doubt: ExportDoubt) => void) | undefined
  readonly signal?: AbortSignal | undefined
}

/** The entries of a range of time, in the order in which the logger has saved them. */
export interface FeedExport<Value = unknown> extends AsyncIterable<SavedEntry<Value>> {
  /** The same entries as pieces of a CSV file: `await writeFile('june.csv', june.csv())`. */
  csv(): AsyncIterable<string>
}

/** The rows of a summary, in the order of time, and then of their writers. */
export interface FeedSummary extends AsyncIterable<SummaryRow> {
  /** The same rows as pieces of a CSV file. */
  csv(): AsyncIterable<string>
}

const OPTIONS = {
  feed: true,
  peer: true,
  folder: true,
  since: true,
  until: true,
  timeZone: true,
  every: true,
  invalid: true,
  onGap: true,
  onCoverage: true,
  onWarning: true,
  onDoubt: true,
  signal: true,
} as const

/**
 * Reads what saveFeed() has saved: `for await (const { time, value } of exportFeed(lyre, { feed:
 * 'farm', since: '2026-06-01' }))`. The loop throws an IncompleteExportError after the last entry
 * if a gap can touch the range, and a CallError if the logger is away or refuses.
 * @throws UsageError if an option is wrong.
 */
export function exportFeed(
  lyre: Lyre,
  given: ExportFeedOptions & { readonly every: 'hour' | 'day' | 'month' },
): FeedSummary
export function exportFeed<Value = unknown>(
  lyre: Lyre,
  given: ExportFeedOptions,
): FeedExport<AsJson<Value>>
export function exportFeed(lyre: Lyre, given: ExportFeedOptions): FeedExport | FeedSummary {
  const parts = openExport(lyre, given)
  return given.every ? summaryOf(parts, given.timeZone) : entriesOf(parts, given.timeZone)
}

/**
 * Checks the options of exportFeed().
 * @returns a function that reads the parts of the export, and calls its callbacks.
 */
export function openExport(lyre: Lyre, given: ExportFeedOptions): () => AsyncGenerator<ExportPart> {
  checkNode(lyre, 'exportFeed()')
  if (typeof given === 'object') refuseUnknownOptions('exportFeed()', given, OPTIONS)
  if (!checkType('feed', given?.feed, 'string') === !checkType('folder', given?.folder, 'string'))
    throw new UsageError(
      "exportFeed() needs either feed or folder, as in exportFeed(lyre, { feed: 'farm' })",
    )

  const options = copyOptions(given, OPTIONS)
  const { feed = '', folder, timeZone, invalid } = options
  if (invalid !== undefined && invalid !== 'show' && invalid !== 'skip')
    throw new UsageError(`invalid is 'show' or 'skip', not ${shown(invalid)}`)
  const signal = checkSignal(options.signal)
  const times = timeFormatOf(timeZone)
  const every = checkEvery(options.every)
  // The logger may be in another zone.
  const zone = every && (timeZone ?? (folder ? undefined : localZone()))
  const query = {
    ...rangeOf(options),
    ...(every && { every, timeZone: zone }),
    ...(invalid && { invalid }),
  }
  const site = captureSite()
  const {
    onGap,
    onCoverage,
    onDoubt,
    onWarning = (text) => usageWarningsOf(lyre).warn('export-uncertain', text, site, text),
  } = options

  return async function* parts(): AsyncGenerator<ExportPart> {
    const gaps: ExportGap[] = []
    for await (const part of folder
      ? readFolder(lyre, folder, query)
      : askLogger(lyre, feed, query, options)) {
      signal?.throwIfAborted()
      const warning = warningOf(part, times)
      if (warning) onWarning(warning)
      const doubt = doubtIn(part, query)
      if (warning && doubt) onDoubt?.({ ...doubt, text: warning })
      if (part.gap) gaps.push({ ...part.gap, text: describeGap(part.gap, times) })
      const { coverage } = part
      if (coverage) onCoverage?.({ ...coverage, text: describeCoverage(coverage, times) })
      yield part
    }
    if (gaps.length > 0 && onGap === undefined) throw new IncompleteExportError(gaps)
    for (const gap of gaps) onGap?.(gap)
  }
}

function entriesOf(parts: () => AsyncIterable<ExportPart>, timeZone?: string): FeedExport {
  return {
    async *[Symbol.asyncIterator]() {
      for await (const { entries = [] } of parts()) for (const entry of entries) yield entry
    },
    async *csv() {
      let table: EntryTable | undefined
      for await (const { fields, entries } of parts()) {
        table ??= new EntryTable(fields ?? [], timeZone)
        if (fields) yield table.head
        if (entries) yield table.rowsOf(entries)
      }
    },
  }
}

function summaryOf(parts: () => AsyncIterable<ExportPart>, timeZone?: string): FeedSummary {
  return {
    async *[Symbol.asyncIterator]() {
      let table = new SummaryTable([])
      for await (const { columns, rows = [] } of parts()) {
        if (columns) table = new SummaryTable(columns)
        for (const row of rows) yield table.rowOf(row)
      }
    },
    async *csv() {
      const times = new TimeFormat(timeZone)
      let table = new SummaryTable([])
      for await (const { columns, rows = [] } of parts()) {
        if (columns) table = new SummaryTable(columns)
        if (columns) yield headOf(['time', 'writer', 'count', ...table.names])
        const lines = rows.map((row) => {
          const [time, , writer, count] = row
          return `${[times.format(time), cellOf(writer), count, ...table.cellsOf(row)].join()}\n`
        })
        if (lines.length > 0) yield lines.join('')
      }
    },
  }
}

/** @throws UsageError if this machine has only an offset, which a logger could not follow. */
function localZone(): string {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions()
  if (timeZone && timeZone !== 'Etc/Unknown') return timeZone
  throw new UsageError(
    "the time zone of this machine has no name: set the variable TZ, or the option timeZone, to one such as 'Europe/Berlin'",
  )
}

function rangeOf({
  since = Number.NEGATIVE_INFINITY,
  until = Number.POSITIVE_INFINITY,
  timeZone,
}: ExportFeedOptions): TimeRange {
  const range = { since: timeOf('since', since, timeZone), until: timeOf('until', until, timeZone) }
  if (range.since < range.until) return range
  throw new UsageError(
    'until (--until) has to be after since (--since): it is exclusive, so for one day give it the next day',
  )
}

function timeOf(name: string, given: ExportTime, timeZone: string | undefined): number {
  const time = typeof given === 'string' ? parseDate(given, timeZone) : given?.valueOf()
  if (typeof time === 'number' && !Number.isNaN(time)) return time
  throw new UsageError(
    `${name} has to be a Date, milliseconds, or a date such as '2026-06-01', not ${shown(given)}`,
  )
}

function timeFormatOf(timeZone: string | undefined): TimeFormat {
  try {
    return new TimeFormat(timeZone)
  } catch {
    throw new UsageError(
      `timeZone has to be a name such as 'Europe/Berlin', not ${shown(timeZone)}`,
    )
  }
}
