// The ways in which machines can differ from what is wanted. What could not be seen is a finding
// too, so an empty list means that all was compared, and agrees.

import type { CrashFacts } from '../../../protocol/updates/facts.ts'
import type { Problem } from '../../index.ts'
import type { Installation } from '../../libraries/files/index.ts'
import type { MachineComparison } from '../plan/comparison.ts'

interface OfMachine {
  readonly machine: string
}

interface OfMachines {
  readonly machines: readonly string[]
}

/** What a node reports, or what its peers report about it. */
export interface Report {
  readonly node: string
  readonly problem: Pick<Problem, 'code' | 'cause' | 'subject' | 'text'>
}

interface Crash extends OfMachine, CrashFacts {
  readonly program: string
}

/** The facts of each kind. table.ts says what it means, and what it does to each command. */
interface Facts {
  'machine-absent': OfMachine
  'machine-unfound': OfMachine
  'machine-unlisted': OfMachine & {
    /** The machines of the file that are absent. It may be one of them, under its former name. */
    readonly absent: readonly string[]
  }
  'name-taken': OfMachine & { readonly address: string }
  'node-hidden': OfMachine & { readonly cause: string }
  'node-unseen': OfMachine
  'no-answer': OfMachine & { readonly node: string }
  incomplete: { readonly doubts: readonly string[] }

  'settings-differ': OfMachine & { readonly comparison: MachineComparison }
  'settings-unknown': OfMachine & { readonly comparison: MachineComparison }
  'rights-missing': { readonly rights: readonly string[] }
  'rights-surplus': { readonly rights: readonly string[] }
  'code-differs': { readonly versions: readonly string[] }
  'code-unknown': { readonly versions: readonly string[] }
  'replacement-differs': OfMachine & { readonly rest: readonly Installation[] }
  'code-edited': OfMachine & Report

  crashed: Crash
  'crashed-earlier': Crash
  'machine-problem': OfMachine & Report
  problem: OfMachine & Report
  aftermath: OfMachine & Report
  loss: OfMachine & Report
  refused: OfMachine & Report
  'early-problem': OfMachine & Report
  'past-loss': OfMachine & Report
  warning: OfMachine & Report
  'foreign-problem': Report

  'secret-unsent': OfMachines & { readonly secret: string }
  'secret-unconfirmed': OfMachines & { readonly secret: string }
  'secret-differs': OfMachines & { readonly secret: string; readonly program: string }
}

export type Kind = keyof Facts

export type Finding<Chosen extends Kind = Kind> = {
  [One in Chosen]: { readonly kind: One } & Facts[One]
}[Chosen]

/**
 * The findings that an earlier look has had too. Each earlier one stands for only one of them,
 * because two loops can have the same subject. Texts do not count, because they have times.
 */
export function thereBefore(findings: readonly Finding[], before: readonly Finding[]): Finding[] {
  const unused = new Set(before)
  return findings.filter((finding) => {
    const earlier = [...unused].find((one) => standsFor(one, finding))
    return earlier !== undefined && unused.delete(earlier)
  })
}

function standsFor(earlier: Finding, later: Finding): boolean {
  if (keyOf(earlier) !== keyOf(later)) return false
  // A version that comes back brings its former count, and only a higher one is news.
  if (earlier.kind === 'crashed-earlier') return 'count' in later && later.count <= earlier.count
  if (!('problem' in earlier && 'problem' in later)) return true

  const hasSameCause = earlier.problem.cause === later.problem.cause
  return hasSameCause && (earlier.kind !== 'warning' || later.kind === 'warning')
}

function keyOf(finding: Finding): string {
  const machine = 'machine' in finding ? finding.machine : ''
  if ('count' in finding) return JSON.stringify([machine, finding.program, finding.version])
  if (!('problem' in finding)) return JSON.stringify([finding.kind, machine])
  return JSON.stringify([finding.node, finding.problem.code, finding.problem.subject])
}
