// Lines with a time, a name and a text in columns. Each name has a colour, and the column of names
// grows with them.

import { sanitize } from '../../src/base/wording.ts'
import { Colours } from './colours.ts'
import { styled } from './control-characters.ts'
import { fill } from './table.ts'
import { colourDepth } from './terminal.ts'
import { textWidth } from './text-width.ts'

/** Limits for the width of the column of names. */
const NAME_WIDTH = { min: 8, max: 24 }

/** Formats lines in the same columns. */
export class ColumnFormatter {
  readonly #depth = colourDepth()
  readonly #colours = new Colours(this.#depth)
  readonly #dated: boolean
  #nameWidth = NAME_WIDTH.min

  /** @param options `dated`: each line also has its date. */
  constructor({ dated = false }: { readonly dated?: boolean } = {}) {
    this.#dated = dated
  }

  /**
   * A line about a node. `id` begins with hexadecimal digits, which choose the colour. Times are in
   * milliseconds since 1970.
   */
  row({ id, name }: { readonly id: string; readonly name: string }, what: string, at: number) {
    const shown = sanitize(name, NAME_WIDTH.max)
    this.#nameWidth = Math.min(NAME_WIDTH.max, Math.max(this.#nameWidth, textWidth(shown)))
    const who = this.#colours.paint(id, fill(shown, this.#nameWidth))
    return `${this.#time(at)}  ${who}  ${what}`.trimEnd()
  }

  /** A line in the same columns that is not about a node. */
  labelledRow(label: string, what: string, at: number): string {
    return `${this.#time(at)}  ${this.dim(`${fill(label, this.#nameWidth)}  ${what}`)}`
  }

  /** A line that is not in the columns. */
  notice(text: string, at: number): string {
    return this.dim(`${this.#time(at)}  * ${text}`)
  }

  /** Makes the colour of a node available to others. */
  release(id: string): void {
    this.#colours.release(id)
  }

  dim(text: string): string {
    return this.#depth === 1 ? text : styled(text, 2, 22)
  }

  /** Applies one of the 16 colours. */
  paint(colour: number, text: string): string {
    return this.#depth === 1 ? text : styled(text, colour, 39)
  }

  #time(at: number): string {
    const date = new Date(at)
    const part = (value: number, digits = 2) => String(value).padStart(digits, '0')
    const clock = [date.getHours(), date.getMinutes(), date.getSeconds()].map((value) =>
      part(value),
    )
    const time = `${clock.join(':')}.${part(date.getMilliseconds(), 3)}`
    if (!this.#dated) return time
    return `${date.getFullYear()}-${part(date.getMonth() + 1)}-${part(date.getDate())} ${time}`
  }
}
