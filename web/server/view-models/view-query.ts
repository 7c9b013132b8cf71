// The types of the fields of a query for a view model.

import {
  BOOLEAN,
  COUNT,
  type Field,
  field,
  objectOf,
  TEXT,
} from '../../../src/json-lines/command-schemas.ts'
import { LINES_MAX } from '../../shared/values.ts'

const TIME = field('a number', Number.isFinite)
const MOVE = field('1 or -1', (value) => value === 1 || value === -1)
const CURSOR = objectOf({
  needed: { version: COUNT, passVersion: COUNT, nextId: COUNT, removals: COUNT },
})
const LINES = field(
  `a list of up to ${LINES_MAX} lists of a row, the milliseconds of a step, the first step, and optionally the last one`,
  (value) => Array.isArray(value) && value.length <= LINES_MAX && value.every(isLine),
)

/** Checks a `ViewQuery`. */
export const VIEW_QUERY: Field = objectOf({
  optional: {
    node: TEXT,
    group: TEXT,
    showsShouts: BOOLEAN,
    table: CURSOR,
    lines: LINES,
    at: TIME,
    step: COUNT,
    move: MOVE,
    withMessages: BOOLEAN,
  },
})

/** Checks a `PointsQuery`. */
export const POINTS_QUERY: Field = objectOf({ needed: { row: COUNT, fromAt: TIME, toAt: TIME } })

function isLine(line: unknown): boolean {
  return (
    Array.isArray(line) &&
    [3, 4].includes(line.length) &&
    line.every(Number.isSafeInteger) &&
    line[1] > 0
  )
}
