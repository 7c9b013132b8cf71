// Removes the fields that a validator would strip from a result, so that they never leave the
// server. The validator's output cannot be sent instead, because the caller validates the result
// too, and would transform it twice.

import { isSerializedAsFields } from '../../../protocol/base/plain-data.ts'
import { decodeCallMessage, encodeCallMessage } from '../../../protocol/services/calls.ts'
import { formatIssues, isPromise, type SchemaResult, type StandardSchema } from '../kit.ts'
import { CallError } from './errors.ts'

/** The keys that lead to a field. All items of an array have the same path. */
type Path = readonly string[]
/** A generator that yields values to validate, and is resumed with each validation result. */
type Search = Generator<unknown, unknown, SchemaResult<unknown>>

/**
 * Returns `value` without the fields that do not affect the validator's output.
 * @throws CallError if `value` is invalid, because the validator then does not reveal which fields
 *   it strips.
 */
export function withoutStripped(schema: StandardSchema, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  const search = searchIn(value)
  const go = (result?: SchemaResult<unknown>): unknown => {
    const step = search.next(result as SchemaResult<unknown>)
    if (step.done) return step.value
    const next = schema['~standard'].validate(step.value)
    return isPromise(next) ? next.then(go) : go(next)
  }
  return go()
}

function* searchIn(given: object): Search {
  // Some validators delete fields in place, or fill in defaults.
  const asGiven = yield without(given, [])
  const value = asGiven.issues ? asReceived(given) : given
  const first = asGiven.issues ? yield without(value, []) : asGiven
  if (first.issues) throw new CallError('result', formatIssues(first.issues, 'result'))
  const paths = new Map(missingPaths(value, first.value, []).map((path) => [textOf(path), path]))
  if (paths.size === 0) return value
  const isSame = (other: SchemaResult<unknown>): boolean =>
    !other.issues && textOf(other.value) === textOf(first.value)
  const all = [...paths.values()]
  if (isSame(yield without(value, all))) return without(value, all)
  // A transformation may read fields that its output lacks, so try removing each field separately.
  const needless: Path[] = []
  for (const path of all) if (isSame(yield without(value, [...needless, path]))) needless.push(path)
  return without(value, needless)
}

/**
 * Encodes and decodes a result, to get the value that the caller will validate, for example after
 * `toJSON()`.
 */
function asReceived(value: object): unknown {
  try {
    const message = decodeCallMessage(encodeCallMessage({ type: 'value', id: 0, value }))
    return message?.type === 'value' ? message.value : value
  } catch {
    // Return the value unchanged: if it cannot be encoded, sending it will fail anyway.
    return value
  }
}

/** The paths of the fields that are in `value` but not in `output`, parents before children. */
function missingPaths(value: unknown, output: unknown, path: Path): Path[] {
  if (Array.isArray(value)) {
    return value.flatMap((item, index) => missingPaths(item, Object(output)[index], path))
  }
  if (!isSerializedAsFields(value)) return []
  return Object.entries(value).flatMap(([key, inner]) => {
    const inside = missingPaths(inner, Object(output)[key], [...path, key])
    return key in Object(output) ? inside : [[...path, key], ...inside]
  })
}

/** A copy without some fields. */
function without(value: unknown, paths: readonly Path[]): unknown {
  if (Array.isArray(value)) return value.map((item) => without(item, paths))
  if (!isSerializedAsFields(value)) return value
  const entries = Object.entries(value).flatMap(([key, inner]) => {
    const inside = paths.filter(([first]) => first === key).map((path) => path.slice(1))
    return inside.some(({ length }) => length === 0) ? [] : [[key, without(inner, inside)]]
  })
  return Object.setPrototypeOf(Object.fromEntries(entries), Object.getPrototypeOf(value))
}

function textOf(value: unknown): string {
  return JSON.stringify(value, (_, inner) => (typeof inner === 'bigint' ? `${inner}n` : inner))
}
