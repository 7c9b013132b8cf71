// Reads the arguments of lyre.log(). Programs log in their catch blocks, with the habits of
// console, pino and winston, so no argument is refused.

import { isNonArrayObject } from '../../../protocol/base/plain-data.ts'
import { convertedJsonFor } from '../../../protocol/log/fields.ts'
import { LOG_LEVELS, type LogFields, type LogLevel } from '../../../protocol/log/log.ts'
import { ownSecretsHider } from '../../base/secret-redaction.ts'
import { levelOf } from './foreign-levels.ts'

/** A record of the application. */
export interface OwnText {
  /** Undefined if the program has given no known level. */
  readonly level: LogLevel | undefined
  readonly text: string
  readonly fields: LogFields | undefined
}

/** @param values the arguments after the level. */
export function readLogArguments(given: unknown, values: readonly unknown[]): OwnText {
  const isOwnLevel = typeof given === 'string' && Object.hasOwn(LOG_LEVELS, given)
  const level = isOwnLevel ? (given as LogLevel) : levelOf(given)
  const [text, fields] = values
  if (level && typeof text === 'string' && values.length <= 2 && isFields(fields))
    return { level, text, fields }

  // winston also takes one object with a level and a message.
  if (values.length === 0 && isNonArrayObject(given) && 'level' in given) {
    const { level: inner, message, ...rest } = given as LogFields
    return readLogArguments(inner, [message, rest])
  }
  const isWord = typeof given === 'string' && values.length > 0 && /^\w+$/.test(given)
  if (level) return { level, ...partsOf(values) }
  return { level, ...partsOf(isWord ? [...values, { level: given }] : [given, ...values]) }
}

/**
 * The text of a thrown value. A program can throw anything, even a value on which String() throws.
 */
export function messageOf(error: unknown): string {
  try {
    return String(error)
  } catch {
    return 'a value that has no text'
  }
}

/** Objects become fields, and all else the text. Without any text, the objects are shown there. */
function partsOf(values: readonly unknown[]): Omit<OwnText, 'level'> {
  const given = values.filter((value, index) => index === 0 || value !== undefined)
  const objects = given.filter((value) => isFields(value) && value !== undefined && !isError(value))
  const others = given.filter((value) => !objects.includes(value))
  const error = others.find(isError)

  const [first = '', ...rest] = (others.length > 0 ? others : objects.slice(0, 1)).map(wordsOf)
  const filled = first.replace(/%[sdif]/g, (place) => rest.shift() ?? place)
  const text = [filled, ...rest].join(' ')
  const all = [...objects, ...(error ? [{ error }] : [])] as LogFields[]
  return { text, fields: all.length > 1 ? merged(all) : all[0] }
}

function merged(all: readonly LogFields[]): LogFields {
  try {
    return Object.assign({}, ...all)
  } catch {
    // A getter has thrown. The conversion of fields copes with that.
    return { values: all }
  }
}

/** It hides secrets early, because a cut or a filled placeholder would leave a part of one. */
function wordsOf(value: unknown): string {
  const hide = ownSecretsHider()
  if (typeof value !== 'object' || value === null || isError(value)) {
    const text = messageOf(value)
    return hide?.(text) ?? text
  }
  return convertedJsonFor({ value }, hide).replace(/^\{"value":(.*)\}$/s, '$1')
}

function isFields(value: unknown): value is LogFields | undefined {
  return value === undefined || isNonArrayObject(value)
}

/** `instanceof` misses the errors of other realms, such as those of Node.js under Jest. */
function isError(value: unknown): boolean {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]'
}
