// Decides which address of a subnet gets a beacon next, and when.
// Spec: scan.md.

import { isNear } from '../base/addresses.ts'
import { NEVER } from '../base/time.ts'
import { createJitter, type Jitter } from './jitter.ts'

const GAP_MS = 50
/**
 * Each datagram from another node's scan delays our scan by this time, multiplied by the number of
 * addresses in the subnet.
 */
const YIELD_MS = 10
const YIELD_MAX_MS = 30_000
/**
 * The pause between two rounds is this time multiplied by the number of addresses in the subnet.
 */
const PAUSE_MS = 100
const PAUSE_MIN_MS = 10_000
const RETRY_MIN_MS = 2_000
const RETRY_MAX_MS = 256_000
/** The shortest time between the beginnings of two rounds of a node without peers. */
const LONE_ROUND_MS = 4_000
/**
 * The mean time between two probes of lost addresses, multiplied by the number of nodes that share
 * the probing.
 */
const PROBE_MS = 1_000
/** If a peer returns sooner than this, its absence does not count as a network outage. */
const OUTAGE_MS = 4_000
/**
 * Minimum time between two immediate ("hurried") beacons to one address. Many nodes on WiFi may
 * need that long to connect.
 */
const HURRY_REST_MS = 60_000
/**
 * The gap between two hurried beacons is this time per lost address, so that all nodes together
 * send about 500 a second.
 */
const HURRY_GAP_MS = 2
const LOST_MAX_MS = 86_400_000

/** The address of a peer that has exited. */
interface Lost {
  readonly sinceAt: number
  /** When its next beacon is due (scan.md 2.6). Infinity after the last. */
  retryAt: number
  waitMs: number
  hurriedAt: number
}

/** The subnet of a scan. */
export interface ScanOptions {
  /** The IPv4 address of this node. */
  readonly address: string
  /** The length of the prefix, from SCAN_BITS_MIN. */
  readonly bits: number
  /** A random integer of 24 bits, which chooses the order. */
  readonly shuffleKey: number
}

/** How far a scan has come. */
export interface ScanProgress {
  /** How many addresses a round has. */
  readonly addresses: number
  /** How many of them the present round has reached. 0 between two rounds. */
  readonly reached: number
  /** Complete rounds. */
  readonly rounds: number
}

/** The scan of one subnet. Call take() at pollTimeout(). */
export class Scan {
  readonly #options: ScanOptions
  readonly #addresses: readonly string[]
  /** The addresses of peers that have exited, least recently probed first. */
  readonly #lost = new Map<string, Lost>()
  /** Lost addresses that get a beacon at once. */
  readonly #hurried = new Set<string>()
  readonly #jitter: Jitter
  /** The index of the next address. */
  #next = 0
  /** How many addresses have not had a beacon since the first peer entered (scan.md 2.11). */
  #owedCount = 0
  #reached = 0
  #rounds = 0
  /** When the last round ended. Undefined during a round. */
  #endedAt: number | undefined
  #sentAt = -NEVER
  /** Other scans delay the round until this time. */
  #freeAt: number
  #probedAt = -NEVER
  /**
   * A random factor from 0 to 2 for the probe interval, so that nodes that lost the same peer do
   * not probe together.
   */
  #probeShare = 1

  constructor(options: ScanOptions, now: number) {
    this.#options = options
    this.#addresses = addressesOf(options)
    this.#freeAt = now
    this.#jitter = createJitter(options.shuffleKey.toString(16))
  }

