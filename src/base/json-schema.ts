// Converts a validator to JSON Schema, by the interface Standard JSON Schema.

import { isPromise, type StandardSchema } from './standard-schema.ts'

interface Convertible {
  readonly vendor: string
  readonly jsonSchema?: { input(options: object): unknown }
}

/** Without these, one date, trim() or check of its own would cost a validator its whole schema. */
const LENIENT = new Map<unknown, object>([
  ['zod', { unrepresentable: 'any' }],
  ['valibot', { errorMode: 'ignore' }],
  ['arktype', { fallback: ({ base }: { base: unknown }): unknown => base }],
])

/** The schema of what a validator takes. Undefined if the validator cannot be converted. */
export function jsonSchemaOf(validator: StandardSchema | undefined): unknown {
  try {
    const standard: Convertible | undefined = validator?.['~standard']
    const libraryOptions = LENIENT.get(standard?.vendor)
    const schema = standard?.jsonSchema?.input({ target: 'draft-2020-12', libraryOptions })
    if (!isPromise(schema)) return schema
    schema.then(undefined, () => {})
  } catch {}
  return undefined
}
