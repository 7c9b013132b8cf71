// The answers to commands that list something: rooms, people, and the own node.

import type { Lyre, Peer } from '../../../src/index.ts'
import { comparePeers, sorted } from '../../shared/order.ts'
import type { Presence } from '../../shared/presence.ts'
import type { Rooms } from '../../shared/rooms.ts'
import { isVisitor } from '../../shared/visitors.ts'
import { formatTime, listNames, type Words } from '../../shared/words.ts'
import { clean } from '../../terminal/controls.ts'
import type { Outcome } from './deliveries.ts'

/** The node and the state of its chat. */
export interface Subject {
  readonly lyre: Lyre
  readonly words: Words
  readonly rooms: Rooms
  readonly presence: Presence
}

/** The peers of a group, or all peers, sorted and without visitors. */
export function companyOf(lyre: Lyre, group?: string): Peer[] {
  const peers = group === undefined ? lyre.peers() : lyre.peersInGroup(group)
  return peers.filter((peer) => !isVisitor(peer)).sort(comparePeers)
}

/** The name, address and groups of the own node. */
export function describeSelf(lyre: Lyre): string[] {
  const { interface: choice, beacon } = lyre.diagnostics()
  const where =
    sorted(choice?.chosen.map(({ name }) => name) ?? []).join(', ') || 'no interface yet'
  const groups = sorted(lyre.ownGroups()).map((group) => clean(group))
  return [
    `you are ${clean(lyre.name)} at ${lyre.endpoint}, beacon port ${beacon?.port}, on ${where}`,
    `you are in ${groups.join(', ')}; type a message and press Enter, or /help`,
  ]
}

/** `in CHAT: ada (you), bob` */
export function describeNames({ lyre, words }: Subject, group: string): string {
  const others = companyOf(lyre, group).map((peer) => words.nameOf(peer))
  return `in ${clean(group)}: ${listNames([`${clean(lyre.name)} (you)`, ...others])}`
}

/** `Here: bob, carol` */
export function describeCompany({ lyre, words }: Subject): string {
  const names = companyOf(lyre).map((peer) => words.nameOf(peer))
  return names.length === 0 ? 'You are alone' : `Here: ${listNames(names)}`
}

/** A line for each peer. */
export function describePeers({ lyre, words, presence }: Subject, now: number): string[] {
  const peers = companyOf(lyre)
  if (peers.length === 0) return ['you are alone']
  return peers.map((peer) => {
    const groups = clean(sorted(peer.groups).join(', ')) || 'no group'
    const since = presence.quietSince(peer.uuid)
    const quiet = since === undefined ? '' : `, not heard since ${formatTime({ at: since, now })}`
    const ignored = presence.isIgnored(peer) ? ', ignored' : ''
    const state = `${peer.state}${quiet}${ignored}`
    return `${words.nameOf(peer)}: ${state}, in ${groups}, ${clean(peer.endpoint)}, ${peer.uuid}`
  })
}

/** A line for each room, and one for the groups of others. */
export function describeRooms({ lyre, words, rooms }: Subject): string[] {
  const lines = rooms.list().map(({ group, unreadCount, named }, index) => {
    const names = companyOf(lyre, group).map((peer) => words.nameOf(peer))
    const here = group === rooms.current ? ' (here)' : ''
    const unread =
      unreadCount === 0 ? '' : `, ${unreadCount} unread${named ? ', you are named' : ''}`
    const company = names.length === 0 ? 'nobody else' : listNames(names)
    return `${index + 1} ${clean(group)}${here}${unread}: ${company}`
  })
  if (lines.length === 0) lines.push(NO_GROUP)
  const others = sorted(lyre.peerGroups()).filter((group) => !rooms.has(group))
  if (others.length > 0) {
    lines.push(`others are in ${listNames(others.map((group) => clean(group)))}`)
  }
  return lines
}

/** The answer to a command that needs a group. */
export const NO_GROUP = 'you are in no group; type /join GROUP'

/** Says whether the messages of a program have arrived. */
export function describeOutcome({ sent, unheard, lost }: Outcome): string {
  const messages = sent === 1 ? 'your message' : `your ${sent} messages`
  if (unheard === sent) return `${messages} reached nobody`
  if (unheard > 0) return `${unheard} of ${messages} reached nobody`
  if (lost > 0) return `${messages} may not have reached everybody`
  return `${messages} ${sent === 1 ? 'has' : 'have'} arrived`
}
