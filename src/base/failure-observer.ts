// Shows a simulation the errors that Lyre catches from handlers, so that it can name their lines.

/** A handler of a program that has thrown. */
export interface HandlerFailure {
  readonly error: unknown
  /** For a round of every(): the text of its `round-failed`. */
  readonly roundText?: string
  /** Whether it ends the read() of a feed. */
  readonly hasEndedRead?: boolean
}

let watcher: typeof noteHandlerFailure | undefined

/** Installs the simulation's observer. */
export function watchFailuresWith(watch: typeof noteHandlerFailure): void {
  watcher = watch
}

/** Does nothing outside of a simulation. */
export function noteHandlerFailure(failure: HandlerFailure): void {
  watcher?.(failure)
}
