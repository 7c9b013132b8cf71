// A set of pieces, one bit for each.
// Spec: files.md.

/** Which pieces of an offer a node has. */
export class PieceSet {
  /** How many pieces the offer has. */
  readonly total: number
  /** The first piece is in the highest bit. */
  readonly bits: Uint8Array
  #size = 0

  constructor(total: number) {
    this.total = total
    this.bits = new Uint8Array(Math.ceil(total / 8))
  }

  /** A set of all pieces. */
  static full(total: number): PieceSet {
    return PieceSet.from(new Uint8Array(Math.ceil(total / 8)).fill(0xff), total)
  }

  /**
   * Reads the bits that another node sent. Missing ones are 0, and those beyond the last piece are
   * ignored.
   */
  static from(bits: Uint8Array, total: number): PieceSet {
    const set = new PieceSet(total)
    for (let piece = 0; piece < total; piece++) {
      if (((bits[piece >> 3] ?? 0) & (0x80 >> (piece & 7))) !== 0) set.add(piece)
    }
    return set
  }

  get size(): number {
    return this.#size
  }

  get isComplete(): boolean {
    return this.#size === this.total
  }

  has(piece: number): boolean {
    return ((this.bits[piece >> 3] ?? 0) & (0x80 >> (piece & 7))) !== 0
  }

  add(piece: number): void {
    if (piece >= this.total || this.has(piece)) return
    this.bits[piece >> 3] = (this.bits[piece >> 3] as number) | (0x80 >> (piece & 7))
    this.#size++
  }
}
