// Shows a simulation the errors that Lyre catches from handlers or gets for its log, so that it can
// name their lines.

import type { CallSite } from './call-site.ts'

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

/** A typed shout that has reached no listener. */
export interface DroppedShout {
  /** The text of its `shout-invalid`. */
  readonly text: string
  /** Identifies the shout, which several subscriptions may drop. */
  readonly content: object
  /** Where the program has subscribed. */
  readonly site: CallSite
}

/** Each method receives the arguments of the function below that calls it. */
interface FailureWatcher {
  failed(failure: HandlerFailure): void
  logged(text: unknown, fields: unknown): void
  dropped(shout: DroppedShout): void
  handled(error: unknown): void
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

export function noteDroppedShout(shout: DroppedShout): void {
  watcher?.dropped(shout)
}

/** Lyre has dealt with an error itself, so the program never sees it. */
export function noteHandled(error: unknown): void {
  watcher?.handled(error)
}
