// Copies the data of an application in the form in which a call would deliver it.

import {
  applyToJson,
  enter,
  hasCustomToJson,
  hasMembers,
  isLiteral,
  isObject,
  isSerializedAsFields,
  mapItems,
  setField,
  tagOf,
} from './plain-data.ts'

/** The replacement that leaves a field out of the copy. */
export const OMITTED = Symbol('omitted')

/** What a copy has in place of some fields of the original. */
export interface Edit {
  /** The keys of those fields, by the object that has them. */
  readonly keys: ReadonlyMap<object, readonly string[]>
  readonly replacement: unknown
}

/**
 * Copies arrays, plain objects, maps and sets, and applies each custom toJSON(). Everything else is
 * shared with the original, also what cannot be sent.
 * @throws TypeError if the data refers to itself.
 */
export function copyData(data: unknown, edit?: Edit): unknown {
  const path: (string | number)[] = []

  const copyAt = (key: string | number, value: unknown): unknown => {
    if (!isObject(value)) return value
    enter(path, key)
    const copied = copy(value)
    path.pop()
    return copied
  }

  const copy = (given: unknown): unknown => {
    if (isLiteral(given)) return copyFields(given)
    const value = isObject(given) && hasCustomToJson(given) ? applyToJson(given, path) : given
    if (hasPlainFields(value)) return copyFields(value)
    if (!isCollection(value)) return value
    if (Array.isArray(value)) return mapItems(value, copyAt)
    const items = mapItems([...value], copyAt)
    return tagOf(value) === 'Set' ? new Set(items) : new Map(items as [unknown, unknown][])
  }

  const copyFields = (fields: Readonly<Record<string, unknown>>): unknown => {
    const keys = edit?.keys.get(fields)
    const copied = keys === undefined ? { ...fields } : edited(fields, keys, edit?.replacement)
    for (const key in copied) {
      const field = copied[key]
      if (isObject(field) && Object.hasOwn(copied, key)) copied[key] = copyAt(key, field)
    }
    return copied
  }

  return copy(data)
}

function edited(
  fields: Readonly<Record<string, unknown>>,
  keys: readonly string[],
  replacement: unknown,
): Record<string, unknown> {
  if (replacement !== OMITTED) {
    const copied = { ...fields }
    for (const key of keys) copied[key] = replacement
    return copied
  }

  // A search of the list would be quadratic for an object with thousands of stripped fields.
  const omitted = keys.length > 1 ? new Set(keys) : undefined
  const rest: Record<string, unknown> = {}
  for (const key of Object.keys(fields))
    if (key !== keys[0] && !omitted?.has(key)) setField(rest, key, fields[key])
  return rest
}

/** Whether an object consists of its own fields alone. */
export function hasPlainFields(value: unknown): value is Readonly<Record<string, unknown>> {
  return isLiteral(value) || (isSerializedAsFields(value) && !hasMembers(value))
}

/** Whether it is an array, a map or a set, and not of a subclass. */
export function isCollection(value: unknown): value is Iterable<unknown> & object {
  if (!isObject(value)) return false
  const tag = tagOf(value)
  return (tag === 'Array' || tag === 'Map' || tag === 'Set') && value.constructor?.name === tag
}
