// Formats the descriptions of faults.

import type { ScheduledFault } from './scheduled-fault.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS, WHOLE_RUN_MS } from './value-ranges.ts'

/** The parts of a sentence about a fault. */
export interface Phrases {
  /** All its machines. */
  readonly who: string
  /** `was` or `were`. */
  readonly was: string
  /** Its first machine. */
  readonly first: string
  /** Its other machines. */
  readonly rest: string
  /** Such as `for 3.1 s`. */
  readonly lasts: string
}

const NAMES_MAX = 5
const UNITS = Object.entries({ days: DAY_MS, hours: HOUR_MS, minutes: MINUTE_MS })

export function phrasesOf({ machines, ms }: ScheduledFault): Phrases {
  const [first = '', ...rest] = machines
  const lasts = ms < WHOLE_RUN_MS ? `for ${describeLength(ms)}` : 'for the whole run'
  const was = rest.length > 0 ? 'were' : 'was'
  return { who: list(machines), was, first, rest: list(rest), lasts }
}

/** A step of a clock, such as `2.5 hours back`. */
export function describeStep(byMs: number): string {
  return `${describeLength(Math.abs(byMs))} ${byMs < 0 ? 'back' : 'ahead'}`
}

export function describeLength(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`
  const [unit, unitMs] = UNITS.find(([, size]) => ms >= 2 * size) ?? ['s', 1_000]
  return `${(ms / unitMs).toFixed(1)} ${unit}`
}

/**
 * Lists the phrases that apply. If none does, the settings come from an edited file, and are
 * printed as JSON.
 */
export function describeSettings(settings: object, all: readonly (string | false)[]): string {
  const some = all.filter((phrase) => phrase !== false)
  return some.length > 0 ? list(some) : `had the settings ${JSON.stringify(settings)}`
}

export function list(names: readonly string[]): string {
  const rest = names.length > NAMES_MAX ? names.length - NAMES_MAX + 1 : 1
  const last = rest > 1 ? `${rest} more` : (names.at(-1) ?? 'no machine')
  return names.length > 1 ? `${names.slice(0, -rest).join(', ')} and ${last}` : last
}
