// Collects the warnings of many runs.

import { throwSiteOf } from '../scenarios/caught-errors.ts'

/** Limit on distinct warnings, because a program may put different text into each one. */
const WARNINGS_MAX = 20
const ERRORS_SHOWN_MAX = 4

/** The warnings of a sweep. A line that threw appears once, with its lowest seed. */
export class WarningTotals {
  readonly #errors = new Map<string, { readonly seed: number; readonly warning: string }>()
  readonly #others = new Set<string>()

  add(seed: number, warning: string): void {
    const site = throwSiteOf(warning)
    if (site !== undefined) {
      const known = this.#errors.get(site)
      if (known === undefined || seed < known.seed) this.#errors.set(site, { seed, warning })
    } else if (this.#others.size < WARNINGS_MAX) this.#others.add(warning)
  }

  *[Symbol.iterator](): Iterator<string> {
    yield* this.#others

    const errors = [...this.#errors.values()].sort((one, other) => one.seed - other.seed)
    for (const { seed, warning } of errors.slice(0, ERRORS_SHOWN_MAX)) {
      yield `${warning} (seed ${seed})`
    }
    if (errors.length > ERRORS_SHOWN_MAX) {
      yield `these are ${ERRORS_SHOWN_MAX} of ${errors.length} lines that threw`
    }
  }
}
