// Collects the log records of many nodes and puts them in order of time. It counts missing records,
// notices restarts, and estimates the error of each clock.
// Spec: log.md 6.

import { isUuid, type Uuid } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { Heap, type Heaped } from '../base/heap.ts'
import { Queue } from '../base/queue.ts'
import { RecentMap } from '../base/recent-map.ts'
import { heapBytesOf } from '../base/untrusted-json.ts'
import { CLOCK_SET_MS_MIN, ClockOffset } from './clock-offset.ts'
import {
  decodeLog,
  LOG_EVENTS,
  LOG_LEVELS,
  type LogLevel,
  type LogRecord,
  type LogRecordV1,
  type LogRecordV2,
  type LogSource,
  timeMsOf,
  topicOf,
  VISITOR_SUFFIX,
} from './log.ts'
import type { BatchEntry, LogBatch } from './log-batches.ts'

/** The options of a collector. */
export interface LogCollectorOptions {
  /** Collects this level and more severe ones. */
  readonly level: LogLevel
  /** How long a record waits for others that are older and come later. */
  readonly holdMs: number
  /**
   * How many records may wait; a large one counts as several. With more, the oldest is returned at
   * once.
   */
  readonly heldMax: number
  /**
   * How many nodes are remembered. With more, the node that was silent for longest is forgotten.
   */
  readonly nodesMax: number
}

/** The node that sent a record. */
export interface LoggingNode {
  /** Undefined in version 1 of the format. */
  readonly uuid: Uuid | undefined
  /** A hash of its endpoint; undefined in version 2. */
  readonly hash: number | undefined
  /** Empty if unknown. */
  readonly name: string
  /** The address from which the node connected. */
  readonly address: string
  /** Missing unless the node is known to have a state folder. */
  readonly stableId?: string
}

/**
 * An event of a collector, in the order of `timeMs`: milliseconds since 1970, by the clock of the
 * collector.
 */
export type CollectedEvent =
  | {
      readonly type: 'record'
      readonly node: LoggingNode
      readonly timeMs: number
      readonly record: LogRecord
      /**
       * The difference between `timeMs` and the time of the record: about how far the clock of the
       * node is behind.
       */
      readonly offsetMs: number
    }
  /**
   * `count` records of one level are missing, from `sequence` on. Those that arrive later still
   * become records.
   */
  | {
      readonly type: 'gap'
      readonly node: LoggingNode
      readonly timeMs: number
      readonly level: number
      readonly sequence: number
      readonly count: number
      readonly epoch: number
    }
  /**
   * The node, or one with its stable id, has restarted its sequence numbers. Records from the end
   * of its previous run may be missing.
   */
  | {
      readonly type: 'restart'
      readonly node: LoggingNode
      readonly timeMs: number
      readonly epoch: number
    }

/**
 * A task for the owner: subscribe, cancel, send a PING, or close a connection that does not answer.
 */
export type LogCollectorEffect =
  | {
      readonly type: 'subscribe' | 'cancel'
      readonly connection: number
      readonly topic: Uint8Array
    }
  | { readonly type: 'ping' | 'close'; readonly connection: number }

/**
 * A node whose logs are collected. Counts begin when the collector first heard the node, or again
 * after it forgot the node.
 */
export interface LoggingNodeDiagnostics extends LoggingNode {
  /** Received records, without duplicates. */
  readonly records: number
  /** Missing records; always 0 in version 1 of the format. */
  readonly lost: number
  /** Restarts of the node; always 0 in version 1 of the format. */
  readonly restarts: number
  /**
   * About how far the clock of the node is behind that of the collector, in milliseconds. Below 0,
   * it is ahead (log.md 6.7).
   */
  readonly offsetMs: number
  /** Time since the node connected or sent its last record, in whole milliseconds. */
  readonly msAgo: number
}

