// What the command needs from each part that measures figures.

import type { Figures } from './sheet.ts'

/** Which runs the part `behaviour` plays. */
export interface Choice {
  /** The names of situations, or none for all. */
  readonly only: readonly string[]
  /** The number of a set of seeds. The budgets are those of set 0. */
  readonly draw: number
}

export interface Part {
  /** How often to measure before a figure counts as worse. */
  readonly attemptCount: number
  /** Describes whatever the figures depend on, for `holdsFor` of the sheet. */
  surroundings?(): string
  /** What to do in other surroundings. */
  advise?(holdsFor: string): string
  /** @param build the folder of a built checkout. */
  measure(build: string, choice: Choice): Promise<Figures>
}

/** The tool cannot measure here, or was called wrongly. The message says what to do. */
export class Refusal extends Error {
  readonly exitCode: number

  constructor(message: string, exitCode = 2) {
    super(message)
    this.exitCode = exitCode
  }
}
