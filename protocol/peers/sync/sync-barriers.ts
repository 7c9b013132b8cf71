// Barriers: find out whether peers have answered everything that this node sent them. A ZRE PING-OK
// queues behind the peer's replies, so it proves that. A ZMTP PONG would not, because it returns
// over the other connection.
// Spec: members.md 4.

import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { post } from '../sending/outgoing-messages.ts'

/** The answers that one Sync awaits from one peer. */
interface Barrier {
  /** When the peer entered. A new session counts its PINGs from 0. */
  readonly enteredAt: number
  /** The barrier is passed when the peer has answered this many PINGs. */
  pingCount: number
  /** How many messages the application had sent to the peer when this round began. */
  contentCount: number
  roundCount: number
}

/**
 * If this node replies to a peer's replies, the barrier runs another round. Rounds are limited,
 * because traffic may never stop.
 */
const ROUNDS_MAX = 3

/** The barriers of one Sync. */
export class SyncBarriers {
  readonly #state: PeerMachineState
  readonly #isKnown: (peer: PeerRecord) => boolean
  readonly #open = new Map<PeerRecord, Barrier>()
  /** The peers that have passed their barrier, each with the time at which it entered. */
  readonly #passed = new Map<PeerRecord, number>()

  /** @param isKnown whether the caller has the answers of a peer, so that one round is enough. */
  constructor(state: PeerMachineState, isKnown: (peer: PeerRecord) => boolean) {
    this.#state = state
    this.#isKnown = isKnown
  }

  /**
   * Whether a present peer has answered everything that we sent. A non-Lyre node always passes,
   * because only its HELLO is needed.
   */
  hasPassed(peer: PeerRecord): boolean {
    return !peer.resumable || this.#passed.get(peer) === peer.sinceAt
  }

  /** Begins the barrier of a present peer, or its next round. */
  advance(peer: PeerRecord): void {
    if (this.hasPassed(peer)) return
    const { mailbox, sinceAt } = peer
    const barrier = this.#open.get(peer)
    const roundsMax = this.#isKnown(peer) ? 1 : ROUNDS_MAX
    if (barrier?.enteredAt !== sinceAt) this.#beginRound(peer, 1)
    else if (mailbox.answerCount < barrier.pingCount) this.#ping(peer, barrier)
    else if (mailbox.contentCount > barrier.contentCount && barrier.roundCount < roundsMax) {
      this.#beginRound(peer, barrier.roundCount + 1)
    } else {
      this.#open.delete(peer)
      this.#passed.set(peer, sinceAt)
    }
  }

  /** Restarts the barrier of a present peer, because it was just asked for its member list. */
  renew(peer: PeerRecord): void {
    this.#passed.delete(peer)
    this.#beginRound(peer, 1)
  }

  #beginRound(peer: PeerRecord, roundCount: number): void {
    const { pingCount, contentCount } = peer.mailbox
    const barrier = { enteredAt: peer.sinceAt, pingCount: pingCount + 1, contentCount, roundCount }
    this.#open.set(peer, barrier)
    this.#ping(peer, barrier)
  }

  /**
   * All Syncs share one outstanding PING. Further PINGs would make a slow peer conclude that its
   * connection to us is dead.
   */
  #ping(peer: PeerRecord, barrier: Barrier): void {
    const { pingCount, answerCount } = peer.mailbox
    if (pingCount >= barrier.pingCount || answerCount < pingCount) return
    post(this.#state, peer, { type: 'ping', bytes: 0, referenceCount: 0 })
  }
}
