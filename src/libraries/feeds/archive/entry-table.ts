// Writes saved entries as CSV, with a column for each field of their values.

import { CSV_START, cellOf } from '../../../../protocol/base/csv.ts'
import { isNonArrayObject } from '../../../../protocol/base/plain-data.ts'
import type { SavedEntry } from '../../../../protocol/feeds/archive-lines.ts'
import type { FieldPath } from '../../../../protocol/feeds/archive-summary.ts'
import { FIELDS_MAX } from '../../../../protocol/feeds/archive-summary.ts'
import { TimeFormat } from '../../kit.ts'

const OWN_COLUMNS = ['time', 'writtenAt', 'writer']

export class EntryTable {
  readonly #fields: readonly FieldPath[]
  /** Each clock has its own format, because a format is fast only for times that are close. */
  readonly #times: TimeFormat
  readonly #writerTimes: TimeFormat
  readonly #writerCells = new Map<string, string>()

  constructor(fields: readonly FieldPath[], timeZone: string | undefined) {
    this.#fields = fields
    this.#times = new TimeFormat(timeZone)
    this.#writerTimes = new TimeFormat(timeZone)
  }

  get head(): string {
    const names = new Set(OWN_COLUMNS)
    for (const path of this.#fields) {
      let name = path.join('.') || 'value'
      while (names.has(name)) name = `value.${name}`
      names.add(name)
    }
    const cells = [...names].map((name) => (/^[\w.]+$/.test(name) ? name : cellOf(name)))
    return `${CSV_START}${cells.join()}\n`
  }

  rowsOf(entries: readonly SavedEntry[]): string {
    const hasAllFields = this.#fields.length <= FIELDS_MAX
    let text = ''
    for (const { time, writtenAt, writer, isRevoked, value } of entries) {
      const name = isRevoked ? `${writer} (revoked)` : writer
      if (!this.#writerCells.has(name)) this.#writerCells.set(name, cellOf(name))
      text += `${this.#times.format(time)},${this.#writerTimes.format(writtenAt)},${this.#writerCells.get(name)}`
      for (const path of this.#fields) text += `,${cellAt(value, path, hasAllFields)}`
      text += '\n'
    }
    return text
  }
}

function cellAt(value: unknown, path: FieldPath, hasAllFields: boolean): string {
  let field = value
  for (const key of path)
    field =
      isNonArrayObject(field) && Object.hasOwn(field, key) ? Reflect.get(field, key) : undefined

  if (field === undefined || field === null || (hasAllFields && isNonArrayObject(field))) return ''
  if (typeof field === 'object') return cellOf(JSON.stringify(field))
  return typeof field === 'string' ? cellOf(field) : String(field)
}
