// typedValues(): a wrapper around the live values of a node that validates and types them by key.

import type { Path } from '../../../protocol/base/plain-data.ts'
import type { PeerValue } from '../../../protocol/values/peer-values.ts'
import { decodeValue } from '../../../protocol/values/values.ts'
import { jsonSchemaOf } from '../../base/json-schema.ts'
import { UsageError } from '../../errors.ts'
import { warnOfDates } from '../advice/dates.ts'
import type { ValueEvent } from '../events/events.ts'
import { listen } from '../events/library-listeners.ts'
import type { FindOptions, Found } from '../lists/list-queries.ts'
import type { Lyre } from '../lyre.ts'
import { describerOf, lateReadersOf } from '../node-internals.ts'
import { checkJsonWrite } from '../values/json-writes.ts'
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
} from '../values/key-validators.ts'
import { refuseForeignWildcards } from '../values/own-subscriptions.ts'
import { topicOf, ValidatedValues } from '../values/validated-values.ts'
import { encodeOwnValue, type ValueOptions } from '../values/values.ts'
import { Warnings } from '../warnings/warnings.ts'

/** A peer's value that passed its validator. Checking `key` narrows the type of `value`. */
export type TypedValue<Keys, Pattern = '*'> = Omit<PeerValue, 'key' | 'value'> &
  KeyedValue<Keys, PatternsAt<Keys, Pattern>>

/**
 * A change of a peer's validated value. Checking `key` narrows the types of `value` and `previous`.
 */
export type TypedValueEvent<Keys> = {
  [Name in NamesOf<Keys>]: Omit<ValueEvent, 'key' | 'value' | 'previous'> & {
    readonly key: KeysMatching<Name>
    /** Undefined if the value is gone, or if an invalid one has replaced it. */
    readonly value: OutputAt<Keys, Name> | undefined
    /** Undefined if the value is new, or was invalid. */
    readonly previous: OutputAt<Keys, Name> | undefined
  }
}[NamesOf<Keys>]

/**
 * The result of typedValues(). Its methods are those of the node, for the keys that have a
 * validator.
 */
export interface TypedValues<Keys> {
  /**
   * Undefined deletes the value.
   * @throws UsageError if the key has no validator, or if the value is invalid.
   */
  set<Key extends KeyOf<Keys>>(
    key: Key,
    value: InputAt<Keys, Key> | undefined,
    options?: ValueOptions,
  ): void
  /**
   * The valid values of peers: those of a key, of a pattern such as `room/*`, or all.
   * @throws UsageError if the key has no validator.
   */
  values<Pattern extends PatternOf<Keys> = '*'>(key?: Pattern): TypedValue<Keys, Pattern>[]
  /**
   * Like values(), but waits until all nodes have answered. The result names those that have not.
   */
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
 * The live values of a node with types:
 * `typedValues(lyre, { limit: z.number(), 'room/*': z.string() })`. A value of a peer that fails
 * its validator is hidden, and the node warns with `value-invalid`.
 * @throws UsageError if a pattern or a validator is wrong.
 */
export function typedValues<Keys extends KeySchemas>(lyre: Lyre, keys: Keys): TypedValues<Keys> {
  if (typeof lyre?.ownValues !== 'function') {
    throw new UsageError('typedValues() takes the node and the validators of its keys')
  }
  const validators = new KeyValidators(keys)
  for (const pattern of validators.patterns) refuseForeignWildcards(pattern)
  return new NodeValues(lyre, validators) as unknown as TypedValues<Keys>
}

class NodeValues extends ValidatedValues {
  readonly #lyre: Lyre
  readonly #validators: KeyValidators
  #isWriter = false

  constructor(lyre: Lyre, validators: KeyValidators) {
    super(lyre, validators, (found, text) => InvalidValues.of(lyre).add(found, validators, text))
    this.#lyre = lyre
    this.#validators = validators
    this.#describe()
    lateReadersOf(lyre)?.expect(this)
  }

  set(key: string, value: unknown, options?: ValueOptions): void {
    this.#validators.checkKey(key)
    this.#lyre.set(key, value === undefined ? undefined : this.#prepare(key, value), options)
    if (this.#isWriter) return
    this.#isWriter = true
    this.#describe()
  }

  /** @returns what peers get. */
  #prepare(key: string, given: unknown): unknown {
    const dates: Path[] = []
    const received = decodeValue(encodeOwnValue(key, given, dates))
    const { sent, output } = checkJsonWrite(this.#validators, key, { given, received, dates })
    warnOfDates(this.#lyre, `the value of ${key}`, dates, output)
    return sent
  }

  /** A program may read a key of its peers with other validators, so those that write win. */
  #describe(): void {
    const describer = describerOf(this.#lyre)
    for (const key of this.#validators.patterns) {
      const id = `value ${key}`
      if (!this.#isWriter && describer?.has(id)) continue
      const validator = this.#validators.declaredFor(key)
      describer?.set(id, () => ({ values: [{ key, schema: jsonSchemaOf(validator) }] }))
    }
  }

  async findValues(pattern = '*', options?: FindOptions): Promise<Found<PeerValue>> {
    const found = await this.#lyre.findValues(this.isKey(pattern) ? pattern : undefined, options)
    return { ...found, items: this.valid(pattern, found.items) }
  }

  want(keys: string | readonly string[] = this.#validators.patterns): () => void {
    for (const key of [keys].flat()) this.isKey(key)
    return this.#lyre.want(keys)
  }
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

  add(found: ValueEvent | PeerValue, validators: KeyValidators, text: string): void {
    const { peer, key } = found
    const topic = topicOf(found)
    this.#refusers.set(topic, validators)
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
