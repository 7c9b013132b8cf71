// Implements exportFeed(): gets a range of time from a folder or a logger.

import type { SavedEntry } from '../../../../protocol/feeds/archive-lines.ts'
import type { Peer } from '../../../../protocol/peers/peer-record.ts'
import {
  captureSite,
  checkNode,
  checkSignal,
  checkType,
  copyOptions,
  type Lyre,
  mistakesOf,
  parseDate,
  refuseUnknownOptions,
  shown,
  TimeFormat,
  UsageError,
} from '../../kit.ts'
import { IncompleteExportError } from '../errors.ts'
import type { ExportGap } from '../types.ts'
import { askLogger } from './archive-service.ts'
import { EntryTable } from './entry-table.ts'
import { describeGap, warningOf } from './export-notes.ts'
import { type ExportPart, readFolder, type TimeRange } from './folder-export.ts'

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
  /** For dates, and the times in CSV, such as `Europe/Berlin`. Default: the local one. */
  readonly timeZone?: string | undefined
  /** Gets each gap that can touch the range. Without it, the loop throws after the last entry. */
  readonly onGap?: ((gap: ExportGap) => void) | undefined
  /** Gets each doubt, such as two clocks that disagree. Default: a warning of the node. */
  readonly onWarning?: ((text: string) => void) | undefined
  readonly signal?: AbortSignal | undefined
}

/** The entries of a range of time, in the order in which the logger has saved them. */
export interface FeedExport<Value = unknown> extends AsyncIterable<SavedEntry<Value>> {
  /** The same entries as pieces of a CSV file: `await writeFile('june.csv', june.csv())`. */
  csv(): AsyncIterable<string>
}

const OPTIONS = {
  feed: true,
  peer: true,
  folder: true,
  since: true,
  until: true,
  timeZone: true,
  onGap: true,
  onWarning: true,
  signal: true,
} as const

/**
 * Reads what saveFeed() has saved: `for await (const { time, value } of exportFeed(lyre, { feed:
 * 'farm', since: '2026-06-01' }))`. The loop throws an IncompleteExportError after the last entry
 * if a gap can touch the range, and a CallError if the logger is away or refuses.
 * @throws UsageError if an option is wrong.
 */
export function exportFeed<Value = unknown>(
  lyre: Lyre,
  given: ExportFeedOptions,
): FeedExport<Value> {
  checkNode(lyre, 'exportFeed()')
  if (typeof given === 'object') refuseUnknownOptions('exportFeed()', given, OPTIONS)
  if (!checkType('feed', given?.feed, 'string') === !checkType('folder', given?.folder, 'string'))
    throw new UsageError(
      "exportFeed() needs either feed or folder, as in exportFeed(lyre, { feed: 'farm' })",
    )

  const options = copyOptions(given, OPTIONS)
  const { feed = '', folder, timeZone } = options
  const signal = checkSignal(options.signal)
  const times = timeFormatOf(timeZone)
  const range = rangeOf(options)
  const site = captureSite()
  const {
    onGap,
    onWarning = (text) => mistakesOf(lyre).warn('export-uncertain', text, site, text),
  } = options

  async function* parts(): AsyncGenerator<ExportPart> {
    const gaps: ExportGap[] = []
    for await (const part of folder
      ? readFolder(lyre.disk, folder, range)
      : askLogger(lyre, feed, range, options)) {
      signal?.throwIfAborted()
      const warning = warningOf(part, times)
      if (warning) onWarning(warning)
      if (part.gap) gaps.push({ ...part.gap, text: describeGap(part.gap, times) })
      yield part
    }
    if (gaps.length > 0 && onGap === undefined) throw new IncompleteExportError(gaps)
    for (const gap of gaps) onGap?.(gap)
  }

  return {
    async *[Symbol.asyncIterator]() {
      for await (const { entries = [] } of parts())
        for (const entry of entries) yield entry as SavedEntry<Value>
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
