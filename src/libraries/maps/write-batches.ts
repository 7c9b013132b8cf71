// Batches the writes of a program, so that concurrent writes share one fsync or one confirmation.

import type { Entry } from '../../../protocol/maps/entry.ts'
import { SerialQueue } from '../kit.ts'

/**
 * The most writes in a batch. Hashing, signing and sending them takes under a second, so a bulk
 * import does not block the event loop.
 */
const WRITES_MAX = 1_000

interface Batch {
  readonly entries: Entry[]
  /**
   * Callbacks that create the entries when the batch's job starts. Undefined if no batch was
   * waiting: entries are then made at once.
   */
  readonly deferred: (() => void)[] | undefined
  readonly done: Promise<void>
}

/** Runs one job at a time, with the entries that were added before it started. */
export class Batches {
  readonly #job: (entries: readonly Entry[]) => Promise<void>
  readonly #jobs = new SerialQueue()
  /** The last batch, until its job begins. */
  #last: Batch | undefined

  constructor(job: (entries: readonly Entry[]) => Promise<void>) {
    this.#job = job
  }

  /**
   * Adds a write, and settles with its batch.
   * @param make creates the entry, in call order. If it throws, only this write fails.
   */
  add(make?: () => Entry): Promise<void> {
    const last = this.#last
    const hasCapacity = last !== undefined && (last.deferred ?? last.entries).length < WRITES_MAX
    const { entries, deferred, done } = hasCapacity ? last : this.#begin()
    if (make === undefined) return done
    if (deferred === undefined) {
      entries.push(make())
      return done
    }
    return new Promise((resolve, reject) => {
      deferred.push(() => {
        try {
          entries.push(make())
          resolve(done)
        } catch (error) {
          reject(error)
        }
      })
    })
  }

  /** Resolves when the jobs so far have ended. */
  idle(): Promise<void> {
    return this.#jobs.idle()
  }

  #begin(): Batch {
    const entries: Entry[] = []
    const deferred: Batch['deferred'] = this.#last && []
    const done = this.#jobs.take(() => {
      if (this.#last?.entries === entries) this.#last = undefined
      for (const make of deferred ?? []) make()
      return this.#job(entries)
    })
    // Avoid an unhandled rejection: the job reports its own failures, and nobody awaits a batch
    // without entries.
    done.catch(() => {})
    this.#last = { entries, deferred, done }
    return this.#last
  }
}
