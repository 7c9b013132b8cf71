// Reads the validators of Valibot.

import { type ReadShapes, SCALAR, type Shape, shapeOfType, shapesOfPipe } from './shape.ts'

type PartKey = 'wrapped' | 'item' | 'value' | 'rest'

export interface ValibotPart extends Readonly<Partial<Record<PartKey, ValibotPart>>> {
  readonly kind?: string
  readonly type?: string
  readonly pipe?: readonly ValibotPart[]
  readonly entries?: Readonly<Record<string, ValibotPart>>
  readonly items?: readonly ValibotPart[]
  readonly options?: readonly ValibotPart[]
  readonly getter?: (input: unknown) => ValibotPart
  readonly literal?: unknown
  readonly fallback?: unknown
}

export const readValibot: ReadShapes<ValibotPart> = (part = {}, value) => {
  const read = (inner: ValibotPart | undefined): Shape<ValibotPart>[] => readValibot(inner, value)
  const { type, pipe, wrapped, entries: declared = {}, items = [], options = [], rest } = part
  if (pipe !== undefined)
    return shapesOfPipe(pipe.filter(({ kind }) => kind === 'schema').map(read))
  // A wrapper such as optional() takes further values.
  if (wrapped !== undefined) return [...read(wrapped), SCALAR]

  switch (type) {
    case 'object':
    case 'strict_object':
      return [{ type: 'fields', declared, rest: [] }]
    case 'loose_object':
    case 'object_with_rest':
    case 'record':
      return [{ type: 'fields', declared, rest: [rest ?? part.value] }]
    case 'array':
    case 'map':
    case 'set':
    case 'tuple':
    case 'loose_tuple':
    case 'strict_tuple':
    case 'tuple_with_rest':
      return [{ type: 'list', items, rest: rest ?? part.item ?? part.value }]
    case 'union':
    case 'variant':
    case 'intersect':
      return options.flatMap(read)
    case 'lazy':
      return read(part.getter?.(value))
    case 'literal':
      return ['fallback' in part ? SCALAR : { type: 'scalar', values: [part.literal] }]
    default:
      return [shapeOfType(type)]
  }
}
