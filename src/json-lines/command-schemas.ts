// Validates the keys and field types of a command once, on input, so that later code can rely on
// them.

import { isRecord } from '../../protocol/base/plain-data.ts'
import { UsageError } from '../index.ts'
import type { JsonLine } from './event-lines.ts'

/**
 * Checks one field.
 * @returns its value.
 * @throws UsageError
 */
export type Field = (value: unknown, key: string) => unknown

/** The fields of an object. */
export interface Shape {
  readonly needed?: Readonly<Record<string, Field>>
  /** The optional fields. `null` counts as omitted, unless the field's type is ANY. */
  readonly optional?: Readonly<Record<string, Field>>
}

/** A checked command. */
export interface Command {
  /** The key that names the command, such as `join`. */
  readonly type: string
  readonly fields: JsonLine
}

const NAME_LENGTH_MAX = 255

/**
 * Creates a Field that accepts the values for which `fits` is true.
 * @param what completes the error "has to be ...".
 */
export function field(what: string, fits: (value: unknown) => boolean): Field {
  return (value, key) => {
    if (fits(value)) return value
    throw new UsageError(`the value of "${key}" has to be ${what}`)
  }
}

/** Whether it can name a group, a service or a method. */
export function isName(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && Buffer.byteLength(value) <= NAME_LENGTH_MAX
}

/** Any JSON. */
export const ANY: Field = (value) => value
/** A string of any length. */
export const TEXT = field('a string', (value) => typeof value === 'string')
/** The name of a group, a peer or a service. */
export const NAME = field(`a string of 1 to ${NAME_LENGTH_MAX} bytes`, isName)
/** True or false. */
export const BOOLEAN = field('true or false', (value) => typeof value === 'boolean')
/** An integer from 0. */
export const COUNT = field(
  'an integer from 0',
  (value) => Number.isSafeInteger(value) && Number(value) >= 0,
)
const MILLISECONDS = field('a number from 0', (value) => typeof value === 'number' && value >= 0)
/** Milliseconds. Shell scripts also pass them as a string. */
export const DURATION: Field = (value, key) =>
  MILLISECONDS(typeof value === 'string' ? Number(value) : value, key)
/** The field of a command without arguments, such as `{"stop":true}`. */
export const TRUE: Field = (value, key) => {
  if (value === true) return value
  throw new UsageError(`this command is {"${key}":true}`)
}

/** A field that is an object itself. */
export function objectOf(shape: Shape): Field {
  const check = field('an object', isRecord)
  return (value, key) => checkFields(check(value, key) as JsonLine, shape, `"${key}"`)
}

/**
 * @param shapes the commands by their names.
 * @throws UsageError if the value is none of them.
 */
export function checkCommand(json: unknown, shapes: Readonly<Record<string, Shape>>): Command {
  if (!isRecord(json)) throw new UsageError('a command is a JSON object, such as {"join":"CHAT"}')
  for (const type in shapes) {
    if (!Object.hasOwn(json, type)) continue
    return { type, fields: checkFields(json, shapes[type] as Shape, 'this command') }
  }
  throw new UsageError(`no such command; the commands are ${Object.keys(shapes).join(', ')}`)
}

function checkFields(
  given: JsonLine,
  { needed = {}, optional = {} }: Shape,
  what: string,
): JsonLine {
  const keys = Object.keys(given)
  const isKnown = (key: string) => Object.hasOwn(needed, key) || Object.hasOwn(optional, key)
  if (!keys.every(isKnown) || !Object.keys(needed).every((key) => keys.includes(key))) {
    const lists = [needed, optional].map((fields) => Object.keys(fields).join(' and '))
    const known = lists.filter((list) => list !== '').join(', and optionally ')
    throw new UsageError(`the keys of ${what} are ${known}`)
  }
  const fields: Record<string, unknown> = {}
  for (const key of keys) {
    const check = needed[key] ?? (optional[key] as Field)
    const isLeftOut = given[key] === null && check !== ANY && !Object.hasOwn(needed, key)
    if (!isLeftOut) fields[key] = check(given[key], key)
  }
  return fields
}
