// The places where `lyre log` saves records. A store that fails is named on standard error, and is a problem of the collector's node.

import type { Collector, LogLine } from '../../../src/index.ts'
import type { VisitHooks } from '../../shared/visit.ts'
import { Archive, ROTATION } from './archive.ts'
import { LiveDatabase } from './live-database.ts'
import type { StoreCounts, StoreHandlers } from './outages.ts'

/** The flags that choose the stores. */
export interface StoreSettings {
  /** A folder. */
  readonly save?: string
  /** Bytes. */
  readonly rotateSize?: number
  /** Milliseconds. */
  readonly rotateTime?: number
  /** A file. */
  readonly sqlite?: string
}

/** A place where records are saved. add() never throws, because collecting continues after an error. */
interface Store {
  add(lines: readonly LogLine[]): void
  readonly counts: StoreCounts
  close(): void
}

type Voice = Pick<VisitHooks, 'complain' | 'warn'>

/** The stores that the flags ask for. */
export class Stores {
  readonly #stores: { readonly path: string; readonly store: Store }[] = []
  readonly #collector: Pick<Collector, 'lyre'>
  readonly #voice: Voice

  /** @throws UsageError if a store cannot be opened. */
  constructor(settings: StoreSettings, collector: Pick<Collector, 'lyre'>, voice: Voice) {
    const { save, sqlite, rotateSize, rotateTime } = settings
    this.#collector = collector
    this.#voice = voice
    // Open the database before creating the folder, because this Node.js may have no SQLite.
    if (sqlite !== undefined) {
      this.#stores.push({ path: sqlite, store: new LiveDatabase(sqlite, this.#handlersOf(sqlite)) })
    }
    if (save === undefined) return
    const rotation = {
      bytesMax: rotateSize ?? ROTATION.bytesMax,
      ageMaxMs: rotateTime ?? ROTATION.ageMaxMs,
    }
    // The folder comes first, because the database can be filled from it later.
    this.#stores.unshift({ path: save, store: new Archive(save, rotation, this.#handlersOf(save)) })
  }

  /** Whether lines were lost. */
  get isIncomplete(): boolean {
    return this.#stores.some(({ store }) => store.counts.lost > 0)
  }

  add(lines: readonly LogLine[]): void {
    if (lines.length > 0) for (const { store } of this.#stores) store.add(lines)
  }

  /** Also says what each store has lost. */
  close(): void {
    for (const { path, store } of this.#stores) {
      store.close()
      const { saved, lost } = store.counts
      if (lost > 0) this.#voice.warn(`${lost} of ${saved + lost} lines were not saved to ${path}`)
    }
  }

  #handlersOf(path: string): StoreHandlers {
    const { complain, warn } = this.#voice
    let endProblem: (() => void) | undefined
    return {
      failed: ({ message }) => {
        const text = `cannot save to ${path}: ${message}; collecting continues, and saving is tried again`
        complain(text)
        endProblem = this.#collector.lyre?.report('log-unsaved', text, { subject: path })
      },
      recovered: (count) => {
        endProblem?.()
        complain(`saving to ${path} works again; ${count} lines were lost`)
      },
      replaced: (former, next) => {
        const where = next === former ? 'the file that has this name now' : next
        warn(`${former} was deleted, moved, replaced or truncated; later records go into ${where}`)
      },
    }
  }
}
