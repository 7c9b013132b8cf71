// The I/O and the environment of a subcommand, injected as one argument. main.ts fills it from the
// process; a test fills it with its own streams and variables, and with a simulated network that
// runs on virtual time.

import type { Readable, Writable } from 'node:stream'
import type { Collector, CollectorOptions, Lyre, LyreOptions } from '../../src/index.ts'
import type { Project } from '../../src/project/model.ts'

/** The inputs and outputs of a subcommand. */
export interface ProcessIo {
  readonly input: Readable
  readonly output: Writable
  readonly errors: Writable
  /** The variables of the environment. */
  readonly variables: Readonly<Record<string, string | undefined>>
  /** The arguments as they were typed, for advice that repeats the command. */
  readonly args?: readonly string[]
  /** Aborted when the subcommand should shut down. Its reason is the exit code. */
  readonly signal: AbortSignal
  /**
   * The entry file of `lyre`, which `lyre sim` also runs in worker threads. It may be a single-file
   * bundle.
   */
  readonly file: string
  /** The real network, unless given. */
  readonly network?: Network
  /** Present if the command has a project file. Commands use it through projectOf(). */
  readonly readProject?: (file: string) => Project
  /**
   * Call it once the whole result is saved. The exit code is then 0 even if the remaining output is
   * never read.
   */
  readonly succeeded?: () => void
}

/**
 * The network in which nodes run, with its clock. `Simulation` from `lyre/sim` implements this
 * interface.
 */
export interface Network {
  /** Milliseconds on a monotonic clock. */
  readonly now: number
  /**
   * Calls back after `ms` milliseconds.
   * @returns a function that cancels the call.
   */
  schedule(ms: number, callback: () => void): () => void
  createLyre(options: LyreOptions): Lyre
  createCollector(options: CollectorOptions): Collector
}
