// Decides what a datagram at the beacon port is: a neighbour, a goodbye, our own beacon, or
// something to ignore. Neighbours repeat the same beacon, so the results are cached: comparing a
// beacon takes a fifth of the time of decoding it.
// Spec: beacon.md 2.

import type { Uuid } from '../base/bytes.ts'
import { formatEndpoint } from '../base/endpoints.ts'
import { WireError } from '../base/errors.ts'
import { type Beacon, decodeBeacon, isBeaconOf } from './beacon.ts'
import type { BeaconInterface, BeaconInterfaces, UsedInterface } from './beacon-interfaces.ts'
import type { BeaconKind } from './beacon-kinds.ts'
import {
  type BeaconStatistics,
  type BeaconTiming,
  type CountedDatagram,
  LOST_IN_A_ROW_MAX,
  TIME_MASK,
} from './beacon-statistics.ts'
import { networkOf } from './subnets.ts'

/** The node that receives the beacons. */
export interface BeaconReceiver {
  readonly uuid: Uuid
  /** The longest time between two of its own beacons. */
  readonly intervalMs: number
  readonly membership: {
    readonly isSealed: boolean
    /** Whether a node with this key, or without any, is in our network. */
    accepts(publicKey: Uint8Array | undefined): boolean
  }
}

/** The result of decoding and classifying a datagram. */
export interface Verdict extends CountedDatagram, BeaconTiming {
  readonly kind: BeaconKind
  /** The port of the sender's inbox. */
  readonly port: number
  /** Undefined if the sender does not encrypt. */
  readonly publicKey: Uint8Array | undefined
  /** Whether the sender is another node at one of our own addresses, other than loopback. */
  readonly isSharer: boolean
  /** The endpoint of the sender's inbox. Empty unless the kind is `alive`. */
  readonly endpoint: string
  /**
   * The interface on which a neighbour's beacon arrived, if that interface is unused, or is used
   * only because a neighbour was heard there.
   */
  readonly elsewhere: BeaconInterface | undefined
}

/** For this long after its last beacon, a neighbour counts as present on an interface. */
export const HEARD_MS = 30_000
const CACHED_MAX = 4_096

/** Classifies the datagrams of one node. */
export class BeaconClassifier {
  readonly #node: BeaconReceiver
  readonly #interfaces: BeaconInterfaces
  readonly #statistics: BeaconStatistics
  /** The last beacon of each neighbour, and our own, by keyOf(). */
  readonly #cache = new Map<number, Verdict>()
  #prunedAt = 0

  constructor(node: BeaconReceiver, interfaces: BeaconInterfaces, statistics: BeaconStatistics) {
    this.#node = node
    this.#interfaces = interfaces
    this.#statistics = statistics
  }

