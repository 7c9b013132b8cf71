// The entries of a map as a person reads them.

import { sanitize } from '../../../src/base/wording.ts'
import type { MapEntry } from '../../../src/libraries/maps/index.ts'
import { formatTime, showValue } from '../../shared/event-formatter.ts'
import { formatAge } from '../../terminal/durations.ts'
import { tableOf } from '../../terminal/table.ts'

/** Longer values and names are cut. Keys are not, because people copy them. */
const CELL_LENGTH_MAX = 60
const HEADS = ['KEY', 'VALUE', 'WRITER', 'WRITTEN', 'EXPIRES']

/** A table with a row for each entry. */
export function tableOfEntries(entries: readonly MapEntry[]): string {
  const now = Date.now()
  const rows = entries.map(({ key, value, writer, writtenAt, expiresInMs }) => [
    sanitize(key),
    sanitize(value === undefined ? '(deleted)' : showValue(value), CELL_LENGTH_MAX),
    sanitize(writer, CELL_LENGTH_MAX),
    formatTime({ at: writtenAt, now }),
    expiresInMs === undefined ? '' : `in ${formatAge(expiresInMs)}`,
  ])
  return tableOf(HEADS, rows)
}