/**
 * Why a collector refused a message. `malformed`: it breaks the format. `later`: it is of a later
 * version. `doubled`: it repeats a record of version 2 in version 1. `foreign`: its record is of
 * another node. `duplicate`: it arrived before.
 */
export type LogRefusal = 'malformed' | 'later' | 'doubled' | 'foreign' | 'duplicate'

/** A clock that is off from its expected time by more than this has been stepped. */
const JUMP_MS = 1_000
/** How many gaps of one level are remembered, so that late records are not taken for duplicates. */
const GAPS_MAX = 64
/**
 * How many runs of a node are always remembered, because records of the former run may still
 * arrive.
 */
const RUNS_MIN = 2
/**
 * How many epochs are remembered per node, so that each restart is reported once. An epoch at or
 * below the highest evicted epoch is treated as already seen.
 */
const EPOCHS_MAX = 64
/** A PUB that is quiet for this long gets a PING, and has the same time to answer (log.md 6.10). */
const QUIET_MAX_MS = 10_000
/** How often quiet connections are checked. If a check is this late, the process did not run. */
const SWEEP_MS = 1_000
/** The epoch used for version 1 of the format, which has none. */
const NO_EPOCH = -1

interface Connection {
  readonly connection: number
  readonly address: string
  readonly source: LogSource | undefined
  /** Whether the publisher sends records in version 2 of the format. */
  isV2: boolean
  /** Whether the publisher answers ZMTP PINGs. */
  readonly answers: boolean
  /** When data last arrived on this connection. */
  heardAt: number
  /** When we sent the PING that is still unanswered. */
  askedAt: number | undefined
}

interface Gap {
  from: number
  to: number
}

/** The received records of one level in one run of a node. */
interface Track {
  last: number
  /**
   * The time of the last record. Later records get at least this time, so that sorting never
   * reorders those of one level.
   */
  timeMs: number
  /** The time of the last record, by the sending node's clock. */
  sentMs: number
  gaps: Gap[]
}

interface Run {
  readonly epoch: number
  readonly levels: Map<number, Track>
}

/**
 * The epochs of a node that were seen. A new epoch can be lower than an older one, because a clock
 * may be set back.
 */
interface Epochs {
  known: number[]
  forgotten: number
}

interface NodeRecord {
  view: LoggingNode
  readonly runs: Run[]
  readonly epochs: Epochs
  records: number
  lost: number
  restarts: number
  heardAt: number
  /**
   * The offset from the node's clock to ours. For a node that sends batches, the offset from its
   * uptime.
   */
  clock: ClockOffset
  /** For a node that sends batches, the boot time of its machine by its own clock. Otherwise 0. */
  bootMs: number
  contact: number
}

/** Where records come from. */
interface Origin {
  readonly address: string
  readonly name: string | undefined
}

/** Where a record belongs, and its time by our clock. */
interface Destination {
  readonly node: NodeRecord
  readonly run: Run
  readonly timeMs: number
  readonly now: number
}

interface Held extends Heaped {
  /** Undefined once it was returned. */
  event: CollectedEvent | undefined
  /**
   * The steps of our wall clock before it arrived. Times from before and after a step cannot be
   * compared.
   */
  readonly jumpCount: number
  readonly timeMs: number
  readonly order: number
  readonly dueAt: number
  /** How many records this event counts as towards `heldMax`. */
  readonly weight: number
}

/** A record that takes more memory counts as several (log.md 6.9). */
const RECORD_BYTES = 4_096

/** When a message arrived. `now` is monotonic; `timeMs` is in milliseconds since 1970. */
export interface Instant {
  readonly now: number
  readonly timeMs: number
}

/** The peer that has sent a batch. */
export interface LoggingPeer {
  readonly uuid: Uuid
  readonly address: string
  readonly stableId: string | undefined
  /** The number of the session. It counts from 1, and changes each time a peer enters. */
  readonly contact: number
}

