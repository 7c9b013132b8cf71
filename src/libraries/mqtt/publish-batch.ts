// Coalesces small messages without properties, such as most shouts, into one write per event loop
// turn. mqtt.js makes six writes per message, which take most of a bridge's time and several times
// the message's memory while they wait.

import type { NodeClock } from '../kit.ts'
import { asBuffer } from './client.ts'

/**
 * The most bytes of a topic and a payload together. The length of the packet then fits into two
 * bytes.
 */
export const BATCHED_BYTES_MAX = 4_096

const BATCH_BYTES = 65_536
/** A PUBLISH with QoS 0 and no flags. */
const PUBLISH = 0x30
/**
 * The largest overhead of a PUBLISH: packet type (1 byte), packet length (2), topic length (2) and
 * properties length (1).
 */
const HEADER_BYTES_MAX = 6

/**
 * A buffer of MQTT 5 PUBLISH packets. It can share the socket with mqtt.js, because both write only
 * whole packets.
 */
export class Batch {
  readonly #bytes = new Uint8Array(BATCH_BYTES)
  readonly #clock: Pick<NodeClock, 'defer'>
  readonly #write: (bytes: Uint8Array) => void
  #length = 0

  constructor(clock: Pick<NodeClock, 'defer'>, write: (bytes: Uint8Array) => void) {
    this.#clock = clock
    this.#write = write
  }

  /** @param topic as UTF-8. */
  add(topic: Uint8Array, payload: Uint8Array): void {
    if (this.#length + HEADER_BYTES_MAX + topic.length + payload.length > BATCH_BYTES) this.flush()
    if (this.#length === 0) this.#clock.defer(() => this.flush())
    const bytes = this.#bytes
    const rest = 3 + topic.length + payload.length
    let at = this.#length
    bytes[at++] = PUBLISH
    bytes[at++] = rest < 128 ? rest : 128 | (rest & 127)
    if (rest >= 128) bytes[at++] = rest >> 7
    bytes[at++] = topic.length >> 8
    bytes[at++] = topic.length & 255
    bytes.set(topic, at)
    at += topic.length
    bytes[at++] = 0
    bytes.set(payload, at)
    this.#length = at + payload.length
  }

  /** Writes the buffered packets. Call it before sending any other message, to keep the order. */
  flush(): void {
    if (this.#length === 0) return
    const packets = this.#bytes.slice(0, this.#length)
    this.#length = 0
    this.#write(asBuffer(packets))
  }
}
