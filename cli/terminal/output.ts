// An output stream with backpressure: while it is full, the subcommand waits, so that unread lines
// do not fill the memory. If the reader closes it, the subcommand ends.

import type { Writable } from 'node:stream'

type ErrorListener = (error: NodeJS.ErrnoException) => void

/** Each stream keeps the listener of its last released output, because a write can fail late. */
const lastListeners = new WeakMap<Writable, ErrorListener>()

/** One stream of text. */
export class Output {
  readonly #stream: Writable
  readonly #onError: ErrorListener
  #blocked: Promise<void> | undefined
  #broken = false
  #hasFailed = false

  /**
   * @param broken called once when the stream fails. The error is written to `errors`, unless the
   *   reader merely closed the pipe, as in `lyre pipe | head -1`.
   */
  constructor(stream: Writable, broken: () => void, errors: Writable = process.stderr) {
    this.#stream = stream
    this.#onError = (error) => {
      if (this.#broken) return
      this.#broken = true
      if (error.code !== 'EPIPE') {
        this.#hasFailed = true
        errors.write(`lyre: the output cannot be written: ${error.message}\n`)
      }
      broken()
    }
    stream.on('error', this.#onError)
  }

  /** Call it after the last write, so that listeners do not pile up on a shared stream. */
  release(): void {
    const former = lastListeners.get(this.#stream)
    if (former !== undefined) this.#stream.off('error', former)
    lastListeners.set(this.#stream, this.#onError)
  }

  /** Whether the reader has gone away. */
  get broken(): boolean {
    return this.#broken
  }

  /** Whether writing failed with an error other than a closed pipe, such as a full disk. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  /** Writes at once, or queues the text. */
  write(text: string): void {
    if (this.#broken) return
    if (this.#stream.write(text) || this.#blocked !== undefined) return
    this.#blocked = new Promise((resolve) => {
      const settle = () => {
        this.#blocked = undefined
        this.#stream.off('drain', settle)
        this.#stream.off('error', settle)
        resolve()
      }
      this.#stream.on('drain', settle)
      this.#stream.on('error', settle)
    })
  }

  /**
   * Resolves when the queue is empty, or the reader has gone. Returns undefined if there is nothing
   * to wait for.
   */
  ready(): Promise<void> | undefined {
    return this.#broken ? undefined : this.#blocked
  }
}
