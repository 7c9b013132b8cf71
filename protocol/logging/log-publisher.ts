// The log of one node: numbers its records, keeps the latest ones in a ring, and gives each collector those that it has
// subscribed to. Records are encoded once for all collectors, and all records of one turn together, which halves the cost of a
// few records among thousands of messages. For each collector, only a position in the ring is stored. A collector that does not
// read loses the oldest records and costs no memory.
// Spec: log.md 4 and 5, zmtp.md 7.

import { cut, type Uuid } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { Queue } from '../base/queue.ts'
import { TEXT_BYTES_MAX } from '../zre/zre.ts'
import {
  collectorOf,
  encodeLog,
  encodeSource,
  hashOf,
  jsonFor,
  type LogFields,
  textFor,
} from './log.ts'

/** A record to publish. Everything except the level and the event is optional. */
export interface LogEntry {
  /** 1 to 255. LOG_LEVELS has the names. */
  readonly level: number
  /** 1 to 255. LOG_EVENTS has the names. */
  readonly event: number
  readonly peer?: { readonly uuid: Uuid; readonly endpoint: string } | undefined
  /** At most 255 bytes of UTF-8. */
  readonly group?: string | undefined
  /** Shortened if it is too long. */
  readonly text?: string | undefined
  /** Encoded at once, so the object may change afterwards. Left out if it is too large. */
  readonly fields?: LogFields | undefined
}

/** The node, and the limits of its log. */
export interface LogPublisherOptions {
  readonly node: Uuid
  readonly name: string
  /** When the node began to count, in milliseconds since 1970. It must differ at each start. */
  readonly epoch: number
  /** The least severe level that is recorded. 0 records nothing. */
  readonly level: number
  /** How many records are kept. One is always kept, however large. */
  readonly recordsMax: number
  /** The size of all kept records. */
  readonly bytesMax: number
  /** The most collectors that the node connects to at a time. */
  readonly collectorsMax: number
}

/**
 * A task for the owner: connect to a collector, disconnect from it, write to a connection until poll() returns nothing, or
 * close a connection that broke a rule.
 */
export type LogPublisherEffect =
  | { readonly type: 'dial' | 'hangup'; readonly endpoint: string }
  | { readonly type: 'write'; readonly connection: number }
  | { readonly type: 'close'; readonly connection: number; readonly error: WireError }

/** The records of a node, and the collectors that get them. */
export interface LogPublisherDiagnostics {
  /** Records since the node started. */
  readonly records: number
  /** Records in the ring. */
  readonly kept: number
  readonly keptBytes: number
  readonly connections: readonly {
    readonly connection: number
    readonly topics: number
    /** Sent messages. A collector of both versions gets two for each record. */
    readonly sent: number
    /** Messages that were not sent because the record had left the ring. */
    readonly dropped: number
  }[]
}

/** The most topics of one connection (zmtp.md 7.6). */
export const TOPICS_MAX = 64

/** A record that has its number and is encoded later, together with others. */
interface Fresh {
  readonly entry: LogEntry
  readonly sequence: number
  readonly timeMs: number
  readonly text: string
  /** Its fields, encoded when the record was made. */
  readonly json: string
}

/** A record in the ring, encoded in version 2, and the data to encode it in version 1 on request. */
interface Kept {
  readonly octets: Uint8Array
  readonly entry: { readonly level: number; readonly event: number }
  readonly peer: number
  readonly time: number
  readonly text: string
  octetsV1: Uint8Array | undefined
}

interface Subscription {
  readonly topic: Uint8Array
  count: number
  /** The position of the next record to check for this subscription. */
  next: number
}

interface Connection {
  readonly connection: number
  readonly subscriptions: Map<string, Subscription>
  /** The last record in its other version, if the connection gets both. */
  second: Uint8Array | undefined
  /** Whether 'write' was returned and poll() has not been empty since. */
  told: boolean
  sent: number
  dropped: number
}

/** Records are encoded into shared memory of this size. It is freed when the last of them leaves the ring. */
const MEMORY_BYTES = 16_384
const FRESH_MAX = 64
const V1 = 1
const V2 = 2

/** The log of one node, from one start to the next. */
export class LogPublisher {
  #level: number
  readonly #options: LogPublisherOptions
  /** The hash of our endpoint, which identifies us in version 1. */
  #hash = 0
  readonly #sequences = new Map<number, number>()
  #fresh: Fresh[] = []
  /** The record at position n is at n modulo the length. */
  readonly #ring: (Kept | undefined)[]
  #first = 0
  #end = 0
  #bytes = 0
  /** Memory for the next records. Allocating memory for each record took longer than everything else. */
  #memory = new Uint8Array(0)
  #memoryBytes = 0
  readonly #connections = new Map<number, Connection>()
  /** Peers that want records, and their endpoints. The first ones are served. */
  readonly #announced = new Map<Uuid, string>()
  readonly #served = new Set<string>()
  readonly #effects = new Queue<LogPublisherEffect>()

  constructor(options: LogPublisherOptions) {
    this.#options = options
    this.#level = options.level
    this.#ring = new Array(options.recordsMax).fill(undefined)
  }

