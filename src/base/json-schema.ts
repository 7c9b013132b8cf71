// Converts a validator to JSON Schema, by the interface Standard JSON Schema.

import { isNonArrayObject } from '../../protocol/base/plain-data.ts'
import { isSecretSchema } from '../../protocol/descriptions/fields.ts'
import { isPromise, type StandardSchema } from './standard-schema.ts'

interface Convertible {
  readonly vendor: string
  readonly jsonSchema?: { input(options: object): unknown; output?(options: object): unknown }
}

/** Without these, one date, trim() or check of its own would cost a validator its whole schema. */
const LENIENT = new Map<unknown, object>([
  ['zod', { unrepresentable: 'any' }],
  ['valibot', { errorMode: 'ignore' }],
  ['arktype', { fallback: ({ base }: { base: unknown }): unknown => base }],
])

/** The metadata that gives a field its title, its unit, its control and its figures. */
const NOTES = ['title', 'description', 'unit', 'call', 'figures', 'x-unit', 'x-call', 'x-figures']
/** The keywords whose content is a list or an object of further schemas. */
const NESTING = ['properties', 'anyOf', 'oneOf', 'prefixItems']

/** The schema of what a validator takes. Undefined if the validator cannot be converted. */
export function jsonSchemaOf(validator: StandardSchema | undefined): unknown {
  const input = convert(validator, 'input')
  // Valibot describes an input only up to its first transform(), and metadata usually comes last.
  return input && withNotes(input, convert(validator, 'output'))
}

function convert(validator: StandardSchema | undefined, side: 'input' | 'output'): unknown {
  try {
    const standard: Convertible | undefined = validator?.['~standard']
    const libraryOptions = LENIENT.get(standard?.vendor)
    const schema = standard?.jsonSchema?.[side]?.({ target: 'draft-2020-12', libraryOptions })
    if (!isPromise(schema)) return schema
    schema.then(undefined, () => {})
  } catch {}
  return undefined
}

/** The input with those notes of the output that it lacks, also in its properties and options. */
function withNotes(input: unknown, output: unknown, depth = 4): unknown {
  if (!isNonArrayObject(input) || !isNonArrayObject(output) || depth === 0) return input
  const result: Record<string, unknown> = { ...input }
  for (const name of NOTES) if (name in output) result[name] ??= Reflect.get(output, name)
  if (isSecretSchema(output) && !isSecretSchema(input)) Object.assign(result, { writeOnly: true })

  for (const name of NESTING) {
    const inner = result[name]
    const others = Object(Reflect.get(output, name))
    const merge = (schema: unknown, key: string | number): unknown =>
      withNotes(schema, others[key], depth - 1)
    if (Array.isArray(inner)) result[name] = inner.map(merge)
    else if (isNonArrayObject(inner))
      result[name] = Object.fromEntries(
        Object.entries(inner).map(([key, one]) => [key, merge(one, key)]),
      )
  }
  return result
}
