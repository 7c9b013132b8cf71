// What a node still has to deliver when it stops or its process exits. The caller decides how long
// to wait. This class asks the peers, and says which messages may not have reached them.
// Spec: harmony.md 6.6 to 6.13.

import { NO_BYTES, type Uuid } from '../base/bytes.ts'
import type { QueuePosition } from '../base/queue-position.ts'
import { NEVER } from '../base/time.ts'
import { EXIT_GROUP, STOPPING_GROUP } from '../channels/channels.ts'
import { BRIDGED_HEADER, BROWSER_HEADER, isVisitor } from '../zre/zre.ts'
import type { ConnectionId } from './peer/connection-states.ts'
import type { Peer, PeerRecord } from './peer/peer-record.ts'
import type { TrackedKind } from './peer/tracked-sends.ts'
import type { PeerMachineState } from './peer-machine-state.ts'
import { sendAllLatest } from './sending/keep-latest.ts'
import { requestZreConfirmation, sendZrePing } from './sending/outgoing-messages.ts'

/** What a peer may not have received. */
export interface Owed {
  /** The name of the peer. */
  readonly name: string
  /** An upper bound for the messages of the program. */
  readonly messageCount: number
  /** Whether a live value of the program is among it. */
  readonly hasValue: boolean
}

/** A peer that a stop waits for. */
export interface AwaitedPeer extends Owed {
  /** Whether it may take as long as it needs. Other peers get only a moment. */
  readonly isRecipient: boolean
}

/** One wait for confirmations. */
export interface DeliveryWatch {
  /** The peers that are here, and have yet to confirm something. */
  awaited(): AwaitedPeer[]
  /** The peers that awaited() has seen exit, or announce their stop, without a confirmation. */
  readonly exited: readonly Owed[]
}

/** A wait until one of several peers has confirmed something. */
export interface FirstConfirmation {
  /** The names of the peers that may still confirm. Empty once one has, or all are gone. */
  awaited(): string[]
  /** The names of the peers, if none has confirmed and all have vanished without a goodbye. */
  vanished(): string[]
}

/** The positions that a peer has to confirm. */
type Goal = Record<TrackedKind | 'messageCount' | 'other', number>

