// The option `keys` of maps and typed values: a validator for each key, and the types that follow
// from it.

import { matches } from '../../../protocol/base/glob-patterns.ts'
import { checkObject, shown } from '../../base/argument-checks.ts'
import {
  formatIssues,
  isPromise,
  type SchemaInput,
  type SchemaIssue,
  type SchemaOutput,
  type StandardSchema,
  withIssues,
} from '../../base/standard-schema.ts'
import { type StripOptions, type Stripped, withoutStripped } from '../../base/stripped-fields.ts'
import { UsageError } from '../../errors.ts'

/**
 * Synchronous validators by key or pattern: `{ limit: z.number(), 'card/*': z.string() }`. The
 * validator of a key is that of the key itself, or else that of the longest pattern that matches
 * it, not counting its stars.
 */
export type KeySchemas = { readonly [pattern: string]: StandardSchema }

/** The keys that a key or a pattern stands for. */
export type KeysMatching<Pattern> = Pattern extends `${infer Start}*${infer Rest}`
  ? `${Start}${string}${KeysMatching<Rest>}`
  : Pattern

/**
 * The validators with their names converted to strings, because the name in `{ 17: z.string() }`
 * has a number type.
 */
export type SchemasByText<Keys> = {
  [Name in keyof Keys as `${Name & (string | number)}`]: Keys[Name]
}

/** The keys and patterns that `keys` names. */
export type NamesOf<Keys> = `${keyof Keys & (string | number)}`

/** The validator of one of these names. */
export type SchemaNamed<Keys, Name> = SchemasByText<Keys>[Name & keyof SchemasByText<Keys>]

/** The keys that have a validator. */
export type KeyOf<Keys> = KeysMatching<NamesOf<Keys>>

/** A key that has a validator, or a pattern. */
export type PatternOf<Keys> = KeyOf<Keys> | `${string}*${string}`

/** Filters a union of patterns to those that match a key. */
export type PatternsAround<Pattern, Key> = Pattern extends unknown
  ? Key extends KeysMatching<Pattern>
    ? Pattern
    : never
  : never

/** Filters a union of patterns to those whose keys are all among the given keys. */
export type PatternsWithin<Pattern, Key> = Pattern extends unknown
  ? KeysMatching<Pattern> extends Key
    ? Pattern
    : never
  : never

/** Filters a union of patterns to the most specific ones, which contain no other. */
export type NarrowestPattern<Pattern, All = Pattern> = Pattern extends unknown
  ? [PatternsWithin<Exclude<All, Pattern>, KeysMatching<Pattern>>] extends [never]
    ? Pattern
    : never
  : never

/** The pattern whose validator applies to a key. */
export type PatternAt<Keys, Key> = Key extends unknown
  ? NarrowestPattern<PatternsAround<NamesOf<Keys>, Key>>
  : never

/** The patterns whose validators may apply to any key that `Pattern` matches. */
export type PatternsAt<Keys, Pattern> =
  | PatternAt<Keys, KeysMatching<Pattern>>
  | PatternsWithin<NamesOf<Keys>, KeysMatching<Pattern>>

/** The type that a program writes to a key. For a union of keys, it has to fit each of them. */
export type InputAt<Keys, Key> = (
  Key extends unknown
    ? (value: SchemaInput<SchemaNamed<Keys, PatternAt<Keys, Key>>>) => void
    : never
) extends (value: infer Input) => void
  ? Input
  : never

/** The type that a program reads from a key, or from the keys of a pattern. */
export type OutputAt<Keys, Pattern> = SchemaOutput<SchemaNamed<Keys, PatternsAt<Keys, Pattern>>>

/**
 * A union with one member per name, which pairs the matching keys with their value type. Checking
 * `key` narrows `value`.
 */
export type KeyedValue<Keys, Name, Missing = never> = Name extends unknown
  ? {
      readonly key: KeysMatching<Name>
      readonly value: SchemaOutput<SchemaNamed<Keys, Name>> | Missing
    }
  : never

/** The value that a validator returned, or why there is none. */
export type Validated =
  | { readonly value: unknown; readonly failure?: undefined }
  | {
      readonly failure: string
      /** The validator itself threw or was asynchronous, so the value may be valid. */
      readonly isUndecided?: true
      readonly issues?: readonly SchemaIssue[]
    }

/**
 * The validators of the option `keys`. Writers validate a value and send it as it was given, except
 * for the fields that the validator strips. Readers validate it again and show the result, so a
 * validator may transform it.
 */
export class KeyValidators {
  /** The keys and patterns, as they were given. */
  readonly patterns: readonly string[]
  readonly #ofKeys = new Map<string, StandardSchema>()
  /** The validators of patterns with `*`, the longest pattern first. */
  readonly #ofPatterns: { readonly pattern: string; readonly schema: StandardSchema }[] = []

