// Retries state that the broker has refused or not confirmed, with backoff, because MQTT does not
// report changes of access rules.
// Spec: mqtt.md.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { type Body, restamp } from '../../../protocol/mqtt/payloads.ts'
import type { ResettableTimer, Scope } from '../kit.ts'

const PAUSE_MS = { first: 5_000, max: 60_000 }
/** How many failed topics are retried after each pause, round-robin, as probes. */
const PROBES_MAX = 16
/**
 * The delay from a successful probe to the retry of all failed topics. It lets the broker answer
 * the other probes first.
 */
const GATHER_MS = 500
const TOPICS_MAX = 65_536

/** The topics of one connection whose latest state the broker lacks. */
export class Retries {
  readonly #scope: Scope
  readonly #resend: (topic: string, bodies: readonly Body[]) => void
  /** The topic that was tried longest ago comes first. */
  readonly #failed = new RecentMap<string, readonly Body[]>(TOPICS_MAX)
  readonly #timer: ResettableTimer
  #pauseMs = PAUSE_MS.first
  /**
   * Whether the broker has accepted a topic that had failed. If so, the next round retries all
   * failed topics.
   */
  #hasRecovered = false

  constructor(scope: Scope, resend: (topic: string, bodies: readonly Body[]) => void) {
    this.#scope = scope
    this.#resend = resend
    this.#timer = scope.timer(() => this.#retry())
  }

  /**
   * Schedules a retry of a topic.
   * @param bodies empty if the topic is published periodically anyway.
   */
  handleFailure(topic: string, bodies: readonly Body[]): void {
    this.#failed.set(topic, bodies)
    this.#timer.within(this.#pauseMs)
  }

  handleSuccess(topic: string): void {
    if (!this.#failed.delete(topic)) return
    this.#hasRecovered = true
    this.#pauseMs = PAUSE_MS.first
    this.#timer.within(GATHER_MS)
  }

  #retry(): void {
    const failed = [...this.#failed].filter(([, bodies]) => bodies.length > 0)
    const due = this.#hasRecovered ? failed : failed.slice(0, PROBES_MAX)
    const now = this.#scope.lyre.clock.uptime()
    this.#hasRecovered = false
    if (due.length > 0) this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS.max)
    for (const [topic, bodies] of due) {
      const stamped = bodies.map((body) => restamp(body, now))
      this.#resend(topic, stamped)
    }
  }
}
