// The logs of a store, and the deletions that keep them within its limits. Callers let one change end before they begin the next.

import { ageAt } from '../../../../protocol/feeds/ages.ts'
import type { Batch } from '../../../../protocol/feeds/batch.ts'
import { chooseVictim } from '../../../../protocol/feeds/retention.ts'
import { bytesOfBatch, isNext } from '../../../../protocol/feeds/segment.ts'
import { Log, type LogContext, type LogState, type Segment } from './log.ts'
import { newestOf } from './reading.ts'

/** The most bytes of all logs that wait in memory for their sync. */
const UNSYNCED_BYTES_MAX = 1_024 * 1_024

/** What a shelf needs from its store. */
export interface ShelfContext extends LogContext {
  readonly bytesMax: number
  readonly syncMs: number
  readonly drawName: () => string
}

/** Whose batches they are. */
export type Source = Pick<LogState, 'origin' | 'writer' | 'isOwn'>

/** All logs of one feed on one node. */
export class Shelf {
  readonly #context: ShelfContext
  #logs: readonly Log[]

  constructor(context: ShelfContext, states: readonly LogState[]) {
    this.#context = context
    this.#logs = states.map((state) => new Log(context, state))
  }

  get logs(): readonly Log[] {
    return this.#logs
  }

  /** The log that takes own entries. Undefined if they begin a new origin. */
  get own(): Log | undefined {
    return this.#logs.find(({ isOwn, tip }) => isOwn && tip !== undefined)
  }

  /** Adds consecutive batches to the log that they continue, or to a new one. */
  async add(source: Source, batches: readonly Batch[]): Promise<void> {
    const { bytesMax, segmentBytes, syncMs, drawName, now, onChange } = this.#context
    const [batch] = batches as [Batch]
    const isContinued = ({ isOwn, origin, tip }: Log) =>
      isOwn === source.isOwn && origin === source.origin && tip && isNext(batch, tip)
    const known = this.#logs.find(isContinued)
    const bytes = batches.reduce((sum, each) => sum + bytesOfBatch(each), 0)
    await this.trim(bytesMax - Math.min(bytes, segmentBytes()), known)
    const empty = { since: batch.first, marks: [], damaged: [], segments: [] }
    const log =
      known ?? new Log(this.#context, { ...source, ...empty, id: drawName(), stamp: now() })
    const waiting = this.#logs.reduce((sum, { unsyncedBytes }) => sum + unsyncedBytes, bytes)
    await log.add(source.writer, batches, syncMs > 0 && waiting <= UNSYNCED_BYTES_MAX)
    if (known === undefined) this.#logs = [...this.#logs, log]
    // The batches are stored, whatever happens here. The next call reports a failure.
    await this.trim(bytesMax, log).catch(() => {})
    onChange()
  }

  /** Deletes segments until the logs take at most so many bytes. @param spared a log that must not end. */
  async trim(bytesMax: number, spared?: Log): Promise<void> {
    for (;;) {
      const victim = chooseVictim(this.#logs, bytesMax, [this.own, spared])
      if (victim === undefined) return
      if (victim.isWhole) {
        await victim.log.end()
        this.#logs = this.#logs.filter((log) => log !== victim.log)
        this.#context.onChange()
      } else await victim.log.dropOldest()
    }
  }

  /** Deletes the oldest segments of a log whose batches all have this age. */
  async expire(log: Log, keepMs: number): Promise<void> {
    while (!log.isEmpty) {
      const newest = await newestOf(log, log.segments[0] as Segment)
      if (newest !== undefined && ageAt(newest, this.#context.now()).ms < keepMs) return
      await log.dropOldest()
    }
  }
}
