// Converts between values and the texts of their inputs, and says in plain words what is wrong.

import { formatPath } from '../../../protocol/base/plain-data.ts'
import type { Choice, Field, NumberField } from '../../../protocol/descriptions/fields.ts'
import { MASK } from '../../shared/secrets.ts'
import { counted, localized, titleOf } from '../text-formatting.ts'
import { decimalOf, jsonWordOf, questionAbout } from './number-texts.ts'

/** What a user has entered, by the name of the property. A value that is no object has ''. */
export type Edits = ReadonlyMap<string, string>

/** One input of a form. */
export interface Input extends Reading {
  readonly name: string
  readonly field: Field
  /** For a choice and a boolean, the JSON of the value. */
  readonly text: string
  /** Whether the text is a secret that the user has not entered. */
  readonly isMasked: boolean
}

interface Reading {
  /** Undefined if the input is left out or unreadable. */
  readonly value?: unknown
  /** With a value, this is a limit that the value exceeds. */
  readonly mistake?: string | undefined
}

/** A field with what a user has made of it. */
export interface Filled {
  readonly field: Field
  readonly inputs: readonly Input[]
  /** The value as the field for JSON would have it. Empty if left out, undefined if unreadable. */
  readonly word: string | undefined
}

const ON_OFF: readonly Choice[] = [
  { value: true, title: 'On' },
  { value: false, title: 'Off' },
]

/** @param present fills the untouched inputs. Its properties stay as they are unless edited. */
export function fill(field: Field, entries: Edits, present?: unknown): Filled {
  // The input of a secret looks untouched when it is empty.
  const edits = new Map(
    [...entries].filter(([name, text]) => text !== '' || !partOf(field, name)?.isSecret),
  )
  if (field.kind !== 'object') {
    const input = inputOf('', field, edits, present)
    if (isUnreadable(input)) return { field, inputs: [input], word: undefined }
    const word =
      field.kind === 'other' ? jsonWordOf(input.text) : (JSON.stringify(input.value) ?? '')
    return { field, inputs: [input], word }
  }

  const properties = propertiesOf(present)
  const inputs = field.properties.map(({ name, field }) =>
    inputOf(name, field, edits, properties.get(name)),
  )
  const isBlank = inputs.every(({ name }) => !(edits.get(name) ?? properties.has(name)))
  if (isBlank && (field.isOptional || field.isNullable)) {
    const blank = inputs.map((input) => ({ ...input, mistake: undefined }))
    return { field, inputs: blank, word: field.isOptional ? '' : 'null' }
  }

  // An untouched input may show a default, or a value of another type.
  const isKept = ({ name, field }: Input): boolean =>
    !edits.has(name) && (properties.has(name) || (present !== undefined && !!field.isOptional))
  const entered = inputs.filter((input) => !isKept(input))
  if (entered.some(isUnreadable)) return { field, inputs, word: undefined }
  for (const { name, value } of entered) properties.set(name, value)
  return { field, inputs, word: JSON.stringify(Object.fromEntries(properties)) }
}

/** The field of a property, or the field itself if it is no object. */
function partOf(field: Field, name: string): Field | undefined {
  if (field.kind !== 'object') return field
  return field.properties.find((property) => property.name === name)?.field
}

/**
 * Names the places in a validator's message as the form does.
 * @param root how the message calls the whole value, such as `arguments[0]`.
 */
export function withLabels(message: string, root: string, field: Field, name: string): string {
  const properties = field.kind === 'object' ? field.properties : []
  return properties.reduce(
    (text, { name, field }) =>
      text.replaceAll(`${root}${formatPath([name])}: `, () => `${field.title ?? name}: `),
    message.replaceAll(`${root}: `, () => `${field.title ?? name}: `),
  )
}

export function hasMistake({ inputs }: Filled): boolean {
  return inputs.some(({ mistake }) => mistake !== undefined)
}

/** Whether a field is a checkbox, which cannot be left empty. */
export function isCheckbox(field: Field): boolean {
  if (field.kind !== 'boolean' || field.isNullable) return false
  return !field.isOptional || field.default !== undefined
}

export function choicesOf(field: Field): readonly Choice[] | undefined {
  if (field.kind === 'boolean') return ON_OFF
  return field.kind === 'choice' ? field.choices : undefined
}

/** The limits of a number, such as `1 to 120 min`. Empty if it has none. */
export function rangeOf({ min, max, excludesMin, excludesMax, unit = '' }: NumberField): string {
  const limits = [
    ...(min === undefined ? [] : [`${excludesMin ? 'more than' : 'at least'} ${localized(min)}`]),
    ...(max === undefined ? [] : [`${excludesMax ? 'less than' : 'at most'} ${localized(max)}`]),
  ]
  if (limits.length === 0) return ''
  const isClosed = min !== undefined && max !== undefined && !excludesMin && !excludesMax
  return `${isClosed ? `${localized(min)} to ${localized(max)}` : limits.join(' and ')} ${unit}`.trim()
}

