// Reads the arguments of lyre.log(). Programs log in their catch blocks, with the habits of
// console, pino and winston, so no argument is refused.

import { isNonArrayObject } from '../../../protocol/base/plain-data.ts'
import { convertedJsonFor } from '../../../protocol/log/fields.ts'
import { LOG_LEVELS, type LogFields, type LogLevel } from '../../../protocol/log/log.ts'
import { withoutKnownSecrets } from '../../base/secret-redaction.ts'
import { levelOf } from './foreign-levels.ts'
import type { Hider } from './record-secrets.ts'

/** The placeholders of strings and numbers. */
const WORD_PLACE = /%[sdif]/g
const OTHER_PLACE = /%[joOc%]/
const CONSOLE_PLACE = /%[sdifjoOc%]/g

/** A record of the application. */
export interface OwnText {
  /** Undefined if the program has given no known level. */
  readonly level: LogLevel | undefined
  readonly text: string
  readonly fields: LogFields | undefined
}

/**
 * @param values the arguments after the level.
 * @param hide hides the secrets of the arguments that become text.
 */
export function readLogArguments(
  given: unknown,
  values: readonly unknown[],
  hide?: Hider,
): OwnText {
  const isOwnLevel = typeof given === 'string' && Object.hasOwn(LOG_LEVELS, given)
  const level = isOwnLevel ? (given as LogLevel) : levelOf(given)
  const [text, fields] = values
  if (
    level &&
    typeof text === 'string' &&
    values.length <= 2 &&
    isFields(fields) &&
    !fillsPlace(values) &&
    !needsConsole(values)
  )
    return { level, text, fields }

  // winston also takes one object with a level and a message.
  if (values.length === 0 && isNonArrayObject(given) && 'level' in given) {
    const { level: inner, message, ...rest } = given as LogFields
    return readLogArguments(inner, [message, rest], hide)
  }
  const isWord = typeof given === 'string' && values.length > 0 && /^\w+$/.test(given)
  if (level) return { level, ...partsOf(values, hide) }
  return {
    level,
    ...(isWord ? partsOf(values, hide, { level: given }) : partsOf([given, ...values], hide)),
  }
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

/**
 * Objects become fields, and all else the text. Without any text, the first object is shown there.
 * If that would lose or misplace an argument, the text has all of them.
 * @param added fields that are no argument.
 */
function partsOf(
  values: readonly unknown[],
  hide: Hider | undefined,
  ...added: LogFields[]
): Omit<OwnText, 'level'> {
  const given = values.filter((value, index) => index === 0 || value !== undefined)
  const objects = given.filter(becomesFields)
  const others = given.filter((value) => !becomesFields(value))
  const error = others.find(isError)
  const { fields, lost } = merge([...objects, ...added, ...(error ? [{ error }] : [])])

  const shown = others.length > 0 ? others : objects.slice(0, 1)
  const [first = '', ...rest] = shown.map((value) => wordsOf(value, hide))
  const losesObject = objects.some((object) => lost.includes(object) && !shown.includes(object))
  const isLossy = losesObject || losesUndefined(values, shown)
  if (isLossy || needsConsole(values) || misplaces(first, values, shown)) {
    return { text: consoleTextOf(values, hide), fields }
  }

  const filled = first.replace(WORD_PLACE, (place) => rest.shift() ?? place)
  return { text: [filled, ...rest].join(' '), fields }
}

/** @returns the fields, and the objects whose content they lack. */
function merge(all: readonly LogFields[]): {
  readonly fields: LogFields | undefined
  readonly lost: readonly LogFields[]
} {
  if (all.length <= 1) return { fields: all[0], lost: [] }
  try {
    const fields: LogFields = Object.assign({}, ...all)
    return { fields, lost: all.filter((object) => !contains(fields, object)) }
  } catch {
    // A getter has thrown. The conversion of fields copes with that.
    return { fields: { values: all }, lost: [] }
  }
}

/** A later object can replace a key, and the content of a Date or a Map is not in its keys. */
function contains(fields: LogFields, object: LogFields): boolean {
  if ('toJSON' in fields) return [wordsOf(fields), '{}'].includes(wordsOf(object))
  const keys = Object.keys(object).filter((key) => object[key] !== undefined)
  const isPlain = Object.getPrototypeOf(object) === Object.prototype
  if (isPlain && keys.every((key) => fields[key] === object[key])) return true
  return wordsOf(object) === wordsOf(Object.fromEntries(keys.map((key) => [key, fields[key]])))
}

/** After one text and its fields, `undefined` is only an optional argument that was left out. */
function losesUndefined(values: readonly unknown[], shown: readonly unknown[]): boolean {
  const index = values.indexOf(undefined, 1)
  if (index < 0) return false
  return (
    shown.length > 1 ||
    fillsPlace(values) ||
    values.slice(index).some((value) => value !== undefined)
  )
}

/** Whether a text has a placeholder for the `undefined` after it, as from a dead sensor. */
function fillsPlace(values: readonly unknown[]): boolean {
  if (values.length < 2 || values[1] !== undefined) return false
  return typeof values[0] === 'string' && values[0].search(WORD_PLACE) >= 0
}

/** Whether the text has `%%`, a placeholder for data, or a `%s` that an object fills. */
function needsConsole(values: readonly unknown[]): boolean {
  const formatIndex = values.findIndex((value) => !becomesFields(value))
  const format = values[formatIndex]
  if (typeof format !== 'string' || !format.includes('%')) return false

  const rest = values.slice(formatIndex + 1)
  if (rest.every((value) => value === undefined)) return false
  // In `50%off`, the percent sign is only text.
  const places: string[] = format.replace(/%[joO](?=[a-z])/g, '').match(CONSOLE_PLACE) ?? []
  const takesData = (place: string, index: number): boolean =>
    'joO'.includes(place.charAt(1)) || (place === '%s' && becomesFields(rest[index]))
  return places.includes('%%') || places.slice(0, rest.length).some(takesData)
}

/** Whether `shown` would fill a placeholder in `first` with another argument than console does. */
function misplaces(first: string, values: readonly unknown[], shown: readonly unknown[]): boolean {
  if (shown.length <= 1 || !first.includes('%')) return false
  const [format, ...rest] = shown
  const isFormat = typeof format === 'string'
  // Nearly all calls are of this kind, and need no search.
  if (isFormat && shown.length === values.length && !OTHER_PLACE.test(first)) return false

  const following = values.slice(values.indexOf(format) + 1)
  const places = isFormat ? offsetsOf(CONSOLE_PLACE, first) : []
  return offsetsOf(WORD_PLACE, first)
    .slice(0, rest.length)
    .some((offset, index) => !Object.is(rest[index], following[places.indexOf(offset)]))
}

/** The offsets of the placeholders that take an argument. */
function offsetsOf(place: RegExp, text: string): number[] {
  const offsets: number[] = []
  for (let match = place.exec(text); match !== null; match = place.exec(text)) {
    if (match[0] !== '%%') offsets.push(match.index)
  }
  return offsets
}

/** All arguments in their order. As in pino, objects may stand before the text. */
function consoleTextOf(values: readonly unknown[], hide: Hider | undefined): string {
  const words = values.map((value) => unquotedWordsOf(value, hide))
  const formatIndex = values.findIndex((value) => !becomesFields(value))
  if (typeof values[formatIndex] !== 'string') return words.join(' ')

  const [format = '', ...rest] = words.slice(formatIndex)
  // Unlike console, keep the argument of `%c`, because that also occurs in URLs.
  const styles: string[] = []
  const filled = format.replace(CONSOLE_PLACE, (place) => {
    if (place === '%%') return '%'
    const isString = typeof values[values.length - rest.length] === 'string'
    const word = rest.shift()
    if (place === '%j' && isString) return JSON.stringify(word)
    if (word === undefined || place !== '%c') return word ?? place
    styles.push(word)
    return ''
  })
  return [...words.slice(0, formatIndex), filled, ...styles, ...rest].join(' ')
}

/** JSON puts a Date or a URL in quotes, and console does not. */
function unquotedWordsOf(value: unknown, hide: Hider | undefined): string {
  const words = wordsOf(value, hide)
  return becomesFields(value) && words.startsWith('"') ? JSON.parse(words) : words
}

/** It hides secrets early, because a cut or a filled placeholder would leave a part of one. */
function wordsOf(value: unknown, hide?: Hider): string {
  if (isError(value)) return (hide?.forError?.().message ?? withoutKnownSecrets)(messageOf(value))
  if (typeof value !== 'object' || value === null) {
    // Credentials are masked in the whole text, or the `%s` of `?token=%s` would be taken for one.
    return withoutKnownSecrets(messageOf(value))
  }
  return convertedJsonFor({ value }, hide).replace(/^\{"value":(.*)\}$/s, '$1')
}

function becomesFields(value: unknown): value is LogFields {
  return isNonArrayObject(value) && !isError(value)
}

function isFields(value: unknown): value is LogFields | undefined {
  return value === undefined || isNonArrayObject(value)
}

/** `instanceof` misses the errors of other realms, such as those of Node.js under Jest. */
function isError(value: unknown): boolean {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]'
}
