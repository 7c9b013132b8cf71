// The memory for copies of what a program sends. A copy that was left to the garbage collector
// would halve the rate of large messages, so its memory is used again once all recipients have
// confirmed it. In every other case the collector gets it, so a lost confirmation is harmless
// (docs/adr/0034).

/** Smaller copies share slabs, which are left to the collector. */
const POOLED_BYTES_MIN = 4_097
const SLAB_BYTES = 32_768
/** A pool keeps at most this much unused memory. */
const SPARE_BYTES_MAX = 33_554_432

interface Loan {
  readonly pool: SendBuffers
  /** The recipients that have yet to confirm the copy. */
  count: number
}

/** A connection knows only the bytes, so it finds their loan here. */
const loans = new WeakMap<ArrayBufferLike, Loan>()

/** The copies of one node. */
export class SendBuffers {
  /** Unused memory by its size. The last one was confirmed last, so it may still be in a cache. */
  readonly #spares = new Map<number, ArrayBuffer[]>()
  #spareBytes = 0
  #isInUse = false
  #slab = new Uint8Array(0)
  #slabEnd = 0

  /** Whether frames of this size are worth the pool. */
  static isLarge({ length }: Uint8Array): boolean {
    return length >= POOLED_BYTES_MIN
  }

  /** @param recipientCount how many peers may get the copy at most. */
  copyLarge(bytes: Uint8Array, recipientCount: number): Uint8Array {
    const size = sizeClassOf(bytes.length)
    let buffer = this.#spares.get(size)?.pop()
    if (buffer === undefined) buffer = new ArrayBuffer(size)
    else this.#spareBytes -= size
    loans.set(buffer, { pool: this, count: recipientCount })
    this.#isInUse = true

    const copy = new Uint8Array(buffer, 0, bytes.length)
    copy.set(bytes)
    return copy
  }

  /** One allocation for each small frame would take longer than sending it. */
  copySmall(bytes: Uint8Array): Uint8Array {
    if (this.#slabEnd + bytes.length > this.#slab.length) {
      this.#slab = new Uint8Array(SLAB_BYTES)
      this.#slabEnd = 0
    }
    const start = this.#slabEnd
    this.#slabEnd += bytes.length
    this.#slab.set(bytes, start)
    return this.#slab.subarray(start, this.#slabEnd)
  }

  /** Call it about once a second. It frees the spares if no copy was made since the last call. */
  poll(): void {
    if (!this.#isInUse && this.#spareBytes > 0) this.clear()
    this.#isInUse = false
  }

  clear(): void {
    this.#spares.clear()
    this.#spareBytes = 0
  }

  /** One recipient has confirmed a part of its stream, which may be a copy. */
  static confirm(part: Uint8Array): void {
    const loan = SendBuffers.isLarge(part) ? loans.get(part.buffer) : undefined
    if (loan !== undefined && --loan.count === 0) loan.pool.#keep(part.buffer as ArrayBuffer)
  }

  /**
   * A second connection has got this part, and both could confirm it, so it is never used again.
   */
  static abandon(part: Uint8Array): void {
    loans.delete(part.buffer)
  }

  #keep(buffer: ArrayBuffer): void {
    const size = buffer.byteLength
    if (this.#spareBytes + size > SPARE_BYTES_MAX) return
    const spares = this.#spares.get(size)
    if (spares === undefined) this.#spares.set(size, [buffer])
    else spares.push(buffer)
    this.#spareBytes += size
  }
}

/** Rounds up by at most a quarter, so that pictures of similar sizes share their memory. */
function sizeClassOf(bytes: number): number {
  const step = 2 ** (29 - Math.clz32(bytes))
  return Math.ceil(bytes / step) * step
}
