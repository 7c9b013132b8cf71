// The PUB side of a node's log: gives each collector the records that it has subscribed to. Each
// collector has only a read position, so one that does not read loses the oldest records and costs
// no memory.
// Spec: log.md 4 and 5, zmtp.md 7.

import type { Uuid } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { Queue } from '../base/queue.ts'
import { collectorOf, encodeLog, encodeSource, hashOf } from './log.ts'
import { type LevelBufferLimits, type LogEntry, type OwnRecord, OwnRun } from './log-buffers.ts'

export type { LogEntry } from './log-buffers.ts'

/** The node, and the limits of its log. */
export interface LogPublisherOptions {
  readonly node: Uuid
  readonly name: string
  /** When the node began to count, in milliseconds since 1970. It must differ at each start. */
  readonly epoch: number
  /** The same instant by the uptime of the machine. Default: 0. */
  readonly beganAt?: number
  /** The least severe level that is recorded. 0 records nothing. */
  readonly level: number
  /** How many records of each level are kept. One is always kept, however large. */
  readonly recordsMax: number
  /** The size of the kept records of each level. */
  readonly bytesMax: number
  /** See `RunLimits`. */
  readonly awaited?: LevelBufferLimits | undefined
  /** The most collectors that the node connects to at a time. */
  readonly collectorsMax: number
}

/**
 * A task for the owner: connect to a collector, disconnect from it, write to a connection until
 * poll() returns nothing, or close a connection that broke a rule.
 */
export type LogPublisherEffect =
  | { readonly type: 'dial' | 'hangup'; readonly endpoint: string }
  | { readonly type: 'write'; readonly connection: number }
  | { readonly type: 'close'; readonly connection: number; readonly error: WireError }

/** The records of a node, and the collectors that get them. */
export interface LogPublisherDiagnostics {
  /** Records since the node started. */
  readonly records: number
  /** Records that are kept. */
  readonly kept: number
  readonly keptBytes: number
  readonly connections: readonly {
    readonly connection: number
    readonly topics: number
    /** Sent messages. A collector of both versions gets two for each record. */
    readonly sent: number
    /** Messages that were not sent because the record was no longer kept. */
    readonly dropped: number
  }[]
}

/** The most topics of one connection (zmtp.md 7.6). */
export const TOPICS_MAX = 64

interface Subscription {
  readonly topic: Uint8Array
  count: number
  /** The position of the next record to check for this subscription. */
  next: number
}

interface Connection {
  readonly connection: number
  readonly subscriptions: Map<string, Subscription>
  /**
   * The version 1 form of the record just sent, still to be sent if the connection subscribes to
   * both versions.
   */
  second: Uint8Array | undefined
  /** Whether a 'write' effect was queued and poll() has not returned undefined since. */
  isNotified: boolean
  sent: number
  dropped: number
}

const V1 = 1
const V2 = 2

/** The log of one node, from one start to the next. */
export class LogPublisher {
  readonly run: OwnRun
  #level: number
  readonly #options: LogPublisherOptions
  /** The hash of our endpoint, which identifies us in version 1. */
  #hash = 0
  readonly #connections = new Map<number, Connection>()
  /**
   * The collector endpoint of each peer that wants records. If there are too many, the earliest are
   * served.
   */
  readonly #announced = new Map<Uuid, string>()
  readonly #served = new Set<string>()
  readonly #effects = new Queue<LogPublisherEffect>()

