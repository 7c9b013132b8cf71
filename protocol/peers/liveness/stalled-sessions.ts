// Detects stalled sessions. Each new connection succeeds, so the peer looks healthy, but
// the same message never arrives.
// Spec: harmony.md 5.18, zmtp.md 10.

import { NEVER } from '../../base/time.ts'
import type { StallCause, StallReport } from '../../zmtp/stall-report.ts'
import type { Peer, PeerRecord } from '../peer/peer-record.ts'
import type { SessionOffer } from '../peer/session-resumption.ts'

/** A stalled session: its messages do not get through in one direction. */
export interface StalledSession {
  readonly peer: Peer
  /** `out`: our messages. */
  readonly direction: 'in' | 'out'
  readonly cause: StallCause
}

/**
 * Connections within this time of each other count as one attempt. Several in quick succession are
 * normal after an outage.
 */
const ATTEMPTS_APART_MS = 7_000
/** How long the last attempt may take before the session counts as stalled. */
const GRACE_MS = 3_000
/** A message that dropouts have interrupted may still arrive. 64 MiB take this long at 2 Mbit/s. */
const HOPELESS_MS = 300_000

/** A possible stall: the message after the first `count` ones has not arrived. */
interface Blockage {
  readonly count: number
  readonly since: number
  cause: StallCause
  /** Whether a second connection has begun by resending the blocked message. */
  isRepeated?: boolean
  /** When it starts to be reported as stalled. */
  stallAt: number
}

/** The stalled sessions of one node. They are rare, so PeerRecord has no fields for them. */
export class StalledSessions {
  readonly #out = new Map<PeerRecord, Blockage>()
  readonly #in = new Map<PeerRecord, Blockage>()

  /** The stall to report in the next handshake with a peer, if any. */
  claimFor(peer: PeerRecord, now: number): StallReport | undefined {
    const blockage = this.#out.get(peer)
    if (blockage === undefined || peer.outbound.state === 'own') return undefined
    const { count, cause, since } = blockage
    return now - since >= ATTEMPTS_APART_MS ? { count, cause } : undefined
  }

  /**
   * A connection resumes a session. Call this before the connection becomes the peer's outbound
   * connection.
   */
  handleContinued(peer: PeerRecord, { read, stall }: SessionOffer, now: number): void {
    if (stall?.count === peer.resumption.received && this.#in.get(peer)?.count !== stall.count) {
      this.#in.set(peer, { ...stall, since: now, stallAt: now + GRACE_MS })
    }
    if (peer.outbound.state === 'own' || read >= peer.mailbox.writtenCount) return
    const blockage = this.#out.get(peer)
    if (blockage?.count !== read) {
      this.#out.set(peer, { count: read, since: now, cause: 'breaks', stallAt: NEVER })
      return
    }
    blockage.isRepeated = true
    if (this.claimFor(peer, now) !== undefined) {
      blockage.stallAt = Math.min(blockage.stallAt, now + GRACE_MS)
    }
  }

  /**
   * Whether the last connection to a peer began by resending the same message as the previous
   * connection.
   */
  repeats(peer: PeerRecord): boolean {
    return this.#out.get(peer)?.isRepeated === true
  }

  /** Whether our messages to a peer have been blocked for so long that no stop waits for them. */
  isHopeless(peer: PeerRecord, now: number): boolean {
    return now >= (this.#out.get(peer)?.stallAt ?? NEVER) + HOPELESS_MS
  }

  /** This node replaces its connection to a peer, because nothing comes back. */
  handleStall(peer: PeerRecord): void {
    const blockage = this.#out.get(peer)
    if (blockage !== undefined) blockage.cause = 'stalls'
  }

  /** The session with a peer is over. */
  remove(peer: PeerRecord): void {
    this.#out.delete(peer)
    this.#in.delete(peer)
  }

  /** Removes the blockages whose message is no longer outstanding. */
  sweep(): void {
    for (const [peer, { count }] of this.#out) {
      const { writtenCount, confirmedCount } = peer.mailbox
      if (confirmedCount > count || writtenCount <= count) this.#out.delete(peer)
    }
    for (const [peer, { count }] of this.#in) {
      if (peer.resumption.received !== count) this.#in.delete(peer)
    }
  }

  list(now: number): StalledSession[] {
    if (this.#out.size + this.#in.size === 0) return []
    const of = (
      blockages: Map<PeerRecord, Blockage>,
      direction: StalledSession['direction'],
    ): StalledSession[] =>
      [...blockages]
        .filter(([peer, { stallAt }]) => peer.present && now >= stallAt)
        .map(([peer, { cause }]) => ({ peer: peer.view(), direction, cause }))
    return [...of(this.#out, 'out'), ...of(this.#in, 'in')]
  }

  clear(): void {
    this.#out.clear()
    this.#in.clear()
  }
}
