// Turns a value into texts and numbers for people.

import { createHash } from 'node:crypto'
import { type Format, isDecimal } from '../../shared/values.ts'

/**
 * The most fields of an object that get their own rows. A larger object also gets one row for the
 * whole value.
 */
const FIELDS_MAX = 32
const DEPTH_MAX = 3
/** A longer list is one text. */
const ITEMS_MAX = 8
const FIELD_LENGTH_MAX = 100
const TEXT_LENGTH_MAX = 120
const UNIT_LENGTH_MAX = 20
const DECIMALS_MAX = 12
const SWITCHES = new Map(Object.entries({ false: 0, true: 1, off: 0, on: 1 }))

/** What a row shows. */
export interface Reading {
  readonly text: string
  readonly number: number | undefined
  /** See `ValueRow.isNumber`. */
  readonly isNumber: boolean
  /** See `ValueRow.isNull`. */
  readonly isNull: boolean
  /**
   * The suffix that is appended to the value's key to find this field's display hint, such as
   * `/humidity`.
   */
  readonly hintPath: string
}

/** Reads what the page needs of a hint for Home Assistant. A peer can set anything there. */
export function formatOf(hint: unknown): Format {
  const { unit_of_measurement: unit, suggested_display_precision: decimals } = Object(hint)
  const isCount = Number.isInteger(decimals) && decimals >= 0 && decimals <= DECIMALS_MAX
  return {
    ...(typeof unit === 'string' && { unit: cut(unit, UNIT_LENGTH_MAX) }),
    ...(isCount && { decimals }),
  }
}

/** Whether a key or a group belongs to a library of Lyre. */
export function isInternal(name: string): boolean {
  return name.startsWith('lyre/')
}

/**
 * The readings of a value by their paths: '' for a plain value, `.humidity` or `[0]` for a field.
 */
export function readingsOf(value: unknown): Map<string, Reading> {
  const readings = new Map<string, Reading>()
  if (value === undefined) return readings
  for (const { path, hintPath, value: field } of fieldsOf(
    { path: '', hintPath: '', value },
    DEPTH_MAX,
  )) {
    if (readings.size === FIELDS_MAX) return readings.set('', readingOf(value, ''))
    readings.set(path, readingOf(field, hintPath))
  }
  return readings
}

interface Field {
  readonly path: string
  readonly hintPath: string
  readonly value: unknown
}

function* fieldsOf(whole: Field, depth: number): Generator<Field> {
  const { path, hintPath, value } = whole
  const isList = Array.isArray(value)
  const hasFields = isList
    ? value.length <= ITEMS_MAX && value.every((item) => typeof item !== 'string')
    : typeof value === 'object' && value !== null && !(value instanceof Uint8Array)
  const fields = hasFields && depth > 0 ? Object.entries(value as object) : []
  if (fields.length === 0) yield whole
  for (const [name, field] of fields) {
    const step = isList ? `[${name}]` : stepOf(name)
    // The items of a list share its hint.
    const hintStep = isList ? '' : `/${cut(name, FIELD_LENGTH_MAX)}`
    yield* fieldsOf({ path: path + step, hintPath: hintPath + hintStep, value: field }, depth - 1)
  }
}

/**
 * The path segment for a field name, such as `.humidity`. Distinct names give distinct segments,
 * because each field needs its own row.
 */
function stepOf(name: string): string {
  if (name.length <= FIELD_LENGTH_MAX)
    return /[.[]/.test(name) ? `[${JSON.stringify(name)}]` : `.${name}`
  const hash = createHash('sha256').update(name).digest('hex').slice(0, 8)
  const half = FIELD_LENGTH_MAX / 2
  return `[${JSON.stringify(`${cut(name, half)}${hash}…${name.slice(-half)}`)}]`
}

/** Devices behind a bridge often send numbers and switches as texts. */
function readingOf(value: unknown, hintPath: string): Reading {
  const text =
    typeof value === 'string' ? cut(value, TEXT_LENGTH_MAX) : show(value, TEXT_LENGTH_MAX)
  // Larger numbers, such as serial numbers, stay strings, because they would lose digits.
  const fits = isDecimal(text) && Math.abs(Number(text)) <= Number.MAX_SAFE_INTEGER
  const isNumber = Number.isFinite(value)
  return {
    text,
    hintPath,
    isNumber,
    isNull: text === 'null' && typeof value !== 'string',
    number: isNumber || fits ? Number(text) : SWITCHES.get(text.trim().toLowerCase()),
  }
}

/** A value as one text. */
export function show(value: unknown, lengthMax: number): string {
  if (value instanceof Uint8Array) return `${value.length} bytes`
  return cut(JSON.stringify(value), lengthMax)
}

/** The beginning of a text. */
export function cut(long: string, lengthMax: number): string {
  // Copies the characters, because a sliced string would keep the whole original in memory.
  return long.length > lengthMax ? [...long.slice(0, lengthMax), '…'].join('') : long
}
