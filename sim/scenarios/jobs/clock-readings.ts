// Records what a job asks of the wall clock. That tells the probe which times can matter to it.

import { DAY_MS } from '../../runs/faults/value-ranges.ts'

/** `instant`: only the number. `format`: a text or a copy, in which any field may matter. */
export type ClockReading =
  | 'instant'
  | 'format'
  | 'second'
  | 'minute'
  | 'hour'
  | 'weekday'
  | 'date'
  | 'month'
  | 'year'

/** After how many days a field has had all of its values. */
const CYCLE_DAYS: Partial<Record<ClockReading, number>> = {
  minute: 1,
  hour: 1,
  weekday: 7,
  date: 31,
  month: 365,
}

/** The readings of one job. */
export class ClockReadings {
  count = 0
  readonly #earlier = new Set<ClockReading>()
  readonly #byDate = new Map<Date | undefined, Set<ClockReading>>()

  add(reading: ClockReading, date?: Date): void {
    this.count++
    this.#byDate.set(date, (this.#byDate.get(date) ?? new Set<ClockReading>()).add(reading))
  }

  /** Call it when the timer fires. */
  beginTick(): void {
    for (const reading of this.latest) this.#earlier.add(reading)
    this.#byDate.clear()
  }

  /** The readings since the timer fired last. */
  get latest(): ClockReading[] {
    const readings: ClockReading[] = []
    for (const fields of this.#byDate.values()) {
      if (isTimestamp(fields)) readings.push('format')
      else readings.push(...fields)
    }
    return readings
  }

  get all(): ClockReading[] {
    return [...this.#earlier, ...this.latest]
  }
}

/** The time in which these fields take all of their values. It is 0 without any field. */
export function cycleMsOf(readings: readonly ClockReading[]): number {
  return readings.reduce((days, reading) => Math.max(days, CYCLE_DAYS[reading] ?? 0), 0) * DAY_MS
}

/** Whether the readings can tell one minute of an hour from the next. */
export function hasMinutes(readings: readonly ClockReading[]): boolean {
  return readings.includes('minute') || readings.includes('format')
}

/** Loggers and date libraries read all fields, whichever of them matter. */
function isTimestamp(fields: ReadonlySet<ClockReading>): boolean {
  return fields.has('year') || (fields.has('hour') && fields.has('minute') && fields.has('second'))
}
