// Shows a simulation the errors that Lyre catches from handlers or gets for its log, so that it can
// name their lines.

/** A handler of a program that has thrown. */
export interface HandlerFailure {
  readonly error: unknown
  /** What stands for the handler in noteDone(), if it can run again. */
  readonly handler?: unknown
  /** For a round of every(): the text of its `round-failed`. */
  readonly roundText?: string
  /** Whether it ends the read() of a feed. */
  readonly hasEndedRead?: boolean
}

/** Each method receives the arguments of the function below that calls it. */
interface FailureWatcher {
  failed(failure: HandlerFailure): void
  logged(text: unknown, fields: unknown): void
}

let watcher: FailureWatcher | undefined

/** Installs the simulation's observer. Without one, the functions below do nothing. */
export function watchFailuresWith(watch: FailureWatcher): void {
  watcher = watch
}

export function noteHandlerFailure(failure: HandlerFailure): void {
  watcher?.failed(failure)
}

/** A program logs an error or a warning. */
export function noteLogged(text: unknown, fields: unknown): void {
  watcher?.logged(text, fields)
}
