// Reads the JSON Schema of a validator that shows nothing else, such as one of Valibot after
// toStandardJsonSchema().

import { valueAt } from '../../../protocol/base/plain-data.ts'
import { type ReadShapes, type Shape, shapeOfType } from './shape.ts'

export interface JsonPart {
  readonly $ref?: string
  readonly anyOf?: readonly JsonPart[]
  readonly oneOf?: readonly JsonPart[]
  readonly allOf?: readonly JsonPart[]
  readonly properties?: Readonly<Record<string, JsonPart>>
  readonly additionalProperties?: JsonPart | boolean
  readonly prefixItems?: readonly JsonPart[]
  readonly items?: JsonPart
  readonly type?: unknown
  readonly const?: unknown
}

export function jsonSchemaReader(root: JsonPart | undefined): ReadShapes<JsonPart> {
  const read = (part: JsonPart = {}): Shape<JsonPart>[] => {
    const { $ref, type, properties, additionalProperties, prefixItems = [] } = part
    if ($ref !== undefined) return read(valueAt(root, $ref.split('/').slice(1)) as JsonPart)
    const members = part.anyOf ?? part.oneOf ?? part.allOf
    if (members !== undefined) return members.flatMap(read)
    if (part.const !== undefined) return [{ type: 'scalar', values: [part.const] }]
    if (type === 'array') return [{ type: 'list', items: prefixItems, rest: part.items }]

    const rest = typeof additionalProperties === 'object' ? [additionalProperties] : []
    if (properties === undefined && rest.length === 0) return [shapeOfType(type)]
    return [{ type: 'fields', declared: properties ?? {}, rest }]
  }
  return read
}