/** Collects the records of many nodes. */
export class LogCollector {
  readonly #options: LogCollectorOptions
  #level: number
  readonly #connections = new Map<number, Connection>()
  readonly #nodes = new Map<string, NodeRecord>()
  /** The last uuid of each stable id. */
  readonly #uuids: RecentMap<string, Uuid>
  /** Our wall clock minus our monotonic one. */
  #skewMs: number | undefined
  /** How often our wall clock was stepped. */
  #jumpCount = 0
  readonly #held = new Heap<Held>(isBefore)
  /**
   * The events of `#held` in arrival order. May still contain events that were already returned.
   */
  #arrivals = new Queue<Held>()
  /** The length of `#arrivals` after its last cleanup, plus the events added since. */
  #arrivedCount = 0
  #arrival: Held | undefined
  #heldWeight = 0
  #order = 0
  readonly #effects = new Queue<LogCollectorEffect>()
  /** When to check for quiet connections. Infinity if no connection answers PINGs. */
  #sweepAt = Number.POSITIVE_INFINITY
  readonly #refused: Record<LogRefusal, number> = {
    malformed: 0,
    later: 0,
    doubled: 0,
    foreign: 0,
    duplicate: 0,
  }

  constructor(options: LogCollectorOptions) {
    this.#options = options
    this.#uuids = new RecentMap(options.nodesMax)
    this.#level = LOG_LEVELS[options.level]
  }

  // Inputs and commands.

  /**
   * A PUB is connected. `source` is set if it identified its node; `answers` says whether it knows
   * PING (log.md 6.10).
   */
  handleOpen(
    connection: number,
    {
      source,
      address,
      answers,
    }: {
      readonly source: LogSource | undefined
      readonly address: string
      readonly answers: boolean
    },
    instant: Instant,
  ): void {
    const { now, timeMs } = instant
    this.#followClock(instant)

    const quiet = { answers, heardAt: now, askedAt: undefined }
    const to = { connection, address, source, isV2: source !== undefined, ...quiet }
    this.#connections.set(connection, to)
    if (answers) this.#sweepAt = Math.min(this.#sweepAt, now + SWEEP_MS)

    if (source !== undefined) {
      const node = this.#node(source.node, originOf(to), now)
      // The time in the handshake is current. Records from the ring of a publisher are old and say
      // little about its clock.
      node.clock.sample(timeMs - source.timeMs, now)
    }

    for (let level = 1; level <= this.#level; level++) this.#want('subscribe', to, level)
  }

  /** A PUB has disconnected. */
  handleClose(connection: number): void {
    this.#connections.delete(connection)
  }

  /** A PUB answered a PING. */
  handleAnswer(connection: number, now: number): void {
    const from = this.#connections.get(connection)
    if (from !== undefined) hear(from, now)
  }

  /** Checks for quiet connections, if it is time (log.md 6.10). */
  handleTimeout(now: number): void {
    if (now < this.#sweepAt) return
    const isLate = now - this.#sweepAt > SWEEP_MS
    this.#sweepAt = Number.POSITIVE_INFINITY
    for (const to of this.#connections.values()) {
      if (!to.answers) continue
      this.#sweepAt = now + SWEEP_MS
      if (now - (to.askedAt ?? to.heardAt) < QUIET_MAX_MS) continue
      const { connection } = to
      const type = to.askedAt === undefined || isLate ? 'ping' : 'close'
      this.#effects.push({ type, connection })
      to.askedAt = now
    }
  }

  /** Changes the level. */
  setLevel(name: LogLevel): void {
    const level = LOG_LEVELS[name]
    for (const to of this.#connections.values()) {
      for (let more = this.#level + 1; more <= level; more++) this.#want('subscribe', to, more)
      for (let less = level + 1; less <= this.#level; less++) this.#want('cancel', to, less)
    }
    this.#level = level
  }

  /**
   * A message arrived.
   * @returns why it was refused, or undefined (log.md 2.1, 2.2, 6.2, 6.3, 6.5).
   */
  handleMessage(
    connection: number,
    frames: readonly Uint8Array[],
    instant: Instant,
  ): LogRefusal | undefined {
    const from = this.#connections.get(connection)
    if (from === undefined) return undefined
    hear(from, instant.now)
    this.#followClock(instant)
    const refusal = this.#take(from, frames, instant)
    if (refusal !== undefined) this.#refused[refusal]++
    return refusal
  }

  /**
   * A batch arrived over the session with a peer (log.md 7).
   */
  handleBatch(peer: LoggingPeer, batch: LogBatch, instant: Instant): void {
    const { now } = instant
    const { uuid, address, stableId } = peer
    const known = this.#nodes.get(batch.node)
    const isItsOwn = stableId !== undefined && (known?.view.stableId ?? stableId) === stableId
    if (batch.node !== uuid && !isItsOwn) {
      this.#refused.foreign++
      return
    }

    this.#followClock(instant)
    const node = this.#node(batch.node, { address, name: batch.name }, now)
    // The machine may have rebooted since the last session, which resets its uptime.
    if (node.contact !== peer.contact) node.clock = new ClockOffset(now)
    node.contact = peer.contact

    const isBetter = instant.timeMs < CLOCK_SET_MS_MIN && batch.timeMs > CLOCK_SET_MS_MIN
    node.clock.sample((isBetter ? batch : instant).timeMs - batch.sentAt, now)
    node.bootMs = batch.timeMs - batch.sentAt

    const sentMs = batch.sentAt + node.clock.ms
    const begun = { epoch: batch.epoch, timeMs: sentMs - batch.ageMs, stableId }
    const run = this.#runOf(node, begun, now)
    for (const entry of batch.entries) {
      const refusal = this.#takeEntry({ node, run, timeMs: sentMs - entry.ageMs, now }, entry)
      if (refusal !== undefined) this.#refused[refusal]++
    }
  }

  /**
   * Resets duplicate detection, so that records that are sent again are emitted again.
   */
  forgetRecords(): void {
    for (const { runs } of this.#nodes.values()) for (const { levels } of runs) levels.clear()
  }

  // Outputs.

  pollEffect(): LogCollectorEffect | undefined {
    return this.#effects.shift()
  }

  /** The next event, if it is due. */
  pollEvent(now: number): CollectedEvent | undefined {
    if (this.#heldWeight > this.#options.heldMax) return this.#release()
    const arrival = this.#oldest()
    // Once the first arrival is due, return the event with the earliest time, even if that event
    // arrived later.
    return arrival !== undefined && arrival.dueAt <= now ? this.#release() : undefined
  }

  /** When to call handleTimeout() and pollEvent() again; Infinity if nothing waits. */
  pollTimeout(): number {
    return Math.min(this.#sweepAt, this.#oldest()?.dueAt ?? Number.POSITIVE_INFINITY)
  }

  /** Describes each node, and counts refused messages. */
  diagnostics(now: number): {
    readonly nodes: readonly LoggingNodeDiagnostics[]
    readonly held: number
    readonly refused: Readonly<Record<LogRefusal, number>>
  } {
    const nodes = [...this.#nodes.values()].map((node) => {
      const { view, records, lost, restarts, heardAt } = node
      const rest = { offsetMs: node.clock.ms - node.bootMs, msAgo: Math.round(now - heardAt) }
      return { ...view, records, lost, restarts, ...rest }
    })
    return { nodes, held: this.#held.items.length, refused: { ...this.#refused } }
  }

  #want(type: 'subscribe' | 'cancel', { connection, source }: Connection, level: number): void {
    if (source === undefined) {
      this.#effects.push({ type, connection, topic: topicOf(1, level) })
    }
    this.#effects.push({ type, connection, topic: topicOf(2, level) })
  }

  /**
   * Our wall clock may be stepped at any time. The estimated offsets of other clocks shift with it
   * (log.md 6.11).
   */
  #followClock({ now, timeMs }: Instant): void {
    const jumpMs = Math.round(timeMs - now - (this.#skewMs ?? timeMs - now))
    this.#skewMs = timeMs - now
    if (Math.abs(jumpMs) < JUMP_MS) return
    this.#jumpCount++
    for (const { clock, runs } of this.#nodes.values()) {
      clock.shift(jumpMs)
      for (const { levels } of runs)
        for (const track of levels.values()) track.timeMs += Math.min(0, jumpMs)
    }
  }

  #take(from: Connection, frames: readonly Uint8Array[], instant: Instant): LogRefusal | undefined {
    const record = read(frames)
    if (typeof record === 'string') return record
    if (record.version === 2) return this.#takeV2(from, record, instant)
    return from.isV2 ? 'doubled' : this.#takeV1(from, record, instant)
  }

  #takeV1(from: Connection, record: LogRecordV1, instant: Instant): undefined {
    const node = this.#node(record.node, originOf(from), instant.now)
    const run = node.runs[0] ?? { epoch: NO_EPOCH, levels: new Map() }
    node.runs[0] = run
    const track = trackOf(run, record.level)
    track.timeMs = Math.max(track.timeMs, place(node, record, instant))
    this.#record(node, { record, timeMs: track.timeMs, offsetMs: node.clock.ms }, instant.now)
  }

  #takeV2(from: Connection, record: LogRecordV2, instant: Instant): LogRefusal | undefined {
    if (from.source !== undefined && from.source.node !== record.node) return 'foreign'
    from.isV2 = true
    const { now } = instant
    const { epoch, level, sequence, event, fields } = record
    const node = this.#node(record.node, originOf(from), now)
    const track = node.runs.find(isOf(epoch))?.levels.get(level)
    if (track !== undefined && sequence > track.last && record.timeMs < track.sentMs - JUMP_MS) {
      // The node's clock was set back, so estimate its offset anew.
      node.clock = new ClockOffset(now)
    }
    const timeMs = place(node, record, instant)
    const { stableId: given } = event === LOG_EVENTS.start ? (fields ?? {}) : {}
    const stableId = typeof given === 'string' ? given : undefined
    const run = this.#runOf(node, { epoch, timeMs, stableId }, now)
    return this.#count({ node, run, timeMs, now }, record, node.clock.ms)
  }

  #takeEntry(to: Destination, entry: BatchEntry): LogRefusal | undefined {
    if (entry.type === 'gap') {
      const { level, sequence, count } = entry
      const track = trackOf(to.run, level)
      if (track.last === 0) track.last = sequence - 1
      this.#miss(to, level, sequence + count - 1)
      return undefined
    }
    const record = read([entry.octets])
    if (typeof record === 'string') return record
    if (record.version === 1) return 'malformed'
    if (record.node !== to.node.view.uuid || record.epoch !== to.run.epoch) return 'foreign'
    return this.#count(to, record, undefined)
  }

  /**
   * Finds or creates a run of a node, and queues a `restart` event if the node has restarted
   * (log.md 6.6).
   */
  #runOf(
    node: NodeRecord,
    {
      epoch,
      timeMs,
      stableId,
    }: { readonly epoch: number; readonly timeMs: number; readonly stableId: string | undefined },
    now: number,
  ): Run {
    const known = node.runs.find(isOf(epoch))
    let isRestart = known === undefined && isNew(node.epochs, epoch) && node.runs.length > 0
    if (isUuid(stableId) && node.view.stableId === undefined) {
      node.view = { ...node.view, stableId }
      const uuid = node.view.uuid as Uuid
      // The program's own node follows its visitor, and the two are one restart.
      if (!node.view.name.endsWith(VISITOR_SUFFIX)) {
        isRestart ||= (this.#uuids.get(stableId) ?? uuid) !== uuid
        this.#uuids.set(stableId, uuid)
      }
    }
    if (isRestart) {
      node.restarts++
      this.#hold({ type: 'restart', node: node.view, timeMs, epoch }, now)
    }
    return known ?? this.#addRun(node, epoch)
  }

  /**
   * Earlier runs stay while all nodes together have room for them, because a node that keeps its
   * uuid sends its saved runs again after each crash (log.md 6.5).
   */
  #addRun({ runs }: NodeRecord, epoch: number): Run {
    const run = { epoch, levels: new Map() }
    if (runs.push(run) <= RUNS_MIN) return run
    let totalCount = 0
    for (const node of this.#nodes.values()) totalCount += node.runs.length
    if (runs.length > EPOCHS_MAX || totalCount > RUNS_MIN * this.#options.nodesMax) runs.shift()
    return run
  }

  /**
   * @param offsetMs the offset of the node's wall clock, if the record's time was derived from that
   *   clock.
   */
  #count(
    to: Destination,
    record: LogRecordV2,
    offsetMs: number | undefined,
  ): LogRefusal | undefined {
    const { node, run, now } = to
    const { level, sequence } = record
    const track = trackOf(run, level)
    const isLate = sequence <= track.last
    if (isLate && !fill(track, sequence)) return 'duplicate'
    if (isLate) node.lost--
    else {
      if (track.last > 0) this.#miss(to, level, sequence - 1)
      track.last = sequence
      track.sentMs = record.timeMs
      track.timeMs = Math.max(track.timeMs, to.timeMs)
    }
    const timeMs = isLate ? to.timeMs : track.timeMs
    this.#record(node, { record, timeMs, offsetMs: offsetMs ?? timeMs - record.timeMs }, now)
    return undefined
  }

  /** Reports a gap from the next expected sequence number up to `last` (log.md 6.4). */
  #miss({ node, run, timeMs, now }: Destination, level: number, last: number): void {
    const track = trackOf(run, level)
    const gap = { level, sequence: track.last + 1, count: last - track.last, epoch: run.epoch }
    if (gap.count <= 0) return
    node.lost += gap.count
    open(track, { from: gap.sequence, to: last })
    track.last = last
    track.timeMs = Math.max(track.timeMs, timeMs)
    this.#hold({ type: 'gap', node: node.view, timeMs: track.timeMs, ...gap }, now)
  }

  #record(
    node: NodeRecord,
    placed: { readonly record: LogRecord; readonly timeMs: number; readonly offsetMs: number },
    now: number,
  ): void {
    node.records++
    this.#hold({ type: 'record', node: node.view, ...placed }, now)
  }

  /**
   * Finds or creates the record of a node. Version 1 identifies a node by its hash and address; its
   * name is remembered if it was sent.
   */
  #node(who: Uuid | number, { address, name: given }: Origin, now: number): NodeRecord {
    const isV2 = typeof who === 'string'
    const key = isV2 ? who : `${who} ${address}`
    const known = this.#nodes.get(key)
    const name = given ?? known?.view.name ?? ''

    if (known !== undefined) {
      known.heardAt = now
      const { view } = known
      if (view.name !== name || view.address !== address) known.view = { ...view, name, address }
      return known
    }

    if (this.#nodes.size >= this.#options.nodesMax) this.#forget()
    const ids = isV2 ? { uuid: who, hash: undefined } : { uuid: undefined, hash: who }
    const node: NodeRecord = {
      view: { ...ids, name, address },
      runs: [],
      epochs: { known: [], forgotten: Number.NEGATIVE_INFINITY },
      records: 0,
      lost: 0,
      restarts: 0,
      heardAt: now,
      clock: new ClockOffset(now),
      bootMs: 0,
      contact: 0,
    }
    this.#nodes.set(key, node)
    return node
  }

  #forget(): void {
    let quietest: string | undefined
    let heardAt = Number.POSITIVE_INFINITY
    for (const [key, node] of this.#nodes) {
      if (node.heardAt >= heardAt) continue
      quietest = key
      heardAt = node.heardAt
    }
    if (quietest !== undefined) this.#nodes.delete(quietest)
  }

  #hold(event: CollectedEvent, now: number): void {
    const dueAt = now + this.#options.holdMs
    const weight = event.type === 'record' ? Math.ceil(heapBytesOf(event.record) / RECORD_BYTES) : 1
    const { timeMs } = event
    const jumpCount = this.#jumpCount
    const held = { event, jumpCount, timeMs, order: this.#order++, dueAt, weight, place: -1 }
    this.#heldWeight += weight
    this.#held.push(held)
    this.#arrivals.push(held)
    // Purge returned events from `#arrivals` now and then, because they pile up behind an event
    // that is still waiting.
    if (++this.#arrivedCount <= 2 * Math.max(this.#options.heldMax, this.#held.items.length)) return
    const former = this.#arrivals
    this.#arrivals = new Queue()
    for (let next = former.shift(); next; next = former.shift()) {
      if (next.place >= 0) this.#arrivals.push(next)
    }
    this.#arrivedCount = this.#arrivals.length
  }

  /** The waiting record that arrived first. */
  #oldest(): Held | undefined {
    while (this.#arrival === undefined || this.#arrival.place < 0) {
      this.#arrival = this.#arrivals.shift()
      if (this.#arrival === undefined) return undefined
    }
    return this.#arrival
  }

  #release(): CollectedEvent | undefined {
    const first = this.#held.first as Held
    const { event } = first
    this.#held.remove(first)
    this.#heldWeight -= first.weight
    first.event = undefined
    return event
  }
}

