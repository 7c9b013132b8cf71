// The days that the History view shows, in the calendar of the browser.

import { parseDate, TimeFormat } from '../../../src/base/times.ts'
import { MONTH_MS } from '../../shared/feeds.ts'

export const UNITS = ['day', 'week', 'month', 'year'] as const
export type Unit = (typeof UNITS)[number]

export const EARLIEST_DAY = '1970-01-01'
export const LATEST_DAY = '9999-12-30'
const DAY_MS = 86_400_000

/** From the first to the last day, each as in `2026-06-01`. */
export interface DayRange {
  readonly first: string
  readonly last: string
}

export function dayAt(time: number): string {
  return new TimeFormat().format(time).slice(0, 10)
}

/**
 * Reads two days such as `2026-06-01..2026-06-30`, even wrong ones. Any other text gives this
 * month.
 */
export function parseRange(text = ''): DayRange {
  const [first = '', last] = text.split('..')
  return last === undefined ? rangeAround('month', dayAt(Date.now())) : { first, last }
}

/** Whether the calendar has this day. A field of dates gives an empty text for 31 November. */
export function isDay(day: string): boolean {
  return new Date(day).toJSON()?.slice(0, 10) === day
}

/** Why a range is impossible. A field of dates also has years such as 0002 while somebody types. */
export function mistakeOf({ first, last }: DayRange): string | undefined {
  if (!isDay(first) || !isDay(last)) {
    const which = isDay(first) ? 'last' : 'first'
    return `The ${which} day is an impossible date, or is incomplete. Correct it.`
  }
  const isPossible = (day: string): boolean => day >= EARLIEST_DAY && day <= LATEST_DAY
  if (!isPossible(first) || !isPossible(last)) return 'Choose days between 1970 and 9999.'
  return first > last ? 'The first day is after the last day. Change one of them.' : undefined
}

/** The day, the week from Monday, the month or the year that has a day. */
export function rangeAround(unit: Unit, day: string): DayRange {
  const date = new Date(day)
  const year = date.getUTCFullYear()
  const month = date.getUTCMonth()
  const monday = date.getTime() - ((date.getUTCDay() + 6) % 7) * DAY_MS
  const [first, next] = {
    day: [date.getTime(), date.getTime() + DAY_MS],
    week: [monday, monday + 7 * DAY_MS],
    month: [Date.UTC(year, month), Date.UTC(year, month + 1)],
    year: [Date.UTC(year, 0), Date.UTC(year + 1, 0)],
  }[unit] as [number, number]
  return { first: textOf(first), last: textOf(next - DAY_MS) }
}

/** Undefined for any other two dates. */
export function unitOf({ first, last }: DayRange): Unit | undefined {
  return UNITS.find((unit) => {
    const whole = rangeAround(unit, first)
    return whole.first === first && whole.last === last
  })
}

/** The range of the same kind before or after one. */
export function shifted(range: DayRange, step: 1 | -1): DayRange {
  const first = Date.parse(range.first)
  const last = Date.parse(range.last)
  const unit = unitOf(range)
  if (unit) return rangeAround(unit, textOf(step > 0 ? last + DAY_MS : first - DAY_MS))
  const ms = step * (last + DAY_MS - first)
  return { first: textOf(first + ms), last: textOf(last + ms) }
}

export function timesOf({ first, last }: DayRange): { since: number; until: number } {
  return { since: Number(parseDate(first)), until: Number(parseDate(`${last}T24:00`)) }
}

export function isUpToMonth(range: DayRange): boolean {
  const { since, until } = timesOf(range)
  return until - since <= MONTH_MS
}

function textOf(utcTime: number): string {
  return new Date(utcTime).toISOString().slice(0, 10)
}
