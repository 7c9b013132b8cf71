// Answers requests for this node's member list, and passes the lists of peers to the running Syncs.
// Spec: members.md 1 and 2.

import { isLoopback } from '../../base/addresses.ts'
import { publicEndpoint } from '../../base/endpoints.ts'
import { WireError } from '../../base/errors.ts'
import { channelOfGroup, idleGroupOf, MEMBERS_GROUP } from '../../channels/channels.ts'
import { type Frames, VISITOR_HEADER } from '../../zre/zre.ts'
import { hostOf, LISTEN_MS } from '../dialling/discovery-progress.ts'
import {
  decodeMembers,
  encodeMembers,
  type Guest,
  LIST_BYTES_MAX,
  type Member,
  type MemberList,
  type MemberQuestion,
  type Standing,
} from '../members.ts'
import type { PeerRecord, Source } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { post } from '../sending/outgoing-messages.ts'

/** Upper bound for the bytes of a SHOUT other than its content. */
const HEADER_BYTES_MAX = 64
/** The discovery sources that mean that a node announces itself publicly. */
const ANNOUNCING: readonly Source[] = ['beacon', 'gossip', 'mdns']

/** Asks a Lyre node for its list. */
export function askMembers(state: PeerMachineState, peer: PeerRecord, group: string): void {
  const { messageBytesMax = Number.POSITIVE_INFINITY } = state.options.limits
  const bytesMax = Math.max(0, Math.min(LIST_BYTES_MAX, messageBytesMax - HEADER_BYTES_MAX))
  send(state, peer, encodeMembers({ type: 'question', group, bytesMax }))
}

/** A question or a list has arrived. */
export function handleMembers(state: PeerMachineState, peer: PeerRecord, content: Frames): void {
  let message: MemberQuestion | MemberList
  try {
    message = decodeMembers(content)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    state.count('members-refused')
    return
  }
  if (message.type === 'question') answer(state, peer, message)
  else for (const sync of state.syncs) sync.handleList(peer, message)
}

/**
 * What this node knows of another one.
 * @param group empty: all peers are members.
 */
export function standingOf(peer: PeerRecord, group: string): Standing {
  if (!peer.present)
    return peer.unreachable === undefined && !peer.hasEverEntered ? 'entering' : 'unreachable'
  if (!answersIn(peer, group)) return 'outside'
  return peer.state === 'entered' ? 'member' : 'evasive'
}

/**
 * Whether a peer is an active member of a group, and has not joined only to send requests or to
 * observe (members.md 2.6).
 */
export function answersIn({ groups, isObserver }: PeerRecord, group: string): boolean {
  if (group === '') return true
  const isLooking = isObserver && channelOfGroup(group) === undefined
  return groups.has(group) && !groups.has(idleGroupOf(group)) && !isLooking
}

/** Whether a node is known only second-hand, from a hub or a witness, and so may be long gone. */
export function isSecondHand({ source, hasEverSentHello }: PeerRecord): boolean {
  return !hasEverSentHello && (source === 'gossip' || source === 'list')
}

/** Whether this node has discovered a node first-hand, and that node has not entered yet. */
export function isEntering(peer: PeerRecord): boolean {
  return !peer.isSeed && !isSecondHand(peer) && standingOf(peer, '') === 'entering'
}

function isOnOwnMachine({ ownEndpoints }: PeerMachineState, { endpoint }: PeerRecord): boolean {
  const host = hostOf(endpoint)
  return isLoopback(host) || ownEndpoints.some((own) => hostOf(own.endpoint) === host)
}

function answer(
  state: PeerMachineState,
  asker: PeerRecord,
  { group, bytesMax }: MemberQuestion,
): void {
  const list = asker.mailbox.hasRoomForList
    ? encodeMembers(listFor(state, asker, group))
    : undefined
  if (list !== undefined && list.length <= Math.min(bytesMax, LIST_BYTES_MAX)) {
    send(state, asker, list)
  } else {
    state.count('members-unanswered')
  }
}

