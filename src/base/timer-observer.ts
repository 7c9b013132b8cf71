// Shows a simulation the timers that a program sets through its node, so that runs can reach them.

/**
 * Calls back once after `ms` milliseconds.
 * @returns a function that prevents it.
 */
export type ScheduleTimer = (ms: number, callback: () => void) => () => void

let watcher: typeof watchedTimers | undefined

/** Installs the simulation's observer for all later nodes and loops. */
export function watchTimersWith(watch: typeof watchedTimers): void {
  watcher = watch
}

/**
 * Returns `schedule` itself outside of a simulation.
 * @param everyMs the interval, if the timers belong to one loop of every().
 */
export function watchedTimers(schedule: ScheduleTimer, everyMs?: number): ScheduleTimer {
  return watcher?.(schedule, everyMs) ?? schedule
}
