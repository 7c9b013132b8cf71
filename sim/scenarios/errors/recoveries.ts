// Notices that a process gets past a place at which it has caught an error. That makes the error
// the program's way to handle an outage, whatever its class and its words.

import type { ExecutionContext } from '../execution-context.ts'

/** The recoveries of one run. A place is a try block, a promise's handler or a handler of Lyre. */
export class Recoveries {
  readonly proofs = new Set<string>()
  /** For each process and place, the proofs that a pass would give. */
  readonly #awaited = new WeakMap<ExecutionContext, Map<string, Set<string>>>()

  watch(context: ExecutionContext, places: readonly unknown[], proof: string): void {
    const awaited = this.#awaited.get(context) ?? new Map<string, Set<string>>()
    this.#awaited.set(context, awaited)
    // A function counts by its source, because each round of a loop may create a new one.
    for (const place of places.map(String))
      awaited.set(place, (awaited.get(place) ?? new Set<string>()).add(proof))
  }

  /** A place has ended without an error. */
  notePassed(context: ExecutionContext, place: unknown): void {
    for (const proof of this.#awaited.get(context)?.get(String(place)) ?? []) this.proofs.add(proof)
  }
}
