// Merges the reports of several nodes about the same cause, for `lyre status` and the dashboard.

import { listFirst } from '../base/short-lists.ts'
import type { Problem } from './status.ts'

/** A fault of one machine, device or role, and the nodes that have noticed it. */
export interface SharedCause<Told> {
  /** The worst of the reports. Its subject is at fault. */
  readonly problem: Told
  /** The names of the nodes, sorted. */
  readonly noticedBy: readonly string[]
}

type Report = Pick<Problem, 'code' | 'subject' | 'text' | 'severity'>

/**
 * Codes that blame their subject, not the reporting node. A code maps to true if reports with
 * different texts are different causes.
 */
const ABOUT_OTHERS: ReadonlyMap<string, boolean> = new Map([
  ['outsider', false],
  ['device-refused', false],
  ['forbidden', true],
  ['would-refuse', true],
  ['no-majority', false],
  ['no-leader', false],
  ['no-failover', false],
  ['voter-absent', false],
])
const NAMES_MAX = 5

/** Whether a problem is about something else than the node that reports it. */
export function isShared({ code, subject }: Pick<Problem, 'code' | 'subject'>): boolean {
  return subject !== '' && ABOUT_OTHERS.has(code)
}

/** One entry for each cause among the problems for which isShared() is true. */
export function sharedCausesOf<Told extends Report>(
  nodes: readonly { readonly name: string; readonly problems: readonly Told[] }[],
): SharedCause<Told>[] {
  const causes = new Map<string, { problem: Told; names: Set<string> }>()
  for (const { name, problems } of nodes) {
    for (const problem of problems.filter(isShared)) {
      const { code, subject, text, severity } = problem
      const key = JSON.stringify([code, subject, ABOUT_OTHERS.get(code) && text])
      const cause = causes.get(key) ?? { problem, names: new Set() }
      if (severity === 'problem' && cause.problem.severity !== severity) cause.problem = problem
      cause.names.add(name)
      causes.set(key, cause)
    }
  }
  return [...causes.values()].map(({ problem, names }) => ({
    problem,
    noticedBy: [...names].sort(),
  }))
}

/** Such as `noticed by door, pump`. */
export function describeNoticers({ noticedBy }: SharedCause<unknown>): string {
  return `noticed by ${listFirst(noticedBy, NAMES_MAX)}`
}
