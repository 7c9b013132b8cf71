// Tells a simulation about each append and call that a program starts, so that the simulation can
// list those interrupted by a crash.

/** A callback that receives the arguments of each noteWork() call. */
export type WorkWatcher = (result: unknown, method: unknown, describe: () => string) => void

let watcher: WorkWatcher | undefined

/** Installs the simulation's observer for all later work. */
export function watchWorkWith(watch: WorkWatcher): void {
  watcher = watch
}

/**
 * Does nothing outside of a simulation.
 * @param result the promise that the program gets.
 * @param method the function that the program has called, and that runs now.
 * @param describe names the work: `append() to the feed sales`.
 */
export function noteWork<Result>(result: Result, method: unknown, describe: () => string): Result {
  watcher?.(result, method, describe)
  return result
}
