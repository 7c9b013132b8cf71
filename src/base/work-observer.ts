// Tells a simulation what its programs begin and get done, so that it can list the work that a
// crash has interrupted, and name what never works. Outside of a simulation, these functions do
// nothing.

import type { CallSite } from './call-site.ts'

/** A call or a wait that is under way. */
export interface Attempt {
  succeed(): void
  fail(error: unknown): void
}

export interface CalledMethod {
  readonly service: string
  readonly method: string
  /** The peer that the program has named. */
  readonly name?: string | undefined
}

export type DoneKind = 'rounds' | 'entries' | 'messages' | 'calls'

/** What programs offer and subscribe to by name. */
export type NamedKind = 'key' | 'group' | 'feed' | 'service'

/** Each method receives the arguments of the function below that calls it. */
export interface WorkWatcher {
  begun(result: unknown, method: unknown, describe: () => string): void
  done(kind: DoneKind, handler: unknown): void
  attempt(site: CallSite | undefined, called?: CalledMethod): Attempt | undefined
  read(kind: 'key' | 'feed', name: string): void
  offer(kind: NamedKind, name: string): void
  standby(takesEvents: boolean): void
}

let watcher: WorkWatcher | undefined

/** Installs the simulation's observer for all later work. */
export function watchWorkWith(watch: WorkWatcher): void {
  watcher = watch
}

/**
 * A program has begun work that a crash can interrupt.
 * @param result the promise that the program gets.
 * @param method the function that the program has called, and that runs now.
 * @param describe names the work: `append() to the feed sales`.
 */
export function noteWork<Result>(result: Result, method: unknown, describe: () => string): Result {
  watcher?.begun(result, method, describe)
  return result
}

/** @param handler the function or the name of the program's handler that has done it. */
export function noteDone(kind: DoneKind, handler?: unknown): void {
  watcher?.done(kind, handler)
}

/**
 * @param site default: the current stack.
 * @param called undefined for a wait.
 */
export function beginAttempt(
  site: CallSite | undefined,
  called?: CalledMethod,
): Attempt | undefined {
  return watcher?.attempt(site, called)
}

/** A program reads a feed, or asks for the live values of a key or a pattern. */
export function noteRead(kind: 'key' | 'feed', name: string): void {
  watcher?.read(kind, name)
}

/** A program appends to a feed, or serves a service. */
export function noteOffer(kind: NamedKind, name: string): void {
  watcher?.offer(kind, name)
}

/**
 * A program begins a wait that lasts by design, such as that of a reader.
 * @param takesEvents whether it gets all events of its node meanwhile.
 */
export function noteStandby(takesEvents = false): void {
  watcher?.standby(takesEvents)
}
