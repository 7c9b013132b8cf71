// The option `onread` of a socket: data goes through the program's own buffer to its callback, and
// not through the stream.

interface OnRead {
  readonly buffer: Uint8Array | (() => Uint8Array)
  /** @returns false to pause. */
  callback(length: number, buffer: Uint8Array): unknown
}

export class BufferReader {
  readonly #options: OnRead
  readonly #socket: object
  #buffer: Uint8Array
  /** The data that has arrived during a pause, or that did not fit into the buffer before it. */
  #waiting: Buffer = Buffer.alloc(0)
  #afterData: (() => void) | undefined
  #isPaused = false

  private constructor(options: OnRead, socket: object) {
    this.#options = options
    this.#socket = socket
    this.#buffer = this.#nextBuffer()
  }

  /** Undefined if the option is missing or incomplete, because Node.js ignores it then. */
  static of(given: unknown, socket: object): BufferReader | undefined {
    const { buffer, callback } = Object(given)
    const hasBuffer = buffer instanceof Uint8Array || typeof buffer === 'function'
    if (!hasBuffer || typeof callback !== 'function') return undefined
    return new BufferReader({ buffer, callback }, socket)
  }

  /** @returns whether the program wants more. */
  push(chunk: Buffer): boolean {
    this.#waiting = Buffer.concat([this.#waiting, chunk])
    return this.flush()
  }

  /** Calls a function as soon as the program has read all that waits. */
  afterData(act: () => void): void {
    this.#afterData = act
    this.flush()
  }

  /**
   * Passes on what waits, until the program pauses.
   * @returns whether it wants more.
   */
  flush(): boolean {
    while (!this.#isPaused && this.#waiting.length > 0) {
      const length = this.#waiting.copy(this.#buffer)
      this.#waiting = this.#waiting.subarray(length)
      if (this.#options.callback.call(this.#socket, length, this.#buffer) === false) this.pause()
      this.#buffer = this.#nextBuffer()
    }
    if (this.#isPaused) return false

    const act = this.#afterData
    this.#afterData = undefined
    act?.()
    return true
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
  }

  /** Forgets a connection that has closed. */
  clear(): void {
    this.#waiting = Buffer.alloc(0)
    this.#afterData = undefined
    this.#isPaused = false
  }

  #nextBuffer(): Uint8Array {
    const { buffer } = this.#options
    return typeof buffer === 'function' ? buffer() : buffer
  }
}
