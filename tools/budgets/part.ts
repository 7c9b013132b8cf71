// What the command needs from each part that measures figures.

import type { Figures } from './sheet.ts'

export interface Part {
  /** How often to measure before a figure counts as worse. */
  readonly attemptCount: number
  /** Describes whatever the figures depend on, for `holdsFor` of the sheet. */
  surroundings?(): string
  /** What to do in other surroundings. */
  advise?(holdsFor: string): string
  /** @param build the folder of a built checkout. @param only the names of the situations to play, or none for all. */
  measure(build: string, only: readonly string[]): Promise<Figures>
}

/** The tool cannot measure here, or was called wrongly. The message says what to do. */
export class Refusal extends Error {
  readonly exitCode: number

  constructor(message: string, exitCode = 2) {
    super(message)
    this.exitCode = exitCode
  }
}