  constructor(options: LogPublisherOptions) {
    this.#options = options
    this.#level = options.level
    this.run = new OwnRun({ beganAt: 0, ...options }, (record) => this.#handleDrop(record))
  }

  /**
   * The least severe level that is recorded. It may be changed at any time (log.md 5.5). At 0, no
   * collector is served (log.md 5.8).
   */
  get level(): number {
    return this.#level
  }
  set level(level: number) {
    this.#level = level
    if (level === 0) {
      for (const endpoint of this.#served) this.#effects.push({ type: 'hangup', endpoint })
      this.#served.clear()
    }
    this.#serve()
  }

  // Inputs and commands.

  /** Sets our endpoint, which is known after the start and may change. */
  handleEndpoint(endpoint: string): void {
    this.#hash = hashOf(endpoint)
  }

  /**
   * Records an event.
   * @param timeMs when it happened, in milliseconds since 1970.
   * @param at the same by the uptime.
   */
  log(entry: LogEntry, timeMs: number, at = 0): void {
    if (entry.level > this.#level) return
    this.run.add(entry, timeMs, at)
    for (const connection of this.#connections.values()) this.#notify(connection)
  }

  /**
   * Adds the collector in the header X-ZRELOG of a peer, or of this node. `addresses` are the
   * verified addresses of that node.
   * @returns whether records may be sent there (log.md 5.7).
   */
  announce(uuid: Uuid, header: string, addresses: readonly string[]): boolean {
    const endpoint = collectorOf(header, addresses, uuid === this.#options.node)
    if (endpoint !== this.#announced.get(uuid)) this.forget(uuid)
    if (endpoint === undefined) return false
    this.#announced.set(uuid, endpoint)
    this.#serve()
    return true
  }

  /** A peer has left, or wants no more records. */
  forget(uuid: Uuid): void {
    const endpoint = this.#announced.get(uuid)
    if (endpoint === undefined) return
    this.#announced.delete(uuid)
    // Nodes of one machine may share a collector.
    for (const other of this.#announced.values()) if (other === endpoint) return
    if (!this.#served.delete(endpoint)) return
    this.#effects.push({ type: 'hangup', endpoint })
    this.#serve()
  }

  /**
   * The node stops: forgets all peers. The caller closes the connections. The records stay, so that
   * collectors get them after a restart.
   */
  handleStop(): void {
    this.#announced.clear()
    this.#served.clear()
  }

  /** A collector is connected. The caller chooses the number and never uses it again. */
  handleOpen(connection: number): void {
    const subscriptions = new Map<string, Subscription>()
    const rest = { second: undefined, isNotified: false, sent: 0, dropped: 0 }
    this.#connections.set(connection, { connection, subscriptions, ...rest })
  }

  /** A collector has disconnected. */
  handleClose(connection: number): void {
    this.#connections.delete(connection)
  }

  /** A collector subscribes to messages that begin with `topic`, from the oldest kept record on. */
  handleSubscribe(connection: number, topic: Uint8Array): void {
    const to = this.#connections.get(connection)
    if (to === undefined) return
    const key = String(topic)
    const known = to.subscriptions.get(key)
    if (known !== undefined) {
      known.count++
      return
    }
    if (to.subscriptions.size >= TOPICS_MAX) {
      const error = new WireError('zmtp.md 7.6', `more than ${TOPICS_MAX} topics`)
      this.#effects.push({ type: 'close', connection, error })
      return
    }
    this.run.settle()
    to.subscriptions.set(key, { topic: topic.slice(), count: 1, next: 0 })
    this.#notify(to)
  }

  /** A collector cancels one subscription. */
  handleCancel(connection: number, topic: Uint8Array): void {
    const subscriptions = this.#connections.get(connection)?.subscriptions
    const known = subscriptions?.get(String(topic))
    if (known !== undefined && --known.count === 0) subscriptions?.delete(String(topic))
  }

  // Outputs.

  pollEffect(): LogPublisherEffect | undefined {
    return this.#effects.shift()
  }

  /** The next message for a connection. Undefined if there is none until the next 'write'. */
  poll(connection: number): Uint8Array | undefined {
    const to = this.#connections.get(connection)
    if (to === undefined) return undefined
    const { second } = to
    to.second = undefined
    const octets = second ?? this.#next(to)
    if (octets === undefined) to.isNotified = false
    else to.sent++
    return octets
  }

  /**
   * The value of the property X-ZRELOG for a handshake now (log.md 5.2).
   * @param timeMs now, in milliseconds since 1970.
   */
  source(timeMs: number): Uint8Array {
    const { node, name } = this.#options
    return encodeSource({ node, name, timeMs })
  }

  diagnostics(): LogPublisherDiagnostics {
    const levelBuffers = [...this.run.levelBuffers.values()]
    const kept = levelBuffers.reduce((sum, { size }) => sum + size, 0)
    const keptBytes = levelBuffers.reduce((sum, { bytes }) => sum + bytes, 0)
    const connections = [...this.#connections.values()].map(
      ({ connection, subscriptions, sent, dropped }) => {
        return { connection, topics: subscriptions.size, sent, dropped }
      },
    )
    return { records: this.run.count, kept, keptBytes, connections }
  }

  /** Counts an evicted record as dropped for each collector that wanted it and had not read it. */
  #handleDrop(record: OwnRecord): void {
    for (const to of this.#connections.values()) {
      const wanted = this.#wanted(to, record)
      if (wanted !== 0) to.dropped += wanted === (V1 | V2) ? 2 : 1
    }
  }

  /** The collectors that are not served, because there are too many. */
  get unserved(): string[] {
    if (this.#level === 0) return []
    return [...new Set(this.#announced.values())].filter((endpoint) => !this.#served.has(endpoint))
  }

  #notify(to: Connection): void {
    if (to.isNotified || to.subscriptions.size === 0) return
    to.isNotified = true
    this.#effects.push({ type: 'write', connection: to.connection })
  }

  #next(to: Connection): Uint8Array | undefined {
    for (;;) {
      let place = this.run.count
      for (const { next } of to.subscriptions.values()) place = Math.min(place, next)
      const kept = this.run.from(place)
      if (kept === undefined) return undefined
      const wanted = this.#wanted(to, kept)
      for (const each of to.subscriptions.values()) each.next = Math.max(each.next, kept.place + 1)
      if (wanted === V1) return this.#octetsV1(kept)
      if (wanted === 0) continue
      if (wanted !== V2) to.second = this.#octetsV1(kept)
      return kept.octets
    }
  }

  /** Which versions of a record a connection still has to get (log.md 5.3). */
  #wanted({ subscriptions }: Connection, kept: OwnRecord): number {
    let wanted = 0
    let had = 0
    for (const subscription of subscriptions.values()) {
      const forms = this.#formsOf(kept, subscription.topic)
      if (subscription.next <= kept.place) wanted |= forms
      else had |= forms
    }
    return wanted & ~had
  }

  #formsOf(kept: OwnRecord, topic: Uint8Array): number {
    const form = topic[2]
    const isV2 = form !== V1 && begins(kept.octets, topic)
    const isV1 = form !== V2 && begins(this.#octetsV1(kept), topic)
    return (isV2 ? V2 : 0) | (isV1 ? V1 : 0)
  }

  #octetsV1(kept: OwnRecord): Uint8Array {
    const { level, event, peer, time, text } = kept
    kept.octetsV1 ??= encodeLog({ version: V1, level, event, node: this.#hash, peer, time, text })
    return kept.octetsV1
  }

  #serve(): void {
    if (this.#level === 0) return
    for (const endpoint of this.#announced.values()) {
      if (this.#served.size >= this.#options.collectorsMax) return
      if (this.#served.has(endpoint)) continue
      this.#served.add(endpoint)
      this.#effects.push({ type: 'dial', endpoint })
    }
  }
}

function begins(octets: Uint8Array, topic: Uint8Array): boolean {
  if (topic.length > octets.length) return false
  for (let index = 0; index < topic.length; index++) {
    if (topic[index] !== octets[index]) return false
  }
  return true
}
