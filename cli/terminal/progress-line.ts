// A progress bar at the bottom of a terminal. It goes to standard error, so that a pipe from
// standard output only has the result.

import type { WriteStream } from 'node:tty'
import { control } from './control-characters.ts'

const WIDTH_MAX = 30
const WIDTH_MIN = 8
/** The width of a terminal that does not report it. */
const COLUMNS = 80
/** The columns that stay free for the `^C` that terminals print. */
const FREE = 3

/** Redraws itself in the same line. Without a terminal, it draws nothing. */
export class ProgressLine {
  readonly #stream: WriteStream | undefined
  #isDrawn = false

  constructor({ shown }: { readonly shown: boolean }) {
    const { stderr, env } = process
    const { TERM } = env
    this.#stream = shown && stderr.isTTY && TERM !== 'dumb' ? stderr : undefined
  }

  get shown(): boolean {
    return this.#stream !== undefined
  }

  /**
   * Draws the bar.
   * @param share the progress, from 0 to 1.
   * @param facts labels after the bar, as many as fit.
   */
  draw(share: number, facts: readonly string[]): void {
    if (this.#stream === undefined) return
    this.#isDrawn = true
    const line = lineOf(share, facts, (this.#stream.columns || COLUMNS) - FREE)
    this.#stream.write(control('\r') + line + control('\x1b[K'))
  }

  /** Removes the bar. */
  clear(): void {
    if (this.#isDrawn) this.#stream?.write(control('\r\x1b[K'))
    this.#isDrawn = false
  }
}

function lineOf(share: number, facts: readonly string[], columns: number): string {
  const percent = `${Math.floor(100 * Math.min(1, share))} %`.padStart(5)
  let text = percent
  for (const fact of facts) {
    if (`${text}  ${fact}`.length > columns) break
    text += `  ${fact}`
  }
  const width = Math.min(WIDTH_MAX, columns - text.length - 2)
  if (width < WIDTH_MIN) return text.slice(0, columns)
  const done = Math.round(width * Math.min(1, share))
  return `[${'#'.repeat(done)}${'-'.repeat(width - done)}]${text}`
}
