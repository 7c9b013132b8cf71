// Decides whether a thread hangs. It counts processor time, not real time, so a thread that is
// starved on a busy machine is not blamed. It has no clock: the caller reports the elapsed time.

/** What has passed since the last report. */
export interface Interval {
  /** Real time. */
  readonly wallMs: number
  /** The thread's share of the processor time of the process. */
  readonly cpuMs: number
  /** A count that grows whenever the event loop of the thread runs its timers. */
  readonly turns: number
  /** A count that grows with each virtual second. */
  readonly seconds: number
}

/**
 * `loops`: a callback never returns. `crawls`: callbacks run, but a virtual second never ends.
 * `waits`: idle, awaiting something real.
 */
export type Hang = 'loops' | 'crawls' | 'waits'

/** Time between two reports. */
export const WATCH_GAP_MS = 250
/** A thread that uses less than this share of a processor counts as idle. */
const IDLE_SHARE = 0.02
/** A virtual second, or the loading of a file, may take this many times as long as one callback. */
const LIMIT_FACTOR = 6

/** Watches one piece of work of one thread. */
export class Watchdog {
  readonly #limitMs: number
  #last: Interval | undefined
  #loopedMs = 0
  #crawledMs = 0
  #waitedMs = 0

  /** @param limitMs the processor time that one callback may take. */
  constructor(limitMs: number) {
    this.#limitMs = limitMs
  }

  /** @returns how the thread hangs, if it does. */
  watch(interval: Interval): Hang | undefined {
    const { wallMs, cpuMs, turns, seconds } = interval
    const usedMs = Math.min(cpuMs, wallMs)
    // A late report means that the machine slept or is overloaded, which says nothing about the
    // thread.
    const isIdle = cpuMs < wallMs * IDLE_SHARE && wallMs < 2 * WATCH_GAP_MS
    const isStuck = seconds === this.#last?.seconds
    this.#loopedMs = isStuck && turns === this.#last?.turns ? this.#loopedMs + usedMs : 0
    this.#crawledMs = isStuck ? this.#crawledMs + usedMs : 0
    this.#waitedMs = isStuck ? this.#waitedMs + (isIdle ? wallMs : 0) : 0
    this.#last = interval
    if (this.#loopedMs >= this.#limitMs) return 'loops'
    if (this.#crawledMs >= LIMIT_FACTOR * this.#limitMs) return 'crawls'
    return this.#waitedMs >= LIMIT_FACTOR * this.#limitMs ? 'waits' : undefined
  }
}
