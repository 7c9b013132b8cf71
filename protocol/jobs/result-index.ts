// Which results of a queue could move from the memory to a file, and which files have results.
// Spec: jobs.md 7.

import type { StoredJob } from './jobs.ts'

/** About the memory of the place of a result. Moving a smaller result would gain nothing. */
export const PLACE_BYTES = 128

export class ResultIndex<Job extends StoredJob> {
  /** The done jobs whose results could move, the oldest first. */
  readonly movable = new Set<Job>()
  /** The characters of those results. */
  movableLength = 0
  readonly #countsByFile = new Map<string, number>()

  usesFile(file: string): boolean {
    return this.#countsByFile.has(file)
  }

  add(job: Job): void {
    const { state, result = '', resultPlace } = job
    if (resultPlace !== undefined) this.#count(resultPlace.file, 1)
    if (state !== 'done' || result.length <= PLACE_BYTES) return
    this.movable.add(job)
    this.movableLength += result.length
  }

  remove(job: Job): void {
    const { result = '', resultPlace } = job
    if (resultPlace !== undefined) this.#count(resultPlace.file, -1)
    if (this.movable.delete(job)) this.movableLength -= result.length
  }

  #count(file: string, change: number): void {
    const count = (this.#countsByFile.get(file) ?? 0) + change
    if (count === 0) this.#countsByFile.delete(file)
    else this.#countsByFile.set(file, count)
  }
}
