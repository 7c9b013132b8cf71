// The paths between machines: latency, bandwidth and faults. Each direction is a separate path, and
// each kind of fault has its own random numbers, so that removing one fault does not change the
// others.

import { checkInteger, checkNumber } from '../../src/base/argument-checks.ts'
import { copyOptions } from '../../src/base/copy-options.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { UsageError } from '../../src/errors.ts'
import type { Bottleneck } from './bottleneck.ts'
import type { Random } from './random.ts'

/** The settings of a path from one machine to another. All have defaults. */
export interface LinkSettings {
  /** Shortest time that data takes, in milliseconds, 0 to 60,000. Default: 0.5. */
  readonly latencyMs: number
  /**
   * Mean of the random time that is added to `latencyMs`, in milliseconds, 0 to 60,000. Default:
   * 0.2.
   */
  readonly jitterMs: number
  /** Bytes a second of each connection, from 1. Default: Infinity. */
  readonly bandwidthBytes: number
  /**
   * Bytes a second that all connections from one machine to the other share, from 1. Datagrams do
   * not count. Default: Infinity.
   */
  readonly sharedBandwidthBytes?: number
  /** Maximum bytes of a connection in flight or unread, 1 to 2^30. Default: 262,144. */
  readonly windowBytes: number
  /**
   * Most bytes that arrive in one piece, 1 to 2^30. With 1, every byte arrives alone. Default:
   * 65,536.
   */
  readonly chunkBytes: number
  /**
   * Larger pieces of a connection vanish without an error, as in a tunnel with a wrong MTU.
   * From 256. Default: Infinity.
   */
  readonly packetBytesMax: number
  /**
   * Each new connection breaks after this many bytes in one direction. From 1. Default: Infinity.
   */
  readonly connectionBytesMax: number
  /** Probability that a datagram is lost, 0 to 1. Default: 0. */
  readonly loss: number
  /**
   * Mean time between bursts in which all datagrams are lost, in milliseconds, from 1. Default:
   * Infinity, no bursts.
   */
  readonly burstGapMs: number
  /** Mean length of these bursts in milliseconds, from 1. Default: 1,000. */
  readonly burstMs: number
  /** Probability that a datagram arrives twice, 0 to 1. Default: 0. */
  readonly duplicate: number
  /** Probability that a datagram is delayed, so that later ones overtake it, 0 to 1. Default: 0. */
  readonly reorder: number
  /** Longest such delay in milliseconds, 0 to 60,000. Default: 1,000. */
  readonly reorderMs: number
  /** Probability that a datagram has a wrong bit or is cut short, 0 to 1. Default: 0. */
  readonly damage: number
  /** Whether broadcasts get through. Default: true. */
  readonly broadcast: boolean
}

/** Checked settings, with values that the network computes from them. */
export interface PathSettings extends Required<LinkSettings> {
  readonly latencyUs: number
  readonly jitterUs: number
  /** Whether every datagram arrives intact, once and in order. */
  readonly harmless: boolean
  /**
   * Probability that a packet of a connection is lost. TCP drops damaged packets, so `damage`
   * counts too.
   */
  readonly packetLoss: number
  /** Whether packets of a connection may be lost. */
  readonly lossy: boolean
}

const DEFAULTS: Required<LinkSettings> = {
  latencyMs: 0.5,
  jitterMs: 0.2,
  bandwidthBytes: Number.POSITIVE_INFINITY,
  sharedBandwidthBytes: Number.POSITIVE_INFINITY,
  windowBytes: 262_144,
  chunkBytes: 65_536,
  packetBytesMax: Number.POSITIVE_INFINITY,
  connectionBytesMax: Number.POSITIVE_INFINITY,
  loss: 0,
  burstGapMs: Number.POSITIVE_INFINITY,
  burstMs: 1_000,
  duplicate: 0,
  reorder: 0,
  reorderMs: 1_000,
  damage: 0,
  broadcast: true,
}

