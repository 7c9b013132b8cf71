// Keeps the file of a map up to date, and retries after a failure. Concurrent changes share one
// fsync.
// Spec: maps.md 9.

import { type Entry, sizeOf } from '../../../protocol/maps/entry.ts'
import type { ResettableTimer, StallDetector } from '../kit.ts'
import type { MapContext } from './context.ts'
import type { LoserFile } from './loser-file.ts'
import type { MapFile } from './map-file.ts'

/**
 * How often the node checks that its file still exists. While entries can expire, it also saves a
 * clock reading.
 */
const READING_MS = 60_000
const RETRY_MS = { first: 1_000, max: 60_000 } as const

/** The files of a holder. */
export interface MapFiles {
  readonly entries: MapFile
  readonly losers: LoserFile
}

export interface SaverHandlers {
  /** Asks the owner to call save(). */
  readonly due: () => void
  /** Called after a save, with the `changeCount` of the table that is now on the disk. */
  readonly saved: (changeCount: number) => void
}

export class Saver {
  readonly #context: MapContext
  readonly #files: MapFiles
  readonly #handlers: SaverHandlers
  readonly #timer: ResettableTimer
  readonly #progress: StallDetector
  /** The keys whose entries are not in the file yet. */
  #unsaved = new Set<string>()
  #savedCount = -1
  /** The serial number of the last confirmed write, as the file has it. */
  #savedConfirmed = 0
  /**
   * Whether the file must be rewritten, because it has a replaced entry that would win again if its
   * signer regained the right.
   */
  #hasObsoleteWinner = false
  /** The current retry delay, or 0 if the last save succeeded. */
  #retryMs = 0

  constructor(context: MapContext, files: MapFiles, handlers: SaverHandlers) {
    this.#context = context
    this.#files = files
    this.#handlers = handlers
    this.#timer = context.scope.timer(handlers.due)
    this.#progress = context.reports.watchDisk()
  }

  get isSaved(): boolean {
    return this.#savedCount === this.#context.table.changeCount
  }

  /**
   * Marks a key as unsaved after a peer's write or an expiry.
   * @param isLower whether the new entry ranks below the old one.
   */
  handleChange(key: string, isLower: boolean): void {
    this.#hasObsoleteWinner ||= isLower
    this.#unsaved.add(key)
    if (this.#retryMs === 0) this.#handlers.due()
  }

  /** There is a new loser, or another holder has confirmed writes of this node. */
  handleNews(): void {
    // Deferred, so that the program's next write can take it along without a further fsync.
    this.#context.scope.defer(() => this.#retryMs === 0 && this.#handlers.due())
  }

  /**
   * Saves all unsaved changes, plus this node's new entries `own`. Calls must not overlap.
   * @throws the errors of the disk.
   */
  async save(own: readonly Entry[]): Promise<void> {
    const { table, reports } = this.#context
    const { losers } = this.#files
    this.#timer.clear()

    try {
      // The losers come first, because the map's file forgets a value when it saves the winner.
      while (losers.hasNews) await this.#progress.watch(losers.save())
      await this.#saveEntries(own)
    } catch (error) {
      this.#retryMs = Math.min(Math.max(2 * this.#retryMs, RETRY_MS.first), RETRY_MS.max)
      this.#timer.within(this.#retryMs)
      reports.handleUnwritten(error)
      throw error
    }
    // A failure does no harm here, because the next opening ignores outdated losers.
    if (losers.isOutdated && this.isSaved) await this.#progress.watch(losers.save()).catch(() => {})

    this.#retryMs = 0
    reports.handleWritten()
    if (this.#savedCount < table.changeCount) this.#handlers.due()
    this.#timer.within(READING_MS)
    this.#handlers.saved(this.#savedCount)
  }

  async #saveEntries(own: readonly Entry[]): Promise<void> {
    const { table, clock } = this.#context
    const { changeCount } = table
    const keys = this.#unsaved
    const mustReplace = this.#hasObsoleteWinner
    const { confirmed } = table.ownWrites
    const hasNews = own.length + keys.size > 0 || !this.isSaved || confirmed > this.#savedConfirmed
    const isIdle = !hasNews && this.#retryMs === 0 && !table.canExpire

    this.#unsaved = new Set()
    this.#hasObsoleteWinner = false

    try {
      const saving = this.#files.entries.save({
        mustReplace,
        isIdle,
        checkpoint: { ...clock.reading(), confirmed },
        changed: [...[...keys].flatMap((key) => table.get(key) ?? []), ...own],
        all: () => [...table.entries(), ...own],
        allBytes: own.reduce((sum, entry) => sum + sizeOf(entry), table.entryBytes),
      })
      await this.#progress.watch(saving)
    } catch (error) {
      for (const key of keys) this.#unsaved.add(key)
      this.#hasObsoleteWinner ||= mustReplace
      throw error
    }

    this.#savedCount = changeCount
    this.#savedConfirmed = confirmed
  }
}
