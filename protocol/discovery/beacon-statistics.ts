// Counts the datagrams at the beacon port, and estimates how many beacons get lost. Diagnostics use
// both to explain why a node finds no peers.

import type { Uuid } from '../base/bytes.ts'
import type { BeaconInterfaces } from './beacon-interfaces.ts'
import type { BeaconCounts, BeaconKind, HeardBeacon } from './beacon-kinds.ts'

/** The datagrams of one kind from one network, either from this machine or from others. */
export interface BeaconCounter {
  readonly kind: BeaconKind
  readonly isLocal: boolean
  count: number
  last: CountedDatagram | undefined
  /** The UDP port from which the last datagram came. */
  lastPort: number
  lastAt: number
}

/** A classified datagram, with the counter that it belongs to. */
export interface CountedDatagram {
  /** The address of the sender. */
  readonly address: string
  /** Null if the datagram cannot be decoded. */
  readonly uuid: Uuid | null
  /** Why the node ignores it, or null. */
  readonly reason: string | null
  readonly counter: BeaconCounter
}

/** When the beacons of one neighbour arrive. */
export interface BeaconTiming {
  /** When the last one arrived, masked with TIME_MASK, or -1. */
  heardAt: number
  /** The estimated interval of the neighbour. */
  intervalMs: number
}

/** How many datagrams of each kind have arrived, and the last of each. */
interface KindSummary {
  readonly heard: typeof NOTHING_HEARD & BeaconCounts
  readonly last: Readonly<Partial<Record<BeaconKind, HeardBeacon>>>
}

/** The part of `BeaconDiagnostics` that is about received datagrams. */
export interface ReceivedBeacons extends KindSummary {
  readonly expected: number
  readonly arrived: number
  readonly remote: KindSummary
  readonly networks: Readonly<Record<string, BeaconCounts>>
}

/**
 * Cuts a time to 31 bits of whole milliseconds, or 24 days, because V8 stores small integers
 * without an allocation.
 */
export const TIME_MASK = 0x7fffffff
/** If more beacons than this are missing in a row, their sender was away, and none was lost. */
export const LOST_IN_A_ROW_MAX = 10
/** Datagrams from further networks are counted together. */
const NETWORKS_MAX = 32

const NOTHING_HEARD = {
  alive: 0,
  goodbye: 0,
  own: 0,
  impostor: 0,
  secure: 0,
  foreign: 0,
  otherVersion: 0,
  noise: 0,
}

/** The counters of one node. */
export class BeaconStatistics {
  readonly #interfaces: BeaconInterfaces
  readonly #countersByNetwork = new Map<string, BeaconCounter[]>()
  #expectedCount = 0
  #arrivedCount = 0

  constructor(interfaces: BeaconInterfaces) {
    this.#interfaces = interfaces
  }

  /** Lists a network in diagnostics(), even if nothing arrives from it. */
  addNetwork(network: string): BeaconCounter[] {
    const counters = this.#countersByNetwork.get(network) ?? []
    this.#countersByNetwork.set(network, counters)
    return counters
  }

  /** Finds or creates a counter. That is slow, so the caller keeps it for repeated beacons. */
  counterOf(address: string, kind: BeaconKind): BeaconCounter {
    const network = this.#interfaces.networkOf(address)
    const known = this.#countersByNetwork
    const hasRoom = known.has(network) || known.size < NETWORKS_MAX
    const counters = this.addNetwork(hasRoom ? network : 'other')

    const isLocal = this.#interfaces.isLocal(address)
    let counter = counters.find((one) => one.kind === kind && one.isLocal === isLocal)
    if (counter === undefined) {
      counter = { kind, isLocal, count: 0, last: undefined, lastPort: 0, lastAt: 0 }
      counters.push(counter)
    }
    return counter
  }

  /** Counts a datagram from this UDP port. This runs for each beacon, so it has to be cheap. */
  count(datagram: CountedDatagram, port: number, now: number): void {
    const { counter } = datagram
    counter.count++
    counter.last = datagram
    counter.lastPort = port
    counter.lastAt = now
  }

  /**
   * Counts how many beacons of a neighbour should have arrived since its last one. Beacons do not
   * contain their interval, so it is estimated. The estimate starts with our own interval, and
   * approaches a low percentile of the gaps between beacons. A single lost beacon hardly changes
   * it. If delayed beacons arrive together, they count as those that were missing before.
   */
  estimateLoss(timing: BeaconTiming, now: number): void {
    const { heardAt, intervalMs } = timing
    timing.heardAt = now & TIME_MASK
    const gapMs = timing.heardAt - heardAt
    if (heardAt < 0 || gapMs < 0) return

    if (gapMs >= intervalMs) {
      timing.intervalMs = intervalMs + 1 + (intervalMs >> 8)
    } else {
      const isBurst = gapMs < intervalMs >> 2
      timing.intervalMs = Math.max(1, intervalMs - 1 - (isBurst ? 0 : intervalMs >> 5))
    }

    if (gapMs > LOST_IN_A_ROW_MAX * intervalMs) return
    this.#expectedCount += Math.round(gapMs / intervalMs)
    this.#arrivedCount++
  }

  diagnostics(now: number): ReceivedBeacons {
    const networks: Record<string, BeaconCounts> = {}
    for (const [name, counters] of this.#countersByNetwork) networks[name] = countsOf(counters)
    const all = [...this.#countersByNetwork.values()].flat()
    const remote = all.filter(({ isLocal }) => !isLocal)

    return {
      expected: this.#expectedCount,
      arrived: this.#arrivedCount,
      ...this.#summarize(all, now),
      remote: this.#summarize(remote, now),
      networks,
    }
  }

  #summarize(counters: readonly BeaconCounter[], now: number): KindSummary {
    const newest: Partial<Record<BeaconKind, HeardBeacon>> = {}
    const oldestFirst = counters.toSorted((one, other) => one.lastAt - other.lastAt)
    for (const { kind, last, lastPort: port, lastAt } of oldestFirst) {
      if (last === undefined) continue
      const { address, uuid, reason } = last
      const unused = kind === 'elsewhere' ? this.#interfaces.unusedFor(address) : undefined
      const where = unused === undefined ? {} : { interface: unused.name }
      newest[kind] = { address, port, uuid, reason, msAgo: Math.round(now - lastAt), ...where }
    }
    return { heard: { ...NOTHING_HEARD, ...countsOf(counters) }, last: newest }
  }
}

function countsOf(counters: readonly BeaconCounter[]): BeaconCounts {
  const counts: Partial<Record<BeaconKind, number>> = {}
  for (const { kind, count } of counters) counts[kind] = (counts[kind] ?? 0) + count
  return counts
}
