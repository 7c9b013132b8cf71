// The checks that each project gets: no program lacks a right, and each one recovers.

import { matches } from '../../../protocol/base/glob-patterns.ts'
import type { Right } from '../../../protocol/devices/rights.ts'
import type { Problem } from '../../../protocol/status/status.ts'
import type { ProjectProgram } from '../../../src/project/model.ts'
import type { FileCopy } from '../files/program-file-instance.ts'
import type { ScenarioTools } from '../scenario.ts'

export interface HealthOptions {
  /** The copies of each simulated program, by its name. */
  readonly programs: ReadonlyMap<string, readonly FileCopy[]>
  /** The commands of Lyre, which do not run. */
  readonly leftOut: readonly ProjectProgram[]
  readonly tolerate: readonly string[]
  warn(text: string): void
  /** The service that had no server, if `text` quotes the error of a call to it. */
  unservedServiceIn(text: string): string | undefined
}

/** These problems report the injected crashes themselves, and stay long after them. */
const AFTERMATH: readonly string[] = ['peer-missing', 'peer-restarting', 'problems-omitted']

export function addHealthChecks(
  { always, eventually }: ScenarioTools,
  { programs, leftOut, tolerate, warn, unservedServiceIn }: HealthOptions,
): void {
  const problemsOf = ({ nodes }: FileCopy): Problem[] =>
    nodes.flatMap((lyre) => lyre.problems()).filter(({ code }) => !tolerate.includes(code))

  const all = [...programs.values()].flat()
  const isAllowed = ({ code }: Problem): boolean => code !== 'forbidden' || tolerate.includes(code)
  always('each program has the rights that it needs in `may`', () =>
    all.every(({ nodes }) => nodes.every((lyre) => lyre.problems().every(isAllowed))),
  )

  const isExcused = (name: string, problem: Problem): boolean => {
    const service = unservedServiceIn(problem.text)
    const missed = leftOut.find((program) => mayCause(program, problem, service))
    if (missed === undefined) return false
    warn(`${name} ends with ${problem.code}, which is tolerated because ${missed.name} is left out`)
    return true
  }
  for (const [name, copies] of programs) {
    // Programs may exit and restart on purpose, so their copies need not be well at one instant.
    let ailing = copies
    const hasRecovered = (copy: FileCopy): boolean =>
      !copy.lacksNode && problemsOf(copy).every((one) => !isLasting(one) || isExcused(name, one))
    eventually(`${name} runs again without a problem`, () => {
      ailing = ailing.filter((copy) => !hasRecovered(copy))
      return ailing.length === 0
    })
  }
}

/** A loss has a count, and stays listed for a day although the program works again. */
function isLasting({ severity, count, code }: Problem): boolean {
  return severity === 'problem' && count === null && !AFTERMATH.includes(code)
}

/** Whether the absence of a program can explain a problem. */
function mayCause(
  { name, may, nodes }: ProjectProgram,
  { code, subject, text }: Problem,
  unservedService: string | undefined,
): boolean {
  const has = (right: Right, what: string): boolean =>
    may.get(right)?.some((pattern) => matches(pattern, what)) === true

  // A stuck loop does not say what it waits for.
  if (code === 'round-stuck') return [...may.keys()].some((right) => right !== 'call')
  if (code === 'no-majority') return has('lead', subject)
  if (unservedService !== undefined) return has('serve', unservedService)

  return text.split(/[\s,;:]+/).some((word) => nodes.includes(word) || word.endsWith(`/${name}`))
}
