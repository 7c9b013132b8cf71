// Converts a validator to JSON Schema, by the interface Standard JSON Schema.

import { isPromise, type StandardSchema } from './standard-schema.ts'

interface Convertible {
  readonly vendor: string
  readonly jsonSchema?: { input(options: object): unknown }
}

/** The schema of what a validator takes. Undefined if the validator cannot be converted. */
export function jsonSchemaOf(validator: StandardSchema | undefined): unknown {
  try {
    const standard: Convertible | undefined = validator?.['~standard']
    // Otherwise one z.date() would cost a method the schemas of its other arguments.
    const libraryOptions = standard?.vendor === 'zod' ? { unrepresentable: 'any' } : undefined
    const schema = standard?.jsonSchema?.input({ target: 'draft-2020-12', libraryOptions })
    if (!isPromise(schema)) return schema
    schema.then(undefined, () => {})
  } catch {}
  return undefined
}
