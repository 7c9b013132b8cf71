// Installs the connected machines of a project, and hands moved programs over.

import type { Project, ProjectMachine } from '../../../../project/model.ts'
import type { Membership } from '../admission.ts'
import type { Findings } from '../machine/installer.ts'
import { install, ReinstallError, type Result, type Setup } from '../machine-setup.ts'
import type { Target } from '../ssh.ts'
import { runInBatches } from './batches.ts'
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
  await runInBatches(jobs, async ({ machine, target }) => {
    try {
      const result: Result = await install(setupOf(run, machine, target), membership)
      report.pass(machine, result)
      return 'passed'
    } catch (error) {
      report.fail(machine, error as Error)
      return error instanceof ReinstallError || io.signal.aborted ? 'harmful' : 'failed'
    }
  })
}
