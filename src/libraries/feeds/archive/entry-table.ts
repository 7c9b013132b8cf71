// Writes saved entries as CSV, with a column for each field of their values.

import { cellOf, headOf } from '../../../../protocol/base/csv.ts'
import { isNonArrayObject } from '../../../../protocol/base/plain-data.ts'
import type { EntryHead, SavedEntry } from '../../../../protocol/feeds/archive-lines.ts'
import type { FieldPath } from '../../../../protocol/feeds/archive-summary.ts'
import { FIELDS_MAX, fieldAt } from '../../../../protocol/feeds/archive-summary.ts'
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
    return headOf([...OWN_COLUMNS, ...columnNamesOf(this.#fields)])
  }

  rowsOf(entries: readonly SavedEntry[]): string {
    let text = ''
    for (const entry of entries) {
      const { time, writtenAt, value } = entry
      const name = writerNameOf(entry)
      if (!this.#writerCells.has(name)) this.#writerCells.set(name, cellOf(name))
      text += `${this.#times.format(time)},${this.#writerTimes.format(writtenAt)},${this.#writerCells.get(name)}`
      for (const path of this.#fields) {
        const cell = cellAt(value, path, this.#fields)
        text += `,${typeof cell === 'string' ? cellOf(cell) : (cell ?? '')}`
      }
      text += '\n'
    }
    return text
  }
}

export function writerNameOf({
  writer,
  isRevoked,
  isInvalid,
}: Pick<EntryHead, 'writer' | 'isRevoked' | 'isInvalid'>): string {
  return `${writer}${isRevoked ? ' (revoked)' : ''}${isInvalid ? ' (invalid)' : ''}`
}

/** A distinct name for each field. */
export function columnNamesOf(fields: readonly FieldPath[]): string[] {
  const names = new Set(OWN_COLUMNS)
  for (const path of fields) {
    let name = path.join('.') || 'value'
    while (names.has(name)) name = `value.${name}`
    names.add(name)
  }
  return [...names].slice(OWN_COLUMNS.length)
}

/**
 * What a table shows of a field. Lists are JSON.
 * @param fields all columns. An object is left out if they have its fields.
 */
export function cellAt(
  value: unknown,
  path: FieldPath,
  fields: readonly FieldPath[],
): string | number | boolean | undefined {
  const field = fieldAt(value, path)
  if (field === null || (fields.length <= FIELDS_MAX && isNonArrayObject(field))) return undefined
  return typeof field === 'object' ? JSON.stringify(field) : (field as string | number | boolean)
}
