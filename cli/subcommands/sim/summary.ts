// The results of many seeds, in words and as JSON.

import { checkLines, describeCounts, figure } from '../../../sim/sweeps/result-formatting.ts'
import type { Totals } from '../../../sim/sweeps/totals.ts'
import type { JsonLine } from '../../../src/json-lines/event-lines.ts'
import { formatSeconds } from '../../terminal/durations.ts'
import { instant, speedOf } from './result-format.ts'
import type { Subject } from './test-subject.ts'

/** How the command ended. */
interface End {
  readonly subject: Subject
  readonly isInterrupted: boolean
  /** Whether a failure has stopped the sweep, as `--bail` orders. */
  readonly hasBailed?: boolean
  readonly wallSeconds: number
}

/** How many interrupted runs the summary names. */
const SHOWN_MAX = 20

/** Shown while a seed waits for the probe. */
export const PROBING = 'looking for the times of scheduled jobs'

/** The completed fraction and the labels for the progress bar. */
export function barOf(
  totals: Totals,
  wallMs: number,
  budgetMs: number | undefined,
): [share: number, facts: string[]] {
  const { ran, of, passed, running, events } = totals
  const virtualMs = [...running.values()].map((progress) => progress?.virtualMs ?? 0)
  const sum = virtualMs.reduce((one, other) => one + other, totals.virtualMs)
  const budget = budgetMs === undefined ? '' : ` of ${formatSeconds(budgetMs / 1_000)}`
  const shares = [...running.values()].map((one) => (one?.ofMs ? one.virtualMs / one.ofMs : 0))
  const done = shares.reduce((one, other) => one + other, ran)
  const [oldest] = running.keys()
  const facts = [
    `${figure(ran)} of ${figure(of)} seeds`,
    ...(oldest === undefined
      ? []
      : [`seed ${oldest} at ${instant(virtualMs[0] ?? 0, { withMs: false })}`]),
    ...([...running.values()].some((one) => one?.isProbing) ? [PROBING] : []),
    ...(ran > passed ? [`${ran - passed} failed`] : []),
    speedOf(sum / wallMs),
    `${formatSeconds(wallMs / 1_000)}${budget}`,
    ...(events > 0 ? [`${figure(events)} events`] : []),
  ]
  return [Math.max(done / of, budgetMs === undefined ? 0 : wallMs / budgetMs), facts]
}

/** The report for a person. */
export function describeTotals(
  totals: Totals,
  { subject, isInterrupted, hasBailed, wallSeconds }: End,
): string {
  const { ran, of, virtualMs, events, twice, digest } = totals
  const lines = [describeCounts(totals, isInterrupted)]
  const isScenario = subject.scenario !== undefined
  if (ran < of && hasBailed) lines.push('  --bail has stopped the sweep at its first failure')
  else if (ran < of && !isInterrupted) {
    const isDead = isScenario && totals.seedsOf('died').length > 0
    lines.push(
      isDead
        ? '  no seed begins after a run has died'
        : '  the time of --budget was over before the rest',
    )
  }

  const bad = (['failed', 'nondeterministic', 'died'] as const).flatMap((one) =>
    totals.seedsOf(one),
  )
  if (isScenario) lines.push(...checkLines(totals))
  else if (bad.length > 0) lines.push(`  seeds   ${sorted(bad).join(' ')}`)

  const time = `${instant(virtualMs, { withMs: false })} of virtual time in ${formatSeconds(wallSeconds)}`
  const speed = `${speedOf(virtualMs / 1_000 / wallSeconds)} real time`
  lines.push(
    `  ${time}, ${speed}${isScenario ? '' : `; ${figure(events)} events`}`,
    `  ${twice} of them ran twice, to compare the runs`,
    `  digest  ${digest}`,
  )

  for (const [seed, progress] of [...totals.running].slice(0, SHOWN_MAX)) {
    lines.push(`  seed ${seed} was at ${instant(progress?.virtualMs ?? 0)}`)
  }
  return lines.join('\n')
}

/**
 * The summary as JSON. It has the same keys as the result of a single run where possible, plus
 * counts.
 */
export function totalsJson(totals: Totals, { subject, isInterrupted, wallSeconds }: End): JsonLine {
  const { seeds, events, steps, digest, of, ran, twice, passed, missed } = totals
  const virtualSeconds = totals.virtualMs / 1_000
  return {
    verdict: isInterrupted ? 'interrupted' : totals.ending,
    seeds: [seeds.first, seeds.last],
    ...subject.json,
    virtualSeconds,
    wallSeconds,
    speed: virtualSeconds / wallSeconds,
    ...(subject.scenario === undefined && { events }),
    steps,
    digest,
    of,
    ran,
    twice,
    passed,
    failed: totals.seedsOf('failed'),
    nondeterministic: totals.seedsOf('nondeterministic'),
    died: totals.seedsOf('died'),
    running: [...totals.running.keys()],
    ...(subject.scenario !== undefined && {
      checks: Object.fromEntries([...totals.checks].map(([name, list]) => [name, sorted(list)])),
      sometimes: Object.fromEntries(totals.sometimes),
      missed,
      unreached: totals.unreached,
      neverRan: totals.functions.neverRan,
      errors: totals.warnings.errors,
      handled: totals.warnings.handled,
      programs: totals.work.programs,
      neverWorked: totals.work.neverWorked,
      warnings: totals.warningTexts,
      ...(totals.hint !== undefined && { hint: totals.hint }),
    }),
  }
}

function sorted(seeds: readonly number[]): number[] {
  return seeds.toSorted((one, other) => one - other)
}
