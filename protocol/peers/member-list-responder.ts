// Answers requests for this node's member list, and passes the lists of peers to the running Syncs.
// Spec: members.md 1 and 2.

import { isLoopback } from '../base/addresses.ts'
import { publicEndpoint } from '../base/endpoints.ts'
import { WireError } from '../base/errors.ts'
import { channelOfGroup, idleGroupOf, MEMBERS_GROUP } from '../channels/channels.ts'
import { type Frames, VISITOR_HEADER } from '../zre/zre.ts'
import { hostOf, LISTEN_MS } from './discovery-progress.ts'
import {
  decodeMembers,
  encodeMembers,
  type Guest,
  LIST_BYTES_MAX,
  type Member,
  type MemberList,
  type MemberQuestion,
  type Standing,
} from './members.ts'
import { post } from './outgoing-messages.ts'
import type { Core } from './peer-machine-state.ts'
import type { PeerRecord, Source } from './peer-record.ts'

/** Upper bound for the bytes of a SHOUT other than its content. */
const HEADER_BYTES_MAX = 64
/** Marks a node that joins every group only to display its messages. */
const OBSERVER_HEADER = 'lyre-observer'
/** The discovery sources that mean that a node announces itself publicly. */
const ANNOUNCING: readonly Source[] = ['beacon', 'gossip', 'mdns']

/** Asks a Lyre node for its list. Earlier versions do not answer. */
export function askMembers(core: Core, peer: PeerRecord, group: string): void {
  const { messageBytesMax = Number.POSITIVE_INFINITY } = core.options.limits
  const bytesMax = Math.max(0, Math.min(LIST_BYTES_MAX, messageBytesMax - HEADER_BYTES_MAX))
  send(core, peer, encodeMembers({ type: 'question', group, bytesMax }))
}

/** A question or a list has arrived. */
export function handleMembers(core: Core, peer: PeerRecord, content: Frames): void {
  let message: MemberQuestion | MemberList
  try {
    message = decodeMembers(content)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    core.count('members-refused')
    return
  }
  if (message.type === 'question') answer(core, peer, message)
  else for (const sync of core.syncs) sync.handleList(peer, message)
}

/** What this node knows of another one. @param group empty: all peers are members. */
export function standingOf(peer: PeerRecord, group: string): Standing {
  if (!peer.present) return peer.unreachable === undefined && !peer.met ? 'entering' : 'unreachable'
  if (!answersIn(peer, group)) return 'outside'
  return peer.state === 'entered' ? 'member' : 'evasive'
}

/** Whether a peer is an active member of a group, and has not joined only to send requests or to observe (members.md 2.6). */
export function answersIn({ groups, headers }: PeerRecord, group: string): boolean {
  if (group === '') return true
  const isLooking = headers[OBSERVER_HEADER] === 'yes' && channelOfGroup(group) === undefined
  return groups.has(group) && !groups.has(idleGroupOf(group)) && !isLooking
}

/** Whether a node is known only second-hand, from a hub or a witness, and so may be long gone. */
export function isSecondHand({ source, proven }: PeerRecord): boolean {
  return !proven && (source === 'gossip' || source === 'list')
}

/** Whether this node has discovered a node first-hand, and that node has not entered yet. */
export function isEntering(peer: PeerRecord): boolean {
  return !peer.isSeed && !isSecondHand(peer) && standingOf(peer, '') === 'entering'
}

function isOnOwnMachine({ ownEndpoints }: Core, { endpoint }: PeerRecord): boolean {
  const host = hostOf(endpoint)
  return isLoopback(host) || ownEndpoints.some((own) => hostOf(own.endpoint) === host)
}

function answer(core: Core, asker: PeerRecord, { group, bytesMax }: MemberQuestion): void {
  const list = asker.mailbox.hasRoomForList ? encodeMembers(listFor(core, asker, group)) : undefined
  if (list !== undefined && list.length <= Math.min(bytesMax, LIST_BYTES_MAX)) {
    send(core, asker, list)
  } else {
    core.count('members-unanswered')
  }
}

