// Tracks the timers that programs set through their nodes: every() and `clock.schedule()`.

import { captureSite } from '../../../src/base/call-site.ts'
import { type ScheduleTimer, watchTimersWith } from '../../../src/base/timer-observer.ts'
import { currentExecutionContext } from '../execution-context.ts'
import { beginsAtUser } from '../stack-traces.ts'
import { Job } from './job.ts'

/** Shorter timers of a node's clock are not tracked, because Lyre itself sets many. */
const DELAY_MS_MIN = 1_000

/**
 * Whether a callback is the user's, by its source text. This saves a stack trace for each timer.
 */
const owners = new Map<string, boolean>()

/** Call it only once. */
export function trackNodeTimers(): void {
  watchTimersWith((schedule, everyMs) =>
    everyMs === undefined ? trackClock(schedule) : trackLoop(schedule, everyMs),
  )
}

function trackLoop(schedule: ScheduleTimer, delayMs: number): ScheduleTimer {
  const context = currentExecutionContext()
  if (context === undefined) return schedule

  const job = new Job(context)
  // The first round needs no timer.
  job.firedCount++
  return (ms, fire) => {
    const start = (tracked: () => void) => schedule(ms, tracked)
    return context.handlers.jobs.set(context, {
      job,
      repeats: true,
      delayMs,
      start,
      fire,
    }).cancel
  }
}

function trackClock(schedule: ScheduleTimer): ScheduleTimer {
  return function tracking(delayMs, callback) {
    const context =
      delayMs >= DELAY_MS_MIN && Number.isFinite(delayMs) ? currentExecutionContext() : undefined
    if (context === undefined) return schedule(delayMs, callback)

    const source = String(callback)
    const isOfUser = owners.get(source) ?? beginsAtUser(captureSite(tracking))
    if (!source.endsWith('[native code] }')) owners.set(source, isOfUser)
    if (!isOfUser) return schedule(delayMs, callback)

    const start = (tracked: () => void) => schedule(delayMs, tracked)
    return context.handlers.jobs.set(context, {
      delayMs,
      callback,
      start,
      fire: callback,
    }).cancel
  }
}
