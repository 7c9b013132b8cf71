// The pieces that a node still has to request. Adding, removing and picking a random one take
// constant time.

/** An unordered set of piece numbers, with access by index. */
export class WantedPieces {
  readonly #pieces: Uint32Array
  /** Where each piece is in #pieces, plus 1. 0: it is not wanted. */
  readonly #places: Uint32Array
  #size = 0
  #random: number

  /**
   * @param seed any number. Nodes with different seeds draw different pieces, and can exchange
   *   them.
   */
  constructor(total: number, seed: number) {
    this.#pieces = new Uint32Array(total)
    this.#places = new Uint32Array(total)
    this.#random = seed | 1
  }

  get size(): number {
    return this.#size
  }

  /** The piece at an index from 0 to size - 1. */
  at(place: number): number {
    return this.#pieces[place] as number
  }

  has(piece: number): boolean {
    return (this.#places[piece] ?? 0) > 0
  }

  add(piece: number): void {
    this.#pieces[this.#size++] = piece
    this.#places[piece] = this.#size
  }

  delete(piece: number): void {
    const place = (this.#places[piece] as number) - 1
    const last = this.#pieces[--this.#size] as number
    this.#pieces[place] = last
    this.#places[last] = place + 1
    this.#places[piece] = 0
  }

  /** A random index from 0 to size - 1, by xorshift. */
  draw(): number {
    this.#random ^= this.#random << 13
    this.#random ^= this.#random >>> 17
    this.#random ^= this.#random << 5
    return (this.#random >>> 0) % this.#size
  }
}
