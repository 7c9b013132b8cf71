// Finds the broker's message size limit. Many brokers do not announce it, and end the connection of
// a client that exceeds it. So a larger size than before is first probed with a "trial" message on
// a separate connection.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { type Body, PAYLOAD_BYTES_MAX, type Properties } from '../../../protocol/mqtt/payloads.ts'
import type { BrokerLimits } from './client.ts'

/** Payloads up to this size are sent without a trial. */
const SMALL_BYTES = 256
/** The first trial covers most messages. */
const FIRST_TRIAL_BYTES = 4_096
const PADDING_BYTES = 256
/**
 * The most overhead of a PUBLISH: type (1 byte), packet id (2), topic length (2), packet length (3)
 * and properties length (3).
 */
const FIXED_BYTES = 11
const NOT_ASCII = /[^ -~]/

/** Sends trial messages. */
export interface Trials {
  /** The topic of the messages. */
  readonly topic: string
  /**
   * Sends one trial message.
   * @returns false if the broker closed the connection because of it.
   */
  send(body: Body): Promise<boolean>
  close(): void
}

/** The limit of a broker. A later connection measures it again, because it can change. */
export class SizeLimit {
  readonly #openTrials: (() => Trials) | undefined
  #packetBytesMax: number
  #payloadBytesMax = PAYLOAD_BYTES_MAX
  /** Whether the two limits are final, so that no more trials are needed. */
  #isMeasured: boolean
  /** The largest packet that the broker has taken. */
  #takenBytes = 0
  #measuring: Promise<void> | undefined

  /** @param openTrials without it, the limit is what the broker has announced. */
  constructor(limits: BrokerLimits, openTrials?: () => Trials) {
    this.#openTrials = openTrials
    this.#packetBytesMax = limits.maximumPacketSize ?? Infinity
    this.#isMeasured = openTrials === undefined
  }

  get isMeasuring(): boolean {
    return this.#measuring !== undefined
  }

  /** See Connection.payloadBytesMax(). */
  payloadBytesMax(topic: string, body: Body): number {
    return Math.min(this.#payloadBytesMax, this.#packetBytesMax - headerBytesOf(topic, body))
  }

  /** Whether payloadBytesMax() can already decide if this message fits, without another trial. */
  isKnown(topic: string, body: Body): boolean {
    const { length } = body.payload
    if (this.#isMeasured || length <= SMALL_BYTES) return true
    if (length + headerBytesOf(topic, body) <= this.#takenBytes) return true
    return length > this.payloadBytesMax(topic, body)
  }

  /** Resolves when isKnown() is true for this message. */
  async measure(topic: string, body: Body): Promise<void> {
    while (!this.isKnown(topic, body)) {
      const bytes = body.payload.length + headerBytesOf(topic, body)
      await this.#try(Math.max(FIRST_TRIAL_BYTES, 2 * bytes))
    }
  }

  /** Resolves when isKnown() is true for all messages. */
  async measureAll(): Promise<void> {
    while (!this.#isMeasured) await this.#try(PAYLOAD_BYTES_MAX)
  }

  #try(bytes: number): Promise<void> {
    this.#measuring ??= this.#tryUpTo(bytes).finally(() => {
      this.#measuring = undefined
    })
    return this.#measuring
  }

  async #tryUpTo(wantedBytes: number): Promise<void> {
    const trials = (this.#openTrials as () => Trials)()
    const headerBytes = headerBytesOf(trials.topic, {})
    const bytesMax = Math.min(PAYLOAD_BYTES_MAX, this.#packetBytesMax - headerBytes)
    const bytes = Math.max(1, Math.min(wantedBytes, bytesMax))
    const taken = await largestTaken(trials, bytes)
    this.#takenBytes = taken
    this.#isMeasured = taken < bytes || bytes >= bytesMax
    if (taken < bytes) {
      const userProperties = { padding: ' '.repeat(PADDING_BYTES) }
      const padded = { ...trialOf(taken), properties: { userProperties } }
      if (await trials.send(padded)) this.#payloadBytesMax = taken
      else this.#packetBytesMax = taken + trials.topic.length
    }
    trials.close()
  }
}

/** A part of a sentence about a message above its limit. */
export function describeExcess(bytes: number, limit: number): string {
  const whose = limit < PAYLOAD_BYTES_MAX ? 'the broker' : 'a bridge'
  return `it has ${bytes} bytes, and ${whose} takes ${Math.max(0, limit)}`
}

async function largestTaken(trials: Trials, bytes: number): Promise<number> {
  let taken = Math.min(SMALL_BYTES, bytes)
  for (;;) {
    if (await trials.send(trialOf(bytes))) return bytes
    for (let refused = bytes; refused - taken > 1; ) {
      const middle = (taken + refused) >> 1
      if (await trials.send(trialOf(middle))) taken = middle
      else refused = middle
    }
    // Confirm the limit, because a connection can also end for an unrelated reason.
    if (taken >= bytes || !(await trials.send(trialOf(taken + 1)))) return taken
    taken++
  }
}

/**
 * The payload is valid JSON, `0` and spaces, for the sake of clients that subscribe to all topics.
 */
function trialOf(bytes: number): Body {
  return { payload: new Uint8Array(bytes).fill(0x20).fill(0x30, 0, 1) }
}

/**
 * The bytes of a PUBLISH beside its payload. It is never too low, and at most six bytes too high.
 */
function headerBytesOf(topic: string, { properties }: Partial<Body>): number {
  return FIXED_BYTES + bytesOf(topic) + (properties ? propertyBytesOf(properties) : 0)
}

/** Each property has one byte for its kind, and each string two for its length. */
function propertyBytesOf(properties: Properties): number {
  const { contentType, responseTopic, correlationData, userProperties = {} } = properties
  let bytes = properties.messageExpiryInterval === undefined ? 0 : 5
  if (correlationData !== undefined) bytes += 3 + correlationData.length
  for (const text of [contentType, responseTopic])
    if (text !== undefined) bytes += 3 + bytesOf(text)
  for (const [name, texts] of Object.entries(userProperties)) {
    for (const text of [texts].flat()) bytes += 5 + bytesOf(name) + bytesOf(text)
  }
  return bytes
}

/** The UTF-8 length. It is called for each shout, so it skips the encoding for ASCII. */
function bytesOf(text: string): number {
  return NOT_ASCII.test(text) ? utf8(text).length : text.length
}
