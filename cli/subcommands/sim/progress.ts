// Shows how far `lyre sim` has come: as a bar on a terminal, and elsewhere as a line now and then,
// for the log of a CI job.

import type { Writable } from 'node:stream'
import { ProgressLine } from '../../terminal/progress-line.ts'

/**
 * The delay before the first progress line. Later lines come less often, so that an overnight run
 * does not flood the log.
 */
const LINE_GAP_MS = 30_000
/**
 * The longest interval between progress lines, because some CI services kill a job that is silent
 * for ten minutes.
 */
const LINE_GAP_MS_MAX = 300_000

/** The progress of one command. */
export class SimProgress {
  readonly #bar: ProgressLine
  readonly #errors: Writable
  #lineAt = LINE_GAP_MS

  constructor(errors: Writable, { hasBar }: { readonly hasBar: boolean }) {
    this.#bar = new ProgressLine({ shown: hasBar })
    this.#errors = errors
  }

  /**
   * @param wallMs the time since the command began.
   * @param share from 0 to 1.
   */
  show(wallMs: number, share: number, facts: readonly string[]): void {
    if (this.#bar.shown) this.#bar.draw(share, facts)
    else if (wallMs >= this.#lineAt) {
      this.#lineAt = wallMs + Math.min(LINE_GAP_MS_MAX, Math.max(LINE_GAP_MS, wallMs / 4))
      this.#errors.write(`${Math.floor(100 * Math.min(1, share))} %  ${facts.join('  ')}\n`)
    }
  }

  /** Removes the bar, before other text is written. */
  clear(): void {
    this.#bar.clear()
  }
}
