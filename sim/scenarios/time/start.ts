// The option `time` of a scenario: when its runs begin, and in which zone.

import { refuseUnknownOptions } from '../../../src/base/unknown-options.ts'
import { UsageError } from '../../../src/errors.ts'
import type { Schedule, ScheduledFault } from '../../runs/faults/scheduled-fault.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../runs/faults/value-ranges.ts'
import { EPOCH_MS } from '../../world/machine-settings-and-clock.ts'
import { Random } from '../../world/random.ts'
import { isDiskTriggered } from '../disk-triggered-crashes.ts'
import { REAL_ZONE, TimeZone } from './zone.ts'

/** When the runs of a scenario begin. `'random'` is the same as `{}`. */
export type ScenarioTime =
  | 'random'
  | {
      /**
       * A time such as `2026-03-29T01:59`, which is in `zone` unless it has an offset. Default:
       * `random`, the seed picks it.
       */
      readonly start?: string | undefined
      /** The time zone of all machines, such as `Europe/Berlin`. Default: `UTC`. */
      readonly zone?: string | undefined
    }

/** When one run begins. */
export interface RunTime {
  /** In ISO 8601, as UTC. */
  readonly start: string
  /**
   * The time zone's name. Missing if the machines use the simulator's own zone and it has no IANA
   * name.
   */
  readonly zone?: string
}

/**
 * A random start falls within this many days after the default start. The range includes a leap
 * year.
 */
const DAY_COUNT = 3 * 365
/**
 * Seeds cycle through this many time slots in drawMoment(). Purely random times would miss a given
 * hour in 1 of 8 sweeps of 50 seeds.
 */
const CYCLE = 32
/** Coprime to CYCLE, so that each slot is reached, and even a few seeds are spread over the day. */
const STRIDE = 13
/**
 * The margin around the moment of interest (such as a full hour). A program needs about this long
 * to start, or to notice the moment.
 */
export const MARGIN_MS = 1_500

/**
 * Draws the time of a run.
 * @param busyMs the moment of interest, such as a full hour, comes within this time after the
 *   start.
 * @throws UsageError if the option is wrong.
 */
export function planTime(option: ScenarioTime | undefined, seed: number, busyMs: number): RunTime {
  if (option === undefined) {
    return { start: new Date(EPOCH_MS).toISOString(), ...(REAL_ZONE && { zone: REAL_ZONE.name }) }
  }
  const given = option === 'random' ? {} : option
  if (Object.prototype.toString.call(given) !== '[object Object]') {
    throw new UsageError(
      `time has to be 'random', or like { start: '2026-03-29T01:59', zone: 'Europe/Berlin' }, not ${String(option)}`,
    )
  }
  refuseUnknownOptions('time', given, { start: true, zone: true })
  const { start = 'random', zone: name = 'UTC' } = given
  const zone = zoneOf(name)
  const random = new Random(seed).fork('time')
  const startMs =
    start === 'random'
      ? drawMoment(seed, zone, random) - leadOf(seed, busyMs)
      : startOf(start, zone)
  return { start: new Date(startMs).toISOString(), zone: name }
}

/**
 * Removes the faults that would make a scheduler miss the moment of interest (such as a full hour),
 * because each moment occurs only once per cycle of seeds. Every second cycle keeps these faults,
 * because programs also have to survive a missed job.
 */
export function spareMoment(
  schedule: Schedule,
  option: ScenarioTime | undefined,
  seed: number,
  busyMs: number,
): Schedule {
  if (option === undefined) return schedule
  if (isRandomTime(option)) {
    const momentAt = leadOf(seed, busyMs)
    return Math.ceil(seed / CYCLE) % 2 === 0 ? schedule : spareSpan(schedule, momentAt, momentAt)
  }

  // A fixed start mostly lies before a full minute, but the moment may be any time of the run.
  if (seed % 2 === 0) return schedule
  if (seed % 8 === 1) return spareSpan(schedule, 0, busyMs).filter(({ at }) => at <= busyMs)
  const minuteAt = MINUTE_MS - (Date.parse(planTime(option, seed, busyMs).start) % MINUTE_MS)
  return minuteAt < busyMs ? spareSpan(schedule, minuteAt, minuteAt) : schedule
}

