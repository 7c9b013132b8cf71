// Computes all that a run changes, from the wanted state and a look. It does no I/O.

import type { Project, ProjectProgram } from '../../project/model.ts'
import type { ListPlan } from './list-plan.ts'
import { planList } from './list-plan.ts'
import { mayServe } from './machine-order.ts'
import type { MachinePlan, RemovalPlan } from './machine-plan.ts'
import { planMachine } from './machine-plan.ts'
import type { Move } from './moves.ts'
import { findMoves, findWaiting, reviewMove, unseenMoveWarnings } from './moves.ts'
import { renameAdvice } from './renamed-machines.ts'
import type { Seen, SeenMachine } from './seen.ts'
import type { Step } from './steps.ts'
import { planSteps } from './steps.ts'
import type { StoredMap } from './stored-maps.ts'
import { findStoredMaps } from './stored-maps.ts'
import type { Order, Wanted, WantedMachine } from './wanted.ts'
import { entriesOf, wantedMachineOf } from './wanted.ts'
import { planWantedSettings } from './wanted-settings.ts'

/** One turn of one machine. */
export interface Job extends Step {
  readonly machine: WantedMachine
  /** Whether programs run there, which a bad version would break. */
  readonly isRunning: boolean
  /** Whether it has a service, which other programs may need to start. */
  readonly isServer: boolean
  /** An error holds up only this machine, and the moves to it. */
  readonly plan: MachinePlan | RemovalPlan | Error
}

export interface Plan {
  /** The machines that get no turn, with the reason. */
  readonly refused: ReadonlyMap<WantedMachine, Error>
  readonly warnings: readonly string[]
  readonly list: ListPlan | undefined
  /** The maps that this computer holds while their programs move. */
  readonly maps: readonly StoredMap[]
  readonly moves: readonly Move[]
  readonly jobs: readonly Job[]
}

const NOTHING: Plan = {
  refused: new Map(),
  warnings: [],
  list: undefined,
  maps: [],
  moves: [],
  jobs: [],
}

/** @throws UsageError if the machines cannot get the wanted state together. */
export function planChanges(wanted: Wanted, seen: Seen): Plan {
  const { project, order } = wanted
  // Only the programs of a project depend on other machines.
  if (project === undefined || order.remove)
    return { ...NOTHING, jobs: planJobs(wanted, seen, seen.machines, []) }

  const mistakes = findMistakes(wanted, seen)
  if (mistakes.size > 0) return { ...NOTHING, refused: mistakes }

  const { refused, ready, moves, warnings } = planMoves(project, order, seen)
  const renames = renameWarnings(project, wanted, seen)
  if (ready.length === 0) return { ...NOTHING, refused, warnings: renames }
  return {
    refused,
    warnings: [...warnings, ...renames],
    list: planList({ project, order, machines: entriesOf(wanted.machines) }, seen.membership),
    maps: findStoredMaps(ready, order.renamed),
    moves,
    jobs: planJobs(wanted, seen, ready, moves),
  }
}

/** A new name also changes the default address. A machine that answers is known by its key. */
function renameWarnings(project: Project, wanted: Wanted, seen: Seen): string[] {
  const { devices = [] } = seen.membership
  return wanted.machines
    .filter((one) => !seen.machines.some(({ machine }) => machine === one))
    .flatMap(({ name }) => renameAdvice(project, name, { devices }) ?? [])
}

/** The machine as it should be while it keeps programs that are about to leave. */
export function withKept(machine: WantedMachine, kept: readonly ProjectProgram[]): WantedMachine {
  if (machine.described === undefined || kept.length === 0) return machine
  const { project, machine: entry } = machine.described
  return wantedMachineOf(project, { ...entry, programs: [...entry.programs, ...kept] })
}

function planJobs(
  wanted: Wanted,
  seen: Seen,
  ready: readonly SeenMachine[],
  moves: readonly Move[],
): Job[] {
  const names = new Map<WantedMachine, string>()
  return planSteps(ready, moves).map((step): Job => {
    const { machine, findings, kept } = step
    names.delete(machine)
    const one = { ...step, machine: withKept(machine, kept) }
    const plan = resultOrError(() => planMachine(wanted, seen, one, [...names.values()]))
    if ('settings' in plan) names.set(machine, plan.name)

    const isServer = !wanted.order.remove && mayServe(machine.described?.machine)
    return { machine, moves: step.moves, kept, isRunning: findings.isRunning, isServer, plan }
  })
}

/** A mistake in a project, such as a missing secret, changes no machine. */
function findMistakes(wanted: Wanted, seen: Seen): Map<WantedMachine, Error> {
  const mistakes = new Map<WantedMachine, Error>()
  for (const one of seen.machines) {
    const plan = resultOrError(() => planWantedSettings(wanted, seen, one))
    if (plan instanceof Error) mistakes.set(one.machine, plan)
  }
  return mistakes
}

/** `ready` has the machines that need not wait for another one. */
function planMoves(
  project: Project,
  order: Order,
  { machines, announced }: Seen,
): Pick<Plan, 'refused' | 'moves' | 'warnings'> & { readonly ready: SeenMachine[] } {
  const installed = new Map(announced)
  // The network knows a renamed machine by its former name.
  for (const { findings } of machines)
    if (findings.units.length > 0) installed.delete(findings.settings.name ?? findings.hostName)
  for (const { machine, findings } of machines)
    installed.set(machine.name, findings.settings.programs?.map(({ name }) => name) ?? [])

  // With --local, no command can install both sides of a move.
  const connected = machines.map(({ machine }) => machine)
  const refused = new Map<WantedMachine, Error>()
  for (const [entry, reason] of findWaiting(
    project,
    order.local ? [] : entriesOf(connected),
    installed,
  ))
    refused.set(
      connected.find(({ name }) => name === entry.name) as WantedMachine,
      new Error(reason),
    )

  const ready = machines.filter(({ machine }) => !refused.has(machine))
  const entries = entriesOf(ready.map(({ machine }) => machine))
  const names = entries.map(({ name }) => name)
  const moves = findMoves(project, entries, installed)
  const warnings = [
    ...moves.map((move) => reviewMove(project, move, names, order.replaceSecret)),
    ...unseenMoveWarnings(project, entries, installed),
  ]
  return { refused, ready, moves, warnings }
}

function resultOrError<Result>(plan: () => Result): Result | Error {
  try {
    return plan()
  } catch (error) {
    return error as Error
  }
}
