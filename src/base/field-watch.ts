// Finds the fields that a validator strips without a look at its output, which may hide them in an
// instance. A field that the validator has not read can still be in there, as part of a kept input.
// So it counts only where the validator has an ordinary object, which hands on just what it reads.

import { copyData, hasPlainFields, isCollection } from '../../protocol/base/data-copies.ts'
import { isObject, mapFields, type Path, tagOf } from '../../protocol/base/plain-data.ts'
import type { StandardSchema } from './standard-schema.ts'
import { readableOf } from './validator-shapes/index.ts'
import { type Fields, type ReadShapes, UNKNOWN } from './validator-shapes/shape.ts'

export interface Field {
  readonly holder: object
  readonly key: string
}

/** Says that a field has to stay, even if the validator strips it. */
export type IsKept = (path: Path, value: unknown) => boolean

type Holder = Readonly<Record<string, unknown>>
type Part = object | undefined

/** An object of the data, and what the validator has done with its copy. */
interface Watched {
  readonly holder: Holder
  readonly path: Path
  readonly parent: Watched | undefined
  /** The objects of the validator that may take it. */
  readonly fitting: readonly Fields<object>[]
  /** The other members of a union. They may read their fields before they refuse it. */
  readonly refusing: readonly Fields<object>[]
  readonly readKeys: Set<string | symbol>
  /** Whether its keys were listed or changed, which an object that strips never does. */
  isUsedWhole: boolean
}

/** Watches one validation. */
export class FieldWatch {
  /** A copy of the data, for the validator. */
  readonly input: unknown
  readonly #read: ReadShapes<object>
  readonly #all: Watched[] = []

  constructor(schema: StandardSchema, data: unknown) {
    const { root, read } = readableOf(schema)
    this.#read = read
    this.input = this.#watch(data, [root], [], undefined)
  }

  /** Call this once the validator has accepted `input`. */
  strippedFields(isKept: IsKept | undefined): Field[] {
    return this.#all.filter(isParsed).flatMap((watched) => {
      const { holder, path } = watched
      return Object.keys(holder)
        .filter((key) => isStripped(watched, key) && !isKept?.([...path, key], holder[key]))
        .map((key) => ({ holder, key }))
    })
  }

  #watch(value: unknown, parts: readonly Part[], path: Path, parent: Watched | undefined): unknown {
    if (!isObject(value)) return value
    const shapes = parts.flatMap((part) => this.#read(part, value))
    if (shapes.includes(UNKNOWN)) return copyData(value)

    const objects = shapes.filter((shape) => shape.type === 'fields')
    if (hasPlainFields(value)) return this.#watchFields(value, objects, path, parent)
    if (!isCollection(value)) return value

    const lists = shapes.filter((shape) => shape.type === 'list')
    const watchItem = (item: unknown, index: number, ...below: Path): unknown => {
      const inner = lists.map(({ items, rest }) => items[index] ?? rest)
      return this.#watch(item, inner, [...path, index, ...below], parent)
    }
    if (tagOf(value) === 'Map') {
      const pairs = [...(value as Map<unknown, unknown>)]
      return new Map(pairs.map(([key, item], index) => [copyData(key), watchItem(item, index, 1)]))
    }
    const items = [...value].map((item, index) => watchItem(item, index))
    return Array.isArray(value) ? items : new Set(items)
  }

  #watchFields(
    holder: Holder,
    objects: readonly Fields<object>[],
    path: Path,
    parent: Watched | undefined,
  ): unknown {
    const refusing = objects.length > 1 ? objects.filter((one) => this.#refuses(one, holder)) : []
    const fitting = objects.filter((one) => !refusing.includes(one))
    if (fitting.length === 0) return copyData(holder)

    const readKeys = new Set<string | symbol>()
    const watched = { holder, path, parent, fitting, refusing, readKeys, isUsedWhole: false }
    this.#all.push(watched)
    const copy = mapFields(holder, (key, field) => {
      const parts = fitting.flatMap((one) => (declares(one, key) ? [one.declared[key]] : one.rest))
      return this.#watch(field, parts, [...path, key], watched)
    })
    return new Proxy(copy, trapsFor(watched))
  }

  /** Whether a field has another value than the literal that is declared for it. */
  #refuses({ declared }: Fields<object>, holder: Holder): boolean {
    return Object.entries(declared).some(([key, part]) => {
      const field = holder[key]
      if (field === undefined) return false
      const shapes = this.#read(part, field)
      return shapes.every((shape) => 'values' in shape && !shape.values?.includes(field))
    })
  }
}

/** Unlike getters, a proxy also shows a look for a field that is absent. */
function trapsFor(watched: Watched): ProxyHandler<object> {
  return {
    get(target, key) {
      watched.readKeys.add(key)
      return Reflect.get(target, key)
    },
    has(target, key) {
      watched.readKeys.add(key)
      return Reflect.has(target, key)
    },
    getOwnPropertyDescriptor(target, key) {
      watched.readKeys.add(key)
      return Reflect.getOwnPropertyDescriptor(target, key)
    },
    ownKeys(target) {
      watched.isUsedWhole = true
      return Reflect.ownKeys(target)
    },
    set(target, key, value) {
      watched.isUsedWhole = true
      return Reflect.set(target, key, value)
    },
  }
}

/**
 * Whether an object of the validator has got the data itself, and not something that a function
 * such as that of `z.preprocess()` has made of it. It has then looked for each of its fields.
 */
function isParsed({ fitting, readKeys, parent }: Watched): boolean {
  const hasLooked = ({ declared, readsAll }: Fields<object>): boolean =>
    readsAll || Object.keys(declared).every((key) => readKeys.has(key))
  return fitting.some(hasLooked) && (parent === undefined || isParsed(parent))
}

function isStripped({ fitting, refusing, readKeys, isUsedWhole }: Watched, key: string): boolean {
  if (fitting.some((one) => declares(one, key) || one.rest.length > 0)) return false
  if (fitting.every(({ readsAll }) => readsAll)) return true
  return !isUsedWhole && (!readKeys.has(key) || refusing.some((one) => declares(one, key)))
}

function declares({ declared }: Fields<object>, key: string): boolean {
  return Object.hasOwn(declared, key)
}
