// Decides whether to dial a node whose records arrive from an address other than its own, as behind
// a router that repeats multicast DNS. Anybody can send such records, so one packet must not make
// all nodes dial the address in it.
// Spec: mdns.md 9.

import { isIpv4, isNear } from '../base/addresses.ts'
import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'

/** What a node knows of its surroundings, apart from multicast DNS. */
export interface MdnsSurroundings {
  /** The length of the prefix of the interface. */
  readonly bits: number
  /** The address of a peer. Undefined unless it has entered. */
  addressOf(uuid: Uuid): string | undefined
}

/** A node, and the address from which its records come. */
export interface Repeated {
  readonly uuid: Uuid
  readonly address: string
  readonly repeater: string
}

/**
 * Why a node behind a repeater is not dialled. `own-subnet`: it is on our subnet, so it could
 * announce itself directly. `not-private`: its address may be anywhere on the internet. `unproven`:
 * it is another node's job to dial it first.
 */
export type MdnsObstacle = 'own-subnet' | 'not-private' | 'unproven'

/** The networks for private use (RFC 1918 and RFC 6598). */
const PRIVATE: readonly (readonly [string, number])[] = [
  ['10.0.0.0', 8],
  ['100.64.0.0', 10],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
]
/** Sites with public addresses, such as universities, have their subnets within this prefix. */
const SITE_BITS = 16
/**
 * After its first peer behind a repeater has entered, a node may dial the other nodes behind that
 * repeater for this long.
 */
const JOIN_MS = 30_000
const MET_MAX = 1_024

/** The repeaters of one link. */
export class MdnsRepeaters {
  readonly #address: string
  readonly #surroundings: MdnsSurroundings
  /** Nodes that have entered at the address that a repeater reported. */
  readonly #met = new RecentMap<Uuid, Repeated>(MET_MAX)
  /** For each repeater with present peers behind it: since when there have been such peers. */
  #peersSince = new Map<string, number>()

  /** @param address the address of this node on the link. */
  constructor(address: string, surroundings: MdnsSurroundings) {
    this.#address = address
    this.#surroundings = surroundings
  }

  /** Notes which of these nodes have entered. */
  review(nodes: readonly Repeated[], now: number): void {
    const isPeer = ({ uuid, address }: Repeated) => this.#surroundings.addressOf(uuid) === address
    for (const node of nodes) if (isPeer(node)) this.#met.set(node.uuid, node)
    const before = this.#peersSince
    this.#peersSince = new Map()
    for (const node of this.#met.values()) {
      if (isPeer(node)) this.#peersSince.set(node.repeater, before.get(node.repeater) ?? now)
    }
  }

  /**
   * Why a node must not be dialled now. Undefined if it may be.
   * @param isKeeper whether this node keeps the pulse.
   */
  obstacleTo(
    { uuid, address, repeater }: Repeated,
    { isKeeper, now }: { readonly isKeeper: boolean; readonly now: number },
  ): MdnsObstacle | undefined {
    if (isNear(address, this.#address, this.#surroundings.bits)) return 'own-subnet'
    if (!this.#isPrivate(address)) return 'not-private'
    const isJoining = now - (this.#peersSince.get(repeater) ?? Number.NEGATIVE_INFINITY) < JOIN_MS
    const isKnown = this.#met.get(uuid)?.address === address
    return isKeeper || isJoining || isKnown ? undefined : 'unproven'
  }

  #isPrivate(address: string): boolean {
    const networks = [...PRIVATE, [this.#address, SITE_BITS] as const]
    return isIpv4(address) && networks.some(([network, bits]) => isNear(address, network, bits))
  }
}
