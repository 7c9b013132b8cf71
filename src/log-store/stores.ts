// The stores in which `lyre log` saves records. A failure is printed on standard error, and
// reported as a problem of the collector's node. If every store has lost lines, nodes keep their
// records, and send them again later.

import { formatSize } from '../base/sizes.ts'
import type { LogLine } from '../index.ts'
import { LogArchive, ROTATION } from './archive.ts'
import type { PresentNodes } from './duplicate-records.ts'
import { LiveDatabase, type Timers } from './live-database.ts'
import type { StoreCounts, StoreHandlers } from './write-failures.ts'

/** The flags that choose the stores. */
export interface StoreSettings {
  /** A folder. */
  readonly save?: string | undefined
  /** Bytes. */
  readonly saveMax?: number | undefined
  /** Bytes. */
  readonly rotateSize?: number | undefined
  /** Milliseconds. */
  readonly rotateTime?: number | undefined
  /** A file. */
  readonly sqlite?: string | undefined
}

/**
 * A place where records are saved. add() never throws, because collecting continues after an error.
 */
interface Store {
  add(lines: readonly LogLine[]): void
  /**
   * Fsyncs the store.
   * @returns whether all lines are on the disk, except those already counted as lost.
   */
  sync(): boolean
  readonly counts: StoreCounts
  close(): void
}

export interface StoreContext {
  readonly network: Timers
  readonly printError: (why: string) => void
  readonly warn: (what: string) => void
}

/** What the stores need of their collector. */
export interface Keeper {
  keeps: boolean
  readonly lyre?:
    | {
        readonly peers: PresentNodes
        report(code: string, text: string, options: { readonly subject: string }): () => void
      }
    | null
    | undefined
}

/**
 * Nodes are asked to resend their records once a store has worked for this long. The delay doubles
 * after each new failure.
 */
const RETRY_MS_MIN = 5_000
const RETRY_MS_MAX = 300_000

/** The stores that the flags ask for. */
export class Stores {
  readonly #stores: { readonly path: string; readonly store: Store }[] = []
  readonly #collector: Keeper
  readonly #context: StoreContext
  /**
   * The stores that are considered complete, each with its count of lost lines when it was added. A
   * higher count means a new loss.
   */
  readonly #whole = new Map<Store, number>()
  #hasFailed = false
  #retryMs = RETRY_MS_MIN
  #retriedAt = Number.NEGATIVE_INFINITY
  #cancelRetry: (() => void) | undefined

  /** @throws UsageError if a store cannot be opened. */
  constructor(settings: StoreSettings, collector: Keeper, context: StoreContext) {
    const { save, saveMax, sqlite, rotateSize, rotateTime } = settings
    this.#collector = collector
    this.#context = context
    // Open the database before creating the folder, because this Node.js may have no SQLite.
    if (sqlite !== undefined) {
      const store = new LiveDatabase(sqlite, this.#handlersOf(sqlite), context.network)
      this.#stores.push({ path: sqlite, store })
    }
    if (save !== undefined) {
      const rotation = {
        bytesMax: rotateSize ?? ROTATION.bytesMax,
        ageMaxMs: rotateTime ?? ROTATION.ageMaxMs,
        folderBytesMax: saveMax,
      }
      // Write to the folder first, because the database can be filled from the folder later.
      const present: PresentNodes = () => collector.lyre?.peers() ?? []
      const store = new LogArchive(save, rotation, this.#handlersOf(save), present)
      this.#stores.unshift({ path: save, store })
    }
    if (save === undefined && saveMax !== undefined)
      context.warn('--save-max limits only the folder of --save, so it has no effect here')
    this.#trustAll()
  }

  /** Whether a write or a sync has failed. */
  get isIncomplete(): boolean {
    return this.#hasFailed
  }

  add(lines: readonly LogLine[]): void {
    if (lines.length === 0) return
    for (const { store } of this.#stores) store.add(lines)
    this.#checkStores()
  }

  /** Fsyncs all stores, because nodes are about to erase their copies of the records. */
  keep(): void {
    for (const { store } of this.#stores) if (!store.sync()) this.#whole.delete(store)
    this.#checkStores()
  }

  /** Closes the stores, and reports how many lines each has lost. */
  close(): void {
    this.#cancelRetry?.()
    for (const { path, store } of this.#stores) {
      store.close()
      const { saved, lost } = store.counts
      if (lost > 0) this.#context.warn(`${lost} of ${saved + lost} lines were not saved to ${path}`)
    }
  }

  #trustAll(): void {
    for (const { store } of this.#stores) this.#whole.set(store, store.counts.lost)
  }

  #hasWholeStore(): boolean {
    return [...this.#whole].some(([store, lost]) => store.counts.lost === lost)
  }

  #checkStores(): void {
    if (!this.#collector.keeps || this.#hasWholeStore()) return
    this.#collector.keeps = false
    const isRelapse = this.#context.network.now - this.#retriedAt < RETRY_MS_MAX
    this.#retryMs = isRelapse ? Math.min(2 * this.#retryMs, RETRY_MS_MAX) : RETRY_MS_MIN
    this.#planRetry()
  }

  /**
   * Schedules a request for nodes to resend their records. If no line arrives before then, the
   * resent lines test whether saving works.
   */
  #planRetry(): void {
    const { network } = this.#context
    this.#trustAll()
    this.#cancelRetry = network.schedule(this.#retryMs, () => {
      this.keep()
      if (!this.#hasWholeStore()) return this.#planRetry()
      this.#trustAll()
      this.#retriedAt = network.now
      this.#collector.keeps = true
    })
  }

  #handlersOf(path: string): StoreHandlers {
    const { printError, warn } = this.#context
    let endProblem: (() => void) | undefined
    let hasDeleted = false
    return {
      failed: ({ message }) => {
        const text = `cannot save to ${path}: ${message}; collecting continues, and saving is tried again`
        this.#hasFailed = true
        printError(text)
        endProblem = this.#collector.lyre?.report('log-unsaved', text, { subject: path })
      },
      recovered: (count) => {
        endProblem?.()
        printError(
          `saving to ${path} works again; ${count} lines were not saved, unless their nodes send them again`,
        )
      },
      crowded: (reserveBytes) => {
        if (hasDeleted) return
        hasDeleted = true
        warn(
          `the disk of ${path} has to keep ${formatSize(reserveBytes)} free, so each new file replaces the oldest: free the disk, move old files away, or choose --save-max`,
        )
      },
      locked: () => warn(`another program has locked ${path}; lines wait until it has finished`),
      replaced: (former, next) => {
        const where = next === former ? 'the file that has this name now' : next
        warn(`${former} was deleted, moved, replaced or truncated; later records go into ${where}`)
      },
    }
  }
}
