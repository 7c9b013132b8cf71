// Makes validators of the JSON Schemas that a program gives to `lyre pipe`. They check what a form
// shows, so that a setting beyond its limits is not called saved.

import { isRecord } from '../../protocol/base/plain-data.ts'
import {
  type Field,
  type NumberField,
  readArguments,
  readField,
  type StringField,
} from '../../protocol/descriptions/fields.ts'
import { type Lyre, typedValues } from '../index.ts'
import { type Field as CommandField, field } from '../json-lines/command-schemas.ts'
import { runSet } from '../json-lines/commands.ts'
import type { JsonLine } from '../json-lines/event-lines.ts'
import type { SchemaIssue, StandardSchema } from '../libraries/services/index.ts'

export const SCHEMA: CommandField = field('a JSON Schema, such as {"type":"boolean"}', isRecord)
export const KEY_SCHEMAS: CommandField = field(
  'an object with a JSON Schema for each key, such as {"minutes":{"type":"number"}}',
  (value) => isRecord(value) && Object.values(value).every(isRecord),
)
export const ARGUMENT_SCHEMAS: CommandField = field(
  'an object with an array of JSON Schemas for each method, such as {"set":[{"type":"boolean"}]}',
  (value) =>
    isRecord(value) &&
    Object.values(value).every((schemas) => Array.isArray(schemas) && schemas.every(isRecord)),
)

/** Executes `set`. A schema only describes the key, because the value is the program's own. */
export function setWithSchema(lyre: Lyre, fields: JsonLine): void {
  const { set: key, schema } = fields
  if (schema === undefined) runSet(lyre, fields)
  else runSet(typedValues(lyre, { [key as string]: validatorOf(schema, () => []) }), fields)
}

export function keyValidatorsOf(schemas: JsonLine): Record<string, StandardSchema> {
  const validators = Object.entries(schemas).map(([key, schema]) => {
    const field = readField(schema)
    return [key, validatorOf(schema, (value) => issuesOf(field, value, []))]
  })
  return Object.fromEntries(validators)
}

/** The last arguments may be left out if they have a `default`. */
export function argumentsValidatorOf(schemas: readonly JsonLine[]): StandardSchema<unknown[]> {
  const schema = {
    type: 'array',
    prefixItems: schemas.map(({ $defs: _, ...rest }) => rest),
    minItems: schemas.findLastIndex((each) => !('default' in each)) + 1,
    $defs: Object.fromEntries(schemas.flatMap(({ $defs }) => Object.entries($defs ?? {}))),
  }
  const fields = readArguments(schema) ?? []
  return validatorOf(schema, (args: unknown[]) =>
    fields.flatMap((field, at) => issuesOf(field, args[at], [at])),
  )
}

function validatorOf<Value>(
  schema: unknown,
  check: (value: Value) => SchemaIssue[],
): StandardSchema<Value> {
  const standard = {
    version: 1 as const,
    vendor: 'lyre',
    jsonSchema: { input: () => schema },
    validate(given: unknown) {
      const value = given as Value
      const issues = check(value)
      return issues.length > 0 ? { issues } : { value }
    },
  }
  return { '~standard': standard }
}

function issuesOf(field: Field, value: unknown, path: readonly PropertyKey[]): SchemaIssue[] {
  if (value === undefined) return field.isOptional ? [] : [{ path, message: 'is missing' }]
  if (field.kind === 'other' || (value === null && field.isNullable)) return []
  if (field.kind === 'object' && isRecord(value)) {
    const given = new Map(Object.entries(value))
    return field.properties.flatMap(({ name, field }) =>
      issuesOf(field, given.get(name), [...path, name]),
    )
  }

  // The program gets a Date as a string, and a bigint as a number.
  const unmet = unmetBy(field, typeof value === 'bigint' ? Number(value) : dateAsText(value))
  return unmet === undefined ? [] : [{ path, message: `has to be ${unmet}` }]
}

function dateAsText(value: unknown): unknown {
  return value instanceof Date ? value.toJSON() : value
}

/** What the value would have to be. Undefined if it is valid. */
function unmetBy(field: Field, value: unknown): string | undefined {
  switch (field.kind) {
    case 'boolean':
      return typeof value === 'boolean' ? undefined : 'true or false'
    case 'number':
      return Number.isFinite(value) ? unmetByNumber(field, value as number) : 'a number'
    case 'string':
      return typeof value === 'string' ? unmetByString(field, value) : 'a string'
    case 'choice':
      if (field.choices.some((choice) => choice.value === value)) return undefined
      return field.choices.map((choice) => JSON.stringify(choice.value)).join(' or ')
    default:
      return 'an object'
  }
}

function unmetByNumber(field: NumberField, value: number): string | undefined {
  const { min = Number.NEGATIVE_INFINITY, max = Number.POSITIVE_INFINITY, step } = field
  if (field.isInteger && !Number.isInteger(value)) return 'a whole number'
  if (field.excludesMin && value <= min) return `more than ${min}`
  if (field.excludesMax && value >= max) return `less than ${max}`
  if (value < min) return `at least ${min}`
  if (value > max) return `at most ${max}`
  const isOnStep = step === undefined || Number.isInteger(Number((value / step).toPrecision(12)))
  return isOnStep ? undefined : `a multiple of ${step}`
}

function unmetByString(field: StringField, value: string): string | undefined {
  const { minLength = 0, maxLength = Number.POSITIVE_INFINITY } = field
  let length = 0
  for (const _ of value) length++
  if (length < minLength) return `at least ${minLength} characters long`
  return length > maxLength ? `at most ${maxLength} characters long` : undefined
}