  get progress(): ScanProgress {
    return { addresses: this.#addresses.length, reached: this.#reached, rounds: this.#rounds }
  }

  /**
   * When the next datagram is due. Infinity: never.
   * @param peerCount how many peers the node has.
   */
  pollTimeout(peerCount: number): number {
    let dueAt = this.#roundAt(peerCount)
    for (const { retryAt } of this.#lost.values()) dueAt = Math.min(dueAt, retryAt)
    const at = Math.min(Math.max(dueAt, this.#freeAt), this.#probeAt(peerCount))
    return Math.max(at, this.#sentAt + GAP_MS)
  }

  /** The address that gets a beacon now, if any. */
  take(now: number, peerCount: number): string | undefined {
    if (now < this.pollTimeout(peerCount)) return undefined
    this.#sentAt = now
    if (now >= this.#probeAt(peerCount)) return this.#takeProbe(now)
    return this.#takeRetry(now) ?? this.#takeNext(now)
  }

  /** Begins a new round, because datagrams of the last one may have been lost. */
  restart(): void {
    this.#owedCount = 0
    this.#reached = 0
    this.#endedAt = undefined
  }

  /** A datagram of a scan arrived from this address. */
  handleOtherScan(address: string, now: number): void {
    if (!this.#has(address)) return
    const freeAt =
      Math.max(this.#freeAt, this.#sentAt + GAP_MS, now) + YIELD_MS * this.#addresses.length
    this.#freeAt = Math.min(freeAt, now + YIELD_MAX_MS)
  }

  /**
   * A peer at this address has entered.
   * @param peerCount how many peers the node has, including this one.
   */
  handleEnter(address: string, now: number, peerCount: number): void {
    const lost = this.#lost.get(address)
    this.#forget(address)
    if (lost === undefined && peerCount === 1) this.#owedCount = this.#addresses.length
    if (lost !== undefined && now - lost.sinceAt > OUTAGE_MS) this.hurry(now)
  }

  /** The network is back, so the lost addresses may be too (scan.md 2.9). */
  hurry(now: number): void {
    // Start just above our own address. One beacon per pair of nodes is enough, so all pairs have
    // then met in half the time.
    const own = numberOf(this.#options.address)
    const rankOf = (address: string) => (numberOf(address) - own) >>> 0
    const all = [...this.#lost].sort(([one], [other]) => rankOf(one) - rankOf(other))
    for (const [other, record] of all) {
      if (now - record.hurriedAt < HURRY_REST_MS) continue
      this.#hurried.add(other)
      Object.assign(record, { hurriedAt: now, retryAt: now + RETRY_MIN_MS, waitMs: RETRY_MIN_MS })
    }
  }

  /** A peer at this address has exited. */
  handleExit(address: string, now: number): void {
    if (!this.#has(address)) return
    if (this.#lost.size === 0) this.#planProbe(now)
    const retry = { retryAt: now + RETRY_MIN_MS, waitMs: RETRY_MIN_MS }
    this.#lost.set(address, { sinceAt: now, hurriedAt: -NEVER, ...retry })
  }

  #forget(address: string): void {
    this.#lost.delete(address)
    this.#hurried.delete(address)
  }

  /**
   * When to probe the next lost address. Other nodes' scans do not delay these probes (scan.md 2.8
   * to 2.10).
   */
  #probeAt(peerCount: number): number {
    if (this.#hurried.size > 0) return this.#probedAt + HURRY_GAP_MS * this.#lost.size
    if (this.#lost.size === 0) return NEVER
    return this.#probedAt + PROBE_MS * (1 + peerCount) * this.#probeShare
  }

  #planProbe(now: number): void {
    this.#probedAt = now
    this.#probeShare = this.#jitter(0, 2)
  }

  #takeProbe(now: number): string {
    const [address] = (this.#hurried.size > 0 ? this.#hurried : this.#lost).keys()
    const lost = this.#lost.get(address as string) as Lost
    this.#planProbe(now)
    this.#forget(address as string)
    if (now - lost.sinceAt < LOST_MAX_MS) this.#lost.set(address as string, lost)
    return address as string
  }

  #takeRetry(now: number): string | undefined {
    for (const [address, lost] of this.#lost) {
      if (lost.retryAt > now) continue
      lost.retryAt = lost.waitMs < RETRY_MAX_MS ? now + 2 * lost.waitMs : NEVER
      lost.waitMs *= 2
      // Move it to the end of the map, for round-robin order.
      this.#lost.delete(address)
      this.#lost.set(address, lost)
      return address
    }
    return undefined
  }

  #takeNext(now: number): string | undefined {
    const address = this.#addresses[this.#next]
    this.#next = (this.#next + 1) % this.#addresses.length
    const isOwed = this.#owedCount > 0
    if (isOwed) this.#owedCount--
    if (isOwed && this.#endedAt !== undefined) return address
    this.#endedAt = undefined
    if (++this.#reached === this.#addresses.length) {
      this.#reached = 0
      this.#rounds++
      this.#endedAt = now
    }
    return address
  }

  #has(address: string): boolean {
    const { address: own, bits } = this.#options
    return address !== own && isNear(address, own, bits)
  }

  /** When the round goes on, or the next one begins. */
  #roundAt(peerCount: number): number {
    const { length } = this.#addresses
    if (length === 0) return Number.POSITIVE_INFINITY
    if (this.#endedAt === undefined || this.#owedCount > 0) return Number.NEGATIVE_INFINITY
    if (peerCount + this.#lost.size === 0) return this.#endedAt + LONE_ROUND_MS - GAP_MS * length
    return this.#endedAt + (1 + peerCount) * Math.max(PAUSE_MIN_MS, PAUSE_MS * length)
  }
}

function numberOf(address: string): number {
  return address.split('.').reduce((sum, byte) => 256 * sum + Number(byte), 0)
}

/**
 * The addresses of a round. An odd step reaches each once, because their number is a power of two.
 */
function addressesOf({ address, bits, shuffleKey }: ScanOptions): string[] {
  const size = 2 ** (32 - bits)
  const own = numberOf(address)
  const first = own - (own % size)
  const step = (shuffleKey >>> 12) | 1
  const addresses: string[] = []
  for (let index = 0; index < size; index++) {
    const host = (shuffleKey + index * step) % size
    // A network of two addresses uses both for hosts (RFC 3021).
    const isReserved = size > 2 && (host === 0 || host === size - 1)
    if (isReserved || first + host === own) continue
    addresses.push([24, 16, 8, 0].map((shift) => ((first + host) >>> shift) & 0xff).join('.'))
  }
  return addresses
}
