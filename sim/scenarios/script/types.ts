// What the script of a scenario gets.

import type { Lyre } from '../../../src/node/lyre.ts'

/** The hands of an operator. The words are those of `lyre dev` and of `Simulation`. */
export interface ScriptTools {
  /** Cuts the power of a machine, of all copies of a program, or of `MACHINE/PROGRAM`. */
  off(name: string): void
  /** Ends off(). The programs start a moment later. */
  on(name: string): void
  /** Pulls the network cable of a machine. */
  unplug(machine: string): void
  plug(machine: string): void
  /**
   * Splits the network into sides: `partition([['pi-1']])` cuts that machine off from all others.
   */
  partition(sides: readonly (readonly string[])[], options?: { readonly oneWay?: boolean }): void
  /** Ends the partitions of the script, and plugs its cables in again. */
  heal(): void
  /** Waits for virtual milliseconds. */
  sleep(ms: number): Promise<void>
  /**
   * Waits until a condition is true.
   * @throws TimeoutError after `timeoutMs` of virtual time, by default 60,000.
   */
  runUntil(condition: () => unknown, options?: { readonly timeoutMs?: number }): Promise<void>
  /**
   * The node of the operator's laptop, for `use()`, `openMap()` and values. It has an owner's
   * rights, and no fault hits its machine. It starts when you first take it.
   */
  readonly lyre: Lyre
}
