// Collects the warnings of many runs.

import { throwSiteOf } from '../scenarios/errors/caught-errors.ts'
import type { CaughtError, ScenarioVerdict } from '../scenarios/plan-and-result-types.ts'
import type { NeverWorked } from '../scenarios/work/types.ts'

/** Limit on distinct warnings, because a program may put different text into each one. */
export const WARNINGS_MAX = 20

/** A line that threw, with the warning of its lowest seed, and its count in all runs. */
export interface ErrorTotal {
  readonly site: string
  readonly seed: number
  readonly text: string
  readonly count: number
}

/** The errors of a line in one run. */
interface Occurrence extends Pick<CaughtError, 'text' | 'pattern'> {
  readonly seed: number
  readonly failsOnErrors: boolean
}

interface Line {
  count: number
  /** The lowest seed for each proof that the line needs. */
  readonly byExcuse: Map<string, Occurrence>
}

type Judged = ErrorTotal & Occurrence & { readonly open: readonly string[] }

/** Stands for the proof of an error that nothing can excuse. */
const NO_EXCUSE = ''

/** The warnings of a sweep. A line that threw appears once. */
export class WarningTotals {
  readonly #lines = new Map<string, Line>()
  readonly #recoveries = new Set<string>()
  readonly #others = new Set<string>()

  /** The lines whose errors no run has excused. */
  get errors(): ErrorTotal[] {
    return this.#judge()
      .filter(({ open }) => open.length > 0)
      .map(totalOf)
  }

  /** The lines whose errors were only the signs of an outage, or of a first start. */
  get handled(): ErrorTotal[] {
    return this.#judge()
      .filter(({ open }) => open.length === 0)
      .map(totalOf)
  }

  /** Those of `errors` that have failed no run, because only the whole sweep could judge them. */
  get failures(): ErrorTotal[] {
    return this.#judge()
      .filter(({ open, failsOnErrors }) => failsOnErrors && open.some((one) => one !== NO_EXCUSE))
      .map(totalOf)
  }

  /** What `tolerate` needs to accept the programs' own errors that have failed the sweep. */
  get patterns(): string[] {
    const failed = this.#judge().filter((one) => one.failsOnErrors && one.open.length > 0)
    return [...new Set(failed.flatMap(({ pattern }) => pattern ?? []))]
  }

  add(
    seed: number,
    verdict: Pick<ScenarioVerdict, 'warnings' | 'errors' | 'recoveries'>,
    failsOnErrors = false,
  ): void {
    const { warnings, errors = [], recoveries = [] } = verdict
    for (const proof of recoveries) this.#recoveries.add(proof)

    const sites = new Set<string>()
    for (const text of warnings) {
      const site = throwSiteOf(text)
      if (site === undefined && this.#others.size < WARNINGS_MAX) this.#others.add(text)
      if (site === undefined || sites.has(site)) continue

      sites.add(site)
      const error = errors.find((one) => one.site === site)
      const line = this.#lines.get(site) ?? { count: 0, byExcuse: new Map<string, Occurrence>() }
      this.#lines.set(site, line)
      line.count += error?.count ?? 1
      for (const excuse of error?.excusedBy ?? [NO_EXCUSE]) {
        const isLowest = seed <= (line.byExcuse.get(excuse)?.seed ?? seed)
        if (isLowest) line.byExcuse.set(excuse, { ...error, text, seed, failsOnErrors })
      }
    }
  }

  /** Each line with the proofs that it still lacks, and the lowest seed that needs one of those. */
  #judge(): Judged[] {
    const bySeed = (one: Occurrence, other: Occurrence): number => one.seed - other.seed
    const lines = [...this.#lines].map(([site, { count, byExcuse }]): Judged => {
      const open = [...byExcuse].filter(([excuse]) => !this.#recoveries.has(excuse))
      const [first] = (open.length > 0 ? open : [...byExcuse]).map(([, one]) => one).sort(bySeed)
      return { ...(first as Occurrence), site, count, open: open.map(([excuse]) => excuse) }
    })
    return lines.sort(bySeed)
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

function totalOf({ site, seed, text, count }: ErrorTotal): ErrorTotal {
  return { site, seed, text, count }
}

export function withCount({ text, count, seed }: Omit<ErrorTotal, 'site'>): string {
  return `${text} (${count === 1 ? 'once' : `${count} times`}, seed ${seed})`
}
