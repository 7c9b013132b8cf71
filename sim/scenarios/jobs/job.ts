// A job is a chain of timers in one process: an interval, or a timeout and those that replace it.
// It keeps the stack of its first timer, because later timers of a package have no line of the
// user.

import { type CallSite, captureSite } from '../../../src/base/call-site.ts'
import type { NodeClock } from '../../../src/base/node-clock.ts'
import { deepenStacks, isInPackage, ownSites } from '../stack-traces.ts'
import type { TimeZone } from '../time/zone.ts'
import { ClockReadings } from './clock-readings.ts'

/** Enough lines to tell the callers of a helper such as `daily(6, 30, work)` apart. */
const SITES_MAX = 3

/** What jobs need of the execution context of their process. */
export interface JobContext {
  readonly name: string
  readonly clock: Pick<NodeClock, 'now' | 'wall'>
  readonly handlers: { readonly zone: TimeZone | undefined }
  readonly beganAt: number
  readonly isOver: boolean
  enter(callback: () => void): void
}

/** A timer of a job. */
export interface JobTimer {
  readonly delayMs: number
  /** When it is due, on the wall clock of its machine. */
  readonly dueAt: number
  /** Keeps it from firing by itself. */
  hold(): void
  /** Calls it now, unless it has fired or was cancelled. */
  fire(): void
}

/** A chain of timers. */
export class Job {
  readonly context: JobContext
  /** How long its process had run when it set the first timer. */
  readonly setAfterMs: number
  /** When that was, on the wall clock. */
  readonly setAt: number
  /** What its callbacks have read. */
  readonly readings = new ClockReadings()
  pending: JobTimer | undefined
  /** The delay of its latest timer. */
  delayMs = 0
  /** When its latest timer was set, on the monotonic clock. */
  renewedAt = 0
  firedCount = 0
  cancelledCount = 0
  /** Whether its latest timer has fired. */
  hasExpired = false
  /** Whether it replaces a cancelled timeout of the same delay, as a watchdog does. */
  isDeadline = false
  /** Whether only the probe fires its timers. */
  isHeld = false
  readonly #stack: CallSite
  #isOfPackage: boolean | undefined
  #sites: readonly string[] | undefined

  constructor(context: JobContext) {
    const restore = deepenStacks()
    this.#stack = captureSite()
    restore()
    this.context = context
    this.setAt = context.clock.wall()
    this.setAfterMs = context.clock.now() - context.beganAt
  }

  /** The user's lines that set the first timer, the innermost first. */
  get sites(): readonly string[] {
    this.#sites ??= ownSites({
      // The callers that await a loop appear only from its second round on.
      stack: String(this.#stack.stack).replaceAll(/^\s+at async .*$/gm, ''),
    }).slice(0, SITES_MAX)
    return this.#sites
  }

  /** A job that is scheduled again keeps its lines, whoever calls the code that does so. */
  inheritSites(stopped: readonly Job[]): void {
    for (let depth = SITES_MAX; depth > 0; depth--) {
      const innerOf = ({ sites }: Job): string => sites.slice(0, depth).join()
      const replaced = stopped.find((other) => innerOf(other) === innerOf(this))
      if (replaced === undefined) continue
      this.#sites = replaced.sites
      return
    }
  }

  /** Whether a package sets the timers. */
  get isOfPackage(): boolean {
    this.#isOfPackage ??= isInPackage(this.#stack)
    return this.#isOfPackage
  }
}

/** Identifies a job across runs, restarts and copies. */
export function jobKey(program: string, sites: readonly string[]): string {
  return [program, ...sites].join('\n')
}
