// What a validator expects at one place of its input, in a form that fits all libraries.

/** `Part` is a validator of one library, or what it keeps inside of one. */
export type Shape<Part> = Unknown | Scalar | List<Part> | Fields<Part>

/** It may hand its whole input to a function of the program, as `z.custom()` does. */
interface Unknown {
  readonly type: 'unknown'
}

interface Scalar {
  readonly type: 'scalar'
  /** Set if it takes no other values. They tell the members of a union apart. */
  readonly values?: readonly unknown[] | undefined
}

/** An array, a set, or the values of a map. */
interface List<Part> {
  readonly type: 'list'
  readonly items: readonly Part[]
  /** For the items after those. */
  readonly rest: Part | undefined
}

export interface Fields<Part> {
  readonly type: 'fields'
  readonly declared: Readonly<Record<string, Part>>
  /** For the other fields. Empty if it ignores them, and undefined for one that takes any value. */
  readonly rest: readonly (Part | undefined)[]
  /** Whether it reads even the fields that it strips. */
  readonly readsAll?: boolean
}

/** Returns all shapes that may get a value, such as the members of a union. */
export type ReadShapes<Part> = (part: Part | undefined, value: unknown) => Shape<Part>[]

export const UNKNOWN: Unknown = { type: 'unknown' }
export const SCALAR: Scalar = { type: 'scalar' }

/** The names that the libraries and JSON Schema have for types without fields. */
const SCALAR_TYPES =
  /^(string|number|integer|bigint|boolean|null|undefined|void|never|nan|date|enum|picklist)$/

/** The shape of a type that has no parts. */
export function shapeOfType(type: unknown): Scalar | Unknown {
  return SCALAR_TYPES.test(String(type)) ? SCALAR : UNKNOWN
}

/** A pipe that begins with a step such as `z.preprocess()` has the shapes of a later step. */
export function shapesOfPipe<Part>(steps: readonly Shape<Part>[][]): Shape<Part>[] {
  const known = steps.find((shapes) => !shapes.includes(UNKNOWN)) ?? [UNKNOWN]
  return known === steps[0] ? known : [...known, SCALAR]
}
