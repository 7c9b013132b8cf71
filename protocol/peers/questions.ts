// Peers that have to prove that they are still there. A goodbye beacon, a second connection with a peer's uuid or a new endpoint
// can be real or forged, so the peer is asked and has a short time to answer.
// Spec: harmony.md 5.3 to 5.6.

import { NEVER } from '../base/time.ts'
import type { Arrival } from './arrivals.ts'
import type { ExitCause, PeerRecord } from './peer-record.ts'

/** How long a peer may take to answer. */
export const ANSWER_TIMEOUT_MS = 1_500

/** An open question to a peer, and the consequence if it does not answer. */
export interface Question {
  /** The cause of the exit. */
  readonly cause: ExitCause
  /** The deadline for the answer; Infinity if the peer could not be asked. */
  until: number
  /** Another connection that sent a HELLO with the uuid of the peer. It waits for the answer. */
  newcomer: Arrival | undefined
  /** Whether another peer claims to be this node after a restart. */
  readonly isReplaced: boolean
}

/** The open questions of a node. Few peers have one, so records of peers have no fields for them. */
export class Questions {
  readonly #questions = new Map<PeerRecord, Question>()

  /** The open question about a peer. */
  about(peer: PeerRecord): Question | undefined {
    return this.#questions.get(peer)
  }

  open(peer: PeerRecord, question: Partial<Question> & Pick<Question, 'cause' | 'until'>): void {
    this.#questions.set(peer, { newcomer: undefined, isReplaced: false, ...question })
  }

  /** Whether an answer of a peer is awaited. */
  isAsked(peer: PeerRecord): boolean {
    return (this.#questions.get(peer)?.until ?? NEVER) !== NEVER
  }

  /** No longer waits for an answer. A newcomer continues to wait. */
  withdraw(peer: PeerRecord): void {
    const question = this.#questions.get(peer)
    if (question?.newcomer === undefined) this.#questions.delete(peer)
    else question.until = NEVER
  }

  /** Removes the question about a peer, and returns it. */
  close(peer: PeerRecord): Question | undefined {
    const question = this.#questions.get(peer)
    this.#questions.delete(peer)
    return question
  }

  /** The peers that have not answered in time. */
  due(now: number): PeerRecord[] {
    if (this.#questions.size === 0) return []
    return [...this.#questions].filter(([, { until }]) => now >= until).map(([peer]) => peer)
  }

  /** A newcomer no longer waits. */
  dismiss(arrival: Arrival): void {
    for (const [peer, question] of this.#questions) {
      if (question.newcomer !== arrival) continue
      question.newcomer = undefined
      if (question.until === NEVER) this.#questions.delete(peer)
    }
  }

  /** This node has slept, and its network may not be back yet. All peers get the full time again. */
  renew(now: number): void {
    for (const question of this.#questions.values()) {
      if (question.until !== NEVER) question.until = now + ANSWER_TIMEOUT_MS
    }
  }

  /** The next deadline. */
  pollTimeout(): number {
    let at = NEVER
    for (const { until } of this.#questions.values()) at = Math.min(at, until)
    return at
  }

  clear(): void {
    this.#questions.clear()
  }
}
