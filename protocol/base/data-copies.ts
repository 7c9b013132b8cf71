// Copies the data of an application in the form in which a call would deliver it.

import {
  applyToJson,
  defineField,
  enter,
  hasCustomToJson,
  hasMembers,
  isObject,
  isSerializedAsFields,
  mapItems,
  tagOf,
} from './plain-data.ts'

/** The result of an edit that leaves its field out of the copy. */
export const OMITTED = Symbol('omitted')

/**
 * Copies arrays, plain objects, maps and sets, and applies each custom toJSON(). Everything else is
 * shared with the original, also what cannot be sent.
 * @param edit gets each field of the original, and returns what to copy in its place.
 * @throws TypeError if the data refers to itself.
 */
export function copyData(
  data: unknown,
  edit?: (holder: object, key: string, field: unknown) => unknown,
): unknown {
  const path: (string | number)[] = []

  const copyAt = (key: string | number, value: unknown): unknown => {
    if (!isObject(value)) return value
    enter(path, key)
    const copied = copy(value)
    path.pop()
    return copied
  }

  const copy = (given: unknown): unknown => {
    const value = isObject(given) && hasCustomToJson(given) ? applyToJson(given, path) : given
    if (hasPlainFields(value)) return copyFields(value)
    if (!isCollection(value)) return value
    if (Array.isArray(value)) return mapItems(value, copyAt)
    const items = mapItems([...value], copyAt)
    return tagOf(value) === 'Set' ? new Set(items) : new Map(items as [unknown, unknown][])
  }

  const copyFields = (fields: Readonly<Record<string, unknown>>): unknown => {
    const copied: Record<string, unknown> = {}
    for (const key of Object.keys(fields)) {
      const field = edit ? edit(fields, key, fields[key]) : fields[key]
      if (field === OMITTED) continue
      if (key === '__proto__') defineField(copied, key, copyAt(key, field))
      else copied[key] = copyAt(key, field)
    }
    return copied
  }

  return copy(data)
}

/** Whether an object consists of its own fields alone. */
export function hasPlainFields(value: unknown): value is Readonly<Record<string, unknown>> {
  return isSerializedAsFields(value) && !hasMembers(value)
}

/** Whether it is an array, a map or a set, and not of a subclass. */
export function isCollection(value: unknown): value is Iterable<unknown> & object {
  if (!isObject(value)) return false
  const tag = tagOf(value)
  return (tag === 'Array' || tag === 'Map' || tag === 'Set') && value.constructor?.name === tag
}
