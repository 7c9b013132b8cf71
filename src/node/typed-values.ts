// typedValues(): a wrapper around the live values of a node that validates and types them by key.

import type { PeerValue } from '../../protocol/values/peer-values.ts'
import { isWanted } from '../../protocol/values/subscriptions.ts'
import { decodeValue, encodeValueOrThrow } from '../../protocol/values/values.ts'
import { shown } from '../base/argument-checks.ts'
import { warnOfMqttPattern } from '../base/unknown-options.ts'
import { UsageError } from '../errors.ts'
import type { FindOptions, Found } from './list-queries.ts'
import type { Lyre } from './lyre.ts'
import type { ValueEvent } from './reporting/events.ts'
import { listen } from './reporting/library-listeners.ts'
import { Warnings } from './reporting/warnings.ts'
import {
  type InputAt,
  type KeyedValue,
  type KeyOf,
  type KeySchemas,
  type KeysMatching,
  KeyValidators,
  type NamesOf,
  type OutputAt,
  type PatternOf,
  type PatternsAt,
} from './values/key-schemas.ts'
import type { ValueOptions } from './values/values.ts'

/** A peer's value that passed its validator. Checking `key` narrows the type of `value`. */
export type TypedValue<Keys, Pattern = '*'> = Omit<PeerValue, 'key' | 'value'> &
  KeyedValue<Keys, PatternsAt<Keys, Pattern>>

/** A change of a peer's validated value. Checking `key` narrows the types of `value` and `previous`. */
export type TypedValueEvent<Keys> = {
  [Name in NamesOf<Keys>]: Omit<ValueEvent, 'key' | 'value' | 'previous'> & {
    readonly key: KeysMatching<Name>
    /** Undefined if the value is gone, or if an invalid one has replaced it. */
    readonly value: OutputAt<Keys, Name> | undefined
    /** Undefined if the value is new, or was invalid. */
    readonly previous: OutputAt<Keys, Name> | undefined
  }
}[NamesOf<Keys>]

/** The result of typedValues(). Its methods are those of the node, for the keys that have a validator. */
export interface TypedValues<Keys> {
  /** Undefined deletes the value. @throws UsageError if the key has no validator, or if the value is invalid. */
  set<Key extends KeyOf<Keys>>(
    key: Key,
    value: InputAt<Keys, Key> | undefined,
    options?: ValueOptions,
  ): void
  /** The valid values of peers: those of a key, of a pattern such as `room/*`, or all. @throws UsageError if the key has no validator. */
  values<Pattern extends PatternOf<Keys> = '*'>(key?: Pattern): TypedValue<Keys, Pattern>[]
  /** Like values(), but waits until all nodes have answered. The result names those that have not. */
  findValues<Pattern extends PatternOf<Keys> = '*'>(
    key?: Pattern,
    options?: FindOptions,
  ): Promise<Found<TypedValue<Keys, Pattern>>>
  /**
   * Asks peers for these values. Default: for all that have a validator.
   * @returns a function that withdraws the subscription.
   * @throws UsageError if a key has no validator.
   */
  want(keys?: PatternOf<Keys> | readonly PatternOf<Keys>[]): () => void
  on(type: 'value', handler: (event: TypedValueEvent<Keys>) => void): this
  off(type: 'value', handler: (event: TypedValueEvent<Keys>) => void): this
}

/**
 * The live values of a node with types: `typedValues(lyre, { limit: z.number(), 'room/*': z.string() })`. A value of a peer that
 * fails its validator is hidden, and the node warns with `value-invalid`.
 * @throws UsageError if a pattern or a validator is wrong.
 */
export function typedValues<Keys extends KeySchemas>(lyre: Lyre, keys: Keys): TypedValues<Keys> {
  if (typeof lyre?.ownValues !== 'function') {
    throw new UsageError('typedValues() takes the node and the validators of its keys')
  }
  const validators = new KeyValidators(keys)
  for (const pattern of validators.patterns) warnOfMqttPattern(lyre, pattern)
  return new ValidatedValues(lyre, validators) as unknown as TypedValues<Keys>
}

type Listener = (event: ValueEvent) => void

class ValidatedValues {
  readonly #lyre: Lyre
  readonly #validators: KeyValidators
  /** Maps each handler of the program to the wrapper that is registered on the node. */
  readonly #listeners = new WeakMap<Listener, Listener>()

  constructor(lyre: Lyre, validators: KeyValidators) {
    this.#lyre = lyre
    this.#validators = validators
  }

