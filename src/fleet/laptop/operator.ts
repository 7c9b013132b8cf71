// What the code of the laptop needs of the command that runs it.

import type { Lyre, PairingOptions } from '../../index.ts'
import type { JsonLine } from '../../json-lines/event-lines.ts'
import type { Environment } from '../../node/options/flag-options.ts'
import type { Project } from '../../project/model.ts'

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

/** A node of an Operator, with the parts of other commands that need one. */
export interface OperatorMesh extends Mesh {
  /** Advice for a node that is not found. */
  hints(): string[]
  /**
   * Lets the user decide on the entries of maps whose writer has lost its right.
   * @returns the exit code.
   */
  reviewMaps(): Promise<number>
}

/** How one node differs from those that the flags of the command describe. */
export interface MeshOptions {
  readonly isObserver?: boolean
  readonly state?: string
  readonly key?: string
  readonly port?: number
  readonly interface?: string[]
}

/** The user and this computer, as the command gives them. */
export interface Operator extends Reporter {
  readonly variables: Environment
  /** The network key of this computer: a path that need not exist yet, or the key's text. */
  readonly key: string | undefined
  readonly pairing: Pick<PairingOptions, 'deviceKey' | 'interface' | 'scan'>
  /** Runs `act` with a node that is not started yet, and stops that afterwards. */
  visit<Result>(
    act: (mesh: OperatorMesh) => Promise<Result>,
    options?: MeshOptions,
  ): Promise<Result>
  /**
   * @param byDefault what the Enter key means. Without it, the user has to type y or n.
   * @returns undefined if there is no terminal.
   */
  ask(question: string, byDefault?: false): Promise<boolean | undefined>
  /** @throws UsageError unless the user agrees to the action. */
  consent(action: string): Promise<void>
  /** Creates the keys and the list of devices, and shows the recovery key. */
  createList(project: Project): Promise<void>
  /**
   * Spreads the revocation of the key that a device had before.
   * @returns whether all devices have confirmed it.
   */
  finishReplacement(name: string): Promise<boolean>
}
