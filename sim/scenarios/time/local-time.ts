// Gives `Date` and `Intl` the time zone of the current execution context. `TZ` cannot do that,
// because all threads of Node.js share it.

import { currentExecutionContext } from '../execution-context.ts'
import type { ClockReading } from '../jobs/clock-readings.ts'
import { REAL_ZONE, type TimeZone } from './zone.ts'

type Method = (this: Date, ...args: unknown[]) => unknown

const FIELDS = ['FullYear', 'Month', 'Date', 'Day', 'Hours', 'Minutes', 'Seconds', 'Milliseconds']
/** A program that reads one of these depends on the calendar or on the time of day. */
const CALENDAR = /^get(UTC)?(FullYear|Month|Date|Day|Hours|Minutes)$|^toLocale/
/** What a job learns from each method, or from its variant for UTC. */
const READINGS = new Map<string, ClockReading>([
  ['getHours', 'hour'],
  ['getMinutes', 'minute'],
  ['getSeconds', 'second'],
  ['getDay', 'weekday'],
  ['getDate', 'date'],
  ['getMonth', 'month'],
  ['getFullYear', 'year'],
  ['toTimeString', 'format'],
  ['toLocaleString', 'format'],
  ['toLocaleDateString', 'format'],
  ['toLocaleTimeString', 'format'],
])

/** The zone of the code that runs now. Undefined if that is the real one. */
export function virtualZone(): TimeZone | undefined {
  const zone = currentExecutionContext()?.zone
  return zone === REAL_ZONE ? undefined : zone
}

/** Tells the run that the code which runs now depends on the date. */
export function noteDate(): void {
  const executionContext = currentExecutionContext()
  executionContext?.handlers.readDate(executionContext)
}

/** Tells the run what the job which runs now has read. */
export function noteReading(reading: ClockReading, date?: Date): void {
  const executionContext = currentExecutionContext()
  executionContext?.handlers.jobs.noteReading(executionContext, reading, date)
}

/**
 * Converts a local time in the arguments of `new Date()` to a timestamp, using the virtual zone.
 */
export function withoutLocalTime(args: unknown[]): unknown[] {
  const [first] = args
  const zone = args.length > 1 || typeof first === 'string' ? virtualZone() : undefined
  if (zone === undefined) return args
  if (args.length === 1) return [zone.parse(first as string)]
  return [zone.fromLocal(Reflect.apply(Date.UTC, Date, args))]
}

/** Patches the local-time methods of `Date` and `Intl`. Call it only once. */
export function replaceLocalTime(): void {
  for (const field of FIELDS) {
    const get = methodOf(`getUTC${field}`)
    const set = methodOf(`setUTC${field}`)
    replaceMethod(`get${field}`, (zone, date) => get.call(localOf(zone, date)))
    replaceMethod(`getUTC${field}`, (_, date) => get.call(date))
    if (field === 'Day') continue
    replaceMethod(`set${field}`, (zone, date, args) =>
      date.setTime(zone.fromLocal(set.apply(localOf(zone, date), args) as number)),
    )
  }

  replaceMethod('getTimezoneOffset', (zone, date) => (+date - zone.toLocal(+date)) / 60_000)
  for (const [part, texts] of [
    ['', [dateText, timeText]],
    ['Date', [dateText]],
    ['Time', [timeText]],
  ] as const) {
    replaceMethod(`to${part}String`, (zone, date) =>
      Number.isNaN(+date) ? 'Invalid Date' : texts.map((text) => text(zone, date)).join(' '),
    )
    const real = methodOf(`toLocale${part}String`)
    replaceMethod(`toLocale${part}String`, (_, date, args) => real.apply(date, withZone(args)))
  }

  const { parse } = Date
  Date.parse = (text) => virtualZone()?.parse(String(text)) ?? parse(text)

  Intl.DateTimeFormat = new Proxy(Intl.DateTimeFormat, {
    apply: (target, self, args) => Reflect.apply(target, self, withZone(args)),
    construct: (target, args, newTarget) => Reflect.construct(target, withZone(args), newTarget),
  })
  Intl.DateTimeFormat.prototype.constructor = Intl.DateTimeFormat
}

function methodOf(key: string): Method {
  return Reflect.get(Date.prototype, key)
}

function replaceMethod(
  key: string,
  virtual: (zone: TimeZone, date: Date, args: unknown[]) => unknown,
): void {
  const real = methodOf(key)
  const isCalendar = CALENDAR.test(key)
  const reading = READINGS.get(key.replace('UTC', ''))
  function either(this: Date, ...args: unknown[]): unknown {
    if (isCalendar) noteDate()
    if (reading !== undefined) noteReading(reading, this)
    const zone = virtualZone()
    return zone === undefined ? real.apply(this, args) : virtual(zone, this, args)
  }
  Reflect.set(Date.prototype, key, either)
}

function localOf(zone: TimeZone, date: Date): Date {
  return new Date(zone.toLocal(Date.prototype.getTime.call(date)))
}

/**
 * Adds the virtual zone as the default `timeZone` to the arguments `(locales, options)` of an Intl
 * call.
 */
function withZone(args: unknown[]): unknown[] {
  const [locales, options = {}] = args as [unknown, Intl.DateTimeFormatOptions?]
  const zone = options?.timeZone === undefined ? virtualZone() : undefined
  return zone === undefined ? args : [locales, { ...options, timeZone: zone.name }]
}

/** Such as `Sun Mar 29 2026`. */
function dateText(zone: TimeZone, date: Date): string {
  return localOf(zone, date)
    .toUTCString()
    .replace(/, (\S+) (\S+) (\S+).*/, ' $2 $1 $3')
}

/** Such as `03:00:00 GMT+0200 (Central European Summer Time)`. */
function timeText(zone: TimeZone, date: Date): string {
  const offsetMs = zone.offsetMs(+date)
  const offset = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16).replace(':', '')
  const format = new Intl.DateTimeFormat('en-US', { timeZone: zone.name, timeZoneName: 'long' })
  const name = format.formatToParts(date).at(-1)?.value
  return `${localOf(zone, date).toUTCString().slice(-12)}${offsetMs < 0 ? '-' : '+'}${offset} (${name})`
}
