// Keeps the file of a map up to date, and tries again after a failure. Changes that overlap share one sync.
// Spec: maps.md 9.

import { type Entry, sizeOf } from '../../../protocol/maps/entry.ts'
import type { ResettableTimer, StallDetector } from '../kit.ts'
import type { MapContext } from './context.ts'
import type { MapFile } from './map-file.ts'

/** How often the node checks that its file still exists. While entries can expire, it also saves a clock reading. */
const READING_MS = 60_000
const RETRY_MS = { first: 1_000, max: 60_000 } as const

export interface SaverHandlers {
  /** save() should be called. */
  readonly due: () => void
  /** The disk has the table as it was at this `changeCount`. */
  readonly saved: (changeCount: number) => void
}

export class Saver {
  readonly #context: MapContext
  readonly #file: MapFile
  readonly #handlers: SaverHandlers
  readonly #timer: ResettableTimer
  readonly #progress: StallDetector
  /** The keys whose entries are not in the file yet. */
  #unsaved = new Set<string>()
  #savedCount = -1
  /** Whether the file has an entry that would win again if its signer got the right back. */
  #hasObsoleteWinner = false
  /** 0 unless the last attempt has failed. */
  #retryMs = 0

  constructor(context: MapContext, file: MapFile, handlers: SaverHandlers) {
    this.#context = context
    this.#file = file
    this.#handlers = handlers
    this.#timer = context.scope.timer(handlers.due)
    this.#progress = context.reports.watchDisk()
  }

  get isSaved(): boolean {
    return this.#savedCount === this.#context.table.changeCount
  }

  /** An entry has come from a peer, or has expired. @param isLower whether it has replaced one that outranks it. */
  handleChange(key: string, isLower: boolean): void {
    this.#hasObsoleteWinner ||= isLower
    this.#unsaved.add(key)
    if (this.#retryMs === 0) this.#handlers.due()
  }

  /** Saves the changes so far, and these writes of this node. Calls must not overlap. @throws the errors of the disk. */
  async save(own: readonly Entry[]): Promise<void> {
    const { table, clock, reports } = this.#context
    const { changeCount } = table
    const [keys, mustReplace] = [this.#unsaved, this.#hasObsoleteWinner]
    const isIdle =
      own.length + keys.size === 0 && this.isSaved && this.#retryMs === 0 && !table.canExpire
    this.#unsaved = new Set()
    this.#hasObsoleteWinner = false
    this.#timer.clear()
    try {
      const saving = this.#file.save({
        mustReplace,
        isIdle,
        reading: clock.reading(),
        changed: [...[...keys].flatMap((key) => table.get(key) ?? []), ...own],
        all: () => [...table.entries(), ...own],
        allBytes: own.reduce((sum, entry) => sum + sizeOf(entry), table.entryBytes),
      })
      await this.#progress.watch(saving)
    } catch (error) {
      for (const key of keys) this.#unsaved.add(key)
      this.#hasObsoleteWinner ||= mustReplace
      this.#retryMs = Math.min(Math.max(2 * this.#retryMs, RETRY_MS.first), RETRY_MS.max)
      this.#timer.within(this.#retryMs)
      reports.handleUnwritten(error)
      throw error
    }
    this.#retryMs = 0
    this.#savedCount = changeCount
    reports.handleWritten()
    if (this.#unsaved.size > 0) this.#handlers.due()
    this.#timer.within(READING_MS)
    this.#handlers.saved(changeCount)
  }
}
