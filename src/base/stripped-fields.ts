// Removes the fields that a validator strips, so that they never leave the process. The validator's
// output cannot be sent instead, because the receiver validates too, and would transform it twice.
// Standard Schema does not say what it strips, so the search tries the data without each field,
// and with a foreign value in it, which only a validator that ignores the field lets pass. If
// the outputs cannot be compared, it watches which fields the validator reads instead.

import {
  copyData,
  type Edit,
  hasPlainFields,
  isCollection,
  OMITTED,
} from '../../protocol/base/data-copies.ts'
import { hasMembers, isObject, tagOf, valueAt } from '../../protocol/base/plain-data.ts'
import { type Field, FieldWatch, type IsKept } from './field-watch.ts'
import { isSameOutput } from './same-output.ts'
import { isPromise, refusedPathsOf, type StandardSchema } from './standard-schema.ts'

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
  /** Whether the data is a fresh copy of JSON data, which `sent` may share. */
  readonly isCopy?: boolean
}

/** A field that the validator's output does not show. */
interface Suspect extends Field {
  /** Fields of one kind, such as a column of all rows, mostly share their fate. */
  readonly kind: string
}

type Keys = Edit['keys']

const NO_KEYS: Keys = /* @__PURE__ */ new Map()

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
  const search = strip(options.isCopy ? given : copyData(given), options)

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
  const output = yield copyData(value)
  const removed = yield* findStripped(new Trials(value, output, options.isFilter), options)
  const isChanged = removed.size > 0
  return { sent: isChanged ? replaced(value, removed, OMITTED) : value, output, isChanged }
}

function* findStripped(trials: Trials, options: StripOptions): Search<Keys> {
  const { value, output } = trials
  const { suspects, size, hasInstance } = findSuspects(value, output, options.isKept)
  if (suspects.length === 0 ? !hasInstance : yield* trials.remove(suspects)) return trials.removed

  // A transformation reads fields that its output lacks, so try each kind, and then its parts.
  const parts = byKind(suspects)
  if (parts.length === 1 && !hasInstance && trials.wasEachMissed(suspects)) return NO_KEYS
  if (suspects.length === 0 || !(yield* trials.areComparable()))
    return yield* findUnread(value, options)

  const trialsMax = Math.min(parts.length, KINDS_MAX) + TRIED_VALUES_MAX / size
  for (const [index, part] of parts.entries()) {
    if (index >= trialsMax) break
    const isTried = part.length === suspects.length
    if (!isTried && ((yield* trials.remove(part)) || trials.wasEachMissed(part))) continue
    if (part.length === 1) continue
    const half = Math.ceil(part.length / 2)
    parts.push(part.slice(0, half), part.slice(half))
  }
  return trials.removed
}

/** Tries valid data without some of its fields. */
class Trials {
  readonly value: unknown
  readonly output: unknown
  /** The fields that have proved needless. */
  removed = NO_KEYS
  readonly #isFilter: boolean
  /** What the validator has thrown for the last data without some fields. */
  #refusal: unknown

  constructor(value: unknown, output: unknown, isFilter = false) {
    this.value = value
    this.output = output
    this.#isFilter = isFilter
  }

  /** @returns whether the fields are needless. */
  *remove(fields: readonly Field[]): Search<boolean> {
    const keys = keysOf(fields)
    const all = this.removed.size === 0 ? keys : keysOf(fields, this.removed)
    const isNeedless = yield* this.#areNeedless(keys, all)
    if (isNeedless) this.removed = all
    return isNeedless
  }

  /** Whether the validator has asked for each of the fields that remove() has just tried. */
  wasEachMissed(fields: readonly Field[]): boolean {
    const missed = keysOf(
      refusedPathsOf(this.#refusal).map((path) => ({
        holder: Object(valueAt(this.value, path.slice(0, -1))),
        key: String(path.at(-1)),
      })),
    )
    return fields.every(({ holder, key }) => missed.get(holder)?.includes(key))
  }

  *areComparable(): Search<boolean> {
    try {
      const again = yield copyData(this.value)
      return isSameOutput(this.output, again, again)
    } catch {
      return false
    }
  }

  /** @param all these fields and those that are removed already. */
  *#areNeedless(fields: Keys, all: Keys): Search<boolean> {
    const { value, output } = this
    const isOutput = (other: unknown): boolean => isSameOutput(output, output, other)
    this.#refusal = undefined
    let without: unknown
    try {
      without = yield replaced(value, all, OMITTED)
    } catch (error) {
      this.#refusal = error
      return false
    }
    if (this.#isFilter && isOutput(without)) return true

    try {
      const others = [without, yield replaced(value, fields, FOREIGN_VALUE)]
      if (others.every(isOutput)) return true
      // This comes after the trials, so that a default from the clock has changed here too.
      const again = yield copyData(value)
      return others.every((other) => isSameOutput(output, again, other))
    } catch {
      return false
    }
  }
}

/** The stripped fields of a validator whose output may have hidden state. */
function* findUnread(value: unknown, { schema, isKept }: StripOptions): Search<Keys> {
  if (schema === undefined) return NO_KEYS
  try {
    const watch = new FieldWatch(schema, value)
    yield watch.input
    const fields = keysOf(watch.strippedFields(isKept))
    // The receiver has to accept what is left.
    if (fields.size > 0) yield replaced(value, fields, OMITTED)
    return fields
  } catch {
    return NO_KEYS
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
    if (hasPlainFields(value)) visitFields(value, shown)
    else if (isCollection(value)) {
      const shownItems = isCollection(shown) ? [...shown] : []
      let index = 0
      for (const item of value) visitAt(index, item, shownItems[index++])
    }
  }

  const visitFields = (holder: Readonly<Record<string, unknown>>, shown: unknown): void => {
    for (const key of Object.keys(holder)) {
      const field = holder[key]
      const shownField = fieldOf(shown, key)
      if (!Object.is(field, shownField)) {
        hasInstance ||= isObject(shown) && hasMembers(shown)
        if (!isShownAs(field, shownField) && !isKept?.([...path, key], field)) {
          const kind = `${path.length} ${key}`
          differing.push({ holder, key, kind })
          if (shownField === MISSING) missingKinds.add(kind)
        }
      }
      visitAt(key, field, shownField)
    }
  }

  visit(data, output)
  // If the output has a field in all its places, the validator has only converted it.
  return { suspects: differing.filter(({ kind }) => missingKinds.has(kind)), size, hasInstance }
}

const MISSING = Symbol('missing')

function fieldOf(output: unknown, key: string): unknown {
  if (!isObject(output)) return MISSING
  if (Object.hasOwn(output, key)) return (output as Readonly<Record<string, unknown>>)[key]
  const map = output as ReadonlyMap<unknown, unknown>
  return tagOf(output) === 'Map' && map.has(key) ? map.get(key) : MISSING
}

/** Another primitive of the same type may come from another item, if a list was sorted. */
function isShownAs(field: unknown, shown: unknown): boolean {
  if (shown === MISSING) return false
  return isObject(field) || typeof field !== typeof shown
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

function keysOf(fields: readonly Field[], earlier = NO_KEYS): Keys {
  const keys = new Map<object, string[]>()
  for (const [holder, its] of earlier) keys.set(holder, [...its])
  for (const { holder, key } of fields) {
    const its = keys.get(holder)
    if (its === undefined) keys.set(holder, [key])
    else its.push(key)
  }
  return keys
}

function replaced(value: unknown, keys: Keys, replacement: unknown): unknown {
  return copyData(value, { keys, replacement })
}
