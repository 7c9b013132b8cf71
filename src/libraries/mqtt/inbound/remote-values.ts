// Applies the values of one linked node to its proxy. The full set fits a node's limits, but
// updates arrive in any order, so a value may be refused until a later change frees capacity.
// Spec: sites.md.

import { type BridgedValue, decodeValue } from '../../../../protocol/mqtt/payloads.ts'
import { PROBLEMS_KEY } from '../../../../protocol/mqtt/problems-value.ts'
import { ResettableTimer } from '../../kit.ts'
import type { Message } from '../session.ts'
import type { ProxyNode } from './proxy-node.ts'

const RETRY_MS = 500
/**
 * The memory budget for refused values that wait for a retry: several times what one node may hold.
 */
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
    // Skip the value `lyre/problems`: the remote bridge generates it for MQTT clients, and the node
    // itself never set it.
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