/** A value in the words of its field, such as `45 min`. Undefined if it has another type. */
export function formatValue(field: Field, value: unknown): string | undefined {
  if (field.isSecret) return MASK
  if (value === null && field.isNullable) return 'None'
  if (field.kind === 'object') {
    const texts = [...propertiesOf(value)].map(([name, each]) => {
      const inner = partOf(field, name)
      return `${inner?.title ?? name}: ${(inner && formatValue(inner, each)) ?? JSON.stringify(each)}`
    })
    return texts.join(', ') || undefined
  }

  const choices = choicesOf(field)
  const chosen = choices?.find((choice) => choice.value === value)
  if (choices !== undefined) return chosen && titleOf(chosen)
  if (typeof value !== field.kind) return undefined
  return (
    `${typeof value === 'number' ? localized(value) : value} ${field.unit ?? ''}`.trim() ||
    '(empty)'
  )
}

function propertiesOf(value: unknown): Map<string, unknown> {
  const isObject = typeof value === 'object' && value !== null && !(Symbol.iterator in value)
  return new Map(isObject ? Object.entries(value) : [])
}

function isUnreadable({ value, mistake }: Reading): boolean {
  return value === undefined && mistake !== undefined
}

function inputOf(name: string, field: Field, edits: Edits, present: unknown): Input {
  const text = edits.get(name) ?? textOf(field, present === undefined ? field.default : present)
  // Null, the empty string and a missing property all look empty, and must not become each other.
  const isEmpty = present === null ? field.isNullable : present === '' && field.kind === 'string'
  const mayBeEmpty = field.isOptional || field.isNullable
  const input = { name, field, text, isMasked: !!field.isSecret && text !== '' && !edits.has(name) }
  if (isEmpty && mayBeEmpty && !edits.has(name)) return { ...input, value: present }
  return { ...input, ...read(field, text) }
}

function textOf(field: Field, value: unknown): string {
  if (field.kind === 'other' && field.options && !field.isOptional)
    return JSON.stringify(value ?? [])
  if (value === undefined || (value === null && field.isNullable)) return ''
  if (typeof value === 'number' && field.kind !== 'choice') return localized(value)
  return field.kind === 'string' && typeof value === 'string' ? value : JSON.stringify(value)
}

function read(field: Field, text: string): Reading {
  if (isCheckbox(field)) return { value: text === 'true' }
  if (text === '') {
    // Leaving out a cleared input would bring its default back.
    const isCleared = field.default !== undefined && (field.isNullable || field.kind === 'string')
    if (field.isOptional && !isCleared) return {}
    if (field.isNullable && field.kind !== 'other') return { value: null }
  }

  if (field.kind === 'number') return readNumber(field, text)
  if (field.kind === 'string') {
    const { minLength = 0, maxLength = Number.POSITIVE_INFINITY } = field
    const exceed = (limit: string, length: number): Reading => {
      return { value: text, mistake: `Enter ${limit} ${counted(length, 'character')}.` }
    }
    // Validators count an emoji as one character or as two, so both checks are lenient.
    if (text.length < minLength) return exceed('at least', minLength)
    return [...text].length > maxLength ? exceed('at most', maxLength) : { value: text }
  }

  const choices = choicesOf(field)
  if (choices === undefined) {
    const question = questionAbout(text)
    if (question !== undefined) return { mistake: question }
    return text === '' ? {} : { value: text }
  }

  const chosen = choices.find(({ value }) => JSON.stringify(value) === text)
  return chosen ? { value: chosen.value } : { mistake: 'Choose one.' }
}

export function readNumber(field: NumberField, typed: string): Reading {
  const question = questionAbout(typed)
  if (question !== undefined) return { mistake: question }

  const text = decimalOf(typed)
  const value = Number(text)
  if (text === undefined || !Number.isFinite(value)) return { mistake: 'Enter a number.' }
  if (/^-?\d+$/.test(text) && !Number.isSafeInteger(value)) {
    return { mistake: 'This number has too many digits.' }
  }

  const { min = Number.NEGATIVE_INFINITY, max = Number.POSITIVE_INFINITY, step } = field
  const isTooLow = field.excludesMin ? value <= min : value < min
  const isTooHigh = field.excludesMax ? value >= max : value > max
  if (isTooLow || isTooHigh) return { value, mistake: `Enter ${rangeOf(field)}.` }
  // The rounding removes the error of binary fractions, as in 0.3 / 0.1.
  if (step === undefined || Number.isInteger(Number((value / step).toPrecision(14))))
    return { value }
  return {
    value,
    mistake: step === 1 ? 'Enter a whole number.' : `Enter a multiple of ${localized(step)}.`,
  }
}
