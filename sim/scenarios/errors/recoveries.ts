// Notices that a process gets past a place at which it has caught an error. That makes the error
// the program's way to handle an outage, whatever its class and its words.

import type { ExecutionContext } from '../execution-context.ts'

/** The proofs that a pass would give, each with the time of its first error. */
type Awaited = Map<string, number>

/** The recoveries of one run. `Catchers.watchPlaces()` chooses the places. */
export class Recoveries {
  readonly proofs = new Set<string>()
  /** For each process and place. */
  readonly #awaited = new WeakMap<ExecutionContext, Map<string, Awaited>>()

  watch(context: ExecutionContext, places: readonly unknown[], proof: string): void {
    const awaited = this.#awaited.get(context) ?? new Map<string, Awaited>()
    this.#awaited.set(context, awaited)
    // A function counts by its source, because each round of a loop may create a new one.
    for (const place of places.map(String))
      awaited.set(place, new Map([[proof, context.clock.now()], ...(awaited.get(place) ?? [])]))
  }

  /** A place has ended without an error. In the instant of the error, that is only other work. */
  notePassed(context: ExecutionContext, place: unknown): void {
    for (const [proof, failedAt] of this.#awaited.get(context)?.get(String(place)) ?? [])
      if (context.clock.now() > failedAt) this.proofs.add(proof)
  }
}
