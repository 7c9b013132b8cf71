// Tells the details of an error from the machinery that has failed, such as the `config` and the
// `request` of an HTTP client. Machinery holds keys under names that no list knows.
// Spec: calls.md 5.5, log.md 5.12.

import { hasPlainFields, isCollection } from './data-copies.ts'
import { applyToJson, hasCustomToJson, isError, isObject, isRecord } from './plain-data.ts'
import { toExactData } from './tagged-json.ts'

/** Getters can create objects without end. */
const OBJECTS_MAX = 100_000

/**
 * Whether the field of an error contains a function, an instance that a call would refuse, or one
 * whose toJSON() gives an object. Also true if it cannot be read to its end. Errors in it do not
 * count, because the rule applies to each of their own fields.
 */
export function hasMachinery(field: unknown): boolean {
  if (Object(field) !== field) return false
  try {
    const found = new Set<unknown>([field])
    for (const value of found) {
      if (!isObject(value) || found.size > OBJECTS_MAX) return true
      if (isError(value)) continue

      if (hasCustomToJson(value)) {
        if (isObject(applyToJson(value, []))) return true
      } else {
        for (const part of partsOf(value)) if (Object(part) === part) found.add(part)
      }
    }
    return false
  } catch {
    return true
  }
}

/** @throws TypeError if a call would refuse the object itself. */
function partsOf(value: object): Iterable<unknown> {
  if (hasPlainFields(value) || (isCollection(value) && Array.isArray(value)))
    return Object.values(value)
  if (isCollection(value)) return value
  toExactData(value, () => 0)
  return []
}

/**
 * Whether an object is the copy of an error, as a logger such as pino makes it. A trace has a
 * message or several lines, unlike the name of a stack of containers.
 */
export function hasStackTrace(value: object): boolean {
  const stack: unknown = Object.getOwnPropertyDescriptor(value, 'stack')?.value
  return typeof stack === 'string' && /: |\n/.test(stack)
}

/** Applies the rule to an object that was thrown in place of an error, such as a response. */
export function withoutMachinery(thrown: unknown): unknown {
  try {
    const fields = isObject(thrown) && !isError(thrown) ? applyToJson(thrown, []) : undefined
    const all = isRecord(fields) ? Object.entries(fields) : []
    const details = all.filter(([, field]) => !hasMachinery(field))
    return details.length === all.length ? thrown : Object.fromEntries(details)
  } catch {
    return '[unreadable]'
  }
}
