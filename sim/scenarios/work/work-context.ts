// What the observers of work need of their run.

import type { Right } from '../../../protocol/devices/rights.ts'
import type { Lyre } from '../../../src/node/lyre.ts'

/** What a program lacks. Undefined if it has waited for something that it does not name. */
export type Lacked =
  | { readonly right: Right; readonly name: string }
  | { readonly machine: string }
  | undefined

/** A copy of a program. */
export interface WorkingCopy {
  readonly name: string
  readonly restarts: number
  readonly nodes: readonly Lyre[]
  readonly settings: { readonly program: string }
  /**
   * The innermost place of a stack in the user's files. Undefined if that is code of the scenario.
   * Only program files have this method.
   */
  siteIn?(trace: { readonly stack?: unknown }): string | undefined
}

export interface WorkContext {
  /** Undefined for the scenario itself. */
  copyOf(name: string): WorkingCopy | undefined
  /** Whether a fault can have an effect now. */
  isFaultActive(): boolean
  /** See `CaughtErrors.causeOfStatus()`. */
  causeOfStatus(machine: string, status: number): string | undefined
  /** The program that is left out of the simulation, and that might give what is lacked. */
  findLeftOut(lacked: Lacked): string | undefined
}

/** The end of a warning that the absence of a program may explain. */
export function mentionLeftOut(program: string | undefined): string {
  return program === undefined ? '' : `. The cause may be that ${program} is left out`
}
