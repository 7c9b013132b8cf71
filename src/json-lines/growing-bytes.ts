// Collects bytes that arrive in chunks. A list of the chunks would take a hundred times the memory
// if each had one byte.

/** The bytes of one line or one HTTP request body. */
export class GrowingBytes {
  #buffer: Uint8Array = new Uint8Array()
  #length = 0

  get length(): number {
    return this.#length
  }

  /** A view of all bytes so far. */
  get bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#length)
  }

  /** The first chunk is kept without a copy. */
  add(chunk: Uint8Array): void {
    const length = this.#length + chunk.length
    if (this.#length === 0) this.#buffer = chunk
    else {
      if (length > this.#buffer.length) {
        const larger = new Uint8Array(2 * length)
        larger.set(this.bytes)
        this.#buffer = larger
      }
      this.#buffer.set(chunk, this.#length)
    }
    this.#length = length
  }
}
