// Removes the fields that a validator strips, so that they never leave the process. The validator's
// output cannot be sent instead, because the receiver validates too, and would transform it twice.
// Standard Schema does not say what it strips, so the search tries the data without each field,
// and with a foreign value in it, which only a validator that ignores the field lets pass. If
// the outputs cannot be compared, it watches which fields the validator reads instead.

import { copyData, hasPlainFields, isCollection, OMITTED } from '../../protocol/base/data-copies.ts'
import { hasMembers, isObject, tagOf } from '../../protocol/base/plain-data.ts'
import { type Field, FieldWatch, type IsKept } from './field-watch.ts'
import { isSameOutput } from './same-output.ts'
import { isPromise, type StandardSchema } from './standard-schema.ts'

export type { IsKept }

/** Valid data, ready to be sent. */
export interface Stripped {
  /** A copy of what was given, without the stripped fields. */
  readonly sent: unknown
  /** What the validator makes of it. */
  readonly output: unknown
  /** Whether a field was removed. */
  readonly isChanged: boolean
}

export interface StripOptions {
  /** The validator that `validate` runs. */
  readonly schema?: StandardSchema | undefined
  readonly isKept?: IsKept | undefined
  /**
   * Whether the validator decides what others may see, as that of a result does. Then a field that
   * it declares goes too, if the output is exactly the same without it.
   */
  readonly isFilter?: boolean
}

/** A field that the validator's output does not show. */
interface Suspect extends Field {
  /** Fields of one kind, such as a column of all rows, mostly share their fate. */
  readonly kind: string
}

/** Yields data to validate, and is resumed with the output or the error. */
type Search<Result> = Generator<unknown, Result, unknown>

/**
 * Each trial validates all of the data, so large data gets fewer. These are the limits for the
 * trials of whole kinds, and for the values that the trials of smaller parts validate together.
 */
const KINDS_MAX = 128
const TRIED_VALUES_MAX = 20_000
/** JSON data that is no usual type of a field, and that no number or date can be made of. */
const FOREIGN_VALUE = [[], []]

/**
 * Validates data, and removes the fields that the validator provably ignores.
 * @param validate returns the output, or throws. If it returns a promise, so does this function.
 * @throws what `validate` throws for the data as it was given; TypeError if it refers to itself.
 */
export function withoutStripped(
  given: unknown,
  validate: (value: unknown) => unknown,
  options: StripOptions = {},
): Stripped | PromiseLike<Stripped> {
  const search = strip(copyData(given), options)

  const run = (first: IteratorResult<unknown, Stripped>): Stripped | PromiseLike<Stripped> => {
    let step = first
    while (!step.done) {
      let output: unknown
      try {
        output = validate(step.value)
      } catch (error) {
        step = search.throw(error)
        continue
      }
      if (isPromise(output)) {
        return output.then(
          (valid) => run(search.next(valid)),
          (error) => run(search.throw(error)),
        )
      }
      step = search.next(output)
    }
    return step.value
  }

  return run(search.next())
}

/** The validator gets only copies, because some delete fields in place, or fill in defaults. */
function* strip(value: unknown, options: StripOptions): Search<Stripped> {
  const { isKept, isFilter } = options
  const output = yield copyData(value)
  const { suspects, size, hasInstance } = findSuspects(value, output, isKept)
  const removed: Field[][] = []
  const result = (): Stripped => {
    const isChanged = removed.length > 0
    return { sent: isChanged ? replaced(value, removed.flat(), OMITTED) : value, output, isChanged }
  }

  const isOutput = (other: unknown): boolean => isSameOutput(output, output, other)

  function* areNeedless(fields: Field[]): Search<boolean> {
    try {
      const without = yield replaced(value, fields.concat(...removed), OMITTED)
      if (isFilter && isOutput(without)) return true
      const others = [without, yield replaced(value, fields, FOREIGN_VALUE)]
      if (others.every(isOutput)) return true
      // This comes after the trials, so that a default from the clock has changed here too.
      const again = yield copyData(value)
      return others.every((other) => isSameOutput(output, again, other))
    } catch {
      return false
    }
  }

  function* tryRemoving(fields: Suspect[]): Search<boolean> {
    const isNeedless = yield* areNeedless(fields)
    if (isNeedless) removed.push(fields)
    return isNeedless
  }

  function* areComparable(): Search<boolean> {
    try {
      const again = yield copyData(value)
      return isSameOutput(output, again, again)
    } catch {
      return false
    }
  }

  if (suspects.length === 0 ? !hasInstance : yield* tryRemoving(suspects)) return result()

  if (suspects.length === 0 || !(yield* areComparable())) {
    const unread = yield* findUnread(value, options)
    if (unread.length > 0) removed.push(unread)
    return result()
  }

  // A transformation reads fields that its output lacks, so try each kind, and then its parts.
  const parts = byKind(suspects)
  const trialsMax = Math.min(parts.length, KINDS_MAX) + TRIED_VALUES_MAX / size
  for (const [index, part] of parts.entries()) {
    if (index >= trialsMax) break
    if ((yield* tryRemoving(part)) || part.length === 1) continue
    const half = Math.ceil(part.length / 2)
    parts.push(part.slice(0, half), part.slice(half))
  }
  return result()
}

