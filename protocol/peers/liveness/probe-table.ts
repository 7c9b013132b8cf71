// Peers that have to prove that they are still there. A goodbye beacon, a second connection with a
// peer's uuid or a new endpoint can be real or forged, so the peer is probed and has a short time
// to answer.
// Spec: harmony.md 5.3 to 5.6.

import { NEVER } from '../../base/time.ts'
import type { ExitCause, PeerRecord } from '../peer/peer-record.ts'
import type { PendingConnection } from '../pending-connections.ts'

/** How long a peer may take to answer. */
export const ANSWER_TIMEOUT_MS = 1_500

/** An open probe of a peer, and the consequence if it does not answer. */
export interface Probe {
  /** The cause of the exit. */
  readonly cause: ExitCause
  /** The deadline for the answer; Infinity if the peer could not be probed. */
  until: number
  /** Another connection that sent a HELLO with the peer's uuid. It is held until the probe ends. */
  newcomer: PendingConnection | undefined
  /** Whether another peer claims to be the probed peer after a restart. */
  readonly isReplaced: boolean
}

/** The open probes of a node. Few peers have one, so records of peers have no fields for them. */
export class ProbeTable {
  readonly #probes = new Map<PeerRecord, Probe>()

  /** The open probe of a peer. */
  about(peer: PeerRecord): Probe | undefined {
    return this.#probes.get(peer)
  }

  open(peer: PeerRecord, probe: Partial<Probe> & Pick<Probe, 'cause' | 'until'>): void {
    this.#probes.set(peer, { newcomer: undefined, isReplaced: false, ...probe })
  }

  /** Whether an answer of a peer is awaited. */
  isProbed(peer: PeerRecord): boolean {
    return (this.#probes.get(peer)?.until ?? NEVER) !== NEVER
  }

  /**
   * Cancels the deadline for an answer. The probe's `newcomer` connection, if any, stays pending.
   */
  withdraw(peer: PeerRecord): void {
    const probe = this.#probes.get(peer)
    if (probe?.newcomer === undefined) this.#probes.delete(peer)
    else probe.until = NEVER
  }

  /** Removes the probe of a peer, and returns it. */
  close(peer: PeerRecord): Probe | undefined {
    const probe = this.#probes.get(peer)
    this.#probes.delete(peer)
    return probe
  }

  /** The peers that have not answered in time. */
  due(now: number): PeerRecord[] {
    if (this.#probes.size === 0) return []
    return [...this.#probes].filter(([, { until }]) => now >= until).map(([peer]) => peer)
  }

  /** Removes a pending connection from the probe whose `newcomer` it is. */
  dismiss(pending: PendingConnection): void {
    for (const [peer, probe] of this.#probes) {
      if (probe.newcomer !== pending) continue
      probe.newcomer = undefined
      if (probe.until === NEVER) this.#probes.delete(peer)
    }
  }

  /**
   * This node has slept, and its network may not be back yet. All peers get the full time again.
   */
  renew(now: number): void {
    for (const probe of this.#probes.values()) {
      if (probe.until !== NEVER) probe.until = now + ANSWER_TIMEOUT_MS
    }
  }

  /** The next deadline. */
  pollTimeout(): number {
    let at = NEVER
    if (this.#probes.size === 0) return at
    for (const { until } of this.#probes.values()) at = Math.min(at, until)
    return at
  }

  clear(): void {
    this.#probes.clear()
  }
}
