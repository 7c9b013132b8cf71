// Reads the nodes of which a validator of ArkType consists. Its JSON Schema does not say whether an
// object deletes its undeclared fields, or hands them to the next step.

import { type ReadShapes, type Shape, shapeOfType, UNKNOWN } from './shape.ts'

export interface ArkPart {
  readonly kind?: string
  /** The target of a name in a scope. */
  readonly resolution?: ArkPart
  readonly inner?: {
    readonly branches?: readonly ArkPart[]
    readonly in?: ArkPart
    readonly morphs?: readonly ArkPart[]
    readonly structure?: Structure
    readonly domain?: string | { readonly domain: string }
    readonly unit?: unknown
  }
}

interface Structure {
  readonly undeclared?: string
  readonly props: readonly { readonly key: string; readonly value: ArkPart }[]
  readonly index?: readonly { readonly value: ArkPart }[]
  readonly sequence?: {
    readonly tuple: readonly { readonly kind: string; readonly node: ArkPart }[]
  }
}

export const readArkType: ReadShapes<ArkPart> = (part = {}, value) => {
  const read = (inner: ArkPart | undefined): Shape<ArkPart>[] => readArkType(inner, value)
  const { branches = [], morphs = [], structure, domain, unit } = part.inner ?? {}

  switch (part.kind) {
    case 'alias':
      return read(part.resolution)
    case 'union':
      return branches.flatMap(read)
    case 'morph':
      return read(part.inner?.in ?? morphs[0])
    case 'unit':
      return [{ type: 'scalar', values: [unit] }]
    default:
      if (structure !== undefined) return [shapeOfStructure(structure)]
      return [shapeOfType(typeof domain === 'object' ? domain.domain : domain)]
  }
}

function shapeOfStructure({ undeclared, props, index, sequence }: Structure): Shape<ArkPart> {
  if (sequence !== undefined) {
    const { tuple } = sequence
    if (tuple.some(({ kind }) => kind === 'postfix')) return UNKNOWN
    const rest = tuple.find(({ kind }) => kind === 'variadic')?.node
    return { type: 'list', items: tuple.map(({ node }) => node), rest }
  }

  const declared = Object.fromEntries(props.map(({ key, value }) => [key, value]))
  const rest = index?.map(({ value }) => value) ?? (undeclared === 'delete' ? [] : [undefined])
  return { type: 'fields', declared, rest, readsAll: true }
}
