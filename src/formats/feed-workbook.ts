// Writes an export of a feed as a workbook: its days, its entries, and what it covers.

import type { FieldPath } from '../../protocol/feeds/archive-summary.ts'
import type { CalendarUnit } from '../base/calendar.ts'
import { TimeFormat } from '../base/times.ts'
import { UsageError } from '../errors.ts'
import { cellAt, columnNamesOf, writerNameOf } from '../libraries/feeds/archive/entry-table.ts'
import { type ExportFeedOptions, openExport } from '../libraries/feeds/archive/export-feed.ts'
import { describePartialFields } from '../libraries/feeds/archive/export-notes.ts'
import type {
  ColumnLabel,
  ExportPart,
  SummaryColumn,
} from '../libraries/feeds/archive/export-parts.ts'
import { TOO_LARGE } from '../libraries/feeds/archive/interval-totals.ts'
import { keysOf } from '../libraries/feeds/archive/summary-table.ts'
import type { ExportCoverage } from '../libraries/feeds/types.ts'
import type { Lyre } from '../libraries/kit.ts'
import { figureCellsOf, headerOf, readingCellOf } from './workbook-fields.ts'
import { ROWS_MAX, xlsxOf } from './xlsx.ts'
import type { Cell, DateCell } from './xlsx-cells.ts'
import type { Sheet, SheetPart } from './xlsx-sheet.ts'

const TITLES = { hour: 'Hours', day: 'Days', month: 'Months' } as const
const HOUR_MS = 3_600_000

export interface WorkbookOptions extends ExportFeedOptions {
  /** Puts the titles and units of the logger's schema into the headers. */
  readonly titles?: boolean | undefined
}

/**
 * The bytes of the workbook. With `every`, it has that summary and no entries.
 * @param options as for exportFeed(). The callbacks get each gap, warning and coverage once.
 * @param onNote gets what the workbook says about its own content.
 * @throws what exportFeed() throws; UsageError if the first summary exceeds a sheet.
 */
export function workbookOf(
  lyre: Lyre,
  options: WorkbookOptions,
  onNote: (text: string) => void,
): AsyncGenerator<Uint8Array> {
  return xlsxOf(new FeedWorkbook(lyre, options, onNote).sheets())
}

class FeedWorkbook {
  readonly #lyre: Lyre
  readonly #options: ExportFeedOptions
  readonly #onNote: (text: string) => void
  readonly #times: TimeFormat
  readonly #coverages: ExportCoverage[] = []
  /** The gaps, the warnings and the notes, each with its kind. */
  readonly #remarks = new Map<string, string>()
  readonly #hasTitles: boolean
  #labels: readonly ColumnLabel[] = []
  /** How many rows the summary would have by hours. */
  #hourCount = 0

  constructor(
    lyre: Lyre,
    { titles = false, ...options }: WorkbookOptions,
    onNote: (text: string) => void,
  ) {
    this.#lyre = lyre
    this.#options = options
    this.#onNote = onNote
    this.#hasTitles = titles
    // This refuses wrong options at once, and with their own messages.
    openExport(lyre, options)
    this.#times = new TimeFormat(options.timeZone)
  }

