// Collects the warnings of many runs.

import { throwSiteOf } from '../scenarios/errors/caught-errors.ts'
import type { ScenarioVerdict } from '../scenarios/plan-and-result-types.ts'
import type { NeverWorked } from '../scenarios/work/types.ts'

/** Limit on distinct warnings, because a program may put different text into each one. */
export const WARNINGS_MAX = 20

/** A line that threw, with the warning of its lowest seed, and its count in all runs. */
interface ErrorTotal {
  readonly site: string
  seed: number
  text: string
  count: number
}

/** The warnings of a sweep. A line that threw appears once. */
export class WarningTotals {
  readonly #errors = new Map<string, ErrorTotal>()
  readonly #others = new Set<string>()

  get errors(): ErrorTotal[] {
    return [...this.#errors.values()].sort((one, other) => one.seed - other.seed)
  }

  add(seed: number, { warnings, errors = [] }: Pick<ScenarioVerdict, 'warnings' | 'errors'>): void {
    const sites = new Set<string>()
    for (const text of warnings) {
      const site = throwSiteOf(text)
      if (site === undefined && this.#others.size < WARNINGS_MAX) this.#others.add(text)
      if (site === undefined || sites.has(site)) continue

      sites.add(site)
      const total = this.#errors.get(site) ?? { site, seed, text, count: 0 }
      this.#errors.set(site, total)
      if (seed < total.seed) Object.assign(total, { seed, text })
      total.count += errors.find((one) => one.site === site)?.count ?? 1
    }
  }

  *[Symbol.iterator](): Iterator<string> {
    yield* this.#others
    for (const { seed, text, count } of this.errors) yield withCount({ text, count, seed })
  }
}

/** How often a subscription was made says nothing. */
export function describeNeverWorked(found: NeverWorked): string {
  return found.kind === 'key' || found.kind === 'group' ? found.text : withCount(found)
}

function withCount({ text, count, seed }: Omit<ErrorTotal, 'site'>): string {
  return `${text} (${count === 1 ? 'once' : `${count} times`}, seed ${seed})`
}
