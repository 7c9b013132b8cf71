// Copies small byte arrays into large shared buffers, as real sockets do. This speeds up message
// parsing, which creates views: a view of a small buffer costs 400 ns, ten times as much as a view
// of a large one (measured with Node.js 20).

const SLAB_BYTES = 65_536
/** Longer pieces get a buffer of their own. */
const CUT_BYTES_MAX = 4_096
/** Up to this size, a loop is faster than `set()`. */
const LOOP_BYTES_MAX = 32

/** Copies bytes. A large buffer is freed when none of its pieces is in use. */
export class Slab {
  #buffer = new ArrayBuffer(SLAB_BYTES)
  #size = 0

  allocate(length: number): Uint8Array {
    if (length > CUT_BYTES_MAX) return new Uint8Array(length)
    if (this.#size + length > SLAB_BYTES) {
      this.#buffer = new ArrayBuffer(SLAB_BYTES)
      this.#size = 0
    }
    const piece = new Uint8Array(this.#buffer, this.#size, length)
    this.#size += length
    return piece
  }

  /** Copies the bytes from index `from` to index `to`. */
  copy(bytes: Uint8Array, from = 0, to = bytes.length): Uint8Array {
    const length = to - from
    const piece = this.allocate(length)
    if (length > LOOP_BYTES_MAX) piece.set(length < bytes.length ? bytes.subarray(from, to) : bytes)
    else for (let index = 0; index < length; index++) piece[index] = bytes[from + index] as number
    return piece
  }
}
