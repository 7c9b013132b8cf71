// Republishes states for Home Assistant at a rate that it can read. It subscribes at QoS 0, and
// mosquitto drops such messages once 1,000 are queued for one client.
// Spec: home-assistant.md 5.

import { pause } from '../kit.ts'
import type { Session } from './session.ts'

/** How long Home Assistant gets to act on a discovery message. */
export const PROCESSING_MS = 1_000
const BURST_MAX = 500
const MESSAGE_MS = 1

/** The rate limiter of one session. */
export class HomeAssistantPace {
  readonly #session: Session
  /**
   * When each node's state is to be republished, earliest first. The key undefined stands for all
   * nodes.
   */
  readonly #dueAt = new Map<string | undefined, number>()
  /** When Home Assistant will have read all messages so far. */
  #readAt = Number.NEGATIVE_INFINITY
  #isRepeating = false

  constructor(session: Session) {
    this.#session = session
  }

  /** Resolves when `count` more messages may be published. */
  async admit(count: number): Promise<void> {
    this.#readAt = Math.max(this.#readAt, this.#session.lyre.clock.now()) + count * MESSAGE_MS
    await this.#until(this.#readAt - BURST_MAX * MESSAGE_MS)
  }

  /** Publishes the state of a node again in a moment, or that of all nodes. */
  repeat(node?: string): void {
    this.#dueAt.delete(node)
    this.#dueAt.set(node, this.#session.lyre.clock.now() + PROCESSING_MS)
    if (!this.#isRepeating) void this.#repeatDue()
  }

  async #repeatDue(): Promise<void> {
    const session = this.#session
    this.#isRepeating = true
    for (const [node, dueAt] of this.#dueAt) {
      await this.#until(dueAt)
      // repeat() was called again meanwhile, which moved the node to the end of the queue.
      if (this.#dueAt.get(node) !== dueAt) continue
      this.#dueAt.delete(node)
      const names = node === undefined ? session.nodes.names() : [node]
      const count = names.reduce((sum, name) => sum + this.#countOf(name), 0)
      if (node === undefined && count > BURST_MAX) {
        for (const name of names) this.repeat(name)
        continue
      }
      await this.admit(count)
      if (session.signal.aborted) return
      // Skip a node that is gone: it may have been deleted from the broker on purpose.
      if (node === undefined || session.nodes.get(node) !== undefined) session.repeat(node)
    }
    this.#isRepeating = false
  }

  /** The number of messages for a node: its status, its info and its values. */
  #countOf(name: string): number {
    return 2 + (this.#session.nodes.get(name)?.values.size ?? 0)
  }

  async #until(at: number): Promise<void> {
    const { lyre, signal } = this.#session
    const ms = at - lyre.clock.now()
    if (ms > 0) await pause(lyre.clock, ms, signal)
  }
}
