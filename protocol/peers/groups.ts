// Stores the groups of this node and of its peers, and the groups' leaders. The rules emit the
// events for changes: rules/incoming-messages.ts at a JOIN or LEAVE, connection-setup.ts at a
// HELLO.
// Spec: harmony.md 4.3, 4.9 and 7.2; elections.md.

import type { Uuid } from '../base/bytes.ts'
import { channelOfGroup, publicGroups, STOPPING_GROUP } from '../channels/channels.ts'
import { Elections } from './elections.ts'
import type { PeerRecord } from './peer/peer-record.ts'

/** Limits for the groups of peers. */
export interface GroupLimits {
  readonly peerGroupsMax: number
  /** For all entered peers together. Each group counts once for each peer in it. */
  readonly peerGroupsTotalMax: number
}

/**
 * The result of a peer's JOIN. `too-many`: it is in `peerGroupsMax` groups already. refusalOf() of
 * pending-connections.ts applies the same limit to the groups of a HELLO.
 */
export type JoinOutcome = 'joined' | 'known' | 'too-many'

/** The groups of this node and of its peers. */
export class Groups {
  readonly #limits: GroupLimits
  readonly #own = new Set<string>()
  #ownStatus = 0
  readonly #leaders = new Elections()
  /** Entered peers by group. A group without peers has no entry. */
  readonly #members = new Map<string, Set<PeerRecord>>()
  #membershipCount = 0

  constructor(limits: GroupLimits) {
    this.#limits = limits
  }

  // Groups of this node.

  /** In the order in which the node joined them. */
  get own(): ReadonlySet<string> {
    return this.#own
  }

  /** The count of joins and leaves of this node, modulo 256. */
  get ownStatus(): number {
    return this.#ownStatus
  }

  /** @returns false if the node is in the group already. */
  join(group: string): boolean {
    if (this.#own.has(group)) return false
    this.#own.add(group)
    this.#ownStatus = next(this.#ownStatus)
    return true
  }

  /** @returns false if the node is not in the group. */
  leave(group: string): boolean {
    if (!this.#own.delete(group)) return false
    this.#leaders.forget(group)
    this.#ownStatus = next(this.#ownStatus)
    return true
  }

  // Groups of peers.

  /** The names of all groups that entered peers are in. */
  get names(): string[] {
    return [...this.#members.keys()]
  }

  /** The entered peers in a group; undefined if there are none. */
  members(group: string): ReadonlySet<PeerRecord> | undefined {
    return this.#members.get(group)
  }

  /** Adds a peer that enters to the groups of its HELLO. */
  enter(peer: PeerRecord): void {
    for (const group of peer.groups) if (!isLeaving(peer, group)) this.#add(peer, group)
  }

  /** Removes a peer that exits from all of its groups. */
  exit(peer: PeerRecord): void {
    for (const group of peer.groups) this.#remove(peer, group)
  }

  handleJoin(peer: PeerRecord, group: string): JoinOutcome {
    if (peer.groups.has(group)) return 'known'
    if (peer.groups.size >= this.#limits.peerGroupsMax) return 'too-many'
    peer.join(group)
    if (!isLeaving(peer, group)) this.#add(peer, group)
    // It keeps its groups until its exit, but gets no more shouts (harmony.md 6.12).
    if (group === STOPPING_GROUP)
      for (const one of publicGroups(peer.groups)) this.#remove(peer, one)
    return 'joined'
  }

  /** @returns false if the peer was not in the group. */
  handleLeave(peer: PeerRecord, group: string): boolean {
    if (isLeaving(peer, group)) return false
    if (!peer.leave(group)) return false
    this.#remove(peer, group)
    return true
  }

  /**
   * The peer in the most groups, if the total of all memberships exceeds `peerGroupsTotalMax`.
   * `newest` wins a tie.
   */
  inMostGroups(newest: PeerRecord, peers: Iterable<PeerRecord>): PeerRecord | undefined {
    if (this.#membershipCount <= this.#limits.peerGroupsTotalMax) return undefined
    let inMostGroups = newest
    for (const peer of peers) {
      if (peer.present && peer.groups.size > inMostGroups.groups.size) inMostGroups = peer
    }
    return inMostGroups
  }

  // Leaders.

  /** The leader of a group that this node is in, if one was elected. */
  leader(group: string): Uuid | undefined {
    return this.#leaders.of(group)
  }

  /**
   * Records the winner of an election.
   * @returns false if the peer is not a present member of the group, or leads it already.
   */
  elect(group: string, peer: PeerRecord | undefined): boolean {
    if (!peer?.present || !peer.groups.has(group)) return false
    return this.#leaders.elect(group, peer.uuid)
  }

  #add(peer: PeerRecord, group: string): void {
    this.#membershipCount++
    const members = this.#members.get(group)
    if (members === undefined) this.#members.set(group, new Set([peer]))
    else members.add(peer)
  }

  #remove(peer: PeerRecord, group: string): void {
    this.#leaders.handleLeave(group, peer.uuid)
    const members = this.#members.get(group)
    if (!members?.delete(peer)) return
    this.#membershipCount--
    if (members.size === 0) this.#members.delete(group)
  }
}

function next(status: number): number {
  return (status + 1) & 0xff
}

/** Whether a peer stops, and this is a group of its program. Its notice may overtake a JOIN. */
function isLeaving(peer: PeerRecord, group: string): boolean {
  return peer.groups.has(STOPPING_GROUP) && channelOfGroup(group) === undefined
}
