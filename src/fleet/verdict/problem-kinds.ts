// Sorts the problem of a project's program by what it says, for real machines and simulated ones.

import type { Problem } from '../../index.ts'

/** These report the crashes of other nodes, and stay long after them. */
const ABOUT_CRASHES: readonly string[] = ['peer-missing', 'peer-restarting', 'problems-omitted']

export type ProblemKind = 'warning' | 'refused' | 'loss' | 'aftermath' | 'problem'

export function kindOfProblem({ severity, code, count }: Problem): ProblemKind {
  if (severity !== 'problem') return 'warning'
  if (code === 'forbidden') return 'refused'
  if (count !== null) return 'loss'
  return ABOUT_CRASHES.includes(code) ? 'aftermath' : 'problem'
}
