// A message on its way to a peer, and the counts of what has become of such messages.
// Spec: harmony.md 5.7 to 5.10.

import {
  BEHIND_GROUP,
  channelOfGroup,
  hasChannelPrefix,
  isOfCalls,
  isOfLog,
  MEMBERS_GROUP,
  READ_GROUP,
  TILDE,
  WAITING_GROUP,
} from '../../channels/channels.ts'
import { PIECE_GROUP } from '../../links/pieces.ts'
import type { ZreCommand, ZreMessage } from '../../zre/zre.ts'

/**
 * A waiting message, shared by the mailboxes of all members of a group. It extends the command
 * instead of wrapping it, to save an allocation per message (docs/adr/0007).
 */
export type QueuedMessage = ZreCommand & {
  /** Bytes of its content; 0 for messages that are not the application's. */
  readonly bytes: number
  /** The number of mailboxes in which it waits. */
  referenceCount: number
  /** Only for messages that can be withdrawn. */
  signal?: Withdrawal
  /** Takes turns with the other senders on a busy link. Missing for the program. */
  sender?: string
  /** Whether a ZMTP PING has to follow it at once. */
  isTimed?: boolean
}

/** Cancels a message while it is still queued. A subset of AbortSignal. */
export interface Withdrawal {
  readonly aborted: boolean
}

/**
 * The whispers and shouts of an application by outcome, counted once for each recipient.
 * `sent = waiting + unconfirmed + confirmed + lost + dropped`.
 */
export interface MessageCounts {
  sent: number
  /** In a queue. */
  waiting: number
  /** Written to the network, but not yet confirmed. */
  unconfirmed: number
  /** The peer has read it. */
  confirmed: number
  /**
   * The peer exited, or a connection broke, before it was confirmed. The peer may have read it or
   * not.
   */
  lost: number
  /** Left out because a queue was too long and the group has the option `overflow`. */
  dropped: number
  /** Bytes of content in all queues. A shout counts once. */
  waitingBytes: number
}

/** Counts that are all zero. */
export function createMessageCounts(): MessageCounts {
  return {
    sent: 0,
    waiting: 0,
    unconfirmed: 0,
    confirmed: 0,
    lost: 0,
    dropped: 0,
    waitingBytes: 0,
  }
}

/** The SHOUTs to these groups are part of the protocol. */
const OWN_GROUPS = new Set([BEHIND_GROUP, MEMBERS_GROUP, PIECE_GROUP, READ_GROUP, WAITING_GROUP])

/** Whether a message came from the application, and so counts in MessageCounts. */
export function isContent(command: ZreCommand | ZreMessage): boolean {
  if (command.type === 'whisper') return !isOfLog(command.content[0])
  if (command.type !== 'shout') return false
  return command.group.charCodeAt(0) !== TILDE || !OWN_GROUPS.has(command.group)
}

/**
 * Turns a message that has not left back into a waiting one.
 * @returns nothing for a message that belongs to its session. Calls belong to it too, but the exit
 *   returns them to their caller.
 */
export function queuedAgain(command: ZreMessage): QueuedMessage[] {
  if (command.type !== 'whisper' && command.type !== 'shout') return []
  const isOfSession =
    command.type === 'shout'
      ? channelOfGroup(command.group) !== undefined
      : hasChannelPrefix(command.content) && !isOfCalls(command.content[0])
  if (isOfSession) return []

  // The frames are views of the connection's buffers.
  const content = command.content.map((frame) => Uint8Array.from(frame))
  const bytes = content.reduce((sum, { length }) => sum + length, 0)
  const { sequence: _, ...unnumbered } = command
  return [{ ...unnumbered, content, bytes, referenceCount: 0 }]
}
