// Installs the connected machines of a project, and hands moved programs over.

import type { Findings } from '../../../../src/fleet/plan/findings.ts'
import type { Move } from '../../../../src/fleet/plan/moves.ts'
import { planSteps, type Step } from '../../../../src/fleet/plan/steps.ts'
import type { Project, ProjectMachine } from '../../../../src/project/model.ts'
import type { Membership } from '../plan/admission.ts'
import type { InstallReport } from '../report.ts'
import { runInBatches, type Verdict } from './batches.ts'
import { Handover, type OldCopy, removeOldCopy } from './handover.ts'
import { install, planMachine, type Setup } from './machine-setup.ts'
import type { Target } from './ssh.ts'

const NEW_CARD =
  'a new SD card starts without the state and data of the old one, so a map that no other machine holds is empty'

/** What all machines of one command share. */
export interface FleetRun extends Pick<Setup, 'flags' | 'io' | 'names' | 'rollout'> {
  readonly project: Project
  readonly report: InstallReport
  open(machine: ProjectMachine): Promise<Target>
}

/** A machine as it was before this run. */
export interface Connected {
  readonly machine: ProjectMachine
  readonly target: Target
  readonly findings: Findings
}

export function setupOf(run: FleetRun, machine: ProjectMachine, target: Target): Setup {
  const { project, report, open: _, ...shared } = run
  return {
    ...shared,
    target,
    app: project.name,
    folder: project.app,
    described: { project, machine },
    print: (line) => report.print(machine, line),
    warn: (line) => report.warn(machine, line),
  }
}

/**
 * Finds mistakes such as a missing secret before any change.
 * @returns whether there are none.
 */
export async function checkAll(run: FleetRun, connected: readonly Connected[]): Promise<boolean> {
  let isSound = true
  for (const { machine, target, findings } of connected) {
    // The installation itself prints the warnings.
    await planMachine({ ...setupOf(run, machine, target), warn() {} }, findings).catch((error) => {
      run.report.fail(machine, error)
      isSound = false
    })
  }
  return isSound
}

/** The outcome of each machine goes to the report. */
export async function installAll(
  run: FleetRun,
  connected: readonly Connected[],
  moves: readonly Move[],
  membership: Membership,
): Promise<void> {
  const { report, flags } = run
  const jobs = planSteps(
    connected.map((one) => ({ ...one, isRunning: one.findings.isRunning })),
    moves,
  )
  const copies = connected.flatMap(({ machine, target }) =>
    moves
      .filter(({ from }) => from === machine.name)
      .map((move) => ({ ...move, machine, source: target })),
  )

  const latest = new Map<ProjectMachine, Step>()
  const passed = new Set<string>()
  await runInBatches(jobs, async (job, isRetry) => {
    const { machine } = job
    if (isRetry) report.print(machine, 'trying again, because it may have needed a later machine')
    if (flags.replace && job.findings.units.length === 0) report.warn(machine, NEW_CARD)
    const isRepeated = latest.has(machine)
    latest.set(machine, job)

    const oldCopies = copies.filter(({ to }) => to === machine.name && !passed.has(to))
    const verdict = await installStep(run, { ...job, oldCopies, isRepeated }, membership)
    if (verdict === 'passed') passed.add(machine.name)
    return verdict
  })
  if (flags.dryRun) return

  // A failure has left these machines in the middle of their moves.
  for (const copy of copies.filter(({ machine }) => !report.hasPassed(machine))) {
    const receivers = moves.filter(({ program }) => program.name === copy.program.name)
    if (receivers.every(({ to }) => passed.has(to)))
      await removeOldCopy(copy, (line) => report.warn(copy.machine, line))
  }
  for (const [machine, { kept }] of latest) {
    if (kept.length > 0 && passed.has(machine.name))
      report.fail(machine, new Error('it has its new programs, but another machine has failed'))
  }
}

interface Attempt extends Connected, Step {
  readonly oldCopies: readonly OldCopy[]
  /** Whether this run has used the machine's installer, which serves one installation. */
  readonly isRepeated: boolean
}

async function installStep(
  run: FleetRun,
  { machine, target, findings, moves, kept, oldCopies, isRepeated }: Attempt,
  membership: Membership,
): Promise<Verdict> {
  const { report, io } = run
  let hasSwitched = false
  try {
    for (const { name } of kept)
      report.print(machine, `${name} stays until its new machine runs it`)
    run.names.delete(machine.name)
    const wanted = { ...machine, programs: [...machine.programs, ...kept] }
    const setup = setupOf(run, wanted, isRepeated ? await run.open(machine) : target)

    const handover = new Handover(setup, oldCopies)
    const beforeSwitch = async (): Promise<void> => {
      await handover.stopOldCopies()
      hasSwitched = true
    }
    const result = await install({ ...setup, beforeSwitch }, membership).catch(async (error) => {
      await handover.undo()
      throw error
    })
    if (kept.length === 0) report.pass(machine, result)
    return 'passed'
  } catch (error) {
    report.fail(machine, error as Error)
    // After a failed move, the former machine has to keep its copy.
    if (moves.length > 0 || io.signal.aborted) return 'harmful'
    if (!hasSwitched) return 'failed'
    return findings.isRunning ? 'harmful' : 'unhealthy'
  } finally {
    if (run.flags.local) await target.close()
  }
}
