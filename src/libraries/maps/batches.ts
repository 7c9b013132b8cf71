// Gathers the writes of a program, so that those that overlap share one sync or one confirmation.

import type { Entry } from '../../../protocol/maps/entry.ts'
import { Turns } from '../kit.ts'

/** Runs one job at a time, with all entries that were added before its turn. */
export class Batches {
  readonly #job: (entries: readonly Entry[]) => Promise<void>
  readonly #turns = new Turns()
  #next: { readonly entries: Entry[]; readonly done: Promise<void> } | undefined

  constructor(job: (entries: readonly Entry[]) => Promise<void>) {
    this.#job = job
  }

  /** Settles as the next job does. */
  add(entry?: Entry): Promise<void> {
    this.#next ??= this.#begin()
    if (entry !== undefined) this.#next.entries.push(entry)
    return this.#next.done
  }

  /** Resolves when the jobs so far have ended. */
  idle(): Promise<void> {
    return this.#turns.idle()
  }

  #begin(): { readonly entries: Entry[]; readonly done: Promise<void> } {
    const entries: Entry[] = []
    const done = this.#turns.take(() => {
      this.#next = undefined
      return this.#job(entries)
    })
    // The job reports its failures, and a job without entries has no caller that waits.
    done.catch(() => {})
    return { entries, done }
  }
}
