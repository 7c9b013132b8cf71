// What a call returns. A caller does not know whether a method returns one result or a stream, so
// an answer is both.

import { ValueStream } from './value-stream.ts'

/** Where the answer to a call arrives. */
export interface AnswerSink {
  /** The method returns a stream. */
  begin(): void
  /** Announces that a value is available. `wanted` is called once the application waits for it. */
  offer(wanted: () => void): void
  /**
   * Adds a value to the stream.
   * @param taken must be called when the application consumes the value.
   */
  push(value: unknown, taken: () => void): void
  /** The end of a stream. */
  end(): void
  /** The result of a method that returns no stream. */
  resolve(value: unknown): void
  fail(error: unknown): void
  /** Takes the call back, because its only server has exited before the call left. */
  takeBack?(args: readonly unknown[], leftMs: number): void
}

type Settle = (value: unknown) => void

/** A promise of the result, and also a stream of the values. */
export class Answer extends Promise<unknown> implements AsyncIterable<unknown> {
  filler: AnswerFiller | undefined;

  /** The values of a stream, or the one result. */
  [Symbol.asyncIterator](): AsyncIterator<unknown> {
    // The `for await` loop gets the error, so avoid an unhandled rejection.
    this.catch(() => {})
    return (this.filler as AnswerFiller).open()
  }
}

// With this constructor, then() returns plain promises, and `await` treats an answer as one, which
// saves two microtasks.
Object.defineProperty(Answer.prototype, 'constructor', { value: Promise })

/** Fills an answer. */
export class AnswerFiller implements AnswerSink {
  readonly answer: Answer
  #resolve!: Settle
  #reject!: Settle
  #stream: ValueStream<unknown> | undefined
  /** Replays the result or error into a `for await` loop that starts after the call has ended. */
  #repeat: ((stream: ValueStream<unknown>) => void) | undefined
  /** Called if a loop over the values is left before the end. */
  left: (() => void) | undefined

  constructor() {
    this.answer = new Answer((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    this.answer.filler = this
  }

  open(): ValueStream<unknown> {
    if (this.#stream === undefined) {
      this.#stream = new ValueStream(() => this.left?.())
      this.#repeat?.(this.#stream)
    }
    return this.#stream
  }

  begin(): void {
    // Resolve with the stream, so that awaiting the call of a streaming method also gives something
    // to iterate over.
    this.#resolve(this.open())
  }

  offer(wanted: () => void): void {
    this.open().offer(wanted)
  }

  push(value: unknown, taken: () => void): void {
    this.open().push(value, taken)
  }

  end(): void {
    this.open().end()
  }

  resolve(value: unknown): void {
    this.#resolve(value)
    this.#finish((stream) => {
      if (value !== undefined) stream.push(value)
      stream.end()
    })
  }

  fail(error: unknown): void {
    this.#reject(error)
    this.#finish((stream) => stream.fail(error))
  }

  #finish(act: (stream: ValueStream<unknown>) => void): void {
    if (this.#stream === undefined) this.#repeat = act
    else act(this.#stream)
  }
}
