// Iterates over the stream that a handler has returned, and knows when it has cleaned up.

import { leaveStream } from './handlers.ts'

/**
 * A Node.js stream. Needs special care: its iterator's return() does not destroy it before the
 * first next() or during a pending one, and does not wait for it to close.
 */
interface NodeStream {
  readonly closed?: boolean
  readonly destroyed?: boolean
  readonly _readableState?: { readonly emitClose?: boolean }
  destroy(): void
  on(type: 'close' | 'error', listener: () => void): void
}

/** A web stream. The return() of its iterator waits behind a pending read. */
interface WebStream {
  getReader(): { read(): Promise<IteratorResult<unknown>>; cancel(): Promise<void> }
}

const DONE: IteratorResult<unknown> = { done: true, value: undefined }

/**
 * Iterates over a handler's stream. The final next() and return() settle only after the stream has
 * cleaned up. return() is idempotent and never rejects.
 */
export class HandlerStream implements AsyncIterator<unknown> {
  readonly #iterator: AsyncIterator<unknown>
  readonly #nodeStream: NodeStream | undefined
  #left: Promise<unknown> | undefined
  #pending: Promise<unknown> | undefined
  #endPending: ((result: IteratorResult<unknown>) => void) | undefined

  constructor(values: AsyncIterable<unknown>) {
    this.#iterator = isWebStream(values) ? readerOf(values) : values[Symbol.asyncIterator]()
    this.#nodeStream = isNodeStream(values) ? values : undefined
    // Prevent an unhandled `error` event: the stream's iterator reports errors, but only starts
    // listening at the first next().
    this.#nodeStream?.on('error', () => {})
  }

  async next(): Promise<IteratorResult<unknown>> {
    let result = DONE
    try {
      const pending = new Promise<IteratorResult<unknown>>((resolve, reject) => {
        this.#endPending = resolve
        Promise.resolve(this.#iterator.next()).then(resolve, reject)
      })
      this.#pending = pending
      result = await pending
    } catch (error) {
      // A stream that we destroy reports a premature close.
      if (this.#left === undefined || this.#nodeStream === undefined) throw error
    } finally {
      if (result.done) await (this.#left ?? untilClosed(this.#nodeStream))
    }
    return result
  }

  async return(): Promise<IteratorResult<unknown>> {
    this.#left ??= this.#leave()
    await this.#left
    return DONE
  }

  async #leave(): Promise<void> {
    const left = leaveStream(this.#iterator)
    this.#nodeStream?.destroy()
    await Promise.all([left, untilClosed(this.#nodeStream)])
    // An iterator without return() cannot be interrupted, so wait for its pending next().
    if (this.#iterator.return === undefined) await this.#pending?.catch(() => {})
    this.#endPending?.(DONE)
  }
}

function isWebStream(values: object): values is WebStream {
  return typeof (values as Partial<WebStream>).getReader === 'function'
}

function readerOf(stream: WebStream): AsyncIterator<unknown> {
  const reader = stream.getReader()
  return { next: () => reader.read(), return: () => reader.cancel().then(() => DONE) }
}

function isNodeStream(values: object): values is NodeStream {
  const { destroy, on, _readableState } = values as Partial<NodeStream>
  return typeof destroy === 'function' && typeof on === 'function' && _readableState !== undefined
}

/**
 * Waits for the `close` event of a stream that is being destroyed. Returns undefined if no such
 * event is coming.
 */
function untilClosed(stream: NodeStream | undefined): Promise<void> | undefined {
  const isClosing = stream?.destroyed === true && stream.closed === false
  if (!isClosing || stream._readableState?.emitClose === false) return undefined
  return new Promise((resolve) => stream.on('close', resolve))
}