/** The goal of a running wait, which holds for one session with the peer. */
type OpenGoal = Goal & { readonly epoch: number }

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

  /** Tracks the last message to a peer, so that a stop waits for it. */
  trackLastSend(uuid: Uuid, kind: Exclude<TrackedKind, 'message'>): void {
    const mailbox = this.#state.peers.get(uuid)?.mailbox
    if (mailbox !== undefined) mailbox.tracked[kind] = mailbox.contentCount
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
    const mailbox = this.#state.peers.get(position.uuid)?.mailbox
    // The position was noted when the message was queued. If earlier messages were dropped from the
    // queue after that, it can lie beyond all that was written, and then it proves nothing.
    if (mailbox !== undefined && position.contents <= mailbox.writtenContentCount)
      mailbox.tracked.handleAnswer(position)
  }

  /** The position behind the last value with `keepMs` that was sent to a peer. */
  keptPositionOf(uuid: Uuid): number {
    return this.#state.peers.get(uuid)?.mailbox.tracked.kept ?? 0
  }

  /**
   * Asks all peers whether they still know this node (harmony.md 4.18).
   * @returns a function that gives those that have neither answered, nor entered
   *   again, nor ended.
   */
  checkSessions(): () => Pick<Peer, 'uuid' | 'name'>[] {
    const state = this.#state
    const checks = [...state.peers.values()]
      .filter(({ present }) => present)
      .map((peer) => {
        sendZrePing(state, peer)
        return { peer, name: peer.name, epoch: peer.epoch, pingCount: peer.mailbox.pingCount }
      })

    const isOpen = ({ peer, epoch, pingCount }: (typeof checks)[number]): boolean => {
      // A peer that enters again may have a new record.
      const record = state.peers.get(peer.uuid)
      if (!record?.present) return record !== undefined && record.unreachable === undefined
      const isSame = record === peer && peer.epoch === epoch
      return isSame && (!peer.isUp || peer.mailbox.answerCount < pingCount)
    }
    return () => checks.filter(isOpen).map(({ peer, name }) => ({ uuid: peer.uuid, name }))
  }

  // Before stop().

  /**
   * Tells Lyre peers that our program gets no more messages. A JOIN may wait behind a long upload,
   * while this command comes before all further confirmations (harmony.md 6.12).
   */
  announceStop(): void {
    for (const { present, resumable, inboundId: connection } of this.#state.peers.values()) {
      if (present && resumable && connection !== undefined)
        this.#state.effects.push({ type: 'stopping', connection })
    }
  }

  /** Our program has not got a message of this peer, because the node stops (harmony.md 6.13). */
  countUnhandled(uuid: Uuid): void {
    const peer = this.#state.peers.get(uuid)
    if (peer?.present) peer.countUnhandled()
  }

  /** The name of a peer that can hold data after this node has gone. Undefined for any other. */
  recipientNameOf(uuid: Uuid): string | undefined {
    const peer = this.#state.peers.get(uuid)
    if (!peer?.present || isTransient(peer) || peer.groups.has(STOPPING_GROUP)) return undefined
    return this.#state.stalledSessions.isHopeless(peer, this.#state.now) ? undefined : peer.name
  }

  /**
   * Follows data that needs only one holder to outlive this node (harmony.md 6.14).
   * @param goalOf the position that a peer has to confirm. Undefined while the data has yet to be
   *   queued for it, and `none` if it will not get it.
   */
  watchFirst(
    uuids: readonly Uuid[],
    goalOf: (uuid: Uuid) => number | 'none' | undefined,
  ): FirstConfirmation {
    const state = this.#state
    const peers = uuids
      .flatMap((uuid) => state.peers.get(uuid) ?? [])
      .filter(({ uuid }) => this.recipientNameOf(uuid) !== undefined)
    const goals = new Map<PeerRecord, number>()
    const open = new Map(peers.map((peer) => [peer, peer.epoch]))
    let isExcused = false

    const follow = (): void => {
      for (const [peer, epoch] of open) {
        const goal = goals.get(peer) ?? goalOf(peer.uuid)
        const isConfirmed = typeof goal === 'number' && goal <= peer.mailbox.confirmedContentCount
        const isHere = peer.epoch === epoch && this.recipientNameOf(peer.uuid) !== undefined
        const isLeaving = peer.groups.has(STOPPING_GROUP) || peer.hasSaidGoodbye

        isExcused ||= isConfirmed || isLeaving

        if (isConfirmed && !isLeaving) open.clear()
        else if (!isHere || isLeaving || goal === 'none') open.delete(peer)
        else if (goal !== undefined && !goals.has(peer)) {
          goals.set(peer, goal)
          requestZreConfirmation(state, peer)
        }
      }
    }
    return {
      awaited: () => {
        follow()
        return [...open.keys()].map(({ name }) => name)
      },
      vanished: () => (isExcused || open.size > 0 ? [] : peers.map(({ name }) => name)),
    }
  }

  /**
   * Sends the shouts with the policy `keep-latest` that still wait for their turn, because no later
   * turn will come (links.md 6.4). Harmony.stop() and sayGoodbye() do that too.
   */
  sendWaitingShouts(): void {
    sendAllLatest(this.#state)
  }

  /**
   * Asks the peers that are not Lyre nodes whether they have read everything, because they discard
   * unread messages when they get our GOODBYE (harmony.md 6.6).
   */
  askForeignPeers(): void {
    for (const peer of this.#state.peers.values())
      if (isForeign(peer)) requestZreConfirmation(this.#state, peer)
  }

  /**
   * Asks peers to confirm what they have been sent so far, and follows their answers. Later
   * messages do not count (harmony.md 6.6 to 6.8).
   * @param options `isEverythingAwaited`: whether the messages of libraries count too.
   */
  requestConfirmations({ isEverythingAwaited = false } = {}): DeliveryWatch {
    const goals = new Map<PeerRecord, OpenGoal>()
    const lastSeen = new Map<PeerRecord, AwaitedPeer>()
    const exited: Owed[] = []

    this.askForeignPeers()
    for (const peer of this.#state.peers.values()) {
      if (!peer.present) continue
      const { mailbox, epoch, resumable } = peer
      const other = isEverythingAwaited && resumable ? mailbox.contentCount : 0
      const goal = { ...mailbox.tracked, other, epoch }
      goals.set(peer, goal)
      if (isOpen(peer, goal.message, goal.result, goal.value, goal.latest))
        requestZreConfirmation(this.#state, peer)
    }

    // Such a peer still confirms messages, but its program no longer gets them (harmony.md 6.12).
    const giveUpMessages = (peer: PeerRecord, goal: OpenGoal): void => {
      const owed = lastSeen.get(peer) ?? owedOf(peer, goal, peer.mailbox.settledContentCount)
      if (owed.messageCount > 0) exited.push(owed)
      lastSeen.delete(peer)
      goal.message = 0
      goal.messageCount = 0
    }

    const awaited = (): AwaitedPeer[] => {
      for (const [peer, goal] of goals) {
        if (peer.groups.has(STOPPING_GROUP)) giveUpMessages(peer, goal)
        const isHere = peer.present && peer.epoch === goal.epoch
        const open = isHere ? awaitedOf(this.#state, peer, goal) : undefined
        const last = lastSeen.get(peer)
        // A peer can confirm messages with its goodbye (harmony.md 6.13).
        const isLost = !isHere && goal.message > peer.mailbox.confirmedContentCount
        if (isLost && last !== undefined) exited.push(last)
        if (open === undefined) lastSeen.delete(peer)
        else lastSeen.set(peer, open)
      }
      return [...lastSeen.values()]
    }
    return { awaited, exited }
  }

  /** What the present peers have not confirmed. */
  listUnconfirmed(): Owed[] {
    return this.#list(({ mailbox }) => mailbox.settledContentCount)
  }

  // When the process exits without stop(), and nothing can wait for a confirmation.

  /**
   * Lists what the exit may lose.
   * @param isFlushed says whether the operating system can deliver all that was written to a
   *   connection after the process has ended, given that the peer has read all but `unreadBytes`.
   */
  listUnsent(isFlushed: (connection: ConnectionId, unreadBytes: number) => boolean): Owed[] {
    return this.#list(({ outboundId, mailbox }) => {
      const { settledContentCount, tracked, inFlight } = mailbox
      const { contents = -1, bytes = 0 } = tracked.answered ?? {}
      // An answer is of no use if the peer has confirmed later messages since.
      const unreadBytes = contents >= settledContentCount ? inFlight.position - bytes : NEVER
      const hasLeft = outboundId !== undefined && isFlushed(outboundId, unreadBytes)
      return hasLeft ? mailbox.writtenContentCount : Math.max(contents, settledContentCount)
    })
  }

  /** @param safeCountOf how many messages of the application a peer is sure to get. */
  #list(safeCountOf: (peer: PeerRecord) => number): Owed[] {
    return [...this.#state.peers.values()]
      .filter(({ present, isObserver }) => present && !isObserver)
      .map((peer) => owedOf(peer, peer.mailbox.tracked, safeCountOf(peer)))
      .filter(({ messageCount, hasValue }) => messageCount > 0 || hasValue)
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

/** Undefined if the peer has confirmed all that a stop waits for. */
function awaitedOf(state: PeerMachineState, peer: PeerRecord, goal: Goal): AwaitedPeer | undefined {
  const { mailbox } = peer
  // The library of a foreign peer confirms messages before its program has read them.
  const isUnread = isForeign(peer) && mailbox.awaitsConfirmingPing
  const isOwed = isOpen(peer, goal.message, goal.result) || (isUnread && goal.message > 0)
  const isPending = isOpen(peer, goal.value, goal.latest, goal.other) || isInterrupted(peer)
  if (!(isOwed || isUnread || isPending) || peer.isObserver) return undefined

  const owed = owedOf(peer, goal, mailbox.settledContentCount)
  const isHopeless = state.stalledSessions.isHopeless(peer, state.now)
  return { ...owed, isRecipient: isOwed && !isTransient(peer) && !isHopeless }
}

function owedOf(
  { name, mailbox }: PeerRecord,
  { message, messageCount, value }: Pick<Goal, 'message' | 'messageCount' | 'value'>,
  safeCount: number,
): Owed {
  const unsafeCount = Math.min(message, mailbox.contentCount) - safeCount
  return {
    name,
    messageCount: Math.max(0, Math.min(messageCount, unsafeCount)),
    hasValue: Math.min(value, mailbox.contentCount) > safeCount,
  }
}

/** Whether one of these positions is unconfirmed. Dropped messages move them forward. */
function isOpen({ mailbox }: PeerRecord, ...positions: readonly number[]): boolean {
  return Math.min(Math.max(...positions), mailbox.contentCount) > mailbox.settledContentCount
}

/**
 * Commands, tabs and bridged devices come and go without notice, so no stop waits long for them.
 */
function isTransient(peer: PeerRecord): boolean {
  return isVisitor(peer) || BROWSER_HEADER in peer.headers || BRIDGED_HEADER in peer.headers
}

/** Whether messages wait until this node is connected to a peer again. */
function isInterrupted({ present, resumable, isUp, mailbox }: PeerRecord): boolean {
  return present && resumable && !isUp && mailbox.waiting.messages + mailbox.unconfirmed > 0
}

/** Whether a peer is not a Lyre node. Only inboxes of Lyre identify themselves. */
function isForeign({ present, isUp, hasNamedInbox }: PeerRecord): boolean {
  return present && isUp && !hasNamedInbox
}
