// The records of one run of a node. Each level has its own ring buffer, so routine records never
// evict an error. Records are encoded once for all collectors, in one batch per event loop turn,
// which halves the cost of a few records among thousands of messages.
// Spec: log.md 4.1 and 5.3.

import { cut, type Uuid } from '../base/bytes.ts'
import { TEXT_BYTES_MAX } from '../zre/zre.ts'
import {
  encodeLog,
  hashOf,
  jsonFor,
  LOG_EVENTS,
  LOG_LEVELS,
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
  /** Encoded at once, so the object may change afterwards. Shortened if it is too large. */
  readonly fields?: LogFields | undefined
  /** What jsonFor() gives for the fields, if the caller knows it. */
  readonly json?: string | undefined
}

/** A record that is encoded in version 2. */
export interface KeptRecord {
  readonly octets: Uint8Array
  readonly event: number
  /** When it was made, by the uptime of its machine. */
  readonly at: number
  /** Its index among the records of all levels, from 0. */
  readonly place: number
}

/** A record of the present run, with the data to encode it in version 1 on request. */
export interface OwnRecord extends KeptRecord {
  readonly level: number
  readonly peer: number
  readonly time: number
  readonly text: string
  octetsV1: Uint8Array | undefined
}

/** The limits of one level. One record is always kept, however large. */
export interface LevelBufferLimits {
  readonly recordsMax: number
  readonly bytesMax: number
}

/** A ring buffer of the latest records of one level, with consecutive sequence numbers. */
export class LevelBuffer<Kept extends KeptRecord = KeptRecord> {
  /** The sequence up to which a collector has saved the records. */
  safe: number
  /** The sequence up to which a collector that saves records has received them. */
  given: number
  /** The sequence up to which any collector has received them. */
  seen: number
  /** The value of `seen` when the run was restored from the state folder. */
  readonly seenBefore: number
  /** When the most recently evicted record was made. */
  droppedAt: number
  readonly #records = new Map<number, Kept>()
  #last: number
  #lastText = 0
  #lastNonStatus = 0
  #bytes = 0

  /**
   * `count` is the sequence before the first record that will be added. A restored buffer starts
   * from its saved counters.
   */
  constructor({ count = 0, safe = 0, given = 0, seen = 0, droppedAt = 0 } = {}) {
    this.#last = count
    this.safe = safe
    this.given = given
    this.seen = seen
    this.seenBefore = seen
    this.droppedAt = droppedAt
  }

  /** The sequence of the oldest record that is here. Above `last` if there is none. */
  get first(): number {
    return this.#last - this.#records.size + 1
  }

  get last(): number {
    return this.#last
  }

  /** The sequence of the last record of the application. */
  get lastText(): number {
    return this.#lastText
  }

  /** The sequence number of the last record other than a regular status record. */
  get lastNonStatus(): number {
    return this.#lastNonStatus
  }

  get size(): number {
    return this.#records.size
  }

  get bytes(): number {
    return this.#bytes
  }

  get(sequence: number): Kept | undefined {
    return this.#records.get(sequence)
  }

  add(record: Kept): void {
    this.#records.set(++this.#last, record)
    this.#bytes += record.octets.length
    if (record.event === LOG_EVENTS.text) this.#lastText = this.#last
    if (record.event !== LOG_EVENTS.status) this.#lastNonStatus = this.#last
  }

