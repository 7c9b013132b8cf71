// Formats the output of the chat commands that list rooms, people and the own node.

import type { Topic } from '../../../protocol/chat/topics.ts'
import { comparePeers, sorted } from '../../../src/base/sort-order.ts'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import type { Lyre, Peer } from '../../../src/index.ts'
import { isVisitor } from '../../../src/visitors/visitor-headers.ts'
import type { AbsentPeers } from '../../shared/absent-peers.ts'
import type { Rooms } from '../../shared/chat-rooms.ts'
import { type EventFormatter, formatTime } from '../../shared/event-formatter.ts'
import type { Outcome } from './delivery-tracker.ts'
import { isPrivateRoom } from './private-rooms.ts'
import type { ChatStatus } from './status.ts'

/** How many rooms with a similar name /join mentions. */
const LOOKALIKES_MAX = 3

/** The node and the state of its chat. */
export interface ChatContext {
  readonly lyre: Lyre
  readonly formatter: EventFormatter
  readonly rooms: Rooms
  readonly absentPeers: AbsentPeers
  readonly status: ChatStatus
  /** The display name of a room: its group, or `@bob` for a private room. */
  labelOf(room: string): string
  /** Shows a line to the person. */
  notice(line: string): void
  /** Shows the reason why a command has failed. */
  refuse(line: string): void
}

/** The peers of a group, or all peers, sorted and without visitors. */
export function peopleIn(lyre: Lyre, group?: string): Peer[] {
  const peers = group === undefined ? lyre.peers() : lyre.peersInGroup(group)
  return peers.filter((peer) => !isVisitor(peer)).sort(comparePeers)
}

/** The groups of the own node and of its peers. */
export function knownGroups(lyre: Lyre): string[] {
  return [...new Set([...lyre.ownGroups(), ...lyre.peerGroups()])]
}

/** The name, address and groups of the own node. */
export function describeSelf(lyre: Lyre): string[] {
  const { interface: choice, beacon } = lyre.diagnostics()
  const where =
    sorted(choice?.chosen.map(({ name }) => name) ?? []).join(', ') || 'no interface yet'
  const groups = sorted(lyre.ownGroups()).map((group) => sanitize(group))
  return [
    `you are ${sanitize(lyre.name)} at ${lyre.endpoint}, beacon port ${beacon?.port}, on ${where}`,
    `you are in ${groups.join(', ')}; type a message and press Enter, or /help`,
  ]
}

/** `in CHAT: ada (you), bob` */
export function describeNames({ lyre, formatter, rooms }: ChatContext, group: string): string {
  const others = peopleIn(lyre, group).map((peer) => formatter.nameOf(peer))
  const names = rooms.has(group) ? [`${sanitize(lyre.name)} (you)`, ...others] : others
  return `in ${sanitize(group)}: ${listNames(names) || 'nobody'}`
}

/** A line for each person in a group, or in all groups. */
export function describeWho(context: ChatContext, group: string | undefined): string[] {
  const { lyre, rooms, status } = context
  const others = peopleIn(lyre, group).map((peer) => describePerson(context, peer))
  if (group !== undefined && !rooms.has(group)) return others
  const state = status.away === undefined ? 'here' : describeAway(status.away)
  return [`${sanitize(lyre.name)} (you) is ${state}`, ...others]
}

/** `bob is away: lunch` */
export function describePerson(
  { formatter, status, absentPeers }: ChatContext,
  peer: Peer,
): string {
  const reason = status.awayOf(peer)
  const name = formatter.nameOf(peer)
  if (absentPeers.isIgnored(peer)) return `${name} is ignored`
  if (reason !== undefined) return `${name} is ${describeAway(reason)}`
  return `${name} ${peer.state === 'entered' ? 'is here' : 'does not answer'}`
}

/** @param reason undefined if the person has come back. */
export function describeAway(reason: string | undefined): string {
  if (reason === undefined) return 'no longer away'
  return reason === '' ? 'away' : `away: ${sanitize(reason)}`
}

