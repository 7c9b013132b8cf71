// Installs the connected machines of a project, and hands moved programs over.

import type { Project, ProjectMachine } from '../../../../project/model.ts'
import type { Membership } from '../admission.ts'
import type { Findings } from '../machine/installer.ts'
import { install, planMachine, type Setup } from '../machine-setup.ts'
import type { Target } from '../ssh.ts'
import { runInBatches } from './batches.ts'
import { Handover, type OldCopy } from './handover.ts'
import type { Move } from './moves.ts'
import type { InstallReport } from './report.ts'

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

/** Finds mistakes such as a missing secret before any change. @returns whether there are none. */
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
  const { report, io } = run
  const jobs = connected.map((one) => ({
    ...one,
    isRunning: one.findings.isRunning,
    moves: moves.filter(({ to }) => to === one.machine.name),
  }))
  const oldCopyOf = (move: Move): OldCopy[] =>
    connected
      .filter(({ machine }) => machine.name === move.from && !report.hasPassed(machine))
      .map(({ target }) => ({ ...move, source: target }))

  await runInBatches(jobs, async (job, isRetry) => {
    const { machine } = job
    let hasSwitched = false
    try {
      if (isRetry) report.print(machine, 'trying again, because it may have needed a later machine')
      run.names.delete(machine.name)
      // An installer serves one installation.
      const setup = setupOf(run, machine, isRetry ? await run.open(machine) : job.target)
      const handover = new Handover(setup, job.moves.flatMap(oldCopyOf))
      const beforeSwitch = async (): Promise<void> => {
        await handover.stopOldCopies()
        hasSwitched = true
      }
      const result = await install({ ...setup, beforeSwitch }, membership).catch(async (error) => {
        await handover.undo()
        throw error
      })
      report.pass(machine, result)
      return 'passed'
    } catch (error) {
      report.fail(machine, error as Error)
      // After a failed move, the former machine has to keep its copy.
      if (job.moves.length > 0 || io.signal.aborted) return 'harmful'
      if (!hasSwitched) return 'failed'
      return job.isRunning ? 'harmful' : 'unhealthy'
    } finally {
      if (run.flags.local) await job.target.close()
    }
  })
}