/** Whether the seed picks the start. */
export function isRandomTime(option: ScenarioTime | undefined): boolean {
  return option !== undefined && (Object(option).start ?? 'random') === 'random'
}

/** Removes the faults that would keep a timer from firing on time between two virtual times. */
export function spareSpan(schedule: Schedule, fromAt: number, toAt: number): Schedule {
  const isHarmless = ({ kind, at, ms }: ScheduledFault): boolean => {
    if (at >= toAt + MARGIN_MS) return true
    // Clock jumps and sleep shift a timer that is already set.
    if (kind === 'clock' || kind === 'sleep') return false
    return at + ms < fromAt - MARGIN_MS || (kind !== 'crash' && kind !== 'pause')
  }
  // Arm disk-triggered crashes only after the moment, because an armed crash may fire at any time.
  const postponed = (fault: ScheduledFault): ScheduledFault =>
    isDiskTriggered(fault) ? { ...fault, at: Math.max(fault.at, toAt + MARGIN_MS) } : fault
  return schedule
    .map(postponed)
    .filter(isHarmless)
    .sort((one, other) => one.at - other.at)
}

/**
 * Converts the time of a plan to a start timestamp and a zone.
 * @throws UsageError if the time is wrong.
 */
export function readTime(time: RunTime | undefined): {
  startMs: number
  zone: TimeZone | undefined
} {
  if (time === undefined) return { startMs: EPOCH_MS, zone: REAL_ZONE }
  const zone = time?.zone === undefined ? undefined : zoneOf(time.zone)
  return { startMs: startOf(time?.start, zoneOf('UTC')), zone }
}

/** The start for people, such as `2026-03-29 01:59:31 in Europe/Berlin`. */
export function describeTime(time: RunTime): string {
  const { startMs, zone = zoneOf('UTC') } = readTime(time)
  const local = new Date(zone.toLocal(startMs)).toISOString()
  return `${local.slice(0, 19).replace('T', ' ')} in ${zone.name}`
}

/** The time from the start of the run to the moment that drawMoment() picks. */
export function leadOf(seed: number, busyMs: number): number {
  return Math.round((busyMs * new Random(seed).fork('lead').between(15, 60)) / 100)
}

/**
 * Draws the moment of interest: a full hour, the end of a month or year, a daylight saving change,
 * or some other time.
 */
function drawMoment(seed: number, zone: TimeZone, random: Random): number {
  const slot = ((seed % CYCLE) * STRIDE) % CYCLE
  const dayMs = EPOCH_MS + random.between(1, DAY_COUNT) * DAY_MS
  if (slot < 24) return zone.fromLocal(dayMs + slot * HOUR_MS)
  const year = new Date(dayMs).getUTCFullYear()
  if (slot === 24) return zone.fromLocal(Date.UTC(year, random.between(1, 11)))
  if (slot === 25) return zone.fromLocal(Date.UTC(year + 1, 0))
  if (slot < 30) {
    const changes = zone.changesFrom(Date.UTC(year, 0), 365)
    return changes[slot % 2] ?? dayMs + random.below(4 * 24) * 15 * MINUTE_MS
  }
  return dayMs + random.below(DAY_MS)
}

function zoneOf(name: unknown): TimeZone {
  const zone = typeof name === 'string' ? TimeZone.find(name) : undefined
  if (zone !== undefined) return zone
  throw new UsageError(`time.zone has to be a name such as Europe/Berlin, not ${String(name)}`)
}

function startOf(start: unknown, zone: TimeZone): number {
  const [, day, rest = 'T00:00'] = /^(\d{4}-\d\d-\d\d)([T ]\d\d:.*)?$/.exec(String(start)) ?? []
  const ms = zone.parse(`${day}T${rest.slice(1)}`)
  // Date.parse() turns 30 February into a day of March.
  if (ms >= 0 && new Date(`${day}T00:00Z`).toISOString().startsWith(`${day}`)) return ms
  throw new UsageError(
    `time.start has to be 'random', or a time from 1970 on such as '2026-03-29T01:59', not ${String(start)}`,
  )
}