const INFINITY = Number.POSITIVE_INFINITY
/** The range of each setting, and whether it has to be an integer. */
const RANGES: ReadonlyMap<string, { min: number; max: number; whole?: boolean }> = new Map([
  ['latencyMs', { min: 0, max: 60_000 }],
  ['jitterMs', { min: 0, max: 60_000 }],
  ['bandwidthBytes', { min: 1, max: INFINITY }],
  ['sharedBandwidthBytes', { min: 1, max: INFINITY }],
  ['windowBytes', { min: 1, max: 2 ** 30, whole: true }],
  ['chunkBytes', { min: 1, max: 2 ** 30, whole: true }],
  ['packetBytesMax', { min: 256, max: INFINITY }],
  ['connectionBytesMax', { min: 1, max: INFINITY }],
  ['loss', { min: 0, max: 1 }],
  ['burstGapMs', { min: 1, max: INFINITY }],
  ['burstMs', { min: 1, max: 86_400_000 }],
  ['duplicate', { min: 0, max: 1 }],
  ['reorder', { min: 0, max: 1 }],
  ['reorderMs', { min: 0, max: 60_000 }],
  ['damage', { min: 0, max: 1 }],
])

/** The defaults on WiFi, where the simulated channel determines the latency. */
export const WIFI_LINK: LinkSettings = { ...DEFAULTS, latencyMs: 0, jitterMs: 0 }

/** The path from a machine to itself. */
export const LOOPBACK: PathSettings = resolveLink({ latencyMs: 0.02, jitterMs: 0 })

/** @throws UsageError if a setting is wrong. */
export function resolveLink(
  given: Partial<LinkSettings>,
  base: LinkSettings = DEFAULTS,
): PathSettings {
  const settings: Required<LinkSettings> = {
    ...DEFAULTS,
    ...pick(base),
    ...copyOptions(given, DEFAULTS),
  }
  refuseUnknownOptions('links', settings, DEFAULTS)
  for (const [key, value] of Object.entries(settings)) check(key, value)
  const { latencyMs, jitterMs, loss, burstGapMs, duplicate, reorder, damage, broadcast } = settings
  const packetLoss = loss + damage - loss * damage
  return Object.freeze({
    ...settings,
    packetLoss,
    lossy: packetLoss > 0 || burstGapMs !== INFINITY,
    latencyUs: Math.round(latencyMs * 1_000),
    jitterUs: Math.round(jitterMs * 1_000),
    harmless:
      loss + duplicate + reorder + damage === 0 && burstGapMs === INFINITY && broadcast === true,
  })
}

function pick(base: LinkSettings): Partial<LinkSettings> {
  return Object.fromEntries(Object.entries(base).filter(([key]) => Object.hasOwn(DEFAULTS, key)))
}

function check(key: string, value: unknown): void {
  if (key === 'broadcast') {
    if (typeof value !== 'boolean') {
      throw new UsageError(`links.broadcast has to be a boolean, not ${String(value)}`)
    }
    return
  }
  const range = RANGES.get(key)!
  const checkRange = range.whole ? checkInteger : checkNumber
  checkRange(`links.${key}`, value as number, range)
}

/** One direction between two machines. */
export class Path {
  /** The indexes of the machines. */
  readonly from: number
  readonly to: number
  link: PathSettings
  /** Data of connections waits until this time in microseconds, and then arrives in order. */
  stalledUntilUs = 0
  /** Undefined until a connection sends under `sharedBandwidthBytes`. */
  bottleneck: Bottleneck | undefined
  readonly #fork: (path: Path, concern: string) => Random
  #delays: Random | undefined
  #faults: PathFaults | undefined

