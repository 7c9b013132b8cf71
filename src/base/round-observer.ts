// Shows a simulation the errors that every() catches, so that it can name the lines that threw.

/** A round of every() that has thrown. */
export interface FailedRound {
  readonly error: unknown
  /** The text of its `round-failed`. */
  readonly text: string
  /** Whether an earlier round of its loop has succeeded. */
  readonly hasSucceeded: boolean
}

let watcher: typeof noteFailedRound | undefined

/** Installs the simulation's observer for all later rounds. */
export function watchRoundsWith(watch: typeof noteFailedRound): void {
  watcher = watch
}

/** Does nothing outside of a simulation. */
export function noteFailedRound(round: FailedRound): void {
  watcher?.(round)
}