/** The stripped fields of a validator whose output may have hidden state. */
function* findUnread(value: unknown, { schema, isKept }: StripOptions): Search<Field[]> {
  if (schema === undefined) return []
  try {
    const watch = new FieldWatch(schema, value)
    yield watch.input
    const fields = watch.strippedFields(isKept)
    // The receiver has to accept what is left.
    if (fields.length > 0) yield replaced(value, fields, OMITTED)
    return fields
  } catch {
    return []
  }
}

/**
 * @returns also the number of values in the data, and whether one of its objects has become an
 *   instance with other values. A class may have a field of the same name as a stripped one.
 */
function findSuspects(
  data: unknown,
  output: unknown,
  isKept: IsKept | undefined,
): { suspects: Suspect[]; size: number; hasInstance: boolean } {
  const differing: Suspect[] = []
  const missingKinds = new Set<string>()
  const path: (string | number)[] = []
  let size = 0
  let hasInstance = false

  const visitAt = (key: string | number, value: unknown, shown: unknown): void => {
    size++
    if (!isObject(value)) return
    path.push(key)
    visit(value, shown)
    path.pop()
  }

  const visit = (value: unknown, shown: unknown): void => {
    if (isCollection(value)) {
      const shownItems = isCollection(shown) ? [...shown] : []
      for (const [index, item] of [...value].entries()) visitAt(index, item, shownItems[index])
    } else if (hasPlainFields(value)) {
      for (const [key, field] of Object.entries(value)) {
        const shownField = fieldOf(shown, key)
        hasInstance ||= !Object.is(field, shownField) && isObject(shown) && hasMembers(shown)
        if (!isShownAs(field, shownField) && !isKept?.([...path, key], field)) {
          const kind = `${path.length} ${key}`
          differing.push({ holder: value, key, kind })
          if (shownField === MISSING) missingKinds.add(kind)
        }
        visitAt(key, field, shownField)
      }
    }
  }

  visit(data, output)
  // If the output has a field in all its places, the validator has only converted it.
  return { suspects: differing.filter(({ kind }) => missingKinds.has(kind)), size, hasInstance }
}

const MISSING = Symbol('missing')

function fieldOf(output: unknown, key: string): unknown {
  if (!isObject(output)) return MISSING
  if (Object.hasOwn(output, key)) return Reflect.get(output, key)
  const map = output as ReadonlyMap<unknown, unknown>
  return tagOf(output) === 'Map' && map.has(key) ? map.get(key) : MISSING
}

/** Another primitive of the same type may come from another item, if a list was sorted. */
function isShownAs(field: unknown, shown: unknown): boolean {
  if (shown === MISSING) return false
  return isObject(field) || typeof field !== typeof shown || Object.is(field, shown)
}

/** The largest kinds come first. */
function byKind(suspects: readonly Suspect[]): Suspect[][] {
  const kinds = new Map<string, Suspect[]>()
  for (const suspect of suspects) {
    const ofKind = kinds.get(suspect.kind) ?? []
    ofKind.push(suspect)
    kinds.set(suspect.kind, ofKind)
  }
  return [...kinds.values()].sort((one, other) => other.length - one.length)
}

function replaced(value: unknown, fields: readonly Field[], replacement: unknown): unknown {
  const keys = new Map<object, Set<string>>()
  for (const { holder, key } of fields) keys.set(holder, (keys.get(holder) ?? new Set()).add(key))
  return copyData(value, (holder, key, field) => (keys.get(holder)?.has(key) ? replacement : field))
}
