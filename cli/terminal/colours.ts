// Assigns each person a stable colour, which is unique while there are enough colours. All colours
// are readable on black and on white: their contrast to both is at least 3.3.

import { styled } from './control-characters.ts'

/**
 * From the 256-colour palette: red, azure, green, ochre, magenta, teal, violet, orange, olive,
 * pink, sea green, indigo, brown, mauve.
 */
export const PALETTE = [160, 33, 28, 136, 164, 31, 99, 166, 64, 198, 29, 62, 94, 132] as const
/** The colours of terminals with 16 colours. */
const BASIC = [31, 32, 33, 34, 35, 36] as const

/** Assignments are reset after this many people, because log output never releases a colour. */
const PEOPLE_MAX = 2_048

/** Bits per colour; 1 means no colours. */
export type ColourDepth = 1 | 4 | 8

export class Colours {
  readonly #codes: readonly string[]
  /** Maps each person to the index of their colour in `#codes`. */
  readonly #taken = new Map<string, number>()

  constructor(depth: ColourDepth) {
    if (depth === 8) this.#codes = PALETTE.map((colour) => `38;5;${colour}`)
    else this.#codes = depth === 4 ? BASIC.map(String) : []
  }

  /** @param person a uuid or a stable id. */
  paint(person: string, text: string): string {
    const code = this.#codes[this.#indexFor(person)]
    return code === undefined ? text : styled(text, code, 39)
  }

  /** Makes the colour of somebody who has left available to others. */
  release(person: string): void {
    this.#taken.delete(person)
  }

  #indexFor(person: string): number {
    const taken = this.#taken.get(person)
    if (taken !== undefined) return taken
    const { length } = this.#codes
    if (length === 0) return -1
    if (this.#taken.size >= PEOPLE_MAX) this.#taken.clear()
    const wanted = Number.parseInt(person.slice(0, 8), 16) % length
    const used = new Set(this.#taken.values())
    let index = wanted
    while (used.size < length && used.has(index)) index = (index + 1) % length
    this.#taken.set(person, index)
    return index
  }
}
