// Writes an export of a feed as a workbook: its days, its entries, and what it covers.

import type { FieldPath } from '../../protocol/feeds/archive-summary.ts'
import type { CalendarUnit } from '../base/calendar.ts'
import { TimeFormat } from '../base/times.ts'
import { UsageError } from '../errors.ts'
import { cellAt, columnNamesOf, writerNameOf } from '../libraries/feeds/archive/entry-table.ts'
import { type ExportFeedOptions, openExport } from '../libraries/feeds/archive/export-feed.ts'
import { describePartialFields } from '../libraries/feeds/archive/export-notes.ts'
import type { ExportPart } from '../libraries/feeds/archive/export-parts.ts'
import { SummaryTable } from '../libraries/feeds/archive/summary-table.ts'
import type { ExportCoverage } from '../libraries/feeds/types.ts'
import type { Lyre } from '../libraries/kit.ts'
import { type Cell, type DateCell, ROWS_MAX, type Sheet, type SheetPart, xlsxOf } from './xlsx.ts'

const TITLES = { hour: 'Hours', day: 'Days', month: 'Months' } as const
const HOUR_MS = 3_600_000

/**
 * The bytes of the workbook. With `every`, it has that summary and no entries.
 * @param options as for exportFeed(). The callbacks get each gap, warning and coverage once.
 * @param onNote gets what the workbook says about its own content.
 * @throws what exportFeed() throws; UsageError if even the hours exceed a sheet.
 */
export function workbookOf(
  lyre: Lyre,
  options: ExportFeedOptions,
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

  constructor(lyre: Lyre, options: ExportFeedOptions, onNote: (text: string) => void) {
    this.#lyre = lyre
    this.#options = options
    this.#onNote = onNote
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
    yield { name: TITLES[every], parts: withinSheet(this.#summary(every, summary)) }
    if (this.#options.every === undefined) yield this.#details()
    yield { name: 'Coverage', parts: [this.#coverage()] }
  }

  /** The entries, or else the hours. */
  #details(): Sheet {
    const count = this.#coverages.reduce((sum, one) => sum + one.count, 0)
    // Entries that have come since the summary would be in only one of the two sheets.
    const lastAt = Math.max(...this.#coverages.flatMap((one) => one.lastAt ?? []))
    const same = { ...(count > 0 && { until: lastAt + 1 }), onCoverage() {}, onWarning() {} }
    if (count <= ROWS_MAX)
      return { name: 'Entries', parts: withinSheet(this.#entries(this.#read(same), count)) }

    this.#note(
      `${count} entries exceed the ${ROWS_MAX} rows of a sheet, so the workbook has hours instead: for the entries, choose a shorter range, or CSV`,
    )
    const hours = this.#read({ ...same, until: this.#options.until, every: 'hour' })
    return { name: TITLES.hour, parts: withinSheet(this.#summary('hour', hours)) }
  }

  #read(options: ExportFeedOptions): AsyncIterable<ExportPart> {
    return openExport(this.#lyre, {
      ...this.#options,
      onGap: (gap) => this.#remark('Gap', gap.text) && this.#options.onGap?.(gap),
      ...options,
    })()
  }

  async *#summary(unit: CalendarUnit, parts: AsyncIterable<ExportPart>): AsyncGenerator<SheetPart> {
    const format = unit === 'hour' ? 'time' : unit
    let table = new SummaryTable([])
    for await (const { columns, rows = [] } of parts) {
      if (columns) table = new SummaryTable(columns)
      yield {
        ...(columns && { head: [unit, 'offset', 'writer', 'count', ...table.names] }),
        rows: rows.map((row) => {
          const [time, , writer, count] = row
          return [...this.#dated(time, format), writer, count, ...table.cellsOf(row)]
        }),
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
          head: ['time', 'offset', 'writtenAt', 'writer', ...columnNamesOf(fields)],
        }),
        rows: entries.map((entry) => [
          ...this.#dated(entry.time),
          dateOf(entry.writtenAt, writerTimes),
          writerNameOf(entry),
          ...paths.map((path) => cellAt(entry.value, path, paths)),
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
        describePartialFields(partialFields) || undefined,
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
      rows: [...writers, [], ...[...this.#remarks].map(([text, kind]) => [kind, text])],
    }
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
