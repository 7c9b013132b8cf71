// The values of one node of a linked site. Together they are within a node's limits, but they arrive in any order, so one may come before
// the change that frees capacity for it.
// Spec: sites.md.

import { type BridgedValue, decodeValue } from '../../../../protocol/mqtt/payloads.ts'
import { PROBLEMS_KEY } from '../../../../protocol/mqtt/problems-value.ts'
import { ResettableTimer } from '../../kit.ts'
import type { Message } from '../session.ts'
import type { ProxyNode } from './proxy-node.ts'

const RETRY_MS = 500
/** Several times what a node can have. */
const WAITING_BYTES_MAX = 524_288
/** The approximate memory overhead of a waiting value, excluding its topic and its payload. */
const OVERHEAD_BYTES = 512

/** A value that the proxy has refused, and that waits for a retry. */
interface Waiting {
  readonly value: BridgedValue
  readonly arrivedAt: number
  readonly bytes: number
}

/** Sets the values of a proxy, and retries those that exceeded its limits. */
export class RemoteValues {
  readonly #proxy: ProxyNode
  readonly #waiting = new Map<string, Waiting>()
  readonly #retry: ResettableTimer
  #bytes = 0

  constructor(proxy: ProxyNode) {
    this.#proxy = proxy
    this.#retry = new ResettableTimer(proxy.lyre.clock, () => this.#setWaiting())
  }

  /** @param time as for decodeValue(). */
  handle(key: string, message: Message, time: number | undefined): void {
    // A bridge makes this value for clients of the broker. No node has set it.
    if (key === PROBLEMS_KEY) return
    const proxy = this.#proxy
    const value = decodeValue(message, time)
    const bytes = OVERHEAD_BYTES + message.topic.length + message.payload.length
    this.#release(key)
    if (value === undefined || this.#bytes + bytes > WAITING_BYTES_MAX) {
      proxy.set(key, value ?? { value: undefined })
    } else if (!proxy.set(key, value, { isTentative: true })) {
      this.#waiting.set(key, { value, bytes, arrivedAt: proxy.lyre.clock.now() })
      this.#bytes += bytes
    }
    if (this.#waiting.size > 0) this.#retry.within(RETRY_MS)
  }

  close(): void {
    this.#retry.close()
  }

  #setWaiting(): void {
    const proxy = this.#proxy
    for (const [key, { value, arrivedAt }] of this.#waiting) {
      const ageMs = value.ageMs + proxy.lyre.clock.now() - arrivedAt
      if (proxy.set(key, { ...value, ageMs })) this.#release(key)
    }
  }

  #release(key: string): void {
    this.#bytes -= this.#waiting.get(key)?.bytes ?? 0
    this.#waiting.delete(key)
  }
}
