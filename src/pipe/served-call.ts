// One call that the program behind `lyre pipe` answers: it turns the program's answers into what a
// handler returns.

import type { MemoryLimit } from '../json-lines/memory-limit.ts'

/** Callbacks for the lifecycle of a call. */
export interface ServedCallHandlers {
  /** A buffered stream value was taken for sending to the caller. */
  taken(): void
  /** The node has stopped reading the stream, possibly because it could not send a value. */
  left(): void
  /** The call has ended before the last answer of the program. */
  interrupted(): void
  /** The call is finished, and has no buffered values left. */
  ended(): void
}

/** A buffered stream value, in a linked list. */
interface Unsent {
  readonly value: unknown
  readonly bytes: number
  next: Unsent | undefined
}

/**
 * The program's answer to one call: a result, an error, or a stream that buffers its unsent values.
 */
export class ServedCall {
  /** What the handler returns. */
  readonly result: Promise<unknown>
  readonly #memory: MemoryLimit
  readonly #handlers: ServedCallHandlers
  #resolve = (_: unknown): void => {}
  #reject = (_: unknown): void => {}
  #wake = (): void => {}
  #isStream = false
  #first: Unsent | undefined
  #last: Unsent | undefined
  #unsentBytes = 0
  #end: { readonly error?: unknown } | undefined

  /** @param memory is charged for the unsent values. */
  constructor(memory: MemoryLimit, handlers: ServedCallHandlers) {
    this.#memory = memory
    this.#handlers = handlers
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
  }

  get isStream(): boolean {
    return this.#isStream
  }

  /** Whether the program has given its final answer. */
  get isAnswered(): boolean {
    return this.#end !== undefined
  }

  get unsentBytes(): number {
    return this.#unsentBytes
  }

  resolve(value: unknown): void {
    this.#resolve(value)
    this.#finish({})
  }

  openStream(): void {
    if (!this.#isStream) this.#resolve(this.#values())
    this.#isStream = true
  }

  push(value: unknown, bytes: number): void {
    const unsent = { value, bytes, next: undefined }
    if (this.#first === undefined) this.#first = unsent
    else (this.#last as Unsent).next = unsent
    this.#last = unsent
    this.#unsentBytes += bytes
    this.#memory.take(bytes)
    this.#wake()
  }

  endStream(): void {
    this.#finish({})
  }

  /**
   * Fails the call. The caller gets the error after any unsent values. Does nothing if the call is
   * already answered.
   */
  fail(error: unknown): void {
    if (this.isAnswered) return
    this.#reject(error)
    this.#finish({ error })
  }

  /** Drops the unsent values, and fails. */
  abort(error: unknown): void {
    if (!this.isAnswered) this.#handlers.interrupted()
    while (this.#first !== undefined) this.#shift(this.#first)
    this.#reject(error)
    this.#finish({ error })
    this.#handlers.ended()
  }

  #finish(end: { readonly error?: unknown }): void {
    this.#end = end
    this.#wake()
    if (!this.#isStream) this.#handlers.ended()
  }

  #shift({ value, bytes, next }: Unsent): unknown {
    this.#first = next
    if (next === undefined) this.#last = undefined
    this.#unsentBytes -= bytes
    this.#memory.give(bytes)
    return value
  }

  async *#values(): AsyncGenerator<unknown, void> {
    try {
      while (this.#first !== undefined || this.#end === undefined) {
        if (this.#first === undefined) {
          await new Promise<void>((resolve) => {
            this.#wake = resolve
          })
        } else {
          this.#handlers.taken()
          yield this.#shift(this.#first)
        }
      }
      if ('error' in this.#end) throw this.#end.error
    } finally {
      this.#handlers.left()
    }
  }
}