  /**
   * @param fork creates the random generator for one purpose. It is called lazily, because most
   *   paths need none.
   */
  constructor(
    ends: { readonly from: number; readonly to: number },
    link: PathSettings,
    fork: (path: Path, concern: string) => Random,
  ) {
    this.from = ends.from
    this.to = ends.to
    this.link = link
    this.#fork = fork
  }

  /** Draws the travel time of the next data, in microseconds. */
  delayUs(): number {
    const { latencyUs, jitterUs } = this.link
    if (jitterUs === 0) return latencyUs
    this.#delays ??= this.#fork(this, 'delay')
    return latencyUs + this.#delays.exponential(jitterUs)
  }

  /** The faults of this path. */
  get faults(): PathFaults {
    this.#faults ??= new PathFaults(this, this.#fork)
    return this.#faults
  }
}

/**
 * The faults of one path. They are a separate object, because a thousand nodes have a million
 * paths, and most have no faults.
 */
class PathFaults {
  readonly #path: Path
  readonly #fork: (path: Path, concern: string) => Random
  #losses: Random | undefined
  #packets: Random | undefined
  #bursts: Random | undefined
  #copies: Random | undefined
  #lates: Random | undefined
  #damages: Random | undefined
  /** Whether a burst of losses is in progress. */
  #isBurst = true
  /** When the burst or the time between bursts ends. */
  #changesAtUs = 0

  constructor(path: Path, fork: (path: Path, concern: string) => Random) {
    this.#path = path
    this.#fork = fork
  }

  /** Draws whether a datagram is lost, and why. */
  loses(nowUs: number): 'loss' | 'burst' | undefined {
    const { loss, burstGapMs } = this.#path.link
    if (burstGapMs !== INFINITY && this.#burst(nowUs)) return 'burst'
    if (loss === 0) return undefined
    this.#losses ??= this.#fork(this.#path, 'loss')
    return this.#losses.chance(loss) ? 'loss' : undefined
  }

  /** Whether a packet of a connection is lost. */
  losesPacket(nowUs: number): boolean {
    const { packetLoss, burstGapMs } = this.#path.link
    if (burstGapMs !== INFINITY && this.#burst(nowUs)) return true
    if (packetLoss === 0) return false
    this.#packets ??= this.#fork(this.#path, 'packet')
    return this.#packets.chance(packetLoss)
  }

  doubles(): boolean {
    if (this.#path.link.duplicate === 0) return false
    this.#copies ??= this.#fork(this.#path, 'duplicate')
    return this.#copies.chance(this.#path.link.duplicate)
  }

  /** Draws the extra delay of a datagram in microseconds. Usually 0. */
  lateUs(): number {
    const { reorder, reorderMs } = this.#path.link
    if (reorder === 0) return 0
    this.#lates ??= this.#fork(this.#path, 'reorder')
    const isLate = this.#lates.chance(reorder)
    const byUs = this.#lates.below(Math.round(reorderMs * 1_000) + 1)
    return isLate ? byUs : 0
  }

  /** Draws the damage to a datagram. Undefined if it stays intact. */
  damage(bytes: Uint8Array): Uint8Array | undefined {
    if (this.#path.link.damage === 0) return undefined
    this.#damages ??= this.#fork(this.#path, 'damage')
    if (!this.#damages.chance(this.#path.link.damage) || bytes.length === 0) return undefined
    const bit = this.#damages.below(8 * bytes.length)
    if (this.#damages.chance(0.5)) return bytes.slice(0, bit >> 3)
    const damaged = bytes.slice()
    damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7))
    return damaged
  }

  #burst(nowUs: number): boolean {
    this.#bursts ??= this.#fork(this.#path, 'burst')
    while (this.#changesAtUs <= nowUs) {
      this.#isBurst = !this.#isBurst
      const meanMs = this.#isBurst ? this.#path.link.burstMs : this.#path.link.burstGapMs
      this.#changesAtUs += 1 + this.#bursts.exponential(Math.round(meanMs * 1_000))
    }
    return this.#isBurst
  }
}