  exceeds({ recordsMax, bytesMax }: LevelBufferLimits): boolean {
    return this.size > 1 && (this.size > recordsMax || this.#bytes > bytesMax)
  }

  /** Removes the oldest record. */
  evict(): Kept {
    const { first } = this
    const record = this.#records.get(first) as Kept
    this.#records.delete(first)
    this.#bytes -= record.octets.length
    this.droppedAt = record.at
    return record
  }
}

/** The present run of a node, or an earlier one. */
export interface LogRun {
  readonly node: Uuid
  readonly name: string
  /** When the node began to count, in milliseconds since 1970. */
  readonly epoch: number
  /** The same instant by the uptime of its machine. */
  readonly beganAt: number
  /** By level. */
  readonly levelBuffers: ReadonlyMap<number, LevelBuffer>
  /**
   * Set if the machine has rebooted since this run, so that its uptimes refer to an earlier boot.
   */
  readonly boot?: {
    /** The last uptime that is known of that boot. */
    readonly endedAt: number
    /** When that boot began, in milliseconds since 1970. Undefined if no clock knew it. */
    readonly timeMs: number | undefined
  }
}

/**
 * Returns the buffers that hold unsaved urgent records: any error, or a warning from the
 * application.
 * @param positionOf returns the last sequence number of a buffer that counts as saved.
 * @param levelMax the least severe level at which records of the application are included.
 */
export function urgentOf(
  { levelBuffers }: LogRun,
  positionOf: (levelBuffer: LevelBuffer, level: number) => number = ({ safe }) => safe,
  levelMax: number = LOG_LEVELS.warning,
): LevelBuffer[] {
  return [...levelBuffers].flatMap(([level, levelBuffer]) => {
    const last = level === LOG_LEVELS.error ? levelBuffer.last : levelBuffer.lastText
    return level <= levelMax && last > positionOf(levelBuffer, level) ? [levelBuffer] : []
  })
}

/** A run that lasts longer has the time to send its records, and those of the one before. */
const EARLY_MS = 10_000

/**
 * Whether a run that ends now leaves urgent records after a short life (log.md 8.5).
 * @param at the uptime of its machine.
 */
export function endsEarly(run: LogRun, at: number): boolean {
  return at - run.beganAt < EARLY_MS && urgentOf(run).length > 0
}

/**
 * Chooses which records to keep within the limits: the most severe level first, and within a level
 * the latest records of each run.
 * @param positionOf the sequence after which records are wanted.
 * @returns the first sequence of each level buffer that has a chosen record.
 */
export function chooseLatest(
  runs: readonly LogRun[],
  positionOf: (levelBuffer: LevelBuffer, level: number) => number,
  { recordsMax, bytesMax }: LevelBufferLimits,
): Map<LevelBuffer, number> {
  const firsts = new Map<LevelBuffer, number>()
  const levels = new Set(runs.flatMap(({ levelBuffers }) => [...levelBuffers.keys()]))
  let bytes = 0
  let count = 0

  for (const level of [...levels].sort((one, other) => one - other)) {
    let levelBuffers = runs.flatMap(({ levelBuffers }) => levelBuffers.get(level) ?? []).reverse()
    while (levelBuffers.length > 0) {
      levelBuffers = levelBuffers.filter((levelBuffer) => {
        const sequence = (firsts.get(levelBuffer) ?? levelBuffer.last + 1) - 1
        const record =
          sequence > positionOf(levelBuffer, level) ? levelBuffer.get(sequence) : undefined
        if (record === undefined || count >= recordsMax) return false
        if (bytes + record.octets.length > bytesMax) return false

        bytes += record.octets.length
        count++
        firsts.set(levelBuffer, sequence)
        return true
      })
    }
  }

  return firsts
}

/** A record that is encoded later, together with others. */
interface Fresh {
  readonly entry: LogEntry
  readonly timeMs: number
  readonly at: number
  readonly text: string
  /** Its fields, encoded when the record was made. */
  readonly json: string
}

/**
 * A slab for the next records of a level. Allocating memory for each record would take longer than
 * everything else.
 */
interface Memory {
  readonly octets: Uint8Array
  bytes: number
}

/** The size of a slab. The garbage collector frees a slab when all its records are gone. */
const MEMORY_BYTES = 16_384
const FRESH_MAX = 64

/**
 * What all levels together may hold for collectors. The count bounds the heap, because a short
 * record takes more there than its bytes.
 */
const HELD = { recordsMax: 262_144, bytesMax: 33_554_432 }

/** How many records a run keeps. */
export interface RunLimits extends LevelBufferLimits {
  /** The limits of a level while a collector awaits its oldest record. Default: the usual ones. */
  readonly awaited?: LevelBufferLimits | undefined
}

/** The run in which a node logs now. */
export class OwnRun implements LogRun {
  readonly node: Uuid
  readonly name: string
  readonly epoch: number
  readonly beganAt: number
  /** Whether a collector has yet to get the oldest record of a level. */
  isAwaited: (level: number, levelBuffer: LevelBuffer) => boolean = () => false
  readonly #limits: RunLimits
  readonly #dropped: (record: OwnRecord) => void
  readonly #levelBuffers = new Map<number, LevelBuffer<OwnRecord>>()
  readonly #memories = new Map<number, Memory>()
  #fresh: Fresh[] = []
  #keptCount = 0
  /** Of all levels together. */
  readonly #size = { records: 0, bytes: 0 }

  /** @param dropped called for each record that is evicted. */
  constructor(
    options: Pick<LogRun, 'node' | 'name' | 'epoch' | 'beganAt'> & RunLimits,
    dropped: (record: OwnRecord) => void,
  ) {
    this.node = options.node
    this.name = options.name
    this.epoch = options.epoch
    this.beganAt = options.beganAt
    this.#limits = options
    this.#dropped = dropped
  }

