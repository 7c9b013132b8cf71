// Decides which address of a subnet gets a beacon next, and when.
// Spec: scan.md.

import { isIpv4, isNear } from '../base/addresses.ts'

/** The shortest prefix of a subnet that is scanned. */
export const SCAN_BITS_MIN = 22
/** The UDP ports from which scans come (scan.md 3.1). */
export const SCAN_PORTS = { from: 25_670, to: 25_797 } as const

const GAP_MS = 50
/** The delay after a datagram of another scan, for each address of the subnet. */
const YIELD_MS = 10
const YIELD_MAX_MS = 30_000
/** The pause between two rounds, for each address of the subnet. */
const PAUSE_MS = 100
const PAUSE_MIN_MS = 10_000
const RETRY_MIN_MS = 2_000
const RETRY_MAX_MS = 256_000

/** Whether the subnet of an address is small enough for a scan (scan.md 2.2). @param bits the length of its prefix. */
export function isScannable(address: string, bits: number): boolean {
  return isIpv4(address) && bits >= SCAN_BITS_MIN
}

/**
 * Whether a beacon from this UDP port is part of a scan. Answers, and the broadcasts of C Zyre, come from the beacon port, which may
 * be one of those for scans.
 */
export function isScanPort(port: number, beaconPort: number): boolean {
  return port >= SCAN_PORTS.from && port <= SCAN_PORTS.to && port !== beaconPort
}

/** The subnet of a scan. */
export interface ScanOptions {
  /** The IPv4 address of this node. */
  readonly address: string
  /** The length of the prefix, from SCAN_BITS_MIN. */
  readonly bits: number
  /** A random integer of 24 bits, which chooses the order. */
  readonly seed: number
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
  /** The addresses of peers that have exited. */
  readonly #retries = new Map<string, { readonly at: number; readonly waitMs: number }>()
  #reached = 0
  #rounds = 0
  /** When the last round ended. Undefined during a round. */
  #endedAt: number | undefined
  /** No datagram leaves before this time. */
  #freeAt: number

  constructor(options: ScanOptions, now: number) {
    this.#options = options
    this.#addresses = addressesOf(options)
    this.#freeAt = now
  }

  get progress(): ScanProgress {
    return { addresses: this.#addresses.length, reached: this.#reached, rounds: this.#rounds }
  }

  /** When the next datagram is due. Infinity: never. @param peerCount how many peers the node has. */
  pollTimeout(peerCount: number): number {
    let dueAt = this.#roundAt(peerCount)
    for (const { at } of this.#retries.values()) dueAt = Math.min(dueAt, at)
    return Math.max(dueAt, this.#freeAt)
  }

  /** The address that gets a beacon now, if any. */
  take(now: number, peerCount: number): string | undefined {
    if (now < this.pollTimeout(peerCount)) return undefined
    this.#freeAt = now + GAP_MS
    for (const [address, { at, waitMs }] of this.#retries) {
      if (at > now) continue
      // To the end of the map, so that all addresses get their turn.
      this.#retries.delete(address)
      if (waitMs < RETRY_MAX_MS) this.#retry(address, 2 * waitMs, now)
      return address
    }
    const address = this.#addresses[this.#reached++]
    this.#endedAt = undefined
    if (this.#reached === this.#addresses.length) {
      this.#reached = 0
      this.#rounds++
      this.#endedAt = now
    }
    return address
  }

  /** Begins a new round, because datagrams of the last one may have been lost. */
  restart(): void {
    this.#reached = 0
    this.#endedAt = undefined
  }

  /** A datagram of a scan arrived from this address. */
  handleOtherScan(address: string, now: number): void {
    if (!this.#has(address)) return
    const freeAt = Math.max(this.#freeAt, now) + YIELD_MS * this.#addresses.length
    this.#freeAt = Math.min(freeAt, now + YIELD_MAX_MS)
  }

  /** A peer at this address has entered. */
  handleEnter(address: string): void {
    this.#retries.delete(address)
  }

  /** A peer at this address has exited. */
  handleExit(address: string, now: number): void {
    if (this.#has(address)) this.#retry(address, RETRY_MIN_MS, now)
  }

  #retry(address: string, waitMs: number, now: number): void {
    this.#retries.set(address, { at: now + waitMs, waitMs })
  }

  #has(address: string): boolean {
    const { address: own, bits } = this.#options
    return address !== own && isNear(address, own, bits)
  }

  /** When the round goes on, or the next one begins. */
  #roundAt(peerCount: number): number {
    const { length } = this.#addresses
    if (length === 0) return Number.POSITIVE_INFINITY
    if (this.#endedAt === undefined) return Number.NEGATIVE_INFINITY
    return this.#endedAt + (1 + peerCount) * Math.max(PAUSE_MIN_MS, PAUSE_MS * length)
  }
}

/** The addresses of a round. An odd step reaches each once, because their number is a power of two. */
function addressesOf({ address, bits, seed }: ScanOptions): string[] {
  const size = 2 ** (32 - bits)
  const own = address.split('.').reduce((sum, byte) => 256 * sum + Number(byte), 0)
  const first = own - (own % size)
  const step = (seed >>> 12) | 1
  const addresses: string[] = []
  for (let index = 0; index < size; index++) {
    const host = (seed + index * step) % size
    // A network of two addresses uses both for hosts (RFC 3021).
    const isReserved = size > 2 && (host === 0 || host === size - 1)
    if (isReserved || first + host === own) continue
    addresses.push([24, 16, 8, 0].map((shift) => ((first + host) >>> shift) & 0xff).join('.'))
  }
  return addresses
}
