// Chooses the reader for a validator. The libraries do not promise how they keep their parts, so a
// reader takes whatever it does not recognize for a validator that keeps its input.

import { jsonSchemaOf } from '../json-schema.ts'
import type { StandardSchema } from '../standard-schema.ts'
import { readArkType } from './arktype.ts'
import { type JsonPart, jsonSchemaReader } from './json-schema.ts'
import type { ReadShapes } from './shape.ts'
import { readValibot } from './valibot.ts'
import { readZod } from './zod.ts'

/** A validator as its outermost part, with the reader of its library. */
export interface Readable {
  readonly root: object | undefined
  readonly read: ReadShapes<object>
}

const converted = /* @__PURE__ */ new WeakMap<StandardSchema, Readable>()

export function readableOf(schema: StandardSchema): Readable {
  const { vendor } = schema['~standard']
  if (vendor === 'zod' && ('_zod' in schema || '_def' in schema))
    return { root: schema, read: readZod }
  if (vendor === 'valibot' && 'kind' in schema) return { root: schema, read: readValibot }
  if (vendor === 'arktype' && 'internal' in schema)
    return { root: Object(schema.internal), read: readArkType }

  const known = converted.get(schema)
  if (known !== undefined) return known
  const root = jsonSchemaOf(schema) as JsonPart | undefined
  const readable = { root, read: jsonSchemaReader(root) }
  converted.set(schema, readable)
  return readable
}
