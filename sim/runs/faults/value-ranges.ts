// The values of faults: their limits, parsing them from a list such as `loss=0.1,burst=3s`, and
// validating those from a file.

import { UsageError } from '../../../src/errors.ts'
import { formatDuration } from '../../../src/node/options/flag-options.ts'

/** The range of a number. */
interface Range {
  readonly min: number
  readonly max: number
  readonly isWhole?: boolean
  /** The value that switches the fault off. Default: 0, also if that is outside the range. */
  readonly off?: number
  /** The value if a list of faults gives none. */
  readonly usual?: number
}

/** The valid values of a field: a numeric range, a set of allowed words, or `boolean`. */
export type Limit = Range | readonly string[] | 'boolean'

/** Describes what a field should be. Undefined if the value is right. */
export type Check = (value: unknown) => string | undefined

export const SECOND_MS = 1_000
export const MINUTE_MS = 60_000
export const HOUR_MS = 3_600_000
export const DAY_MS = 86_400_000
/** The length of a fault that is never repaired. No run is longer. */
export const WHOLE_RUN_MS = 4e12

export const SHARE: Range = { min: 0, max: 1 }
export const GAP: Range = { min: SECOND_MS, max: DAY_MS }
export const USUAL_GAP: Range = { ...GAP, usual: MINUTE_MS }

const UNITS = new Map(Object.entries({ ms: 1, s: SECOND_MS, m: MINUTE_MS, h: HOUR_MS }))

/**
 * Reads the value of `name=value` for a field of `Faults`, whose name ends with its unit.
 * @throws UsageError if the value is wrong.
 */
export function readValue(
  name: string,
  value: string | undefined,
  [key, limit]: [string, Limit],
): unknown {
  const refuse = (right: string, wrong = value): never => {
    throw new UsageError(`${name} takes ${right}, not ${wrong}`)
  }

  if (limit === 'boolean') return value === undefined || refuse('no value, or 0')
  if (!('min' in limit)) {
    const words = value?.split('+') ?? limit
    const wrong = words.find((word) => !limit.includes(word))
    return wrong === undefined ? words : refuse(`some of ${limit.join('+')}`, wrong)
  }

  const { min, max, isWhole, usual = 0 } = limit
  if (value === undefined) return usual

  if (key.endsWith('Ms')) {
    const [, digits, unit = 'ms'] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)?$/.exec(value) ?? []
    const exactMs = Number(digits) * (UNITS.get(unit) ?? DAY_MS)
    const ms = Math.round(exactMs)
    if (exactMs === 0 || (ms >= min && ms <= max)) return ms
    refuse(
      `a duration from ${formatDuration(min)} to ${formatDuration(max)}, or 0, such as ${formatDuration(usual)}`,
    )
  }

  const number = value === '' ? Number.NaN : Number(value)
  if (number >= min && number <= max && (!isWhole || Number.isInteger(number))) return number
  const what = key.endsWith('Bytes') ? 'a number of bytes' : isWhole ? 'an integer' : 'a share'
  return refuse(`${what} from ${min} to ${max}, such as ${usual}`)
}

/** The value that switches a fault off. */
export function offOf(limit: Limit): unknown {
  if (limit === 'boolean') return false
  return 'min' in limit ? (limit.off ?? 0) : []
}

/** Describes the value that a field of `Faults` should have. Undefined if the value is right. */
export function expectedOf(limit: Limit, value: unknown): string | undefined {
  if (limit === 'boolean') return typeof value === 'boolean' ? undefined : 'a boolean'
  if (!('min' in limit)) {
    const isList = Array.isArray(value) && value.every((word) => limit.includes(word))
    return isList ? undefined : `a list of some of ${limit.join(', ')}`
  }
  const { min, max, isWhole = false, off = 0 } = limit
  const isNumber = typeof value === 'number' && value >= min && value <= max
  if (value === off || (isNumber && (!isWhole || Number.isInteger(value)))) return undefined
  const kind = isWhole ? 'an integer' : 'a number'
  return `${kind} from ${min} to ${max}${off === 0 && min > 0 ? ', or 0' : ''}`
}

/** Checks for the fields of a scheduled fault. */
export const CHECKS = {
  time: (value) =>
    typeof value === 'number' && value >= 0 && value <= WHOLE_RUN_MS
      ? undefined
      : 'a number from 0',
  flag: (value = false) => expectedOf('boolean', value),
  names(value) {
    const isList = Array.isArray(value) && value.every((name) => typeof name === 'string')
    return isList && new Set(value).size === value.length ? undefined : 'a list of different names'
  },
} satisfies Record<string, Check>