  set(key: string, value: unknown, options?: ValueOptions): void {
    if (value === undefined) this.#validators.checkKey(key)
    else this.#validators.check(key, asReceived(value))
    this.#lyre.set(key, value, options)
  }

  values(pattern = '*'): PeerValue[] {
    return this.#valid(pattern, this.#lyre.values(this.#isKey(pattern) ? pattern : undefined))
  }

  async findValues(pattern = '*', options?: FindOptions): Promise<Found<PeerValue>> {
    const found = await this.#lyre.findValues(this.#isKey(pattern) ? pattern : undefined, options)
    return { ...found, items: this.#valid(pattern, found.items) }
  }

  #valid(pattern: string, known: readonly PeerValue[]): PeerValue[] {
    return known.flatMap((found) => {
      const value = isWanted([pattern], found.key) ? this.#read(found) : undefined
      return value === undefined ? [] : [{ ...found, value }]
    })
  }

  want(keys: string | readonly string[] = this.#validators.patterns): () => void {
    for (const key of [keys].flat()) this.#isKey(key)
    return this.#lyre.want(keys)
  }

  on(type: 'value', handler: Listener): this {
    if (type !== 'value' || typeof handler !== 'function') {
      throw new UsageError(`typed values have only on('value', handler), not on(${shown(type)})`)
    }
    const listener: Listener =
      this.#listeners.get(handler) ??
      ((event) => {
        const value = this.#read(event)
        const previous = outputOf(this.#validators, event.key, event.previous)
        if (value === undefined && previous === undefined) return undefined
        return handler({ ...event, value, previous })
      })
    this.#listeners.set(handler, listener)
    this.#lyre.on(type, listener)
    return this
  }

  off(type: 'value', handler: Listener): this {
    const listener = this.#listeners.get(handler)
    if (listener !== undefined) this.#lyre.off(type, listener)
    return this
  }

  /** Whether this is a single key rather than a pattern. @throws UsageError if it is a key without a validator. */
  #isKey(pattern: string): boolean {
    if (typeof pattern === 'string' && pattern.includes('*')) return false
    this.#validators.checkKey(pattern)
    return true
  }

  /** Undefined if the value is hidden. */
  #read(found: ValueEvent | PeerValue): unknown {
    const { key, value } = found
    if (value === undefined || this.#validators.schemaOf(key) === undefined) return undefined
    const result = this.#validators.validate(key, value)
    if (result.failure === undefined) return result.value
    InvalidValues.of(this.#lyre).add(found, this.#validators, result.failure)
    return undefined
  }
}

/** Peers validate a value after its JSON round trip, in which a Date becomes a string, for example. */
function asReceived(value: unknown): unknown {
  try {
    return decodeValue(encodeValueOrThrow(value))
  } catch {
    // The value cannot be encoded. Pass it on unchanged, so that the node's set() reports why.
    return value
  }
}

function outputOf(validators: KeyValidators, key: string, value: unknown): unknown {
  if (value === undefined) return undefined
  const result = validators.validate(key, value)
  return result.failure === undefined ? result.value : undefined
}

/** The hidden values of one node. Each is a problem until it is valid or gone. */
class InvalidValues {
  static readonly #ofNodes = new WeakMap<Lyre, InvalidValues>()
  readonly #warnings: Warnings
  /** The validators that have refused a value, by its topic. */
  readonly #refusers = new Map<string, KeyValidators>()

  static of(lyre: Lyre): InvalidValues {
    const invalid = InvalidValues.#ofNodes.get(lyre) ?? new InvalidValues(lyre)
    InvalidValues.#ofNodes.set(lyre, invalid)
    return invalid
  }

  constructor(lyre: Lyre) {
    this.#warnings = new Warnings(lyre)
    listen(lyre, 'value', (event) => this.#handleChange(event))
  }

  add(found: ValueEvent | PeerValue, validators: KeyValidators, failure: string): void {
    const { peer, key } = found
    const topic = topicOf(found)
    this.#refusers.set(topic, validators)
    const text = `a value of ${peer.name} is hidden, because ${failure}`
    this.#warnings.raise('value-invalid', text, { topic, subject: `${peer.name} ${key}` })
  }

  #handleChange(event: ValueEvent): void {
    const topic = topicOf(event)
    const validators = this.#refusers.get(topic)
    if (validators === undefined) return
    const { key, value } = event
    if (value !== undefined && validators.validate(key, value).failure !== undefined) return
    this.#refusers.delete(topic)
    this.#warnings.end('value-invalid', topic)
  }
}

function topicOf({ peer, key }: ValueEvent | PeerValue): string {
  return `${peer.uuid} ${key}`
}
