// Converts between instants and the local time of a zone. A local time is a number whose UTC fields
// are those of the wall clock.

import { offsetsMsOf, PERIOD_MS, timeOfWall } from '../../../src/base/times.ts'
import { DAY_MS, MINUTE_MS } from '../../runs/faults/value-ranges.ts'

/** The limit of `Date`. */
const TIME_MS_MAX = 8.64e15

const zones = new Map<string, TimeZone>()

/** A zone of the IANA database, such as `Europe/Berlin`. */
export class TimeZone {
  readonly name: string
  readonly #offsetMsAt: (ms: number) => number
  /**
   * Caches the last lookup, because Intl takes microseconds and programs ask about the same time
   * repeatedly.
   */
  #last = { quarter: Number.NaN, offsetMs: 0 }

  /** @returns undefined if Intl does not know the name. It knows no rules such as `CET-1CEST`. */
  static find(name: string): TimeZone | undefined {
    try {
      if (!zones.has(name)) zones.set(name, new TimeZone(name))
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
    }
    return zones.get(name)
  }

  private constructor(name: string) {
    this.name = name
    this.#offsetMsAt = offsetsMsOf(name)
  }

  /** How far the zone is ahead of UTC at an instant. */
  offsetMs(ms: number): number {
    const quarter = Math.floor(ms / PERIOD_MS)
    if (quarter === this.#last.quarter) return this.#last.offsetMs
    if (!(Math.abs(ms) <= TIME_MS_MAX)) return 0
    this.#last = { quarter, offsetMs: this.#offsetMsAt(quarter * PERIOD_MS) }
    return this.#last.offsetMs
  }

  toLocal(ms: number): number {
    return ms + this.offsetMs(ms)
  }

  /**
   * Converts a local time to an instant. As in JavaScript, a repeated or skipped local time uses
   * the offset from before the change.
   */
  fromLocal(localMs: number): number {
    return Math.round(timeOfWall(localMs, (ms) => this.offsetMs(ms) / MINUTE_MS))
  }

  /** Like Date.parse() on a machine in this zone. */
  parse(text: string): number {
    const isDay = /^([+-]\d\d)?\d{4}(-\d\d){0,2}$/.test(text)
    const hasZone = /\b(GMT|UTC?|[ECMP][SD]T|Z)\b|\dZ|:\d\d(\.\d+)? ?[+-]\d/i.test(text)
    if (isDay || hasZone) return parseReally(text)
    return this.fromLocal(parseReally(/\dT\d/i.test(text) ? `${text}Z` : `${text} UTC`))
  }

  /** The instants at which the offset changes, within a number of days. */
  changesFrom(fromMs: number, dayCount: number): number[] {
    const changes: number[] = []
    for (let dayMs = fromMs; dayMs < fromMs + dayCount * DAY_MS; dayMs += DAY_MS) {
      const offsetMs = this.offsetMs(dayMs)
      if (this.offsetMs(dayMs + DAY_MS) === offsetMs) continue
      let ms = dayMs
      while (this.offsetMs(ms) === offsetMs) ms += PERIOD_MS
      changes.push(ms)
    }
    return changes
  }
}

/** The real Date.parse(), saved before local-time.ts replaces it. */
const parseReally = Date.parse

/** The zone of the simulator's own process. Undefined if `TZ` holds a rule in place of a name. */
export const REAL_ZONE = TimeZone.find(String(new Intl.DateTimeFormat().resolvedOptions().timeZone))
