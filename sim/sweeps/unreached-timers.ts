// Collects the timers of all runs of a sweep, and names those that no run has reached.

import { describeLength } from '../runs/faults/descriptions.ts'
import type { TimerResult, UnreachedTimer } from '../scenarios/plan-and-result-types.ts'

/** How many timers the text names. JSON has all of them. */
const SHOWN_MAX = 5
const KINDS = ['listening', 'waiting', 'counting', 'polling'] as const

/** The timers of many runs. The result does not depend on the order of the runs. */
export class TimerTotals {
  readonly #timers = new Map<string, TimerResult>()

  add(results: readonly TimerResult[]): void {
    for (const result of results) {
      const key = [result.kind, result.program, ...result.sites].join('\n')
      const known = this.#timers.get(key) ?? result
      const best = compareResults(known, result) <= 0 ? known : result
      this.#timers.set(key, { ...best, hasRun: known.hasRun || result.hasRun })
    }
  }

  /** Those that certainly never ran come first. */
  get unreached(): UnreachedTimer[] {
    const timers = [...this.#timers]
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .flatMap(([, { hasRun, isProbed: _, ...timer }]) => (hasRun ? [] : [timer]))
    return KINDS.flatMap((kind) => timers.filter((timer) => timer.kind === kind))
  }
}

/** Puts the result first that describes a timer best. */
function compareResults(one: TimerResult, other: TimerResult): number {
  // The shortest wait says how much longer runs have to be. A poll may end with a short step.
  const sign = one.kind === 'waiting' ? 1 : -1
  return (
    Number(other.isProbed) - Number(one.isProbed) ||
    sign * (one.delayMs - other.delayMs) ||
    other.advice.localeCompare(one.advice, 'en', { numeric: true })
  )
}

/** A line for each timer. Neighbours with the same advice share its line. */
export function unreachedLines(timers: readonly UnreachedTimer[]): string[] {
  const shown = timers.slice(0, SHOWN_MAX)
  const restCount = timers.length - SHOWN_MAX
  return [
    ...shown.flatMap((timer, index) => [
      describeTimer(timer),
      ...(timer.advice === shown[index + 1]?.advice ? [] : [`  ${timer.advice}`]),
    ]),
    ...(restCount > 0 ? [`  and ${restCount} more, which --json lists`] : []),
  ]
}

function describeTimer({ program, sites, kind, delayMs }: UnreachedTimer): string {
  const place = sites.join(', from ')
  const length = describeLength(delayMs)
  switch (kind) {
    case 'listening':
      return `never ran: the server of ${program} at ${place} got no request`
    case 'waiting':
      return `never ran: a timer of ${length} that ${program} sets at ${place}`
    case 'counting':
      return `may not have run: work that ${program} does after about ${length} at ${place}`
    case 'polling':
      return `may not have run: work for which ${program} checks the clock every ${length} at ${place}`
  }
}
