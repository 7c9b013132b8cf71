// Backpressure for log streams: passes lines to a node's log no faster than its collectors read,
// because the node keeps only its latest records. It passes one slice of lines, and waits until
// each collector was sent that many records, or all that it wants.

import { Queue } from '../../../protocol/base/queue.ts'
import type { Clock } from '../../host/host.ts'
import { LogChannel } from './log-channel.ts'
import type { LogSenderDiagnostics } from './pub-socket-sender.ts'

/** What the StreamBackpressure needs of the log of its node. */
export interface PacedLog {
  readonly clock: Pick<Clock, 'now' | 'timer'>
  diagnostics(): LogSenderDiagnostics
  /** Whether each collector is known to have been sent all records of the levels that it wants. */
  isDelivered(): boolean
}

/** A line that waits. */
export interface PacedLine {
  readonly chars: number
  log(): void
}

/** The most lines and characters in one slice: a quarter of what a node keeps by default. */
const SLICE = { lines: 1_024, chars: 262_144 }
/**
 * The memory limit for queued lines. It has room for several chunks, because Node.js unpauses a
 * child's output when the child exits.
 */
const WAITING_BYTES_MAX = 33_554_432
/** The approximate memory overhead of a line, in addition to its characters. */
const LINE_BYTES = 200
const POLL_MS = 5
/**
 * How long to wait for a collector that makes no progress. Each timeout halves it, because the
 * collector may have stopped reading.
 */
const TIMEOUT_MS = 1_000
/**
 * The minimum timeout for a collector that read only part of the last slice. It may just not want
 * the levels of the other lines.
 */
const READING_TIMEOUT_MS = 250

interface Reader {
  /**
   * How many records the collector had taken before this slice. `taken` is the same count at the
   * last poll.
   */
  readonly before: number
  readonly taken: number
  readonly movedAt: number
  readonly timeoutMs: number
}

const backpressures = new WeakMap<LogChannel, StreamBackpressure>()

/** Queues the lines of all streams of one node together, because they share its collectors. */
export class StreamBackpressure {
  readonly #log: PacedLog
  readonly #waiters: (() => void)[] = []
  readonly #lines = new Queue<PacedLine>()
  #waitingBytes = 0
  #readers = new Map<string, Reader>()
  /** `records` is the node's record count before the slice. Undefined before the first line. */
  #slice: { lines: number; chars: number; readonly records: number } | undefined
  #isWaiting = false
  #isClosed = false

  /**
   * @param exchange the node's log exchange, used as the key under which of() finds this object.
   */
  constructor(exchange: LogChannel, log: PacedLog) {
    this.#log = log
    backpressures.set(exchange, this)
  }

  /** Undefined unless `node` is a node that publishes a log. */
  static of(node: object): StreamBackpressure | undefined {
    const exchange = LogChannel.of(node)
    return exchange && backpressures.get(exchange)
  }

  get isWaiting(): boolean {
    return this.#isWaiting
  }

  add(line: PacedLine): void {
    if (this.#slice === undefined) this.#beginSlice(true)
    this.#lines.push(line)
    this.#waitingBytes += bytesOf(line)
    if (!this.isWaiting) this.#pass()
    this.#shrinkTo(this.#isClosed ? 0 : WAITING_BYTES_MAX)
  }

  /** Logs all waiting lines, because the node is about to write its last records. */
  flush(): void {
    this.#shrinkTo(0)
  }

  /** The process ends, so no line may wait any more. */
  close(): void {
    this.#isClosed = true
    this.flush()
  }

  /** Calls back when the current wait is over and the queue is empty. */
  afterWait(callback: () => void): void {
    this.#waiters.push(callback)
  }

  /**
   * Logs the oldest queued lines without waiting, until the queue fits `bytesMax`. The node counts
   * any that it has to drop.
   */
  #shrinkTo(bytesMax: number): void {
    while (this.#waitingBytes > bytesMax) this.#take()?.log()
  }

  #take(): PacedLine | undefined {
    const line = this.#lines.shift()
    if (line !== undefined) this.#waitingBytes -= bytesOf(line)
    return line
  }

  #pass(): void {
    for (let slice = this.#slice; slice !== undefined; slice = this.#slice) {
      if (slice.lines >= SLICE.lines || slice.chars >= SLICE.chars) {
        if (this.#beginSlice(!this.isWaiting)) continue
        this.#isWaiting = true
        const { clock } = this.#log
        clock.timer(() => this.#pass()).set(clock.now() + POLL_MS)
        return
      }
      const line = this.#take()
      if (line === undefined) break
      slice.lines++
      slice.chars += line.chars
      line.log()
    }
    if (!this.isWaiting) return
    this.#isWaiting = false
    for (const callback of this.#waiters.splice(0)) callback()
  }

  /**
   * @param isFirstCheck false during a wait.
   * @returns false if a collector is still taking the last slice.
   */
  #beginSlice(isFirstCheck: boolean): boolean {
    const now = this.#log.clock.now()
    const { records, collectors } = this.#log.diagnostics()
    // A slice may yield fewer records than lines, because the node drops lines below its log level.
    const due = Math.min(this.#slice?.lines ?? 0, records - (this.#slice?.records ?? 0))

    const previous = this.#readers
    const readers = new Map<string, Reader>()
    this.#readers = readers
    for (const [index, { endpoint, state, sent, dropped }] of collectors.entries()) {
      if (state !== 'connected') continue
      const key = `${index} ${endpoint}`
      const taken = sent + dropped
      const known = previous.get(key) ?? { before: 0, taken, movedAt: now, timeoutMs: TIMEOUT_MS }
      const movedAt = isFirstCheck || taken !== known.taken ? now : known.movedAt
      readers.set(key, { ...known, taken, movedAt })
    }

    const isDelivered = this.#log.isDelivered()
    const isBehind = ({ before, taken }: Reader) => !isDelivered && taken - before < due
    for (const reader of readers.values()) {
      if (isBehind(reader) && now - reader.movedAt < reader.timeoutMs) return false
    }

    for (const [key, reader] of readers) {
      const leastMs = reader.taken > reader.before ? READING_TIMEOUT_MS : POLL_MS
      const timeoutMs = isBehind(reader) ? Math.max(leastMs, reader.timeoutMs / 2) : TIMEOUT_MS
      readers.set(key, { before: reader.taken, taken: reader.taken, movedAt: now, timeoutMs })
    }

    this.#slice = { lines: 0, chars: 0, records }
    return true
  }
}

function bytesOf({ chars }: PacedLine): number {
  return LINE_BYTES + 2 * chars
}
