// What a logger saves of a valid entry: the validator's output, and all that the validator has
// dropped only because its schema does not name it.

import { defineField, isNonArrayObject } from '../../../protocol/base/plain-data.ts'
import { readPropertyAt } from '../../../protocol/descriptions/fields.ts'

/**
 * @param valid what the validator has made of `written`.
 * @param schema as JSON Schema. Undefined if the validator has none.
 */
export function archivedValueOf(written: unknown, valid: unknown, schema: unknown): unknown {
  return isJsonData(valid) ? merge(written, valid, [], schema) : written
}

function merge(written: unknown, valid: unknown, path: string[], schema: unknown): unknown {
  if (Array.isArray(written) && Array.isArray(valid) && written.length === valid.length)
    return valid.map((item, index) => merge(written[index], item, path, schema))
  if (!isPlainObject(written)) return valid

  const isNamed = (key: string): boolean => readPropertyAt(schema, [...path, key]) !== undefined
  // Such an output has no place for further fields.
  if (!isPlainObject(valid)) return Object.keys(written).every(isNamed) ? valid : written

  // A named field is gone for a reason only if a transform has made new ones. Otherwise it may
  // belong to another alternative of a union.
  const isTransformed = Object.keys(valid).some(
    (key) => !Object.hasOwn(written, key) && !readPropertyAt(schema, [...path, key])?.hasDefault,
  )
  const merged = { ...valid }
  for (const [key, value] of Object.entries(written)) {
    if (Object.hasOwn(valid, key))
      defineField(merged, key, merge(value, valid[key], [...path, key], schema))
    else if (!isTransformed || !isNamed(key)) defineField(merged, key, value)
  }
  return merged
}

/** A field that is undefined counts as left out. */
function isJsonData(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(isJsonData)
  if (isPlainObject(value))
    return Object.values(value).every((field) => field === undefined || isJsonData(field))
  return value === null || ['string', 'boolean'].includes(typeof value) || Number.isFinite(value)
}

function isPlainObject(value: unknown): value is Record<string, unknown> {
  // Under Jest, parsed objects have the Object.prototype of another realm.
  return (
    isNonArrayObject(value) && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null
  )
}
