// Knows the possible endpoints of each peer and the peer that is dialled at each endpoint, and chooses which peers give way to new ones. Anybody can
// invent a node, so nodes that never entered are the first to go.
// Spec: harmony.md 2.6, 2.10, 5.15 and 7.1.

import { parseEndpoint } from '../base/endpoints.ts'
import { FairSlots } from '../base/fair-slots.ts'
import type { PeerRecord, Source } from './peer-record.ts'

/** The limit for other endpoints of a peer: enough for a node on four networks with IPv4 and IPv6. */
const OTHER_ENDPOINTS_MAX = 7
/** If beacons come only from other endpoints for this long, the peer has probably left its endpoint. */
export const ELSEWHERE_MS = 2_500

/** Which peer has which endpoint, and which peers were only reported. */
export class AddressBook {
  /** Peers that never said HELLO, the oldest first. */
  readonly #strangers = new FairSlots<PeerRecord>(Number.POSITIVE_INFINITY)
  /** Peers that never entered and cannot be reached, the oldest first. */
  readonly #unreached = new Set<PeerRecord>()

  /** A peer was reported at an endpoint, which is tried next. @returns whether the endpoint is new. */
  handleReport(peer: PeerRecord, endpoint: string): boolean {
    const others = peer.otherEndpoints
    if (endpoint === peer.endpoint || endpoint === others?.[0]) return false
    if (others === undefined) {
      peer.otherEndpoints = [endpoint]
      return true
    }
    const place = others.indexOf(endpoint)
    if (place > 0) others.splice(place, 1)
    others.unshift(endpoint)
    if (others.length > OTHER_ENDPOINTS_MAX) others.pop()
    return place < 0
  }

  /** Switches to the endpoint that was reported last. The present one becomes the last choice. */
  turnPage(peer: PeerRecord): void {
    const next = peer.otherEndpoints?.shift()
    if (next === undefined) return
    peer.otherEndpoints?.push(peer.endpoint)
    peer.endpoint = next
    peer.changed()
  }

  /**
   * We have no connection to the peer's endpoint. Switches to an endpoint on the host that the peer is connected from (harmony.md
   * 5.15). Without one, switches to the endpoint that was reported last, unless beacons still come from the present one.
   */
  follow(peer: PeerRecord, now: number): void {
    const home = homeOf(peer)
    if (home === peer.endpoint) return
    if (home !== undefined) {
      this.handleReport(peer, home)
      this.turnPage(peer)
      return
    }
    if (now - peer.hereAt < ELSEWHERE_MS) return
    peer.hereAt = now
    this.turnPage(peer)
  }

  handleDiscovered(peer: PeerRecord): void {
    if (isHearsay(peer.source)) this.#strangers.take(peer, peer.reportedBy)
  }

  handleHello(peer: PeerRecord): void {
    this.#strangers.free(peer)
  }

  handleEntered(peer: PeerRecord): void {
    this.#unreached.delete(peer)
  }

  handleUnreachable(peer: PeerRecord): void {
    const isWanted = peer.source === 'manual' || peer.source === 'seed'
    if (!peer.met && !isWanted) this.#unreached.add(peer)
  }

  forget(peer: PeerRecord): void {
    this.#strangers.free(peer)
    this.#unreached.delete(peer)
  }

  clear(): void {
    this.#strangers.clear()
    this.#unreached.clear()
  }

  /**
   * The peer that has to give way to a new one, if there is one.
   * @param isDoubted whether most nodes that the source of the new one reports are not there. Only then does hearsay replace
   * hearsay: otherwise the oldest stranger is about to be dialled.
   */
  leastProven(newcomer: {
    readonly source: Source
    readonly reporter: string
    readonly isDoubted: boolean
  }): PeerRecord | undefined {
    const { source, reporter, isDoubted } = newcomer
    const rival = this.#strangers.rival(reporter)
    const [unreached] = this.#unreached
    if (rival !== undefined || unreached !== undefined) return rival ?? unreached
    if (!isHearsay(source)) return this.#strangers.oldest()
    if (!isDoubted) return undefined
    return this.#strangers.oldest((stranger) => stranger.source === source)
  }
}

/** The first endpoint of a peer on the host that its connection comes from. */
function homeOf(peer: PeerRecord): string | undefined {
  if (peer.inbound === undefined) return undefined
  const endpoints = [peer.endpoint, ...(peer.otherEndpoints ?? [])]
  return endpoints.find((endpoint) => parseEndpoint(endpoint)?.host === peer.reportedBy)
}

/** Whether anybody can report any number of nodes by this source. */
function isHearsay(source: Source): boolean {
  return source === 'beacon' || source === 'gossip' || source === 'mdns'
}
