// Adds up the work of all runs of a sweep, and finds what has worked in none of them.

import { sumWork } from '../scenarios/work/counts.ts'
import type { NeverWorked, ProgramWork, RunWork, Suspicion } from '../scenarios/work/types.ts'

/** What fails in fewer seeds proves little, unless no more have run. */
const SEEDS_MIN = 3

/** The texts of these kinds name a copy, and not its program. */
const OF_COPIES: readonly NeverWorked['kind'][] = ['stopped', 'exit', 'await']

/** One suspicion over all runs. */
interface Total {
  count: number
  /** How many runs show it without a fault. */
  evidentCount: number
  readonly refutedBy: Set<string>
  /** The run that says most: one in which it fails the sweep, and then the lowest seed. */
  best?: { readonly suspicion: Suspicion; readonly seed: number; readonly isFailure: boolean }
}

/** The result does not depend on the order of the runs. */
export class WorkTotals {
  programs: readonly ProgramWork[] = []
  readonly #proofs = new Set<string>()
  readonly #totals = new Map<string, Total>()
  /** The runs that were long enough to suspect anything. */
  #runCount = 0

  add(seed: number, { programs, proofs, suspicions }: RunWork, failOnErrors: boolean): void {
    this.programs = sumWork([...this.programs, ...programs])
    for (const proof of proofs) this.#proofs.add(proof)
    if (suspicions === undefined) return
    this.#runCount++

    // The copies of a program can have the same suspicion.
    const ofRun = new Map(suspicions.map((one) => [`${one.program} ${one.refutedBy[0]}`, one]))
    for (const [key, suspicion] of ofRun) {
      const total = this.#totals.get(key) ?? { count: 0, evidentCount: 0, refutedBy: new Set() }
      this.#totals.set(key, total)
      total.count += suspicion.count
      for (const proof of suspicion.refutedBy) total.refutedBy.add(proof)
      if (!suspicion.isEvident) continue

      total.evidentCount++
      const isFailure = failOnErrors && suspicion.isError
      const { best } = total
      const isBetter = best?.isFailure === isFailure ? seed < best.seed : isFailure || !best
      if (isBetter) total.best = { suspicion, seed, isFailure }
    }
  }

  /** Each line appears once, also if several copies of a program have it. */
  get neverWorked(): NeverWorked[] {
    const found = new Map<string, NeverWorked>()
    const sorted = [...this.#totals].sort(([one], [other]) => (one < other ? -1 : 1))
    for (const [, { count, evidentCount, refutedBy, best }] of sorted) {
      if (best === undefined || evidentCount < Math.min(SEEDS_MIN, this.#runCount)) continue
      const { kind, program, site, text } = best.suspicion
      if ([...refutedBy].some((proof) => this.#proofs.has(proof))) continue

      const { seed, isFailure } = best
      const key = [kind, program, site, OF_COPIES.includes(kind) ? '' : text].join('\n')
      if (!found.has(key)) found.set(key, { kind, program, site, text, count, seed, isFailure })
    }
    return [...found.values()]
  }
}
