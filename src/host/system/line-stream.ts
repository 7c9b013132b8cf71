// A `Writable` of Node.js for lines from several sources. A plain one would mix their chunks,
// finish with the first source, and hold chunks in a buffer that is lost when the process ends.
// This one passes each chunk on at once, to the writer of its source.

import { type Readable, Writable } from 'node:stream'

type Chunk = string | Uint8Array

/** Receives the chunks of one source, and passes them on as lines. */
export interface LineWriter {
  write(chunk: Chunk): void
  /** Passes on the last line if it had no line feed. More chunks may follow. */
  end(): void
}

/** Takes the lines of all sources. */
export interface LineSink {
  writer(): LineWriter
  /** Tells the sink that its sources support backpressure, so it may make them wait from now on. */
  pace(): void
  readonly isWaiting: boolean
  /** Calls back when the sink stops applying backpressure. */
  afterWait(callback: () => void): void
}

/** The stream in front of a sink. Writing never fails, also after end(). */
export class LineStream extends Writable {
  readonly #sink: LineSink
  /** The writer for chunks that are written directly instead of through a pipe. */
  readonly #own: LineWriter
  /** The open pipes, each with the function that closes it. */
  readonly #pipes = new Map<Readable, () => void>()
  /** The chunk that a pipe is about to write. */
  #next: { readonly chunk: unknown; readonly writer: LineWriter } | undefined
  #needsDrain = false
  #isEnding = false

  constructor(sink: LineSink) {
    super()
    this.#sink = sink
    this.#own = sink.writer()
    this.setMaxListeners(0)
    this.on('pipe', (source) => this.#open(source))
    this.on('unpipe', (source) => this.#pipes.get(source)?.())
  }

  override write(chunk: Chunk, ...rest: unknown[]): boolean {
    const sink = this.#sink
    // A `drain` listener shows that the source supports backpressure, even without a pipe, as when
    // pipeline() writes from a generator.
    if (this.listenerCount('drain') > 0) sink.pace()
    const writer = this.#next?.chunk === chunk ? this.#next.writer : this.#own
    this.#next = undefined
    writer.write(chunk)
    const callback = rest.find(isCallback)
    if (callback !== undefined) process.nextTick(callback, null)
    if (sink.isWaiting && !this.#needsDrain) {
      this.#needsDrain = true
      sink.afterWait(() => {
        this.#needsDrain = false
        this.emit('drain')
      })
    }
    return !this.#needsDrain
  }

  /** Each pipe calls this when its source has ended. */
  override end(...args: unknown[]): this {
    const [chunk] = args
    if (typeof chunk === 'string' || chunk instanceof Uint8Array) this.#own.write(chunk)
    this.#own.end()
    const callback = args.find(isCallback)
    if (callback !== undefined) {
      if (this.writable) this.once('finish', callback)
      else super.end(callback)
    }
    this.#isEnding = true
    this.#finishIfDone()
    return this
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    this.#own.end()
    callback(error)
  }

  #open(source: Readable): void {
    this.#sink.pace()
    if (this.#pipes.has(source) || source.readableEnded || source.destroyed) return
    const writer = this.#sink.writer()
    const announce = (chunk: unknown) => {
      this.#next = { chunk, writer }
    }
    const close = () => {
      source.off('data', announce).off('end', close).off('close', close)
      this.#pipes.delete(source)
      writer.end()
      this.#finishIfDone()
    }
    this.#pipes.set(source, close)
    // These listeners run before those of the pipe, which call write() and end().
    source.prependListener('data', announce).prependListener('end', close).on('close', close)
  }

  #finishIfDone(): void {
    if (!this.#isEnding || this.#pipes.size > 0 || !this.writable) return
    if (this.#sink.isWaiting) this.#sink.afterWait(() => this.#finishIfDone())
    else super.end()
  }
}

function isCallback(value: unknown): value is () => void {
  return typeof value === 'function'
}
