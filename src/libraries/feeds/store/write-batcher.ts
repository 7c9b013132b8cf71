// Group commit: batches pending appends and copies so that they share writes and fsyncs. It also
// numbers own entries.

import { type Batch, type Entry, epochRangeOf } from '../../../../protocol/feeds/batch.ts'
import {
  bytesOfBatch,
  countFitting,
  isNext,
  splitBatch,
} from '../../../../protocol/feeds/segment.ts'
import type { LogSet, LogSetContext } from './log-set.ts'
import type { Store } from './types.ts'

/** Keeps records small, because a single damaged byte loses the whole record. */
const RECORD_BYTES_MAX = 32 * 1_024

type Id = Awaited<ReturnType<Store['append']>>

interface Waiter<Result> {
  readonly resolve: (result: Result) => void
  readonly reject: (error: unknown) => void
}

interface Copy extends Waiter<void> {
  readonly writer: string
  readonly batch: Batch
}

/** What a write batcher needs from its store. */
export interface WriteBatcherContext
  extends Pick<LogSetContext, 'segmentBytes' | 'drawName' | 'origins'> {
  /** The name of this node, which a list of devices can change. */
  readonly writer: () => string
  readonly wall: () => number
}

/** The entries and copies that a store has not written yet. */
export class WriteBatcher {
  readonly #logSet: LogSet
  readonly #context: WriteBatcherContext
  readonly #entries: Entry[] = []
  /** The promise callbacks of the pending append() calls, in the same order as `#entries`. */
  readonly #appenders: Waiter<Id>[] = []
  /** The pending copies by origin. The origins are written in round-robin order. */
  readonly #copies = new Map<string, Copy[]>()
  /**
   * The epoch that new entries join. Undefined before the first append and after a failed one, so
   * that a new epoch starts.
   */
  #epoch: Pick<Batch, 'epoch' | 'epochFirst' | 'parent'> | undefined

  constructor(logSet: LogSet, context: WriteBatcherContext) {
    this.#logSet = logSet
    this.#context = context
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0 && this.#copies.size === 0
  }

  get waitingCount(): number {
    return this.#entries.length
  }

  append(entry: Entry): Promise<Id> {
    this.#entries.push(entry)
    return new Promise((resolve, reject) => this.#appenders.push({ resolve, reject }))
  }

  async keep(origin: string, writer: string, whole: Batch): Promise<void> {
    const copies = this.#copies.get(origin) ?? []
    const store = (batch: Batch) =>
      new Promise<void>((resolve, reject) => copies.push({ writer, batch, resolve, reject }))
    const stored = splitBatch(whole, this.#recordBytes).map(store)
    if (copies.length > 0) this.#copies.set(origin, copies)
    await Promise.all(stored)
  }

  /**
   * Writes some own entries, and some copies of the next origin in round-robin order. It never
   * rejects.
   */
  async step(): Promise<void> {
    if (this.#entries.length > 0) await this.#writeOwn()
    const [next] = this.#copies
    if (next !== undefined) await this.#writeCopies(...next)
  }

  /** The most bytes in one write, unless one entry has more. */
  get #stepBytes(): number {
    return this.#context.segmentBytes() / 2
  }

  get #recordBytes(): number {
    return Math.min(RECORD_BYTES_MAX, this.#stepBytes)
  }

  async #writeOwn(): Promise<void> {
    const { drawName, wall, origins } = this.#context
    const writer = this.#context.writer()
    const entries = this.#entries.splice(0, countFitting(this.#entries, 0, this.#stepBytes))
    const appenders = this.#appenders.splice(0, entries.length)
    const { origin = origins?.make(drawName()) ?? drawName(), tip } = this.#logSet.own ?? {}
    const first = (tip?.last ?? 0) + 1
    this.#epoch ??= { epoch: drawName(), epochFirst: first, parent: tip?.epoch }
    const { epoch } = this.#epoch
    const writtenAt = Math.max(0, Math.floor(wall()))
    const batch = { ...this.#epoch, first, entries, writtenAt, age: { ms: 0, isExact: true } }
    try {
      await this.#logSet.add({ origin, writer, isOwn: true }, splitBatch(batch, this.#recordBytes))
      for (const [index, { resolve }] of appenders.entries())
        resolve({ epoch, number: first + index })
    } catch (error) {
      // Start a new epoch so that these ids are not reused: despite the error, the entries may be
      // on the disk, or on a copy of it.
      this.#epoch = undefined
      for (const { reject } of appenders) reject(error)
    }
  }

  async #writeCopies(origin: string, copies: Copy[]): Promise<void> {
    const [{ writer, batch }] = copies as [Copy]
    let count = 1
    let bytes = bytesOfBatch(batch)
    let tip = epochRangeOf(batch)
    for (let next = copies[count]; next !== undefined; next = copies[++count]) {
      bytes += bytesOfBatch(next.batch)
      if (bytes > this.#stepBytes || next.writer !== writer || !isNext(next.batch, tip)) break
      tip = epochRangeOf(next.batch)
    }
    const taken = copies.splice(0, count)
    const batches = taken.map((copy) => copy.batch)
    try {
      await this.#logSet.add({ origin, writer, isOwn: false }, batches)
      for (const { resolve } of taken) resolve()
    } catch (error) {
      // Reject the queued batches too, because they would start a needless new log after the hole.
      for (const { reject } of [...taken, ...copies.splice(0)]) reject(error)
    }
    this.#copies.delete(origin)
    if (copies.length > 0) this.#copies.set(origin, copies)
  }
}
