// Handles the messages of entered peers.
// Spec: harmony.md 3.5, 4.1 to 4.3, 4.8 and 4.9; elections.md.

import { MEMBERS_GROUP } from '../channels/channels.ts'
import type { ZreMessage } from '../zre/zre.ts'
import { answerTo, candidateOf, type ElectionMessage } from './elections.ts'
import { handleMembers } from './member-list-responder.ts'
import { post } from './outgoing-messages.ts'
import type { Core } from './peer-machine-state.ts'
import type { PeerRecord } from './peer-record.ts'
import { renew } from './quiet-peer-pings.ts'

/** If a peer pings us while its confirmation is overdue by this much, our connection to it counts as dead. */
const UNHEARD_MS = 1_000

/** Handles all messages except HELLO and answers to probes. */
export function handleCommand(core: Core, peer: PeerRecord, message: ZreMessage): void {
  switch (message.type) {
    case 'whisper':
      core.effects.push({ type: 'whisper', peer: peer.view(), content: message.content })
      break

    case 'shout':
      if (core.groups.own.has(message.group)) {
        const { group, content } = message
        core.effects.push({ type: 'shout', peer: peer.view(), group, content })
      } else if (message.group === MEMBERS_GROUP) {
        handleMembers(core, peer, message.content)
      } else {
        core.count('shout-after-leave')
      }
      break

    case 'join':
      handleJoin(core, peer, message)
      break
    case 'leave':
      handleLeave(core, peer, message)
      break

    case 'ping':
      if (isUnheard(core, peer))
        renew(core, peer, 'link', 'the peer does not receive what we write')
      if (peer.mailbox.answered) core.count('ping-unanswered')
      else post(core, peer, { type: 'ping-ok', bytes: 0, holders: 0 })
      break

    case 'goodbye':
      core.end(peer, { cause: 'goodbye', reason: 'it said GOODBYE' })
      break

    case 'elect':
    case 'leader':
      handleElection(core, peer, message)
      break
    case 'unknown':
      core.count('ignored-unknown')
      break
  }
}

/**
 * Whether our connection to a peer that has just pinged us is dead. A resumable peer sends a ZRE PING only after hearing nothing from us
 * for seconds. If its confirmation is overdue too, our data does not reach it (harmony.md 5.7).
 */
function isUnheard({ confirmations, now }: Core, peer: PeerRecord): boolean {
  const request = confirmations.requestTo(peer)
  return (
    peer.resumable &&
    request !== undefined &&
    now - request.at >= UNHEARD_MS + 2 * peer.liveness.travelMs
  )
}

/** If all peers together are in too many groups, the peer in the most groups has to go (harmony.md 7.2). */
export function limitGroups(core: Core, newest: PeerRecord): void {
  const peer = core.groups.inMostGroups(newest, core.peers.values())
  if (peer === undefined) return
  core.count('peer-groups-limit')
  const reason = 'all peers together are in too many groups, and this one is in the most'
  core.end(peer, { cause: 'refused', reason })
}

function handleJoin(
  core: Core,
  peer: PeerRecord,
  { group, status }: { readonly group: string; readonly status: number },
): void {
  checkStatus(core, peer, status)
  const outcome = core.groups.handleJoin(peer, group)
  if (outcome === 'refused') {
    core.count('peer-groups-limit')
    core.end(peer, { cause: 'refused', reason: 'it is in too many groups' })
  } else if (outcome === 'joined') {
    core.effects.push({ type: 'join', peer: peer.view(), group })
    limitGroups(core, peer)
  }
}

function handleLeave(
  core: Core,
  peer: PeerRecord,
  { group, status }: { readonly group: string; readonly status: number },
): void {
  checkStatus(core, peer, status)
  if (core.groups.handleLeave(peer, group)) {
    core.effects.push({ type: 'leave', peer: peer.view(), group })
  }
}

/** A wrong status is counted and accepted, because some nodes count modulo 255 (harmony.md 4.3). */
function checkStatus(core: Core, peer: PeerRecord, status: number): void {
  const before = peer.status
  if (peer.followStatus(status)) return
  core.count('wrong-status')
  core.trace({ type: 'wrong-status', uuid: peer.uuid, reason: `${before} to ${status}` })
}

function handleElection(core: Core, peer: PeerRecord, message: ElectionMessage): void {
  const { type, group } = message
  const uuid = candidateOf(message)
  if (uuid === undefined || !core.groups.own.has(group)) {
    core.count(`ignored-${type}`)
    return
  }
  if (peer.mailbox.answered) core.count('election-unanswered')
  else post(core, peer, { ...answerTo(message), bytes: 0, holders: 0 })
  const leader = type === 'leader' ? core.peers.get(uuid) : undefined
  if (leader !== undefined && core.groups.elect(group, leader)) {
    core.effects.push({ type: 'leader', peer: leader.view(), group })
  }
}