function read(frames: readonly Uint8Array[]): LogRecord | 'malformed' | 'later' {
  try {
    return decodeLog(frames) ?? 'later'
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return 'malformed'
  }
}

function originOf({ address, source }: Connection): Origin {
  return { address, name: source?.name }
}

function isOf(epoch: number): (run: Run) => boolean {
  return (run) => run.epoch === epoch
}

function hear(from: Connection, now: number): void {
  from.heardAt = now
  from.askedAt = undefined
}

function isBefore(one: Held, other: Held): boolean {
  const lead = one.jumpCount - other.jumpCount || one.timeMs - other.timeMs
  return lead === 0 ? one.order < other.order : lead < 0
}

/** Whether this epoch is new. Remembers it. */
function isNew(epochs: Epochs, epoch: number): boolean {
  const { known } = epochs
  if (epoch <= epochs.forgotten || known.includes(epoch)) return false
  if (known.push(epoch) <= EPOCHS_MAX) return true
  epochs.forgotten = Math.min(...known)
  epochs.known = known.filter((each) => each > epochs.forgotten)
  return true
}

function trackOf({ levels }: Run, level: number): Track {
  let track = levels.get(level)
  if (track === undefined) {
    track = { last: 0, timeMs: Number.NEGATIVE_INFINITY, sentMs: 0, gaps: [] }
    levels.set(level, track)
  }
  return track
}

function open({ gaps }: Track, gap: Gap): void {
  if (gaps.push(gap) > GAPS_MAX) gaps.shift()
}

/**
 * A late record arrived.
 * @returns false if it was not missing.
 */
function fill({ gaps }: Track, sequence: number): boolean {
  const index = gaps.findIndex(({ from, to }) => from <= sequence && sequence <= to)
  const gap = gaps[index]
  if (gap === undefined) return false
  const parts = [
    { from: gap.from, to: sequence - 1 },
    { from: sequence + 1, to: gap.to },
  ]
  gaps.splice(index, 1, ...parts.filter(({ from, to }) => from <= to))
  if (gaps.length > GAPS_MAX) gaps.shift()
  return true
}

/**
 * Converts the time of a record to our clock, and uses it as a sample of the node's clock offset
 * (log.md 6.7).
 */
function place(node: NodeRecord, record: LogRecord, { now, timeMs }: Instant): number {
  const sentMs = timeMsOf(record)
  node.clock.sample(timeMs - sentMs, now)
  return sentMs + node.clock.ms
}