  /**
   * The least severe level that is recorded. It may be changed at any time (log.md 5.5). At 0, no collector is served (log.md
   * 5.8).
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

  /** Records an event. @param timeMs when it happened, in milliseconds since 1970. */
  log(entry: LogEntry, timeMs: number): void {
    const { level, text = '', fields } = entry
    if (level > this.#level) return
    const sequence = (this.#sequences.get(level) ?? 0) + 1
    this.#sequences.set(level, sequence)
    this.#fresh.push({ entry, sequence, timeMs, text: textFor(text), json: jsonFor(fields) })
    if (this.#fresh.length === FRESH_MAX) this.#keepFresh()
    for (const connection of this.#connections.values()) this.#tell(connection)
  }

  /**
   * A peer, or this node itself, has a header that asks for records, and is certainly at these addresses.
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
   * The node stops: forgets all peers. The caller closes the connections. The records stay, so that collectors get them after a
   * restart.
   */
  handleStop(): void {
    this.#announced.clear()
    this.#served.clear()
  }

  /** A collector is connected. The caller chooses the number and never uses it again. */
  handleOpen(connection: number): void {
    const subscriptions = new Map<string, Subscription>()
    const rest = { second: undefined, told: false, sent: 0, dropped: 0 }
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
    this.#keepFresh()
    to.subscriptions.set(key, { topic: topic.slice(), count: 1, next: this.#first })
    this.#tell(to)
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
    this.#keepFresh()
    const { second } = to
    to.second = undefined
    const octets = second ?? this.#next(to)
    if (octets === undefined) to.told = false
    else to.sent++
    return octets
  }

  /** The value of the property X-ZRELOG for a handshake now (log.md 5.2). @param timeMs now, in milliseconds since 1970. */
  source(timeMs: number): Uint8Array {
    const { node, name } = this.#options
    return encodeSource({ node, name, timeMs })
  }

  diagnostics(): LogPublisherDiagnostics {
    this.#keepFresh()
    let records = 0
    for (const sequence of this.#sequences.values()) records += sequence
    const connections = [...this.#connections.values()].map(
      ({ connection, subscriptions, sent, dropped }) => {
        return { connection, topics: subscriptions.size, sent, dropped }
      },
    )
    return { records, kept: this.#end - this.#first, keptBytes: this.#bytes, connections }
  }

  #keepFresh(): void {
    if (this.#fresh.length === 0) return
    const fresh = this.#fresh
    this.#fresh = []
    const { node, epoch } = this.#options
    for (const { entry, sequence, timeMs, text, json } of fresh) {
      const { level, event, peer, group = '' } = entry
      const who = { node, peer: peer?.uuid, group, text, fields: undefined }
      const record = { version: V2, level, event, epoch, sequence, timeMs, ...who } as const
      this.#keep({
        octets: this.#place(encodeLog(record, json)),
        entry: { level, event },
        peer: peer === undefined ? 0 : hashOf(peer.endpoint),
        time: Math.floor(timeMs / 1_000),
        text: cut(text === '' ? group : text, TEXT_BYTES_MAX),
        octetsV1: undefined,
      })
    }
  }

  #place(octets: Uint8Array): Uint8Array {
    const start = this.#memoryBytes
    if (start + octets.length > this.#memory.length) {
      this.#memory = new Uint8Array(Math.max(MEMORY_BYTES, octets.length))
      this.#memoryBytes = 0
      return this.#place(octets)
    }
    this.#memory.set(octets, start)
    this.#memoryBytes += octets.length
    return this.#memory.subarray(start, this.#memoryBytes)
  }

  #keep(kept: Kept): void {
    const { recordsMax, bytesMax } = this.#options
    if (this.#end - this.#first === recordsMax) this.#drop()
    this.#ring[this.#end++ % recordsMax] = kept
    this.#bytes += kept.octets.length
    while (this.#bytes > bytesMax && this.#end - this.#first > 1) this.#drop()
  }

  /** Removes the oldest record. Collectors that have not read it miss it. */
  #drop(): void {
    const place = this.#first++
    const kept = this.#at(place)
    this.#ring[place % this.#ring.length] = undefined
    this.#bytes -= kept.octets.length
    for (const to of this.#connections.values()) {
      const wanted = this.#wanted(to, place, kept)
      if (wanted !== 0) to.dropped += wanted === (V1 | V2) ? 2 : 1
    }
  }

  #at(place: number): Kept {
    return this.#ring[place % this.#ring.length] as Kept
  }

  #tell(to: Connection): void {
    if (to.told || to.subscriptions.size === 0) return
    to.told = true
    this.#effects.push({ type: 'write', connection: to.connection })
  }

  #next(to: Connection): Uint8Array | undefined {
    for (;;) {
      let place = this.#end
      for (const { next } of to.subscriptions.values()) place = Math.min(place, next)
      if (place === this.#end) return undefined
      const kept = this.#at(place)
      const wanted = this.#wanted(to, place, kept)
      if (wanted === V1) return this.#octetsV1(kept)
      if (wanted === 0) continue
      if (wanted !== V2) to.second = this.#octetsV1(kept)
      return kept.octets
    }
  }

  /**
   * Which versions of a record a connection still has to get. Advances the subscriptions that were at this position (log.md 5.3).
   */
  #wanted({ subscriptions }: Connection, place: number, kept: Kept): number {
    let wanted = 0
    let had = 0
    for (const subscription of subscriptions.values()) {
      const isNew = subscription.next === place
      if (isNew) subscription.next++
      const forms = this.#formsOf(kept, subscription.topic)
      if (isNew) wanted |= forms
      else had |= forms
    }
    return wanted & ~had
  }

  #formsOf(kept: Kept, topic: Uint8Array): number {
    const form = topic[2]
    const isV2 = form !== V1 && begins(kept.octets, topic)
    const isV1 = form !== V2 && begins(this.#octetsV1(kept), topic)
    return (isV2 ? V2 : 0) | (isV1 ? V1 : 0)
  }

  #octetsV1(kept: Kept): Uint8Array {
    const { entry, peer, time, text } = kept
    kept.octetsV1 ??= encodeLog({ version: V1, ...entry, node: this.#hash, peer, time, text })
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
