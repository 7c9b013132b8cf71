// Finds what is wrong with the nodes that run, and whose fault that is.

import type { Problem } from '../../index.ts'
import type { Row } from '../survey/node-summary.ts'
import type { Finding } from './findings.ts'
import type { Owners } from './owners.ts'
import { kindOfProblem } from './problem-kinds.ts'
import type { Sight } from './sight.ts'

/** A rollout restarts the peers of a program, which then gets this time to recover. */
export const RECOVERY_MS = 60_000

/**
 * The problems that even a healthy program has until its peers are installed. They matter only
 * where nothing shows whether those are: at a first install, and without a project file.
 */
const ABOUT_OTHERS: readonly string[] = [
  'no-majority',
  'no-leader',
  'round-failed',
  'feed-waiting',
  'map-behind',
  'peer-missing',
  'peer-restarting',
]

/** How far the installation of all machines has come. */
export interface Completeness {
  /** Whether a machine of the project is absent. */
  readonly isPartial: boolean
  /** Whether the peers that the programs of a machine need may still be to come. */
  mayLackPeers(machine: string): boolean
}

export function assessNodes(sight: Sight, owners: Owners, whole: Completeness): Finding[] {
  const { survey } = sight
  const findings = survey.nodes.flatMap((row): Finding[] => {
    const { name: node, state } = row
    const machine = owners.machineOf(row)
    const problems = problemsOf(row)
    if (machine === undefined)
      return problems
        .filter(isSevere)
        .map((problem) => ({ kind: 'foreign-problem', node, problem }))

    const kindOf = (problem: Problem): Finding<OwnKind>['kind'] => {
      const { code, count, ageMs } = problem
      const kind = isRetired(row, sight) ? 'warning' : kindOfProblem(problem)
      if (kind === 'warning') return kind
      if (count !== null && ageMs >= RECOVERY_MS) return 'past-loss'
      if (owners.isUpdater(row))
        return code === 'update-replaced' ? 'code-edited' : 'machine-problem'
      const isEarly =
        whole.isPartial || (whole.mayLackPeers(machine) && ABOUT_OTHERS.includes(code))
      return isEarly ? 'early-problem' : kind
    }
    const reports = problems.map((problem) => ({ kind: kindOf(problem), machine, node, problem }))
    return state === 'pending' ? [{ kind: 'no-answer', machine, node }, ...reports] : reports
  })

  const { doubts } = survey
  return doubts.length > 0 ? [...findings, { kind: 'incomplete', doubts }] : findings
}

type OwnKind = Extract<Finding, { readonly machine: string; readonly problem: unknown }>['kind']

/**
 * Whether a missing node is that of a program which its machine no longer has. Peers that were down
 * when it left go on missing it for a day.
 */
function isRetired({ name, state }: Row, { installations }: Sight): boolean {
  const home = installations.find(({ peer }) => name.startsWith(`${peer.name}/`))
  const programs = home?.services?.map((one) => `${home.peer.name}/${one.name}`)
  return state === 'missing' && programs?.includes(name) === false
}

/** A row can be bad without a report, as when --expect names a node that is not here. */
function problemsOf({ state, problems }: Row): readonly Problem[] {
  const isBad = state === 'problem' || state === 'missing'
  if (!isBad || problems.some(isSevere)) return problems

  const [code, text] =
    state === 'missing'
      ? ['peer-missing', 'it is not here']
      : ['problems-omitted', 'it has more problems than it can tell']
  return [...problems, { code, text, subject: '', severity: 'problem', ageMs: 0, count: null }]
}

function isSevere({ severity }: Problem): boolean {
  return severity === 'problem'
}
