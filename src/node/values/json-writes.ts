// Validates what a program writes as JSON: a value, an entry of a map or a feed, or a typed shout.

import { copyData } from '../../../protocol/base/data-copies.ts'
import { isObject, type Path, placeOf, tagOf, valueAt } from '../../../protocol/base/plain-data.ts'
import type { IsKept, Stripped } from '../../base/stripped-fields.ts'
import { UsageError } from '../../errors.ts'
import type { KeyValidators } from './key-validators.ts'

export interface JsonWrite {
  readonly given: unknown
  /** `given` after its round trip through JSON, which is what readers validate. */
  readonly received: unknown
  /** The place of each Date in `given`. */
  readonly dates: readonly Path[]
  /** The value that an update() edits. Its fields stay, even if the validator strips them. */
  readonly stored?: unknown
}

export interface CheckedWrite extends Stripped {
  /** Whether readers get a string where the validator would have passed a Date. */
  readonly losesDate: boolean
}

const DATE_REMEDY =
  'JSON turns a Date into a string, so restore it with a validator such as z.coerce.date()'

/** @throws UsageError if the key has no validator, or if the value is invalid. */
export function checkJsonWrite(
  validators: KeyValidators,
  key: string,
  { given, received, dates, stored }: JsonWrite,
): CheckedWrite {
  const withDates = dates.length > 0 ? validators.validate(key, copyData(given)) : undefined
  const isKept = stored === undefined ? undefined : fieldsOfStored(stored, received)
  const options = { isKept, isCopy: true }
  if (withDates === undefined || withDates.failure !== undefined) {
    const { sent, output, isChanged } = validators.strip(key, received, options)
    return { sent, output, isChanged, losesDate: false }
  }

  let stripped: Stripped
  try {
    stripped = validators.strip(key, received, options)
  } catch (error) {
    throw new UsageError(`${(error as Error).message}; ${DATE_REMEDY}`)
  }

  const hasDate = (output: unknown, path: Path): boolean => {
    const found = valueAt(output, path)
    if (!isObject(found) || tagOf(found) !== 'Date') return false
    return (found as { toJSON(): unknown }).toJSON() === valueAt(received, path)
  }
  const lost = dates.filter(
    (path) => hasDate(withDates.value, path) && !hasDate(stripped.output, path),
  )
  // A validator such as z.date().catch() puts its fallback in the place of the string.
  const replaced = lost.find((path) => typeof valueAt(stripped.output, path) !== 'string')
  if (replaced !== undefined) {
    const text = `the validator of ${key} would replace the Date${placeOf(replaced)}`
    throw new UsageError(`${text}; ${DATE_REMEDY}`)
  }
  return { ...stripped, losesDate: lost.length > 0 }
}

/** Recognizes a stored field by its place, or by its name and value if an edit has moved it. */
function fieldsOfStored(stored: unknown, received: unknown): IsKept {
  // An index names the same item only while its list keeps its length.
  const isSteady = (list: Path): boolean =>
    Object(valueAt(stored, list)).length === Object(valueAt(received, list)).length
  const hasPlace = (path: Path): boolean =>
    valueAt(stored, path) !== undefined &&
    path.every((key, at) => typeof key === 'string' || isSteady(path.slice(0, at)))

  let fields: Set<string> | undefined
  return (path, value) => {
    if (hasPlace(path)) return true
    fields ??= new Set(listFields(stored))
    return fields.has(JSON.stringify([path.at(-1), value]))
  }
}

function listFields(value: unknown): string[] {
  if (!isObject(value) || ArrayBuffer.isView(value)) return []
  return Object.entries(value).flatMap((field) => [JSON.stringify(field), ...listFields(field[1])])
}