  /** All records so far. */
  get count(): number {
    return this.#keptCount + this.#fresh.length
  }

  get levelBuffers(): ReadonlyMap<number, LevelBuffer<OwnRecord>> {
    this.settle()
    return this.#levelBuffers
  }

  /**
   * @param timeMs when it happened, in milliseconds since 1970.
   * @param at the same by the uptime.
   */
  add(entry: LogEntry, timeMs: number, at: number): void {
    const { text = '', fields, json = jsonFor(fields) } = entry
    this.#fresh.push({ entry, timeMs, at, text: textFor(text), json })
    if (this.#fresh.length === FRESH_MAX) this.settle()
  }

  /** The oldest record of any level whose index is at least `place`. */
  from(place: number): OwnRecord | undefined {
    let oldest: OwnRecord | undefined
    for (const levelBuffer of this.levelBuffers.values()) {
      const record = search(levelBuffer, place)
      if (record !== undefined && record.place < (oldest?.place ?? this.#keptCount)) oldest = record
    }
    return oldest
  }

  /**
   * Encodes the pending records and adds them to their ring buffers, which may evict older records.
   */
  settle(): void {
    if (this.#fresh.length === 0) return
    const fresh = this.#fresh
    this.#fresh = []
    for (const one of fresh) this.#keep(one)
  }

  /** Evicts the records that were held for a collector which no longer awaits them. */
  trim(): void {
    for (const [level, levelBuffer] of this.levelBuffers) this.#trim(level, levelBuffer)
  }

  #trim(level: number, levelBuffer: LevelBuffer<OwnRecord>): void {
    while (levelBuffer.exceeds(this.#limits) && !this.#holds(level, levelBuffer)) {
      const old = levelBuffer.evict()
      this.#size.records--
      this.#size.bytes -= old.octets.length
      this.#dropped(old)
    }
  }

  #holds(level: number, levelBuffer: LevelBuffer): boolean {
    const { records, bytes } = this.#size
    if (records > HELD.recordsMax || bytes > HELD.bytesMax) return false
    const { awaited = this.#limits } = this.#limits
    return !levelBuffer.exceeds(awaited) && this.isAwaited(level, levelBuffer)
  }

  #keep({ entry, timeMs, at, text, json }: Fresh): void {
    const { level, event, peer, group = '' } = entry
    const levelBuffer = this.#levelBuffers.get(level) ?? new LevelBuffer<OwnRecord>()
    this.#levelBuffers.set(level, levelBuffer)
    const number = { epoch: this.epoch, sequence: levelBuffer.last + 1 }
    const who = { node: this.node, peer: peer?.uuid, group, text, fields: undefined }
    const octets = encodeLog({ version: 2, level, event, ...number, timeMs, ...who }, json)
    levelBuffer.add({
      octets: this.#place(octets, level),
      event,
      at,
      place: this.#keptCount++,
      level,
      peer: peer === undefined ? 0 : hashOf(peer.endpoint),
      time: Math.floor(timeMs / 1_000),
      text: cut(text === '' ? group : text, TEXT_BYTES_MAX),
      octetsV1: undefined,
    })
    this.#size.records++
    this.#size.bytes += octets.length
    this.#trim(level, levelBuffer)
  }

  #place(octets: Uint8Array, level: number): Uint8Array {
    let memory = this.#memories.get(level)
    if (memory === undefined || memory.bytes + octets.length > memory.octets.length) {
      memory = { octets: new Uint8Array(Math.max(MEMORY_BYTES, octets.length)), bytes: 0 }
      this.#memories.set(level, memory)
    }
    const start = memory.bytes
    memory.octets.set(octets, start)
    memory.bytes += octets.length
    return memory.octets.subarray(start, memory.bytes)
  }
}

/** Binary search for the oldest record of a level buffer whose index is at least `place`. */
function search(levelBuffer: LevelBuffer<OwnRecord>, place: number): OwnRecord | undefined {
  const newest = levelBuffer.get(levelBuffer.last)
  if (newest === undefined || newest.place < place) return undefined
  let low = Math.max(levelBuffer.first, levelBuffer.last - (newest.place - place))
  let high = levelBuffer.last
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if ((levelBuffer.get(middle) as OwnRecord).place < place) low = middle + 1
    else high = middle
  }
  return levelBuffer.get(low)
}

/**
 * The main file of saved records stays small, because a program in a crash loop writes it at each
 * start.
 */
export const SAVED_LIMITS = { recordsMax: 512, bytesMax: 131_072 }
