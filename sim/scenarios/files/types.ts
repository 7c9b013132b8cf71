// What the author of a scenario writes and reads for a program that is a file.

import type { Lyre } from '../../../src/node/lyre.ts'
import type { SimulatedDisk } from '../../world/disk/simulated-disk.ts'
import type { ProgramContext, ProgramCopy, ProgramOptions, Programs } from '../program-types.ts'

/** What the functions among the options of a program file get. */
export type FileContext = Omit<ProgramContext, 'lyre' | 'disk'>

/** A value, or a function that returns it for each copy. */
export type OfCopy<Value> = Value | ((copy: FileContext) => Value)

/** The options of a program that is a file. `node` replaces the options that it gives to startLyre() or createLyre(). */
export interface ProgramFileOptions extends Omit<ProgramOptions, 'node'> {
  /** The options of its nodes. `false` says that it has no node and no socket; otherwise each copy has to start one. */
  readonly node?: ProgramOptions['node'] | false
  /** The arguments after the name of the file. A function is called at each start. */
  readonly args?: OfCopy<readonly string[]> | undefined
  /** The variables of its environment, beside `HOME`. A function is called at each start. */
  readonly env?: OfCopy<Readonly<Record<string, string | undefined>>> | undefined
  /**
   * The files on its disk before the first start, by paths relative to the project. A URL stands for the content of a real file, and
   * null says that the file is absent. A path that ends with `/` is a folder.
   */
  readonly files?:
    | OfCopy<Readonly<Record<string, string | Uint8Array | { readonly href: string } | null>>>
    | undefined
  /**
   * The exports that replace a package, a module of Node.js, or a file, whose path is relative to the file of the program. A function is
   * called when a process first imports the module, and returns the exports.
   */
  readonly modules?:
    | Readonly<Record<string, Readonly<Record<string, unknown>> | ((copy: FileContext) => unknown)>>
    | undefined
  /** The exit codes with which it asks its service manager for a restart. Each other code except 0 fails the run. */
  readonly restartOn?: readonly number[] | undefined
}

/** One process of a program file. */
export interface RunningFile<Exports> {
  /** The first node that it has created, if it has any. */
  readonly lyre: Lyre | undefined
  /** All nodes that it has created. */
  readonly nodes: readonly Lyre[]
  /** What the file exports: `module.exports` for CommonJS. */
  readonly exports: Exports
}

/** One copy of a program file, over all its starts. */
export interface ProgramFileCopy<Exports> extends ProgramCopy<RunningFile<Exports>> {
  /** The disk of its machine. */
  readonly disk: SimulatedDisk
  /** The lines of its standard output, over all starts. */
  readonly output: readonly string[]
  /**
   * Sends a signal to its process. If the process ends, the program starts again a second later.
   * @param signal default: `SIGTERM`.
   * @returns false if it is down.
   * @throws UsageError if there is no such signal.
   */
  kill(signal?: string): boolean
}

/** The copies of a program file. A copy runs when the top level of the file has finished, or after one virtual second. */
export interface ProgramFiles<Exports> extends Programs<RunningFile<Exports>> {
  readonly copies: readonly ProgramFileCopy<Exports>[]
}