/** `topic of CHAT, set by ada: release on Friday` */
export function describeTopic(group: string, topic: Topic | undefined): string {
  if (topic === undefined) {
    const command = group.startsWith('#') ? `/topic ${sanitize(group)}` : '/topic'
    return `${sanitize(group)} has no topic; ${command} TEXT sets one`
  }
  if (topic.text === '')
    return `${sanitize(group)} has no topic: ${sanitize(topic.by)} has removed it`
  return `topic of ${sanitize(group)}, set by ${sanitize(topic.by)}: ${sanitize(topic.text)}`
}

/**
 * A hint for each existing group that differs only in case or a leading `#`. Unlike in IRC, `ops`,
 * `OPS` and `#ops` are three groups.
 */
export function describeLookalikes(lyre: Lyre, group: string): string[] {
  const fold = (name: string): string => name.replace(/^#/, '').normalize().toLowerCase()
  return sorted(knownGroups(lyre))
    .filter((other) => other !== group && fold(other) === fold(group))
    .slice(0, LOOKALIKES_MAX)
    .map((other) => {
      const name = sanitize(other)
      const count = peopleIn(lyre, other).length
      return `${name} is a different room (others there: ${count}); if you meant it, type /part and /join ${name}`
    })
}

/** `Here: bob, carol` */
export function describePeopleHere({ lyre, formatter }: ChatContext): string {
  const names = peopleIn(lyre).map((peer) => formatter.nameOf(peer))
  return names.length === 0 ? 'You are alone' : `Here: ${listNames(names)}`
}

/** A line for each peer. */
export function describePeers(
  { lyre, formatter, absentPeers }: ChatContext,
  now: number,
): string[] {
  const peers = peopleIn(lyre)
  if (peers.length === 0) return ['you are alone']
  return peers.map((peer) => {
    const groups = sanitize(sorted(peer.groups).join(', ')) || 'no group'
    const since = absentPeers.quietSince(peer.uuid)
    const quiet = since === undefined ? '' : `, not heard since ${formatTime({ at: since, now })}`
    const ignored = absentPeers.isIgnored(peer) ? ', ignored' : ''
    const state = `${peer.state}${quiet}${ignored}`
    return `${formatter.nameOf(peer)}: ${state}, in ${groups}, ${sanitize(peer.endpoint)}, ${peer.uuid}`
  })
}

/** A line for each of our rooms, and one line for the groups that only peers have joined. */
export function describeRooms({ lyre, formatter, rooms, labelOf }: ChatContext): string[] {
  const lines = rooms.list().map(({ group, unreadCount, named }, index) => {
    const here = group === rooms.current ? ' (here)' : ''
    if (isPrivateRoom(group)) return `${index + 1} ${sanitize(labelOf(group))}${here}: private`
    const names = peopleIn(lyre, group).map((peer) => formatter.nameOf(peer))
    const unread =
      unreadCount === 0 ? '' : `, ${unreadCount} unread${named ? ', you are named' : ''}`
    const members = names.length === 0 ? 'nobody else' : listNames(names)
    return `${index + 1} ${sanitize(group)}${here}${unread}: ${members}`
  })
  if (lines.length === 0) lines.push(NO_GROUP)
  const others = sorted(lyre.peerGroups()).filter((group) => !rooms.has(group))
  if (others.length > 0) {
    lines.push(`others are in ${listNames(others.map((group) => sanitize(group)))}`)
  }
  return lines
}

/** The answer to a command that needs a group. */
export const NO_GROUP = 'you are in no group; type /join GROUP'

/** Describes whether the messages of a non-interactive chat were delivered. */
export function describeOutcome(
  { sent, unheard, lost }: Outcome,
  skipped: readonly string[] = [],
): string {
  const messages = sent === 1 ? 'your message' : `your ${sent} messages`
  if (unheard === sent) return `${messages} reached nobody`
  if (unheard > 0) return `${unheard} of ${messages} reached nobody`
  if (skipped.length > 0)
    return `${sanitize(listNames(skipped))} did not get ${sent === 1 ? '' : 'all of '}${messages}`
  if (lost > 0) return `${messages} may not have reached everybody`
  return `${messages} ${sent === 1 ? 'has' : 'have'} arrived`
}