  async *sheets(): AsyncGenerator<Sheet> {
    const { every = 'day', onCoverage, onWarning } = this.#options
    const summary = this.#read({
      every,
      onCoverage: (coverage) => {
        this.#coverages.push(coverage)
        onCoverage?.(coverage)
      },
      onWarning: (text) => this.#remark('Warning', text) && onWarning?.(text),
    })
    yield this.#summarySheet(every, summary)
    const details = this.#options.every === undefined && (await this.#details())
    if (details) yield details

    const remarks = [...this.#remarks].map(([text, kind]) => [kind, text] as const)
    yield { name: 'Coverage', parts: [this.#coverage()], keyCount: 1, remarks }
  }

  /** The entries, or else the hours. Undefined if neither fit. */
  async #details(): Promise<Sheet | undefined> {
    const count = this.#coverages.reduce((sum, one) => sum + one.count, 0)
    // Entries that have come since the summary would be in only one of the two sheets.
    const lastAt = Math.max(...this.#coverages.flatMap((one) => one.lastAt ?? []))
    const same = {
      ...(count > 0 && { until: lastAt + 1 }),
      onCoverage() {},
      onWarning() {},
      onDoubt() {},
    }
    if (count <= ROWS_MAX) {
      const parts = withinSheet(this.#entries(this.#read(same), count))
      return { name: 'Entries', parts, keyCount: 4 }
    }

    const byHours = { ...same, until: this.#options.until, every: 'hour' } as const
    const hours = this.#hourCount <= ROWS_MAX && (await unlessTooLarge(this.#read(byHours)))
    const outcome = hours
      ? 'so the workbook has hours instead'
      : 'and their hours are also too many, so the workbook has only the days'
    this.#note(
      `${count} entries exceed the ${ROWS_MAX} rows of a sheet, ${outcome}: for the entries, choose a shorter range, or CSV`,
    )
    return hours ? this.#summarySheet('hour', hours) : undefined
  }

  #summarySheet(unit: CalendarUnit, parts: AsyncIterable<ExportPart>): Sheet {
    return { name: TITLES[unit], parts: withinSheet(this.#summary(unit, parts)), keyCount: 3 }
  }

  #read(options: ExportFeedOptions): AsyncGenerator<ExportPart> {
    return openExport(this.#lyre, {
      ...this.#options,
      onGap: (gap) => this.#remark('Gap', gap.text) && this.#options.onGap?.(gap),
      ...options,
    })()
  }

  async *#summary(unit: CalendarUnit, parts: AsyncIterable<ExportPart>): AsyncGenerator<SheetPart> {
    const format = unit === 'hour' ? 'time' : unit
    let fields: readonly SummaryColumn[] = []
    for await (const { labels, columns, rows = [] } of parts) {
      if (labels && this.#hasTitles) this.#labels = labels
      fields = columns ?? fields
      for (const [since, until] of rows) this.#hourCount += Math.ceil((until - since) / HOUR_MS)

      const headers = columns?.flatMap((column) =>
        keysOf(column, this.#labels).map((key) => headerOf(this.#labels, column.name, key)),
      )
      yield {
        ...(headers && { head: [unit, 'offset', 'writer', 'count', ...headers] }),
        rows: rows.map(([time, , writer, count, figures]) => [
          ...this.#dated(time, format),
          writer,
          count,
          ...fields.flatMap((field, index) => figureCellsOf(this.#labels, field, figures[index])),
        ]),
      }
    }
  }

  async *#entries(parts: AsyncIterable<ExportPart>, expected: number): AsyncGenerator<SheetPart> {
    const writerTimes = new TimeFormat(this.#options.timeZone)
    let paths: readonly FieldPath[] = []
    let count = 0
    for await (const { fields, entries = [] } of parts) {
      paths = fields ?? paths
      count += entries.length
      yield {
        ...(fields && {
          head: [
            'time',
            'offset',
            'writtenAt',
            'writer',
            ...columnNamesOf(fields).map((name) => headerOf(this.#labels, name)),
          ],
        }),
        rows: entries.map((entry) => [
          ...this.#dated(entry.time),
          dateOf(entry.writtenAt, writerTimes),
          writerNameOf(entry),
          ...paths.map((path) => readingCellOf(cellAt(entry.value, path, paths))),
        ]),
      }
    }
    if (count !== expected)
      this.#note(
        `the days count ${expected} entries, and the sheet Entries has ${count}, because late entries have arrived meanwhile or a file is damaged`,
      )
  }

  #coverage(): SheetPart {
    const dated = (time: number | undefined): Cell[] =>
      time === undefined ? [undefined, undefined] : this.#dated(time)
    const writers = this.#coverages.map(
      ({ writer, count, firstAt, lastAt, silence, partialFields = [] }) => [
        writer,
        count,
        ...dated(firstAt),
        ...dated(lastAt),
        Math.round((1_000 * (silence.until - silence.since)) / HOUR_MS) / 1_000,
        ...dated(silence.since),
        this.#describePartial(partialFields),
      ],
    )
    const times = ['first', 'offset', 'last', 'offset']
    return {
      head: [
        'writer',
        'count',
        ...times,
        'longest silence in hours',
        'silent from',
        'offset',
        'fields',
      ],
      rows: writers,
    }
  }

  #describePartial(fields: NonNullable<ExportCoverage['partialFields']>): Cell {
    if (fields.length === 0) return undefined
    const titled = fields.map(({ name, count }) => ({ name: headerOf(this.#labels, name), count }))
    return { text: describePartialFields(titled), format: 'paragraph' }
  }

  /** A local time and its offset. */
  #dated(time: number, format: DateCell['format'] = 'time'): Cell[] {
    return [dateOf(time, this.#times, format), this.#times.offsetAt(time).text]
  }

  #note(text: string): void {
    this.#remark('Note', text)
    this.#onNote(text)
  }

  /** @returns whether it is new. */
  #remark(kind: string, text: string): boolean {
    const isNew = !this.#remarks.has(text)
    this.#remarks.set(text, kind)
    return isNew
  }
}

function dateOf(time: number, times: TimeFormat, format: DateCell['format'] = 'time'): DateCell {
  return { wall: time + times.offsetAt(time).ms, format }
}

/** Waits until a summary is computed. Undefined if it is refused for its size. */
async function unlessTooLarge(
  parts: AsyncGenerator<ExportPart>,
): Promise<AsyncIterable<ExportPart> | undefined> {
  async function* from(first: ExportPart): AsyncGenerator<ExportPart> {
    try {
      yield first
      yield* parts
    } finally {
      await parts.return(undefined)
    }
  }

  try {
    let next = await parts.next()
    while (!next.done && next.value.columns === undefined) next = await parts.next()
    return from(next.value)
  } catch (error) {
    if (String(error).includes(TOO_LARGE)) return undefined
    throw error
  }
}

/** A spreadsheet would drop further rows without a word. */
async function* withinSheet(parts: AsyncIterable<SheetPart>): AsyncGenerator<SheetPart> {
  let count = 0
  for await (const part of parts) {
    count += part.rows?.length ?? 0
    if (count > ROWS_MAX)
      throw new UsageError(
        `this exceeds the ${ROWS_MAX} rows of a sheet: choose a shorter range, or CSV`,
      )
    yield part
  }
}