  /** Finds the cached result for the same bytes from the same address. */
  findCached(bytes: Uint8Array, address: string): Verdict | undefined {
    const verdict = this.#cache.get(keyOf(bytes, address))
    if (verdict === undefined || verdict.address !== address || verdict.uuid === null) {
      return undefined
    }
    const { uuid, port, publicKey } = verdict
    // Check the key again, because a former network key may have expired meanwhile.
    if (publicKey !== undefined && !this.#node.membership.accepts(publicKey)) return undefined
    return isBeaconOf(bytes, { uuid, port, publicKey }) ? verdict : undefined
  }

  /**
   * Classifies a datagram that findCached() does not know.
   * @param at the interface on which it arrived, if the socket tells that.
   */
  classify(bytes: Uint8Array, address: string, at: UsedInterface | undefined): Verdict {
    let beacon: Beacon
    try {
      beacon = decodeBeacon(bytes)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      return this.#classifyUnreadable(error, address)
    }

    const verdict = this.#classifyBeacon(beacon, address, at)
    if (verdict.port > 0 && (verdict.kind === 'alive' || verdict.kind === 'own')) {
      if (this.#cache.size >= CACHED_MAX) this.#cache.clear()
      this.#cache.set(keyOf(bytes, address), verdict)
    }
    return verdict
  }

  /** Whether a neighbour was lately heard on an interface that the node would use without it. */
  isHeardOnRegularInterface(uuid: Uuid, now: number): boolean {
    const since = Math.max(0, (now & TIME_MASK) - HEARD_MS)
    for (const verdict of this.#cache.values()) {
      const isRegular = verdict.elsewhere === undefined
      if (verdict.uuid === uuid && isRegular && verdict.heardAt >= since) return true
    }
    return false
  }

  /** Keeps the cache from growing with each visitor. A goodbye would not do, as it can be lost. */
  pruneCache(now: number): void {
    if (now - this.#prunedAt < HEARD_MS) return
    this.#prunedAt = now
    for (const [key, { heardAt, intervalMs }] of this.#cache) {
      const silentMs = (now - heardAt) & TIME_MASK
      if (silentMs > Math.max(HEARD_MS, LOST_IN_A_ROW_MAX * intervalMs)) this.#cache.delete(key)
    }
  }

  clearCache(): void {
    this.#cache.clear()
  }

  #classifyUnreadable({ code, message: reason }: WireError, address: string): Verdict {
    const kind = code === 'not-a-beacon' ? 'noise' : 'otherVersion'
    return {
      kind,
      uuid: null,
      reason,
      port: 0,
      publicKey: undefined,
      address,
      isSharer: false,
      endpoint: '',
      elsewhere: undefined,
      counter: this.#statistics.counterOf(address, kind),
      heardAt: -1,
      intervalMs: this.#node.intervalMs,
    }
  }

  #classifyBeacon(beacon: Beacon, address: string, at: UsedInterface | undefined): Verdict {
    const interfaces = this.#interfaces
    const { membership, intervalMs } = this.#node
    const { uuid, port } = beacon
    // Copy the key, so that it does not keep the larger buffer of the datagram alive.
    const publicKey = beacon.version === 3 ? beacon.publicKey.slice() : undefined
    const isMember = membership.accepts(publicKey)
    const hasOurUuid = uuid === this.#node.uuid

    // `used` is always set for IPv6, because each IPv6 listener receives from one link only.
    const used = at ?? interfaces.usedFor(address)
    const unused = used === undefined ? interfaces.unusedFor(address) : undefined
    const isNeighbour = isMember && port > 0 && !hasOurUuid
    const isElsewhere = isNeighbour && (used === undefined || used.heard === true)

    const as = (kind: BeaconKind, reason: string | null = null): Verdict => ({
      kind,
      uuid,
      reason,
      port,
      publicKey,
      address,
      isSharer: used?.address === address && !used.loopback && !hasOurUuid,
      endpoint: kind === 'alive' ? formatEndpoint(address, port) : '',
      elsewhere: isElsewhere ? (used ?? unused) : undefined,
      counter: this.#statistics.counterOf(address, kind),
      heardAt: -1,
      intervalMs,
    })

    if (hasOurUuid) {
      const ours = [...interfaces.used, ...interfaces.unused].map((own) => own.address)
      if (ours.includes(address)) return as('own')
      return as('impostor', `it has our uuid, but our address is ${ours.join(', ')}`)
    }

    if (unused !== undefined) return as('elsewhere', `we do not use ${unused.name}`)
    if (used === undefined) {
      const ours = interfaces.used.map(networkOf).join(', ')
      return as('foreign', `it is on another network: ours is ${ours}`)
    }

    if (isMember) return as(port === 0 ? 'goodbye' : 'alive')
    if (publicKey === undefined) return as('open', 'it does not encrypt, and this node does')
    if (membership.isSealed) return as('secure', 'it is in another sealed network')
    return as('secure', 'it encrypts, and this node does not')
  }
}

/**
 * The cache key of a beacon: some bytes of its uuid, and a hash of the address, because a node can
 * send from several addresses. It has 30 bits, because V8 stores such small integers without an
 * allocation.
 */
function keyOf(bytes: Uint8Array, address: string): number {
  let key = 0
  for (let index = 4; index < 8; index++) key = ((key << 8) | (bytes[index] ?? 0)) & 0x3fffffff
  let hash = 0
  for (let index = 0; index < address.length; index++) {
    hash = (31 * hash + address.charCodeAt(index)) & 0x3fffffff
  }
  return key ^ hash
}
