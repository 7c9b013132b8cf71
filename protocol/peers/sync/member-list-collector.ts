// Witnesses are the peers that one Sync asks for their member lists. This file chooses them and
// merges their lists.
// Spec: members.md 3.

import { isAddress, isLoopback, isNear } from '../../base/addresses.ts'
import type { Uuid } from '../../base/bytes.ts'
import type { OwnEndpoint } from '../../base/endpoints.ts'
import { hostOf } from '../dialling/discovery-progress.ts'
import { type Guest, isLocated, type Member, type MemberList, STANDINGS } from '../members.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { addPeer } from '../rules/dial-rules.ts'
import { askMembers, isSecondHand } from '../rules/member-list-responder.ts'
import { forget } from '../rules/peer-cleanup.ts'

/** A node on a list. */
export interface ListedMember extends Member {
  /**
   * False if this node has no way to meet it, and so reports it as missing without waiting for it.
   */
  readonly isAwaited: boolean
}

/** A peer that was asked. */
interface Witness {
  askedAt: number
  /** Whether it has not answered the last question. */
  isAsked: boolean
  list: MemberList | undefined
}

/**
 * Witnesses per network. They are on different machines, because one witness or one machine may
 * have a partial view, or hang.
 */
const WITNESS_COUNT = 2
/**
 * Nodes that have just started cannot serve as witnesses, so more peers are
 * tried.
 */
const ASKED_MAX = 8
const ASKED_PER_MACHINE_MAX = 3
/** While a listed node is missing, the witnesses are asked again, because it may have left. */
const ASK_AGAIN_MS = 1_000
/**
 * The most nodes that one Sync dials because of member lists. Most nodes are discovered anyway, or
 * dial this node first.
 */
const DIALS_MAX = 128

/** The witnesses of one Sync: the peers that it asks for their member lists. */
export class MemberListCollector {
  readonly #state: PeerMachineState
  readonly #group: string
  readonly #asked = new Map<PeerRecord, Witness>()
  /** The union of the lists, without the nodes of other networks. */
  #listed = new Map<Uuid, ListedMember>()
  /**
   * Whether a list names a node that our own gossip may never report. The lists then cannot count
   * as complete.
   */
  #hasUnexplained = false
  readonly #guests = new Map<Uuid, Guest>()
  readonly #dialled = new Set<Uuid>()
  /** Nodes that said goodbye during this wait. A list may be older than that. */
  readonly #left = new Set<Uuid>()

  constructor(state: PeerMachineState, group: string) {
    this.#state = state
    this.#group = group
  }

  get listed(): ReadonlyMap<Uuid, ListedMember> {
    return this.#listed
  }

