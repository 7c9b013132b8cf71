// What a run reports of the work of its programs, and what a sweep makes of that. All is plain
// JSON.

/**
 * What a program has got done. Each count includes both directions, such as the values that it has
 * set and those that it has received.
 */
export interface WorkCounts {
  readonly starts: number
  /** The rounds of every() that have ended without an error. */
  readonly rounds: number
  readonly values: number
  /** The entries of feeds and maps. */
  readonly entries: number
  /** Whispers, shouts, and the messages of sockets. */
  readonly messages: number
  /** The calls of services that have succeeded. */
  readonly calls: number
  /** The HTTP requests with a status below 400, and the connections of node:net that it opens. */
  readonly requests: number
  /** The writes to its own files. */
  readonly writes: number
  readonly mockCalls: number
}

/** The work of all copies of a program. */
export interface ProgramWork extends WorkCounts {
  readonly program: string
}

/** Something of a program file that has worked in no run of a sweep, or has stopped for good. */
export interface NeverWorked {
  /**
   * `call`, `request`: a line has had no success. `stopped`: it has had one, but fails until the
   * end of its run. `error`: a line has had the error of a fault without one. `exit`: the program
   * keeps ending right after its start. `await`: it never gets past an `await`. `key`, `group`,
   * `feed`: no program sets the key, shouts to the group or appends to the feed.
   */
  readonly kind:
    | 'call'
    | 'request'
    | 'stopped'
    | 'error'
    | 'exit'
    | 'await'
    | 'key'
    | 'group'
    | 'feed'
  readonly program: string
  readonly site: string
  /** A sentence with the program, the line and the cause. */
  readonly text: string
  /** How often it was tried. */
  readonly count: number
  /** The lowest seed that shows it without a fault. */
  readonly seed: number
  /** Whether it fails the sweep, which needs `failOnErrors`. */
  readonly isFailure: boolean
}

/** Something that has not worked in one run. Any other run can refute it. */
export interface Suspicion
  extends Pick<NeverWorked, 'kind' | 'program' | 'site' | 'text' | 'count'> {
  /** Whether the run shows it while no fault is active. */
  readonly isEvident: boolean
  /** Whether `failOnErrors` applies to it. */
  readonly isError: boolean
  /** One of these among the proofs of a run refutes it. The first also identifies it. */
  readonly refutedBy: readonly string[]
}

/** The work of one run. */
export interface RunWork {
  readonly programs: readonly ProgramWork[]
  /** Missing if the run was too short to suspect anything. */
  readonly suspicions?: readonly Suspicion[]
  /** Keys for all that has worked, such as a line with a success. */
  readonly proofs: readonly string[]
}
