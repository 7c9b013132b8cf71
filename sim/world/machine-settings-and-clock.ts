// The settings of a simulated machine, and its clocks.

import { checkNumber, checkType } from '../../src/base/argument-checks.ts'
import { copyOptions } from '../../src/base/copy-options.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'

/** The settings of a machine. All have defaults. */
export interface MachineSettings {
  /**
   * Clock drift in parts per million, -100,000 to 100,000. A positive value makes the clock run
   * fast. Default: 0.
   */
  readonly driftPpm: number
  /**
   * WiFi power saving: datagrams from other machines are held, and delivered together at this
   * interval in milliseconds, 0 to 60,000. With the option `wifi`, TCP is held too, and broadcasts
   * follow `dtimMs`. Default: 0, no power saving.
   */
  readonly powerSaveMs: number
  /**
   * The rate between the machine and its access point, 1 to 600 Mb/s, and at most 54 on 802.11g. It
   * needs the option `wifi`. Default: 0, the usual rate of the standard.
   */
  readonly wifiRateMbps: number
  /**
   * How many sockets each process may have, servers and connections included. Above it, outgoing
   * connections fail with `EMFILE`, and incoming ones are closed without an error. Default:
   * Infinity.
   */
  readonly descriptorsMax: number
  /**
   * Extra time for each fsync, as on a worn SD card, in milliseconds, 0 to 3,600,000. Default: 0.
   */
  readonly syncMs: number
  /**
   * Whether dials from other machines get no answer, as on a laptop behind its firewall. Its own
   * dials, open connections and datagrams pass. Default: false.
   */
  readonly firewall?: boolean
}

/** The default settings. */
export const MACHINE_DEFAULTS: Required<MachineSettings> = {
  driftPpm: 0,
  powerSaveMs: 0,
  wifiRateMbps: 0,
  descriptorsMax: Number.POSITIVE_INFINITY,
  syncMs: 0,
  firewall: false,
}

type NumericSetting = Exclude<keyof MachineSettings, 'firewall'>

const RANGES: Readonly<Record<NumericSetting, { min: number; max: number }>> = {
  driftPpm: { min: -100_000, max: 100_000 },
  powerSaveMs: { min: 0, max: 60_000 },
  wifiRateMbps: { min: 1, max: 600 },
  descriptorsMax: { min: 0, max: Number.POSITIVE_INFINITY },
  syncMs: { min: 0, max: 3_600_000 },
}

/** @throws UsageError if a setting is wrong. */
export function resolveMachine(settings: Partial<MachineSettings>): MachineSettings {
  refuseUnknownOptions('a machine', settings, MACHINE_DEFAULTS)
  const { firewall = false, ...given } = copyOptions(settings, MACHINE_DEFAULTS)
  checkType('firewall', firewall, 'boolean')
  for (const [key, value] of Object.entries(given) as [NumericSetting, number][]) {
    if (value !== MACHINE_DEFAULTS[key]) checkNumber(key, value, RANGES[key])
  }
  return { ...MACHINE_DEFAULTS, ...given, firewall }
}

/** The wall-clock time at which a simulation begins by default: 1 January 2026. */
export const EPOCH_MS = 1_767_225_600_000

/**
 * The clocks of a machine: a monotonic one, which may be fast or slow, and a wall clock, which can
 * be set.
 */
export class MachineClock {
  /** The error of the wall clock. */
  wrongMs = 0
  /** How often the monotonic clock stood still. */
  stopCount = 0
  readonly #startMs: number
  #rate = 1
  /** When the current rate began, in true microseconds. */
  #sinceUs = 0
  /** This clock's reading at `#sinceUs`. */
  #shownMs = 0
  #bootCount = 0
  /** What to add to the monotonic clock to get the uptime. Undefined while the machine is off. */
  #uptimeOffsetMs: number | undefined

  /** @param startMs the wall-clock time at which the simulation began. */
  constructor(startMs = EPOCH_MS) {
    this.#startMs = startMs
  }

  /**
   * Boots the machine if it is off, which restarts the uptime.
   * @returns the number of the current boot.
   */
  boot(nowUs: number): number {
    if (this.#uptimeOffsetMs !== undefined) return this.#bootCount
    this.#uptimeOffsetMs = -this.ms(nowUs)
    return ++this.#bootCount
  }

  /** Powers off, so that the next boot() restarts the uptime. */
  cutPower(): void {
    this.#uptimeOffsetMs = undefined
  }

  /** Milliseconds since the boot, including sleep, at a true time in microseconds. */
  uptimeMs(nowUs: number): number {
    return this.ms(nowUs) + (this.#uptimeOffsetMs ?? 0)
  }

  /** Changes the drift of the monotonic clock. */
  drift(ppm: number, nowUs: number): void {
    const shownMs = this.ms(nowUs)
    this.#rate = 1 + ppm / 1_000_000
    this.#sinceUs = nowUs
    this.#shownMs = shownMs
  }

  /** The time of the monotonic clock in milliseconds, at a true time in microseconds. */
  ms(nowUs: number): number {
    // A shortcut for correct clocks, because the clock is read for each datagram.
    if (this.#rate === 1 && this.#sinceUs === 0) return nowUs / 1_000
    return this.#shownMs + ((nowUs - this.#sinceUs) * this.#rate) / 1_000
  }

  /** The time of the wall clock in milliseconds, at a true time in microseconds. */
  wallMs(nowUs: number): number {
    return this.#startMs + Math.floor(nowUs / 1_000 + this.wrongMs)
  }

  /**
   * Makes the monotonic clock skip a sleep: it continues from the reading `ms`, which it showed
   * when the sleep began.
   */
  standStill(ms: number, nowUs: number): void {
    this.stopCount++
    if (this.#uptimeOffsetMs !== undefined) this.#uptimeOffsetMs += this.ms(nowUs) - ms
    this.#sinceUs = nowUs
    this.#shownMs = ms
  }

  /** The first true time in microseconds at which the monotonic clock shows at least `ms`. */
  us(ms: number): number {
    if (ms === Number.POSITIVE_INFINITY) return ms
    let atUs =
      this.#rate === 1 && this.#sinceUs === 0
        ? Math.ceil(ms * 1_000)
        : this.#sinceUs + Math.ceil(((ms - this.#shownMs) * 1_000) / this.#rate)
    // Correct rounding errors upwards. A timer that fired early would be set for the same time
    // again.
    while (this.ms(atUs) < ms) atUs++
    return atUs
  }
}
