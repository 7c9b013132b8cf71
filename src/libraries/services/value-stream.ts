// The values of a stream on their way to a `for await` loop.

import { Queue } from '../../../protocol/base/queue.ts'

interface Item<Value> {
  readonly value: Value
  /** Called when the loop takes the value. */
  readonly taken: (() => void) | undefined
}

/**
 * An async iterator over values that are pushed into it. Leaving the loop early cancels the
 * producer.
 */
export class ValueStream<Value> implements AsyncIterableIterator<Value> {
  readonly #left: () => void
  readonly #items = new Queue<Item<Value>>()
  readonly #readers = new Queue<{
    readonly resolve: (result: IteratorResult<Value>) => void
    readonly reject: (error: unknown) => void
  }>()
  readonly #offers = new Queue<() => void>()
  #end: { readonly error?: unknown } | undefined
  #isRead = false

  /** @param left called if the loop is left before the end. */
  constructor(left: () => void) {
    this.#left = left
  }

  /** Whether a loop has begun. */
  get isRead(): boolean {
    return this.#isRead
  }

  push(value: Value, taken?: () => void): void {
    if (this.#end !== undefined) return
    this.#items.push({ value, taken })
    this.#settle()
  }

  /** Announces that a value is available. `wanted` is called once the loop waits for it. */
  offer(wanted: () => void): void {
    this.#offers.push(wanted)
    this.#settle()
  }

  /** The loop still gets the values that have arrived. */
  end(): void {
    this.#end ??= {}
    this.#settle()
  }

  /** After the values that have arrived, the loop throws this error. */
  fail(error: unknown): void {
    this.#end ??= { error }
    this.#settle()
  }

  next(): Promise<IteratorResult<Value>> {
    this.#isRead = true
    return new Promise((resolve, reject) => {
      this.#readers.push({ resolve, reject })
      this.#settle()
    })
  }

  return(): Promise<IteratorResult<Value>> {
    const isEarly = this.#end === undefined
    this.#end = {}
    while (this.#items.shift() !== undefined || this.#offers.shift() !== undefined);
    this.#settle()
    if (isEarly) this.#left()
    return Promise.resolve({ done: true, value: undefined })
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  #settle(): void {
    while (this.#readers.length > 0) {
      const item = this.#items.shift()
      if (item === undefined && this.#end === undefined) {
        const wanted = this.#offers.shift()
        if (wanted === undefined) return
        wanted()
        continue
      }
      const reader = this.#readers.shift()
      if (item !== undefined) {
        reader?.resolve({ done: false, value: item.value })
        item.taken?.()
      } else if (this.#end !== undefined && 'error' in this.#end) {
        reader?.reject(this.#end.error)
        // Only the first reader gets the error.
        this.#end = {}
      } else reader?.resolve({ done: true, value: undefined })
    }
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'ValueStream'
  }
}