function listFor(state: PeerMachineState, asker: PeerRecord, group: string): MemberList {
  const { discoveryProgress, now } = state
  const others = [...state.peers.values()].filter((peer) => peer !== asker && !peer.isSeed)
  const present = [asker, ...others.filter((peer) => peer.present), ...state.ownEndpoints]
  const endpoints = present.map(({ endpoint }) => endpoint)
  // Machines often start together, so more nodes may follow one that has just entered.
  const mayHaveFollowers = ({ sinceAt, hasSearched }: PeerRecord): boolean =>
    now - sinceAt < LISTEN_MS && !hasSearched && !discoveryProgress.wasFoundAtStart(sinceAt)
  const isChanging = (peer: PeerRecord): boolean =>
    peer.present
      ? peer.state !== 'entered' || mayHaveFollowers(peer)
      : peer.source !== 'list' && listedStandingOf(state, peer, '') === 'entering'

  // Nodes on one machine share the same blind spots, so the asker needs a witness on another
  // machine.
  const sharesBlindSpots =
    isOnOwnMachine(state, asker) &&
    others.some((peer) => peer.present && !isOnOwnMachine(state, peer))
  // Listing a node that is known only second-hand would keep a stale entry alive.
  const known = others.filter((peer) => !isSecondHand(peer) || peer.unreachable !== undefined)

  return {
    type: 'list',
    group,
    ways: discoveryProgress.ways,
    hasSearched: now >= discoveryProgress.searchedAt && !sharesBlindSpots,
    isSettled: !discoveryProgress.missesMachine(endpoints, now) && !others.some(isChanging),
    members: known.map((peer) => memberOf(state, peer, group)),
    guests: known
      .filter((peer) => isGuest(state, peer, asker, group))
      .map((peer) => guestOf(peer, group)),
  }
}

/** Whether a member and the asker look like two laptops behind firewalls (members.md 2.7). */
function isGuest(
  state: PeerMachineState,
  peer: PeerRecord,
  asker: PeerRecord,
  group: string,
): boolean {
  if (standingOf(peer, group) !== 'member') return false
  const pair = [peer, asker]
  if (!state.isCrowded && pair.every(({ addressBook }) => addressBook.isUndialable)) return true
  const isProgramGroup = group !== '' && channelOfGroup(group) === undefined
  return !isProgramGroup && pair.every(({ headers }) => Object.hasOwn(headers, VISITOR_HEADER))
}

function guestOf({ uuid, headers, isObserver }: PeerRecord, group: string): Guest {
  const isVisiting = group === '' && Object.hasOwn(headers, VISITOR_HEADER)
  return { uuid, isOnlooker: isVisiting || isObserver }
}

/** Like standingOf(), but a new record does not make an unreachable node new (members.md 2.8). */
function listedStandingOf(
  { discoveryProgress, options }: PeerMachineState,
  peer: PeerRecord,
  group: string,
): Standing {
  const { beaconAt = Number.NEGATIVE_INFINITY } = discoveryProgress.unreached.about(peer.uuid)
  const hasFailedBefore = peer.sinceAt - beaconAt < options.evasiveTimeoutMs
  const isConnected = peer.present || peer.hasValidHello || peer.isUp
  return hasFailedBefore && !isConnected ? 'unreachable' : standingOf(peer, group)
}

function memberOf(state: PeerMachineState, peer: PeerRecord, group: string): Member {
  const { uuid, name, source, liveness, sinceAt } = peer
  const isAnnounced = liveness.beaconAt > sinceAt || ANNOUNCING.includes(source)
  // Treat a peer that only our own program named (as a seed, or manually) as private, because it
  // may belong to another network.
  const isPrivate = !isAnnounced && (source === 'seed' || source === 'manual')
  const standing = isPrivate && peer.present ? 'outside' : listedStandingOf(state, peer, group)
  return { uuid, standing, endpoint: publicEndpoint(peer.endpoint), name, isAnnounced }
}

function send(state: PeerMachineState, peer: PeerRecord, bytes: Uint8Array): void {
  post(state, peer, {
    type: 'shout',
    group: MEMBERS_GROUP,
    content: [bytes],
    bytes: 0,
    referenceCount: 0,
  })
}