  /** Whether the peers' lists include every node that our own discovery could find. */
  get vouch(): boolean {
    const { discoveryProgress, presentCount, ownEndpoints } = this.#state
    const searched = [...this.#asked].flatMap(([peer, { list }]) =>
      list?.hasSearched ? { ...list, network: this.#networkOf(peer.endpoint) } : [],
    )
    const isUsed = (way: string, network?: OwnEndpoint): boolean =>
      searched.some(
        (list) => list.ways.includes(way) && (network === undefined || list.network === network),
      )
    // Beacons stay in their network, so each network needs a witness of its own.
    const networks = ownEndpoints.filter(({ endpoint }) => !isLoopback(hostOf(endpoint)))
    const isCovered = (way: string): boolean =>
      isUsed(way) &&
      (way === 'gossip' || networks.every((own) => isUsed(way, this.#networkOf(own.endpoint))))
    const areSettled = searched.every(({ isSettled }) => isSettled)
    return (
      presentCount > 0 &&
      areSettled &&
      !this.#hasUnexplained &&
      discoveryProgress.ways.every(isCovered)
    )
  }

  /** Whether a witness that has searched has sent its list. */
  get haveAnswered(): boolean {
    return [...this.#asked.values()].some(({ list }) => list?.hasSearched)
  }

  /** The last round trip to the slowest witness. */
  get roundTripMs(): number {
    return Math.max(0, ...[...this.#asked.keys()].map(({ liveness }) => liveness.roundTripMs ?? 0))
  }

  get guests(): ReadonlyMap<Uuid, Guest> {
    return this.#guests
  }

  /** Whether this peer was asked for its list. If so, the Sync waits for its barrier. */
  has(peer: PeerRecord): boolean {
    return this.#asked.has(peer)
  }

  /**
   * Asks a peer if more witnesses are needed. A peer whose queue has no room passes its barrier
   * without sending a list.
   * @param hasPassed whether another peer has passed its barrier.
   * @returns whether the peer was asked.
   */
  consider(peer: PeerRecord, hasPassed: (peer: PeerRecord) => boolean): boolean {
    const isFit =
      peer.resumable && peer.state === 'entered' && peer.mailbox.hasRoomForList && !this.has(peer)
    const canFind = this.#state.discoveryProgress.ways.length > 0 || peer.source === 'seed'
    if (!isFit || !canFind || this.#asked.size >= ASKED_MAX) return false
    const mayStillHelp = (other: PeerRecord): boolean =>
      other.state === 'entered' && (this.#asked.get(other)?.list?.hasSearched ?? !hasPassed(other))
    const asked = [...this.#asked.keys()]
    const network = this.#networkOf(peer.endpoint)
    const near = asked.filter(({ endpoint }) => this.#networkOf(endpoint) === network)
    if (near.filter(mayStillHelp).length >= WITNESS_COUNT) return false
    const beside = asked.filter(({ endpoint }) => hostOf(endpoint) === hostOf(peer.endpoint))
    if (beside.length >= ASKED_PER_MACHINE_MAX || beside.some(mayStillHelp)) return false
    this.#asked.set(peer, { askedAt: this.#state.now, isAsked: true, list: undefined })
    askMembers(this.#state, peer, this.#group)
    return true
  }

  askAgain(): void {
    const { now } = this.#state
    for (const [peer, witness] of this.#asked) {
      if (witness.isAsked || !peer.present || now - witness.askedAt < ASK_AGAIN_MS) continue
      witness.askedAt = now
      witness.isAsked = true
      askMembers(this.#state, peer, this.#group)
    }
  }

  /**
   * Accepts a list only if we asked for it, and only from a seed or a peer that shares a discovery
   * mechanism with this node.
   */
  handleList(peer: PeerRecord, list: MemberList): void {
    const witness = this.#asked.get(peer)
    if (!witness?.isAsked || list.group !== this.#group) return
    const sharesWay = list.ways.some((way) => this.#state.discoveryProgress.ways.includes(way))
    if (!sharesWay && peer.source !== 'seed') return
    witness.isAsked = false
    witness.list = list
    this.#merge()
  }

  handleGoodbye(uuid: Uuid): void {
    this.#left.add(uuid)
    this.#listed.delete(uuid)
  }

  #merge(): void {
    const { options, peers } = this.#state
    const before = this.#listed
    const listed = new Map<Uuid, ListedMember>()
    this.#listed = listed
    this.#hasUnexplained = false
    this.#guests.clear()

    for (const [witness, { list }] of this.#asked) {
      if (list === undefined || !witness.present) continue
      for (const guest of list.guests ?? []) this.#guests.set(guest.uuid, guest)
      for (const member of list.members) {
        const { uuid } = member
        if (uuid === options.uuid || this.#left.has(uuid)) continue
        const isNews = rankOf(member) > rankOf(listed.get(uuid))
        const fitsLimit = listed.has(uuid) || listed.size < options.limits.peersMax
        if (!isNews || !fitsLimit) continue
        const isAwaited = this.#expects(member, witness, list)
        if (isAwaited || this.#isBeyondSeed(member, witness))
          listed.set(uuid, { ...member, isAwaited })
      }
    }

    for (const uuid of before.keys()) {
      const peer = listed.has(uuid) ? undefined : peers.get(uuid)
      const isObsolete = peer?.source === 'list' && isSecondHand(peer) && !peer.isUp
      if (isObsolete) forget(this.#state, peer, 'it is no longer listed')
    }
  }

  /**
   * Whether our own discovery could find a listed node. Also dials the node if it is on one of our
   * networks.
   */
  #expects(member: Member, witness: PeerRecord, { ways }: MemberList): boolean {
    const { peers, discoveryProgress } = this.#state
    if (!isLocated(member.standing) || peers.has(member.uuid)) return true
    const shared = ways.filter((way) => discoveryProgress.ways.includes(way))
    if (shared.some((way) => way !== 'gossip') && this.#isNeighbour(member.endpoint, witness)) {
      this.#dial(member)
      return true
    }
    if (!shared.includes('gossip')) return false
    // A witness that also uses another discovery mechanism may know nodes that no hub knows.
    if (ways.length > 1) this.#hasUnexplained = true
    return ways.length === 1 && member.standing !== 'entering'
  }

  /**
   * Whether a listed node is part of the network that we joined through a seed. Not every peer of a
   * seed is: it may be only a client of the seed, or be in another network behind a gateway.
   */
  #isBeyondSeed({ standing, endpoint, isAnnounced }: Member, witness: PeerRecord): boolean {
    if (standing === 'entering') return false
    if (this.#state.discoveryProgress.isSeed(endpoint)) return true
    return isAnnounced && witness.source === 'seed' && !this.#isNeighbour(witness.endpoint, witness)
  }

  #isNeighbour(endpoint: string, witness: PeerRecord): boolean {
    const host = hostOf(endpoint)
    if (!isAddress(host) || (isLoopback(host) && !isLoopback(hostOf(witness.endpoint))))
      return false
    return this.#networkOf(endpoint) !== undefined
  }

  /**
   * The first endpoint of this node that is on the same network as `endpoint`. Undefined if
   * `endpoint` is behind a router.
   */
  #networkOf(endpoint: string): OwnEndpoint | undefined {
    const host = hostOf(endpoint)
    return this.#state.ownEndpoints.find((own) => isNear(host, hostOf(own.endpoint), own.bits))
  }

  #dial({ uuid, endpoint }: Member): void {
    if (this.#dialled.has(uuid) || this.#dialled.size >= DIALS_MAX) return
    this.#dialled.add(uuid)
    addPeer(this.#state, { uuid, endpoint, source: 'list' })
  }
}

function rankOf(member: Member | undefined): number {
  return member === undefined ? -1 : STANDINGS.indexOf(member.standing)
}
