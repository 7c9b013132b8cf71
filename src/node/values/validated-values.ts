// Reads live values through their validators, for typedValues() of nodes and of tabs.

import type { PeerValue } from '../../../protocol/values/peer-values.ts'
import { isWanted } from '../../../protocol/values/subscriptions.ts'
import { shown } from '../../base/argument-checks.ts'
import { UsageError } from '../../errors.ts'
import type { ValueEvent } from '../events/events.ts'
import type { KeyValidators } from './key-validators.ts'

type Listener = (event: ValueEvent) => void

/** A node or a tab. */
interface ValueSource {
  values(key?: string): readonly PeerValue[]
  on(type: 'value', listener: Listener, context: object): unknown
  off(type: 'value', listener: Listener): unknown
}

/** Called with the text of a warning each time that an invalid value is read. */
export type InvalidHandler = (found: ValueEvent | PeerValue, text: string) => void

/** Shows only the values that pass their validators. */
export class ValidatedValues {
  readonly #lyre: ValueSource
  readonly #validators: KeyValidators
  readonly #onInvalid: InvalidHandler
  /** Maps each handler of the program to the wrapper that is registered on the node. */
  readonly #listeners = new WeakMap<Listener, Listener>()

  constructor(lyre: ValueSource, validators: KeyValidators, onInvalid: InvalidHandler) {
    this.#lyre = lyre
    this.#validators = validators
    this.#onInvalid = onInvalid
  }

  values(pattern = '*'): PeerValue[] {
    return this.valid(pattern, this.#lyre.values(this.isKey(pattern) ? pattern : undefined))
  }

  protected valid(pattern: string, known: readonly PeerValue[]): PeerValue[] {
    return known.flatMap((found) => {
      const value = isWanted([pattern], found.key) ? this.#read(found) : undefined
      return value === undefined ? [] : [{ ...found, value }]
    })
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
    this.#lyre.on(type, listener, this)
    return this
  }

  off(type: 'value', handler: Listener): this {
    const listener = this.#listeners.get(handler)
    if (listener !== undefined) this.#lyre.off(type, listener)
    return this
  }

  /**
   * Whether this is a single key rather than a pattern.
   * @throws UsageError if it is a key without a validator.
   */
  protected isKey(pattern: string): boolean {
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
    this.#onInvalid(found, `a value of ${found.peer.name} is hidden, because ${result.failure}`)
    return undefined
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'TypedValues'
  }
}

function outputOf(validators: KeyValidators, key: string, value: unknown): unknown {
  if (value === undefined) return undefined
  const result = validators.validate(key, value)
  return result.failure === undefined ? result.value : undefined
}

/** Identifies the value of one peer for one key. */
export function topicOf({ peer, key }: ValueEvent | PeerValue): string {
  return `${peer.uuid} ${key}`
}