function listFor(core: Core, asker: PeerRecord, group: string): MemberList {
  const { search, now } = core
  const others = [...core.peers.values()].filter((peer) => peer !== asker && !peer.isSeed)
  const present = [asker, ...others.filter((peer) => peer.present), ...core.ownEndpoints]
  const endpoints = present.map(({ endpoint }) => endpoint)
  const isChanging = (peer: PeerRecord): boolean =>
    peer.present
      ? peer.state !== 'entered' || now - peer.sinceAt < LISTEN_MS
      : peer.source !== 'list' && listedStandingOf(core, peer, '') === 'entering'

  // Nodes on one machine share the same blind spots, so the asker needs a witness on another machine.
  const sharesBlindSpots =
    isOnOwnMachine(core, asker) &&
    others.some((peer) => peer.present && !isOnOwnMachine(core, peer))
  // Listing a node that is known only second-hand would keep a stale entry alive.
  const known = others.filter((peer) => !isSecondHand(peer) || peer.unreachable !== undefined)

  return {
    type: 'list',
    group,
    ways: search.ways,
    hasSearched: now >= search.endAt && !sharesBlindSpots,
    isSettled: !search.missesMachine(endpoints, now) && !others.some(isChanging),
    members: known.map((peer) => memberOf(core, peer, group)),
    guests: known
      .filter((peer) => isGuest(core, peer, asker, group))
      .map((peer) => guestOf(peer, group)),
  }
}

/** Whether a member and the asker look like two laptops behind firewalls (members.md 2.7). */
function isGuest(core: Core, peer: PeerRecord, asker: PeerRecord, group: string): boolean {
  if (standingOf(peer, group) !== 'member') return false
  const pair = [peer, asker]
  if (!core.isCrowded && pair.every(({ addressBook }) => addressBook.isUndialable)) return true
  const isProgramGroup = group !== '' && channelOfGroup(group) === undefined
  return !isProgramGroup && pair.every(({ headers }) => Object.hasOwn(headers, VISITOR_HEADER))
}

function guestOf({ uuid, headers }: PeerRecord, group: string): Guest {
  const isVisiting = group === '' && Object.hasOwn(headers, VISITOR_HEADER)
  return { uuid, isOnlooker: isVisiting || headers[OBSERVER_HEADER] === 'yes' }
}

/** Like standingOf(), but a new record does not make an unreachable node new (members.md 2.8). */
function listedStandingOf({ search, options }: Core, peer: PeerRecord, group: string): Standing {
  const { beaconAt = Number.NEGATIVE_INFINITY } = search.unreached.about(peer.uuid)
  const hasFailedBefore = peer.sinceAt - beaconAt < options.evasiveTimeoutMs
  const isConnected = peer.present || peer.heard || peer.isUp
  return hasFailedBefore && !isConnected ? 'unreachable' : standingOf(peer, group)
}

function memberOf(core: Core, peer: PeerRecord, group: string): Member {
  const { uuid, name, source, liveness, sinceAt } = peer
  const isAnnounced = liveness.beaconAt > sinceAt || ANNOUNCING.includes(source)
  // Treat a peer that only our own program named (as a seed, or manually) as private, because it may belong to another network.
  const isPrivate = !isAnnounced && (source === 'seed' || source === 'manual')
  const standing = isPrivate && peer.present ? 'outside' : listedStandingOf(core, peer, group)
  return { uuid, standing, endpoint: publicEndpoint(peer.endpoint), name, isAnnounced }
}

function send(core: Core, peer: PeerRecord, bytes: Uint8Array): void {
  post(core, peer, { type: 'shout', group: MEMBERS_GROUP, content: [bytes], bytes: 0, holders: 0 })
}
