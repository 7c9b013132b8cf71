// Reads dates, and writes times with their offset, as in 2026-06-01T14:00:00.000+02:00.
// biome-ignore-all lint/style/noRestrictedGlobals: a Date only converts a given time here.

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000
/** Time zones change their offsets only at multiples of this. */
export const PERIOD_MS = 15 * MINUTE_MS
const TWO_DIGITS = Array.from({ length: 60 }, (_, count) => String(count).padStart(2, '0'))

/** It remembers the last quarter of an hour, because a Date for each row would triple an export. */
export class TimeFormat {
  readonly #offsetMinutesAt: (time: number) => number
  #periodAt = Number.NaN
  #hour = ''
  #minute = 0
  #offset = ''
  #offsetMs = 0

  /**
   * @param timeZone Default: that of this machine.
   * @throws RangeError if it is unknown.
   */
  constructor(timeZone?: string) {
    this.#offsetMinutesAt = offsetsOf(timeZone)
  }

  format(time: number): string {
    const periodAt = Math.floor(time / PERIOD_MS) * PERIOD_MS
    if (periodAt !== this.#periodAt) this.#begin(periodAt)
    const ms = (time - periodAt) | 0
    const minute = TWO_DIGITS[this.#minute + Math.floor(ms / MINUTE_MS)]
    const second = TWO_DIGITS[Math.floor(ms / 1_000) % 60]
    const inHour = `${minute}:${second}.${String(1_000 + (ms % 1_000)).slice(1)}`
    return this.#hour + inHour + this.#offset
  }

  /** The offset at a time, as text and in milliseconds. */
  offsetAt(time: number): { readonly text: string; readonly ms: number } {
    const periodAt = Math.floor(time / PERIOD_MS) * PERIOD_MS
    if (periodAt !== this.#periodAt) this.#begin(periodAt)
    return { text: this.#offset, ms: this.#offsetMs }
  }

  #begin(periodAt: number): void {
    const minutes = Math.round(this.#offsetMinutesAt(periodAt) / 15) * 15
    const local = new Date(periodAt + minutes * MINUTE_MS)
    const size = Math.abs(minutes)
    this.#periodAt = periodAt
    this.#offsetMs = minutes * MINUTE_MS
    this.#hour = local.toISOString().slice(0, -10)
    this.#minute = local.getUTCMinutes()
    this.#offset = `${minutes < 0 ? '-' : '+'}${TWO_DIGITS[Math.floor(size / 60)]}:${TWO_DIGITS[size % 60]}`
  }
}

/** @returns a function that gives the minutes by which the zone is ahead of UTC at a time. */
export function offsetsOf(timeZone: string | undefined): (time: number) => number {
  if (timeZone === undefined) return (time) => -new Date(time).getTimezoneOffset()
  // Intl takes megabytes of memory, which a logger should not spend on a warning.
  if (timeZone === 'UTC') return () => 0

  const offsetMsAt = offsetsMsOf(timeZone)
  return (time) => Math.trunc(offsetMsAt(time) / MINUTE_MS)
}

/**
 * Like offsetsOf(), in milliseconds. Before 1972, some offsets had seconds.
 * @throws RangeError if the zone is unknown.
 */
export function offsetsMsOf(timeZone: string): (time: number) => number {
  const zone = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })
  return (time) => {
    const [, sign = '+', hours = 0, minutes = 0, seconds = 0] =
      /GMT(.)(\d+):(\d+)(?::(\d+))?/.exec(zone.format(time)) ?? []
    const sizeMs = (60 * Number(hours) + Number(minutes)) * MINUTE_MS + Number(seconds) * 1_000
    return sign === '+' ? sizeMs : -sizeMs
  }
}

/** Reads `2026-11-27T16:00`, or a date alone. Without an offset, it is in the zone, or local. */
export function parseDate(text: string, timeZone?: string): number | undefined {
  const [day = ''] = /^\d{4}-\d\d-\d\d/.exec(text) ?? []
  // Work around Date.parse(), which reads a date without a time as UTC, and accepts February 30 as
  // a day in March.
  const whole = text === day ? `${day}T00:00` : text
  const time = Date.parse(whole)
  if (Number.isNaN(time) || new Date(day).getUTCDate() !== Number(day.slice(-2))) return undefined
  if (timeZone === undefined || !/^[T ][\d:.]+$/.test(whole.slice(day.length))) return time
  return timeOfWall(Date.parse(`${whole}Z`), offsetsOf(timeZone))
}

/**
 * When the clocks of a zone show a time. As with a Date, a repeated time means the first one, and
 * a skipped time moves forward.
 * @param wall that time, as if it were in UTC.
 */
export function timeOfWall(wall: number, offsetMinutesAt: (time: number) => number): number {
  const offsets = [offsetMinutesAt(wall - DAY_MS), offsetMinutesAt(wall + DAY_MS)] as const
  const fitting = offsets.find((minutes) => offsetMinutesAt(wall - minutes * MINUTE_MS) === minutes)
  return wall - (fitting ?? offsets[0]) * MINUTE_MS
}
