// Collects what an export covers and lacks, for the page.

import type { ExportFeedOptions } from '../../../src/libraries/feeds/index.ts'
import type { Findings } from '../../shared/operations.ts'

const NOTES_MAX = 50
const WRITERS_MAX = 500

export class ExportFindings {
  readonly #gaps: string[] = []
  readonly #notes: string[] = []
  readonly #coverage: string[] = []
  #entryCount = 0

  readonly callbacks: Pick<ExportFeedOptions, 'onGap' | 'onWarning' | 'onCoverage'> = {
    onGap: ({ text }) => void this.#gaps.push(text),
    onWarning: (text) => this.addNote(text),
    onCoverage: ({ text, count }) => {
      this.#coverage.push(text)
      this.#entryCount += count
    },
  }

  addNote(text: string): void {
    this.#notes.push(text)
  }

  /** Call it after the export has ended. */
  get(): Findings {
    const empty = this.#entryCount === 0 ? ['the archive has no entry for these days'] : []
    return {
      notes: [
        ...empty,
        ...capped(this.#gaps, NOTES_MAX, 'there are more gaps'),
        ...capped(this.#notes, NOTES_MAX, 'there are more warnings'),
      ],
      coverage: capped(this.#coverage, WRITERS_MAX, 'There are more writers'),
    }
  }
}

function capped(texts: readonly string[], countMax: number, more: string): readonly string[] {
  return texts.length > countMax ? [...texts.slice(0, countMax), more] : texts
}
