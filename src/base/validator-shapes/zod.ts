// Reads the validators of Zod 4, Zod Mini and Zod 3.

import { type ReadShapes, SCALAR, type Shape, shapeOfType, shapesOfPipe } from './shape.ts'

export interface ZodPart {
  readonly _zod?: { readonly def: Definition }
  readonly _def?: Definition
}

type Parts = Readonly<Record<string, ZodPart>>
type PartKey = 'element' | 'valueType' | 'rest' | 'catchall' | 'innerType' | 'schema'
type SideKey = 'in' | 'out' | 'left' | 'right'

interface Definition extends Readonly<Partial<Record<PartKey | SideKey, ZodPart>>> {
  /** The name of the type in Zod 4. Zod 3 keeps the part of an array or a brand here. */
  readonly type?: string | ZodPart
  readonly typeName?: string
  readonly shape?: Parts | (() => Parts)
  readonly unknownKeys?: string
  readonly items?: readonly ZodPart[]
  readonly options?: readonly ZodPart[]
  readonly getter?: () => ZodPart
  readonly values?: readonly unknown[]
  readonly value?: unknown
}

export const readZod: ReadShapes<ZodPart> = (part, value) => {
  const read = (inner: ZodPart | undefined): Shape<ZodPart>[] => readZod(inner, value)
  const definition = definitionOf(part)
  const { innerType, items = [], options = [], valueType } = definition
  // A wrapper such as optional() or catch() takes further values.
  if (innerType !== undefined) return [...read(innerType), SCALAR]

  const type = typeOf(definition)
  switch (type) {
    case 'object':
      return [shapeOfObject(definition)]
    case 'record':
      return [{ type: 'fields', declared: {}, rest: [valueType] }]
    case 'array':
      return [{ type: 'list', items, rest: definition.element ?? (definition.type as ZodPart) }]
    case 'tuple':
    case 'map':
    case 'set':
      return [{ type: 'list', items, rest: definition.rest ?? valueType }]
    case 'union':
    case 'discriminatedunion':
      return options.flatMap(read)
    case 'intersection':
      return [definition.left, definition.right].flatMap(read)
    case 'pipe':
    case 'pipeline':
      return shapesOfPipe([definition.in, definition.out].map(read))
    case 'effects':
      return [...read(definition.schema), SCALAR]
    case 'branded':
      return read(definition.type as ZodPart)
    case 'lazy':
      return read(definition.getter?.())
    case 'literal':
      return [{ type: 'scalar', values: definition.values ?? [definition.value] }]
    default:
      return [shapeOfType(type)]
  }
}

function shapeOfObject({ shape = {}, catchall, unknownKeys }: Definition): Shape<ZodPart> {
  const declared = typeof shape === 'function' ? shape() : shape
  const hasCatchall = catchall !== undefined && typeOf(definitionOf(catchall)) !== 'never'
  if (hasCatchall) return { type: 'fields', declared, rest: [catchall] }
  return { type: 'fields', declared, rest: unknownKeys === 'passthrough' ? [undefined] : [] }
}

function definitionOf(part: ZodPart | undefined): Definition {
  return part?._zod?.def ?? part?._def ?? {}
}

function typeOf({ typeName, type }: Definition): unknown {
  return typeName?.slice('Zod'.length).toLowerCase() ?? type
}
