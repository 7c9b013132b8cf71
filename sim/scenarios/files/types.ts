// What the author of a scenario writes and reads for a program that is a file.

import type { Lyre } from '../../../src/node/lyre.ts'
import type { SimulatedDisk } from '../../world/disk/simulated-disk.ts'
import type { ProgramContext, ProgramCopy, ProgramOptions, Programs } from '../program-types.ts'

/** The argument passed to those options of a program file that are functions. */
export type FileContext = Omit<ProgramContext, 'lyre' | 'disk'>

/** A value, or a function that returns it for each copy. */
export type OfCopy<Value> = Value | ((copy: FileContext) => Value)

/**
 * The options of a program file. `node` overrides the options that the program passes to
 * startLyre() or createLyre().
 */
export interface ProgramFileOptions extends Omit<ProgramOptions, 'node'> {
  /**
   * The options of the program's nodes. Each copy has to start a node or use a socket, unless this
   * is `false`.
   */
  readonly node?: ProgramOptions['node'] | false
  /** The arguments after the name of the file. A function is called at each start. */
  readonly args?: OfCopy<readonly string[]> | undefined
  /** The variables of its environment, beside `HOME`. A function is called at each start. */
  readonly env?: OfCopy<Readonly<Record<string, string | undefined>>> | undefined
  /**
   * The files on the disk before the first start, by paths relative to the project. Use a URL for
   * the content of a real file, and null to declare that the file is absent. A path that ends with
   * `/` is a folder.
   */
  readonly files?:
    | OfCopy<Readonly<Record<string, string | Uint8Array | { readonly href: string } | null>>>
    | undefined
  /**
   * Mocks: the exports that replace a package, a Node.js module, or a file (by its path relative to
   * the program file). If the value is a function, it is called when a process first imports the
   * module, and returns the exports.
   */
  readonly modules?:
    | Readonly<Record<string, Readonly<Record<string, unknown>> | ((copy: FileContext) => unknown)>>
    | undefined
  /**
   * The exit codes with which the program asks its service manager for a restart. Any other
   * non-zero code fails the run.
   */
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
  /** The lines of its standard error, such as those of console.error(). */
  readonly errorOutput: readonly string[]
  /**
   * Sends a signal to its process. If the process ends, the program starts again a second later.
   * @param signal default: `SIGTERM`.
   * @returns false if it is down.
   * @throws UsageError if there is no such signal.
   */
  kill(signal?: string): boolean
}

/**
 * The copies of a program file. A copy runs when the top level of the file has finished, or after
 * one virtual second.
 */
export interface ProgramFiles<Exports> extends Programs<RunningFile<Exports>> {
  readonly copies: readonly ProgramFileCopy<Exports>[]
}
