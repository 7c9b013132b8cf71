// What a node still has to deliver when it stops or its process exits. The caller decides how long
// to wait. This class asks the peers, and says which messages may not have reached them.
// Spec: harmony.md 6.6 to 6.11.

import { NO_BYTES, type Uuid } from '../base/bytes.ts'
import type { QueuePosition } from '../base/queue-position.ts'
import { EXIT_GROUP } from '../channels/channels.ts'
import type { ConnectionId } from './peer/connection-states.ts'
import type { PeerRecord } from './peer/peer-record.ts'
import type { SendTag } from './peer/tracked-sends.ts'
import type { PeerMachineState } from './peer-machine-state.ts'
import { requestZreConfirmation, sendAllLatest } from './rules/outgoing-messages.ts'

/** A tracked send that a peer may not have received. */
export interface UnconfirmedSend {
  /** The name of the peer. */
  readonly name: string
  readonly tag: SendTag
}

/**
 * The last deliveries of one node; get them from `Harmony.lastDeliveries`. Methods that send
 * something add effects, so poll the effects of the peer machine afterwards.
 */
export class LastDeliveries {
  readonly #state: PeerMachineState

  constructor(state: PeerMachineState) {
    this.#state = state
  }

  // Tracking sends while the node runs.

  /**
   * Tracks the last message to a peer, so that a stop waits for it. whisper() and shout() do the
   * same if they get a tag.
   */
  trackLastSend(uuid: Uuid, tag: SendTag): void {
    this.#state.peers.get(uuid)?.mailbox.trackLastSend(tag)
  }

  /** The position behind the last message to a peer, for a later call of handleRead(). */
  positionOf(uuid: Uuid): QueuePosition | undefined {
    const mailbox = this.#state.peers.get(uuid)?.mailbox
    return mailbox && { uuid, contents: mailbox.contentCount, bytes: mailbox.inFlight.endPosition }
  }

  /**
   * A peer has answered the message that ends at this position, for example with the reply to a
   * call. So it has read all earlier messages too, and an exit cannot lose them (harmony.md 6.11).
   */
  handleRead(position: QueuePosition): void {
    this.#state.peers.get(position.uuid)?.mailbox.handleRead(position)
  }

  // Before stop().

  /**
   * Sends the shouts with the policy `keep-latest` that still wait for their turn, because no later
   * turn will come (links.md 6.4). Harmony.stop() and sayGoodbye() do that too.
   */
  sendWaitingShouts(): void {
    sendAllLatest(this.#state)
  }

  /** Asks each peer with an unconfirmed tracked send to confirm it (harmony.md 6.8). */
  requestConfirmations(ignored?: SendTag): void {
    for (const { peer } of this.#watchTrackedSends(ignored))
      requestZreConfirmation(this.#state, peer)
  }

  /**
   * Follows the sends that are tracked now. It sends nothing: see requestConfirmations().
   * @param ignored a tag whose sends do not count.
   * @returns a function that lists the last unconfirmed send to each peer that is still present.
   */
  watchUnconfirmed(ignored?: SendTag): () => UnconfirmedSend[] {
    const watches = this.#watchTrackedSends(ignored)
    return () =>
      watches.flatMap(({ peer, unconfirmedTag }) => {
        const tag = unconfirmedTag()
        return tag && peer.present ? { name: peer.name, tag } : []
      })
  }

  #watchTrackedSends(
    ignored: SendTag | undefined,
  ): { readonly peer: PeerRecord; readonly unconfirmedTag: () => SendTag | undefined }[] {
    return [...this.#state.peers.values()]
      .map((peer) => ({ peer, unconfirmedTag: peer.mailbox.watchTrackedSend(ignored) }))
      .filter(({ peer, unconfirmedTag }) => peer.present && unconfirmedTag())
  }

  /**
   * Asks the peers that are not Lyre nodes whether they have read everything, because they discard
   * unread messages when they get our GOODBYE (harmony.md 6.6). Then wait for `isReadyForGoodbye`.
   */
  askForeignPeers(): void {
    for (const peer of this.#state.peers.values())
      if (isForeign(peer)) requestZreConfirmation(this.#state, peer)
  }

  /**
   * False while a peer has not answered askForeignPeers(), or while messages wait for a Lyre peer
   * whose connection has broken and may come back.
   */
  get isReadyForGoodbye(): boolean {
    for (const peer of this.#state.peers.values()) {
      if (isForeign(peer) ? peer.mailbox.awaitsConfirmingPing : isInterrupted(peer)) return false
    }
    return true
  }

  /**
   * Follows all messages so far, tracked or not (harmony.md 6.7).
   * @returns a function that says whether the Lyre peers have confirmed them.
   */
  watchDelivery(): () => boolean {
    const watches = [...this.#state.peers.values()]
      .filter((peer) => peer.resumable)
      .map((peer) => ({ peer, isDelivered: peer.mailbox.watchDelivery() }))
    return () => watches.every(({ peer, isDelivered }) => !peer.present || isDelivered())
  }

  // When the process exits without stop(), and nothing can wait for a confirmation.

  /**
   * Lists the last tracked send to each peer that the exit may lose.
   * @param isFlushed says whether the operating system can deliver all that was written to a
   *   connection after the process has ended, given that the peer has read all but `unreadBytes`.
   * @param ignored a tag whose sends do not count.
   */
  listUnsent(
    isFlushed: (connection: ConnectionId, unreadBytes: number) => boolean,
    ignored?: SendTag,
  ): UnconfirmedSend[] {
    return [...this.#state.peers.values()].flatMap(({ name, present, outboundId, mailbox }) => {
      const hasLeft = outboundId !== undefined && isFlushed(outboundId, mailbox.unreadBytes)
      const tag = hasLeft ? mailbox.queuedTag(ignored) : mailbox.unreadTag(ignored)
      return tag && present ? { name, tag } : []
    })
  }

  /**
   * Queues a GOODBYE for each Lyre peer (harmony.md 6.9). This adds no `write` effects, because the
   * caller writes all mailboxes at once.
   * @param callees peers that may not have started a call of this node yet. A GOODBYE would cancel
   *   the call, so they get an exit notice instead (harmony.md 6.10).
   */
  sayGoodbye(callees: ReadonlySet<Uuid>): void {
    sendAllLatest(this.#state)
    for (const { uuid, isUp, hasNamedInbox, mailbox } of this.#state.peers.values()) {
      if (!isUp || !hasNamedInbox) continue
      if (callees.has(uuid) && mailbox.unconfirmed > 0) {
        const content = [NO_BYTES]
        mailbox.push({ type: 'shout', group: EXIT_GROUP, content, bytes: 0, referenceCount: 0 })
      } else mailbox.push({ type: 'goodbye', bytes: 0, referenceCount: 0 })
    }
  }
}

/** Whether messages wait until this node is connected to a peer again. */
function isInterrupted({ present, resumable, isUp, mailbox }: PeerRecord): boolean {
  return present && resumable && !isUp && mailbox.waiting.messages + mailbox.unconfirmed > 0
}

/** Whether a peer is not a Lyre node. Only inboxes of Lyre identify themselves. */
function isForeign({ present, isUp, hasNamedInbox }: PeerRecord): boolean {
  return present && isUp && !hasNamedInbox
}