  /** @throws UsageError if a pattern or a validator is wrong. */
  constructor(keys: KeySchemas) {
    if (isSchema(keys)) {
      throw new UsageError(
        `keys has to be an object such as ${EXAMPLE}, not one validator: that is the option schema`,
      )
    }
    this.patterns = namesOf(checkObject('keys', keys))
    if (this.patterns.length === 0) throw new UsageError(`keys names no key: write ${EXAMPLE}`)
    for (const pattern of this.patterns) {
      const schema = keys[pattern]
      if (pattern === '') throw new UsageError('"" in keys has to be a key or a pattern')
      if (!isSchema(schema)) {
        const found = typeof schema === 'function' ? 'a function' : shown(schema)
        throw new UsageError(
          `"${pattern}" in keys needs a validator with Standard Schema, such as z.number(), not ${found}`,
        )
      }
      if (pattern.includes('*')) this.#ofPatterns.push({ pattern, schema })
      else this.#ofKeys.set(pattern, schema)
    }
    const lengthOf = (pattern: string): number => pattern.replaceAll('*', '').length
    this.#ofPatterns.sort((a, b) => lengthOf(b.pattern) - lengthOf(a.pattern))
  }

  /** Undefined if `keys` does not name the key. */
  schemaOf(key: string): StandardSchema | undefined {
    const ofKey = this.#ofKeys.get(key)
    return ofKey ?? this.#ofPatterns.find(({ pattern }) => matches(pattern, key))?.schema
  }

  /** The validator that was given for one of `patterns`. */
  declaredFor(name: string): StandardSchema | undefined {
    const ofKey = this.#ofKeys.get(name)
    return ofKey ?? this.#ofPatterns.find(({ pattern }) => pattern === name)?.schema
  }

  /**
   * Never throws, because the value may come from a peer. A key without a validator is a failure.
   */
  validate(key: string, value: unknown): Validated {
    const schema = this.schemaOf(key)
    if (schema === undefined) return { failure: this.#unnamed(key) }
    try {
      const result = schema['~standard'].validate(value)
      if (isPromise(result)) {
        result.then(undefined, () => {})
        // Zod also returns a promise if a refinement throws.
        const failure = `the validator of ${key} has to be synchronous, and must not throw`
        return { failure, isUndecided: true }
      }
      if (!result.issues) return { value: result.value }
      const { issues } = result
      return { failure: `the value of ${key} is invalid: ${formatIssues(issues, 'value')}`, issues }
    } catch (error) {
      const reason = error instanceof Error ? error.message : shown(error)
      return { failure: `the validator of ${key} has thrown: ${reason}`, isUndecided: true }
    }
  }

  /**
   * Checks a key that the program uses.
   * @throws UsageError if it has no validator.
   */
  checkKey(key: string): void {
    if (typeof key === 'string' && this.schemaOf(key) !== undefined) return
    throw new UsageError(this.#unnamed(key))
  }

  /**
   * Checks a value that the program writes.
   * @throws UsageError if its key has no validator, or if the validator refuses it.
   */
  strip(key: string, value: unknown, { isKept, isCopy = false }: StripOptions = {}): Stripped {
    this.checkKey(key)
    const outputOf = (tried: unknown): unknown => {
      const valid = this.validate(key, tried)
      if (valid.failure !== undefined) throw withIssues(new UsageError(valid.failure), valid.issues)
      if (isPromise(valid.value)) throw new UsageError(`the validator of ${key} gives a promise`)
      return valid.value
    }
    return withoutStripped(value, outputOf, {
      schema: this.schemaOf(key),
      isKept,
      isCopy,
    }) as Stripped
  }

  #unnamed(key: unknown): string {
    return `there is no key ${shown(key)} in keys, which has ${this.patterns.join(', ')}`
  }
}

/**
 * Wraps the option `schema` as the validator of all keys.
 * @throws UsageError if it is not a Standard Schema.
 */
export function validatorsOf(schema: StandardSchema | undefined): KeyValidators | undefined {
  if (schema === undefined) return undefined
  if (isSchema(schema)) return new KeyValidators({ '*': schema })
  throw new UsageError(
    `schema has to be a validator with Standard Schema, such as z.number(), not ${shown(schema)}`,
  )
}

const EXAMPLE = "{ limit: z.number(), 'card/*': z.string() }"

/**
 * Whether a value is a Standard Schema. It need not be an object: ArkType's validators are
 * functions.
 */
function isSchema(value: unknown): value is StandardSchema {
  return typeof (value as StandardSchema | undefined)?.['~standard']?.validate === 'function'
}

/**
 * The names in `keys`, including inherited getters, because the object may be an instance of a
 * class.
 */
function namesOf(keys: KeySchemas): string[] {
  const names = new Set(Object.keys(keys))
  for (let at = Object.getPrototypeOf(keys); at !== null; at = Object.getPrototypeOf(at)) {
    for (const name of Object.getOwnPropertyNames(at)) {
      if (!(name in Object.prototype) && isSchema(keys[name])) names.add(name)
    }
  }
  return [...names]
}
