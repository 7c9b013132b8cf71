// The hours, days and months of a time zone, with its long and short days.
// biome-ignore-all lint/style/noRestrictedGlobals: a Date only converts a given time here.

import { offsetsOf, PERIOD_MS, timeOfWall } from './times.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 3_600_000
const DAY_MS = 86_400_000

export const CALENDAR_UNITS = ['hour', 'day', 'month'] as const
export type CalendarUnit = (typeof CALENDAR_UNITS)[number]

/** From `since` to before `until`. */
interface Interval {
  readonly since: number
  readonly until: number
}

/** It remembers the last interval, because asking a time zone is slow. */
export class Calendar {
  readonly #unit: CalendarUnit
  readonly #offsetMinutesAt: (time: number) => number
  #last: Interval = { since: 0, until: 0 }

  /**
   * @param timeZone Default: that of this machine.
   * @throws RangeError if it is unknown.
   */
  constructor(unit: CalendarUnit, timeZone?: string) {
    this.#unit = unit
    this.#offsetMinutesAt = offsetsOf(timeZone)
  }

  intervalAt(time: number): Interval {
    if (time < this.#last.since || time >= this.#last.until)
      this.#last = this.#unit === 'hour' ? this.#hourAt(time) : this.#dayOrMonthAt(time)
    return this.#last
  }

  /** An hour also ends where the offset changes, so a repeated hour counts twice. */
  #hourAt(time: number): Interval {
    const periodAt = Math.floor(time / PERIOD_MS) * PERIOD_MS
    const minutes = this.#offsetMinutesAt(periodAt)
    const offsetMs = Math.round(minutes / 15) * PERIOD_MS
    let since = Math.floor((periodAt + offsetMs) / HOUR_MS) * HOUR_MS - offsetMs
    let until = since + HOUR_MS
    while (this.#offsetMinutesAt(since) !== minutes) since += PERIOD_MS
    while (this.#offsetMinutesAt(until - PERIOD_MS) !== minutes) until -= PERIOD_MS
    return { since, until }
  }

  #dayOrMonthAt(time: number): Interval {
    const wall = time + MINUTE_MS * this.#offsetMinutesAt(time)
    const date = new Date(Math.floor(wall / DAY_MS) * DAY_MS)
    if (this.#unit === 'month') date.setUTCDate(1)
    const advance = (): number => {
      if (this.#unit === 'month') date.setUTCMonth(date.getUTCMonth() + 1)
      else date.setUTCDate(date.getUTCDate() + 1)
      return timeOfWall(date.getTime(), this.#offsetMinutesAt)
    }

    const since = timeOfWall(date.getTime(), this.#offsetMinutesAt)
    const until = advance()
    // A clock that is set back across midnight returns to a day that has ended.
    return time < until ? { since, until } : { since: until, until: advance() }
  }
}
