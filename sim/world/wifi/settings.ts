// The settings of the access points of a simulation, and their checks.

import { copyOptions } from '../../../src/base/copy-options.ts'
import { UsageError } from '../../../src/errors.ts'

/** The settings of an access point. All have defaults. */
export interface WifiSettings {
  /**
   * `g`: 802.11g with 54 Mb/s. `n`: 802.11n with 65 Mb/s, which sends several packets in one frame.
   * Default: `n`.
   */
  readonly standard: 'g' | 'n'
  /** The rate of broadcasts: 1, 2, 5.5, 6, 9, 11, 12, 18, 24, 36, 48 or 54. Default: 1. */
  readonly basicRateMbps: number
  /** Probability that a station misses a broadcast, 0 to 1. Default: 0. */
  readonly broadcastLoss: number
  /**
   * While any station saves power, broadcasts are sent only at this interval in milliseconds, 1 to
   * 60,000. Default: 205.
   */
  readonly dtimMs: number
  /** Whether the access point drops all packets between its stations. Default: false. */
  readonly isolation: boolean
  /**
   * Most bytes of a frame with several packets on 802.11n, 0 to 65,535. With 0, each packet has its
   * own frame. Default: 65,535.
   */
  readonly aggregateBytesMax: number
}

/** The option `wifi`: the letter of a standard, or some settings. */
export type WifiOption = WifiSettings['standard'] | Partial<WifiSettings>

const DEFAULTS: WifiSettings = {
  standard: 'n',
  basicRateMbps: 1,
  broadcastLoss: 0,
  dtimMs: 205,
  isolation: false,
  aggregateBytesMax: 65_535,
}

/** The values that a setting can have. */
type Allowed = readonly unknown[] | { readonly min: number; readonly max: number }

const ALLOWED: Readonly<Record<keyof WifiSettings, Allowed>> = {
  standard: ['g', 'n'],
  basicRateMbps: [1, 2, 5.5, 6, 9, 11, 12, 18, 24, 36, 48, 54],
  broadcastLoss: { min: 0, max: 1 },
  dtimMs: { min: 1, max: 60_000 },
  isolation: [true, false],
  aggregateBytesMax: { min: 0, max: 65_535 },
}

/**
 * Adds the defaults.
 * @throws UsageError if a setting is wrong.
 */
export function resolveWifi(option: WifiOption): WifiSettings {
  const given = typeof option === 'string' ? { standard: option } : option
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throw new UsageError(`wifi has to be 'g', 'n' or an object of settings, not ${String(given)}`)
  }
  const entries = Object.entries(copyOptions(given, ALLOWED)).filter(
    ([, value]) => value !== undefined,
  )
  for (const [key, value] of entries) check(key, value)
  return { ...DEFAULTS, ...Object.fromEntries(entries) }
}

function check(key: string, value: unknown): void {
  if (!Object.hasOwn(ALLOWED, key)) {
    const keys = Object.keys(ALLOWED).join(', ')
    throw new UsageError(`there is no setting wifi.${key}; there are ${keys}`)
  }
  const allowed = ALLOWED[key as keyof WifiSettings]
  const isRange = 'min' in allowed
  const isRight = isRange
    ? typeof value === 'number' && value >= allowed.min && value <= allowed.max
    : allowed.includes(value)
  if (isRight) return
  const right = isRange
    ? `a number from ${allowed.min} to ${allowed.max}`
    : `one of ${allowed.join(', ')}`
  throw new UsageError(`wifi.${key} has to be ${right}, not ${String(value)}`)
}
