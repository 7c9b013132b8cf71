// Queues messages to peers, and asks peers what they have read.
// Spec: harmony.md 4.8, 4.9, 5.8 and 7.6 to 7.8.

import { isOfLog } from '../channels/channels.ts'
import type { Frames } from '../zre/zre.ts'
import type { QueuedMessage, Withdrawal } from './mailbox.ts'
import { type OverflowPolicy, sizeOf } from './mailbox-limits.ts'
import type { Core } from './peer-machine-state.ts'
import type { PeerRecord } from './peer-record.ts'

/** @returns how many peers get the message: 1, or 0 if there is no such peer or its queue is full. */
export function whisper(
  core: Core,
  peer: PeerRecord | undefined,
  content: Frames,
  signal?: Withdrawal,
): number {
  if (peer === undefined || !peer.present) return 0
  const bytes = isOfLog(content[0]) ? 0 : sizeOf(content)
  const message: QueuedMessage = { type: 'whisper', content, bytes, holders: 0 }
  if (signal !== undefined) message.signal = signal
  return post(core, peer, message)
}

/** @returns how many peers get the message. */
export function shout(core: Core, group: string, content: Frames): number {
  const peers = core.groups.members(group)
  if (peers === undefined) return 0
  const message: QueuedMessage = {
    type: 'shout',
    group,
    content,
    bytes: sizeOf(content),
    holders: 0,
  }
  const policy = core.outbox.policyOf(group)
  let count = 0
  for (const peer of peers) {
    if (policy === undefined || applyOverflowPolicy(core, peer, { group, policy }))
      count += post(core, peer, message)
  }
  return count
}

/** Sends JOIN or LEAVE to all peers that have our HELLO. */
export function sendGroupChange(core: Core, type: 'join' | 'leave', group: string): void {
  const message: QueuedMessage = {
    type,
    group,
    status: core.groups.ownStatus,
    bytes: 0,
    holders: 0,
  }
  for (const peer of core.peers.values()) post(core, peer, message)
}

/** @returns how many peers get the message: 1, or 0 if the peer does not have our HELLO or its queue is full. */
export function post(core: Core, peer: PeerRecord, message: QueuedMessage): number {
  // A peer that has our HELLO but no connection gets the message over its next connection.
  if (!peer.isUp && peer.mailbox.kept === undefined && !peer.present) return 0
  const slowest = core.outbox.slowest(peer, message, core.peers)
  if (slowest !== undefined) endSlowest(core, slowest)
  if (slowest === peer) return 0
  if (peer.mailbox.push(message)) {
    write(core, peer)
    if (core.confirmations.isOccasional(peer, core.now)) measure(core, peer)
  }
  return 1
}

/** Asks the caller to write the mailbox of a peer, if there is a connection for it. */
export function write(core: Core, { outbound: connection }: PeerRecord): void {
  if (connection !== undefined) core.effects.push({ type: 'write', connection })
}

/** Sends a ZRE PING. @returns false if there is no connection to the peer. */
export function ping(core: Core, peer: PeerRecord): boolean {
  return peer.isUp && post(core, peer, { type: 'ping', bytes: 0, holders: 0 }) > 0
}

/** Asks a peer by a ZMTP PING what it has read, if it can answer one. */
export function measure(core: Core, peer: PeerRecord): void {
  const { outbound: connection, answers } = peer
  if (connection === undefined || !answers) return
  if (core.confirmations.request(peer, core.now)) core.effects.push({ type: 'measure', connection })
}

/** Asks a peer by a ZRE PING what it has read, unless a PING already follows our last content. */
export function askRead(core: Core, peer: PeerRecord): void {
  if (peer.mailbox.ask()) write(core, peer)
}

function endSlowest(core: Core, peer: PeerRecord): void {
  core.count('mailbox-overflow')
  const { messages, bytes } = peer.mailbox.waiting
  const reason = `it reads too slowly: ${messages} messages with ${bytes} bytes wait for it`
  core.end(peer, { cause: 'limit', reason })
}

/** @returns false if the shout has to be left out (harmony.md 7.8). */
function applyOverflowPolicy(
  core: Core,
  { mailbox }: PeerRecord,
  { group, policy }: { readonly group: string; readonly policy: OverflowPolicy },
): boolean {
  for (;;) {
    const outcome = core.outbox.relieve(mailbox, group)
    if (outcome === 'room') return true
    core.count(policy)
    if (outcome === 'refused') return false
  }
}
