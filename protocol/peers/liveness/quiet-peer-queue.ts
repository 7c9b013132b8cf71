// The quiet peers that wait to be pinged, and the connections that wait to be replaced. If many
// peers fall silent together, the cause is in the network, and a node that pinged and dialled them
// all would flood that network as soon as it recovers.
// Spec: harmony.md 4.14 to 4.16 and 5.17.

import { NEVER } from '../../base/time.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import { CongestionControl, FEW_PEERS, type Surroundings } from './congestion-control.ts'

/** Why the connection to a peer is to be replaced. */
export interface Renewal {
  readonly reason: string
  readonly at: number
  /**
   * `link`: only ours seems dead. `stall`: the same, because it makes no progress. `probe`: the
   * same, and the peer may be at another endpoint. `both`: that of the peer seems dead too.
   */
  readonly of: 'link' | 'stall' | 'probe' | 'both'
}

/** The peers that a node suspects to be unreachable. */
export class QuietPeerQueue {
  readonly #congestionControl: CongestionControl
  /** The last one is pinged next. */
  #waiting: PeerRecord[] = []
  /** The peers with an unanswered PING, each with the time at which it was sent. */
  readonly #pinged = new Map<PeerRecord, number>()
  readonly #renewals = new Map<PeerRecord, Renewal>()
  /** How many more peers may be pinged before the next sweep or the next answer. */
  #allowance = NEVER
  #suspectsOwnLink = false
  /** The peers that fell silent together with many others, and have not been heard since. */
  readonly #absent = new Set<PeerRecord>()
  #backAt = -NEVER
  #holdUntil = -NEVER
  #isCutOff = false
  #slowAnswerAt = -NEVER

  constructor(surroundings: Surroundings) {
    this.#congestionControl = new CongestionControl(
      { kind: 'usual', roundTripCount: 1, timeoutMs: 50 },
      surroundings,
    )
  }

  /** When an overdue PING answer last arrived. */
  get slowAnswerAt(): number {
    return this.#slowAnswerAt
  }

  /** Whether this node hears none of many peers, and so suspects its own link. */
  get suspectsOwnLink(): boolean {
    return this.#suspectsOwnLink
  }

  /** Whether this node has heard no peer for so long that its peers are evasive. */
  get isCutOff(): boolean {
    return this.#isCutOff
  }

  /** When a peer last came back after it fell silent together with many others. */
  get backAt(): number {
    return this.#backAt
  }

  /**
   * The result of a check of all peers.
   * @param waiting the peers to ping, the most urgent one last.
   * @param outbound `deaf`: none of many peers was heard lately. `cut`: that has lasted so long
   *   that they are evasive.
   * @param holdMs how long beacons and indirect heartbeats take to arrive again once the link is
   *   back.
   */
  handleSweep(
    waiting: PeerRecord[],
    outbound: 'works' | 'deaf' | 'cut',
    { now, holdMs }: { readonly now: number; readonly holdMs: number },
  ): void {
    if (this.#isCutOff && outbound === 'works') this.#holdUntil = now + holdMs
    this.#isCutOff = outbound === 'cut'
    this.#suspectsOwnLink = outbound !== 'works'
    this.#waiting = waiting
    this.#allowance = this.#suspectsOwnLink || now < this.#holdUntil ? 1 : NEVER
  }

  /**
   * Tracks peers that fell silent together, and when they return.
   * @param isAway whether a silence is too long for a brief pause.
   */
  handleAbsence(
    quiet: readonly PeerRecord[],
    isAway: (peer: PeerRecord) => boolean,
    now: number,
  ): void {
    const away = quiet.filter(isAway)
    if (away.length > FEW_PEERS) for (const peer of away) this.#absent.add(peer)
    for (const peer of this.#absent) {
      if (peer.present && isAway(peer)) continue
      this.#absent.delete(peer)
      if (peer.present) this.#backAt = now
    }
  }

  /** A peer has to be pinged before all others. */
  add(peer: PeerRecord): void {
    this.#waiting.push(peer)
  }

  /** The next peer that is due for a PING. Call handlePing() if the PING is really sent. */
  due(now: number): PeerRecord | undefined {
    return now < this.pollTimeout() ? undefined : this.#waiting.pop()
  }

  handlePing(peer: PeerRecord, now: number): void {
    this.#pinged.set(peer, now)
    this.#allowance--
    this.#congestionControl.handleBegin(now)
  }

  /** A peer has answered a PING, so our connection to it works. */
  handleAnswer(peer: PeerRecord, isSlow: boolean, now: number): void {
    const pingedAt = this.#pinged.get(peer)
    this.#renewals.delete(peer)
    if (isSlow) this.#slowAnswerAt = now
    if (pingedAt === undefined) return
    this.#pinged.delete(peer)
    this.#congestionControl.handleAnswer(pingedAt, now)
    if (!this.#isCutOff && now >= this.#holdUntil) this.#allowance = NEVER
  }

  /** The planned replacement of the connection to a peer. */
  renewalOf(peer: PeerRecord): Renewal | undefined {
    return this.#renewals.get(peer)
  }

  planRenewal(peer: PeerRecord, renewal: Renewal): void {
    this.#renewals.set(peer, renewal)
  }

  dropRenewal(peer: PeerRecord): void {
    this.#renewals.delete(peer)
  }

  /** The outbound connection to a peer is gone. */
  remove(peer: PeerRecord, now: number): void {
    const pingedAt = this.#pinged.get(peer)
    if (pingedAt !== undefined) this.#congestionControl.handleEnd(pingedAt, now)
    this.#pinged.delete(peer)
    this.#renewals.delete(peer)
  }

  /** When due() has the next peer. */
  pollTimeout(): number {
    if (this.#waiting.length === 0 || this.#allowance <= 0) return NEVER
    return this.#congestionControl.nextAt
  }

  clear(): void {
    this.#waiting = []
    this.#congestionControl.clear()
    this.#pinged.clear()
    this.#renewals.clear()
    this.#absent.clear()
    this.#isCutOff = false
    this.#suspectsOwnLink = false
  }
}
