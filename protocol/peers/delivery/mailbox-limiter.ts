// The limits of all mailboxes together. Before a message is queued, the limiter is asked whether a
// peer reads too slowly and has to be dropped.
// Spec: harmony.md 7.6 to 7.8.

import type { Frames } from '../../zre/zre.ts'
import { Mailbox } from '../peer/mailbox.ts'
import type { MailboxLimits } from '../peer/message-queue.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import {
  createMessageCounts,
  type MessageCounts,
  type QueuedMessage,
} from '../peer/queued-message.ts'

/**
 * Which shouts a slow member misses. If its queue is half full, `drop-newest` drops the new shout,
 * and `drop-oldest` the oldest one of the same group. `keep-latest` lets only the newest shout wait
 * as soon as the queue is longer than about 100 ms.
 */
export type OverflowPolicy = 'drop-newest' | 'drop-oldest' | 'keep-latest'

/** The limits of the waiting messages. */
export interface OutboxLimits extends MailboxLimits {
  /** Bytes in all mailboxes together. A message that waits in several mailboxes counts once. */
  readonly queueTotalBytesMax: number
}

/** Approximate memory of a frame without its bytes. */
const FRAME_COST_BYTES = 256
/**
 * Larger than any message. Added to the byte count of peers with several waiting messages, so that
 * they rank above peers with one.
 */
const ANY_BYTES = 2 ** 48
/**
 * Groups with an overflow policy may use only half of the capacity, so that other messages always
 * fit.
 */
export const POLICY_SHARE = 0.5
/**
 * From this share of the capacity on, no sender gets a turn. It is above POLICY_SHARE, because a
 * group with a policy can keep a queue that full for ever.
 */
export const CROWDED_SHARE = 0.75

/** Creates the mailboxes of all peers, and keeps them within their limits. */
export class MailboxLimiter {
  readonly #counts = createMessageCounts()
  readonly #limits: OutboxLimits
  readonly #policies: ReadonlyMap<string, OverflowPolicy>

  constructor(limits: OutboxLimits, policies: ReadonlyMap<string, OverflowPolicy>) {
    this.#limits = limits
    this.#policies = policies
  }

  /** Creates the mailbox of a new peer. */
  create(): Mailbox {
    return new Mailbox(this.#counts, this.#limits)
  }

  /** Like counts(), but without a copy, so it stays current. */
  get liveCounts(): Readonly<MessageCounts> {
    return this.#counts
  }

  /** All messages so far, by outcome. */
  counts(): MessageCounts {
    return { ...this.#counts }
  }

  /** @returns the policy of a group, if it has one. */
  policyOf(group: string): OverflowPolicy | undefined {
    return this.#policies.get(group)
  }

  /**
   * The peer that reads too slowly and has to be dropped before a message can be queued for `peer`.
   * Undefined if the message fits.
   */
  slowest(
    peer: PeerRecord,
    message: QueuedMessage,
    peers: ReadonlyMap<unknown, PeerRecord>,
  ): PeerRecord | undefined {
    if (peer.mailbox.full()) return peer
    return this.#fitsTotalLimit(message) ? undefined : this.#fullest(peers)
  }

  /**
   * Like slowest(), for a message that has not been sent yet. It also names a peer whose queue the
   * message would fill, because any later message would then drop that peer.
   */
  endangered(
    peer: PeerRecord,
    bytes: number,
    peers: ReadonlyMap<unknown, PeerRecord>,
  ): PeerRecord | undefined {
    if (peer.mailbox.wouldFill(bytes)) return peer
    return this.#fitsTotalLimit({ bytes, referenceCount: 0 }) ? undefined : this.#fullest(peers)
  }

  /** Whether a message of this size is far from all limits, whichever peer it is for. */
  isHarmless(bytes: number): boolean {
    const { queueBytesMax, queueTotalBytesMax, queueMessagesMax } = this.#limits
    const { waitingBytes, waiting } = this.#counts
    const hasBytes = waitingBytes + bytes <= Math.min(queueBytesMax, queueTotalBytesMax)
    return hasBytes && waiting < queueMessagesMax * POLICY_SHARE
  }

  /**
   * Applies the policy of a group if a mailbox is half full.
   * @returns `room`: the next shout can be queued. `dropped`: the oldest shout was dropped; call
   *   relieve() again. `refused`: the next shout has to be left out.
   */
  relieve(mailbox: Mailbox, group: string): 'room' | 'dropped' | 'refused' {
    const totalBytesMax = this.#limits.queueTotalBytesMax * POLICY_SHARE
    const hasRoom = !mailbox.full(POLICY_SHARE) && this.#counts.waitingBytes <= totalBytesMax
    // Such a group could keep a refusing mailbox from ever becoming empty.
    if (hasRoom && !mailbox.isRefusing) return 'room'
    if (this.#policies.get(group) === 'drop-oldest' && mailbox.dropOldest(group)) return 'dropped'
    mailbox.refuse()
    return 'refused'
  }

  /** Whether a mailbox, or all together, have no room for shouts that wait beside them. */
  isCrowded(mailbox: Mailbox): boolean {
    const totalBytesMax = this.#limits.queueTotalBytesMax * CROWDED_SHARE
    return mailbox.full(CROWDED_SHARE) || this.#counts.waitingBytes > totalBytesMax
  }

  /**
   * Whether a message fits the total limit. A message that already waits in one mailbox takes no
   * more memory in another.
   */
  #fitsTotalLimit({
    bytes,
    referenceCount,
  }: Pick<QueuedMessage, 'bytes' | 'referenceCount'>): boolean {
    if (referenceCount > 0 || bytes === 0) return true
    return this.#counts.waitingBytes + bytes <= this.#limits.queueTotalBytesMax
  }

  /**
   * The peer with the most waiting bytes. Undefined if all that waits is a single message for a
   * single peer.
   */
  #fullest(peers: ReadonlyMap<unknown, PeerRecord>): PeerRecord | undefined {
    let fullest: PeerRecord | undefined
    let mostBytes = 0
    for (const peer of peers.values()) {
      const { excessBytes, waiting } = peer.mailbox
      const isAlone = waiting.bytes >= this.#counts.waitingBytes
      const bytes = excessBytes > 0 ? excessBytes + ANY_BYTES : isAlone ? 0 : waiting.bytes
      if (bytes <= mostBytes) continue
      fullest = peer
      mostBytes = bytes
    }
    return fullest
  }
}

/**
 * Approximate memory of a message's frames. The overhead of the first frame is left out, because
 * MESSAGE_BYTES in mailbox.ts covers it.
 */
export function sizeOf(content: Frames): number {
  if (content.length === 1) return (content[0] as Uint8Array).length
  let bytes = Math.max(0, content.length - 1) * FRAME_COST_BYTES
  for (const frame of content) bytes += frame.length
  return bytes
}

/** Whether even small messages should wait, because the peer exits at the limit of its queue. */
export function isNearLimit({ mailbox }: PeerRecord): boolean {
  return mailbox.congested && mailbox.full(CROWDED_SHARE)
}
