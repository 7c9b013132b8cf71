// What the code of the laptop needs of the command that runs it.

import { Lyre } from '../../index.ts'
import type { JsonLine } from '../../json-lines/event-lines.ts'

/** Tells the user what happens. */
export interface Reporter {
  /** Aborted if the user interrupts the command. */
  readonly signal: AbortSignal
  print(line: string): void
  printJson(line: JsonLine): void
  warn(line: string): void
}

/** A short-lived node of this computer. */
export interface Mesh extends Reporter {
  readonly lyre: Lyre
  readonly network: { readonly now: number }
  pause(ms: number): Promise<void>
}
