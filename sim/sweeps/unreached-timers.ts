// Collects the timers of all runs of a sweep, and names those that no run has reached.

import { describeLength } from '../runs/faults/descriptions.ts'
import type { TimerResult, UnreachedTimer } from '../scenarios/plan-and-result-types.ts'

/** How many timers the text names. JSON has all of them. */
const SHOWN_MAX = 5

/** The timers of many runs. The result does not depend on the order of the runs. */
export class TimerTotals {
  readonly #timers = new Map<string, TimerResult>()

  add(results: readonly TimerResult[]): void {
    for (const result of results) {
      const key = [result.kind, result.program, ...result.sites].join('\n')
      const known = this.#timers.get(key) ?? result
      // The shortest wait says how much longer runs have to be. A poll may end with a short step.
      const pick = result.kind === 'waiting' ? Math.min : Math.max
      const delayMs = pick(known.delayMs, result.delayMs)
      this.#timers.set(key, { ...result, delayMs, hasRun: known.hasRun || result.hasRun })
    }
  }

  /** Those that certainly never ran come first. */
  get unreached(): UnreachedTimer[] {
    const timers = [...this.#timers]
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .flatMap(([, { hasRun, ...timer }]) => (hasRun ? [] : [timer]))
    return ['waiting', 'polling'].flatMap((kind) => timers.filter((timer) => timer.kind === kind))
  }
}

/** A line for each timer, and one with advice. */
export function unreachedLines(timers: readonly UnreachedTimer[]): string[] {
  if (timers.length === 0) return []
  const restCount = timers.length - SHOWN_MAX
  return [
    ...timers.slice(0, SHOWN_MAX).map(describeTimer),
    ...(restCount > 0 ? [`  and ${restCount} more, which --json lists`] : []),
    "  A time of day needs time: 'random' and 100 seeds, or time.start. A delay needs more --minutes",
  ]
}

function describeTimer({ program, sites, kind, delayMs }: UnreachedTimer): string {
  const place = sites.join(', from ')
  const length = describeLength(delayMs)
  return kind === 'waiting'
    ? `never ran: a timer of ${length} that ${program} sets at ${place}`
    : `may not have run: work for which ${program} checks the clock every ${length} at ${place}`
}
