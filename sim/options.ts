// The options of a simulation, and their checks.

import { checkInteger, checkType } from '../src/base/argument-checks.ts'
import { type NamesFor, refuseUnknownOptions } from '../src/base/unknown-options.ts'
import { UsageError } from '../src/errors.ts'
import type { LinkSettings } from './world/links.ts'
import type { WifiOption } from './world/wifi/settings.ts'

/** The options of a simulation. Only `seed` is required. */
export interface SimulationOptions {
  /**
   * An integer from 0 to 2^53 - 1. All random numbers come from it, so the same seed repeats the
   * run.
   */
  readonly seed: number
  /**
   * The data that connections carry. `wire`: bytes, as on a real network, for up to about a hundred
   * nodes. `message`: whole messages, for a thousand nodes and more. Default: `wire`.
   */
  readonly fidelity?: 'wire' | 'message'
  /**
   * Latency, loss and so on between all machines. setLink() changes them for two machines. Default:
   * 0.5 ms and no faults.
   */
  readonly links?: Partial<LinkSettings>
  /**
   * Whether connections, and datagrams to a single machine, can go from one subnet to another.
   * Default: true.
   */
  readonly routed?: boolean
  /**
   * Gives each subnet a WiFi access point, whose airtime all its machines share: `'g'`, `'n'`, or
   * settings. Links then have no latency of their own by default. Default: wired links.
   */
  readonly wifi?: WifiOption | undefined
  /**
   * What the wall clocks show at the beginning, in milliseconds since 1970. Default: 1 January
   * 2026, 00:00 UTC.
   */
  readonly startMs?: number | undefined
}

/** The machine and subnet of a node. */
export interface NodePlace {
  /**
   * The name of the machine, which is created if needed. Nodes on one machine share its address.
   * Default: a new machine.
   */
  readonly machine?: string
  /**
   * The subnet of a new machine, or several: it then has an interface on each. Subnets are created
   * if needed. Broadcasts stay within a subnet. Default: `lan`.
   */
  readonly subnet?: string | readonly string[]
}

/** @throws UsageError if an option is wrong. */
export function checkOptions(options: SimulationOptions): void {
  refuseUnknownOptions('Simulation', options, {
    seed: true,
    fidelity: true,
    links: true,
    routed: true,
    wifi: true,
    startMs: true,
  })
  const { seed, fidelity = 'wire', links = {}, routed = true } = options
  if (!Number.isSafeInteger(seed) || seed < 0) {
    throw new UsageError(`seed has to be an integer from 0 to 2^53 - 1, not ${String(seed)}`)
  }
  if (fidelity !== 'wire' && fidelity !== 'message') {
    throw new UsageError(`fidelity has to be wire or message, not ${String(fidelity)}`)
  }
  if (typeof links !== 'object' || links === null) throw new UsageError('links has to be an object')
  checkInteger('startMs', options.startMs ?? 0, { min: 0, max: Number.MAX_SAFE_INTEGER })
  checkType('routed', routed, 'boolean')
}

/**
 * Refuses misspelt callbacks. It skips fields that are not functions, and class instances, which
 * may have other functions too.
 */
export function refuseUnknownCallbacks<Callbacks extends object>(
  call: string,
  given: Callbacks,
  names: NamesFor<Callbacks>,
): void {
  if (given?.constructor?.name !== 'Object') return
  const callbacks = Object.entries(given).filter(([, value]) => typeof value === 'function')
  refuseUnknownOptions<object>(call, Object.fromEntries(callbacks), names)
}

/** @throws UsageError if `ms` is not a duration. */
export function microseconds(option: string, ms: unknown): number {
  if (typeof ms === 'number' && ms >= 0) return Math.round(ms * 1_000)
  throw new UsageError(`${option} has to be a number from 0, not ${String(ms)}`)
}
