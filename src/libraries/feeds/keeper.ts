// Stores copies of the entries of all writers.
// Spec: feeds.md.

import { type Batch, batchFrom, epochRangeOf } from '../../../protocol/feeds/batch.ts'
import type { Delivery } from '../../../protocol/feeds/delivery-buffer.ts'
import { KeeperProgress } from '../../../protocol/feeds/keeper-progress.ts'
import { type Range, subtract } from '../../../protocol/feeds/ranges.ts'
import type { RemoteLog } from '../../../protocol/feeds/remote-log.ts'
import type { FeedContext } from './context.ts'
import { FetchDriver } from './fetch-driver.ts'
import { STORE_COPY } from './problem-reports.ts'

/** How long a keeper waits after its disk has refused a copy. */
const RETRY_MS = 5_000

/** The keeper of a feed. */
export class Keeper {
  readonly fetchDriver: FetchDriver
  readonly #context: FeedContext
  readonly #keeperProgress: KeeperProgress
  /** The origins whose writers have not heard of some copies, because these were not synced. */
  readonly #unconfirmed = new Set<string>()

  constructor(context: FeedContext) {
    const keeperProgress = new KeeperProgress(context.store.logs())
    this.#context = context
    this.#keeperProgress = keeperProgress
    const branchPositionsOf = (origin: string) => keeperProgress.branchPositionsOf(origin)
    this.fetchDriver = new FetchDriver(context, {
      isKeeper: true,
      branchPositionsOf,
      heldOf: (remote) => this.#heldOf(remote),
    })
    void this.fetchDriver.run((delivery) => this.#keep(delivery))
    context.links.setRoles({ isKeeper: true })
  }

  /** A log has changed. */
  handleChange(logId: string): void {
    const log = this.#context.store.log(logId)
    if (log === undefined) this.#keeperProgress.handleEnd(logId)
    else if (this.#keeperProgress.handleLog(log)) {
      this.fetchDriver.scheduler.handleLoss(log.origin)
      this.fetchDriver.proceed()
    }

    const isSynced = log !== undefined && this.#context.store.unsyncedOf(log.origin).length === 0
    if (isSynced && this.#unconfirmed.delete(log.origin)) {
      this.fetchDriver.scheduler.handleHeld(log.origin)
      this.fetchDriver.proceed()
    }
  }

  /** The copies that are on the disk. A writer may leave once it has heard of them. */
  #heldOf({ log, epochRanges }: RemoteLog): Range[] {
    const unsynced = this.#context.store.unsyncedOf(log.origin)
    if (unsynced.length > 0) this.#unconfirmed.add(log.origin)
    return subtract(this.#keeperProgress.heldOf(log.origin, epochRanges), unsynced)
  }

  async #keep({ remote, batches, measuredAt }: Delivery): Promise<boolean> {
    const { store, clock, reports, peerStates } = this.#context
    const { origin, writer } = remote.log
    const agedMs = Math.max(0, Math.round(clock.uptime() - measuredAt))
    const fresh = batches.flatMap((batch) =>
      subtract([{ first: batch.first, last: epochRangeOf(batch).last }], remote.finished).map(
        ({ first, last }): Batch => {
          const entries = batchFrom(batch, first).entries.slice(0, last - first + 1)
          return { ...batch, first, entries, age: { ...batch.age, ms: batch.age.ms + agedMs } }
        },
      ),
    )
    peerStates.expectAcks(origin, fresh)
    try {
      await Promise.all(fresh.map((batch) => store.keep(origin, batch.writer ?? writer, batch)))
      for (const { entries } of fresh) reports.entries.kept += entries.length
      reports.handleSuccess(STORE_COPY)
      return true
    } catch (error) {
      if (!this.fetchDriver.hasEnded) reports.handleRefusedCopy(error)
      await this.fetchDriver.pause(RETRY_MS)
      return false
    }
  }
}
