// The checks that each project gets: no program lacks a right, and each one recovers. The table of
// the fleet's verdicts decides what fails them.

import type { Problem } from '../../../protocol/status/status.ts'
import { kindOfProblem } from '../../../src/fleet/verdict/problem-kinds.ts'
import { consequenceOf, patienceOf } from '../../../src/fleet/verdict/table.ts'
import type { FileCopy } from '../files/program-file-instance.ts'
import type { ScenarioTools } from '../scenario.ts'
import type { LeftOutPrograms } from './left-out.ts'

export interface HealthOptions {
  /** The copies of each simulated program, by its name. */
  readonly programs: ReadonlyMap<string, readonly FileCopy[]>
  readonly leftOut: LeftOutPrograms
  readonly tolerate: readonly string[]
  warn(text: string): void
  /** The service that had no server, if `text` quotes the error of a call to it. */
  unservedServiceIn(text: string): string | undefined
}

type Finding = Parameters<typeof patienceOf>[0]

export function addHealthChecks(
  { always, eventually }: ScenarioTools,
  { programs, leftOut, tolerate, warn, unservedServiceIn }: HealthOptions,
): void {
  const fails = (finding: Finding): boolean => consequenceOf(finding, 'sim') === 'fail'

  const all = [...programs.values()].flat()
  const failsAtOnce = (problem: Problem): boolean => {
    const finding = { kind: kindOfProblem(problem) }
    return fails(finding) && patienceOf(finding) === 'none' && !tolerate.includes(problem.code)
  }
  always('each program has the rights that it needs in `may`', () =>
    all.every(({ nodes }) => nodes.every((lyre) => !lyre.problems().some(failsAtOnce))),
  )

  const failsAtEnd = (name: string, problem: Problem): boolean => {
    if (tolerate.includes(problem.code) || !fails({ kind: kindOfProblem(problem) })) return false
    const missed = leftOut.findCause(problem, unservedServiceIn(problem.text))
    if (missed === undefined || fails({ kind: 'early-problem' })) return true
    warn(`${name} ends with ${problem.code}, which is tolerated because ${missed} is left out`)
    return false
  }
  for (const [name, copies] of programs) {
    // Programs may exit and restart on purpose, so their copies need not be well at one instant.
    let ailing = copies
    const isAiling = ({ lacksNode, nodes }: FileCopy): boolean =>
      (lacksNode && fails({ kind: 'no-answer' })) ||
      nodes.some((lyre) => lyre.problems().some((problem) => failsAtEnd(name, problem)))
    eventually(`${name} runs again without a problem`, () => {
      ailing = ailing.filter(isAiling)
      return ailing.length === 0
    })
  }
}
