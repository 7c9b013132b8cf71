// `lyre install` with a project file: connects to all machines, plans, and then changes them.

import { sanitize } from '../../../../src/base/wording.ts'
import { commandFor } from '../../../../src/fleet/common/typed-commands.ts'
import { createInstaller } from '../../../../src/fleet/installer/installer.ts'
import { packageOf } from '../../../../src/fleet/installer/lyre-package-files.ts'
import { findMachines } from '../../../../src/fleet/laptop/installed-machines.ts'
import {
  findMoves,
  findWaiting,
  type Move,
  reviewMove,
  unseenMoveWarnings,
} from '../../../../src/fleet/plan/moves.ts'
import type { Project, ProjectMachine } from '../../../../src/project/model.ts'
import { keyFileOf } from '../../../shared/key-advice.ts'
import type { ProcessIo } from '../../../shared/process-io.ts'
import { buildForMachines } from '../../../shared/project-build.ts'
import { perform, type VisitHooks, visit } from '../../../shared/subcommand-runner.ts'
import { hasKey } from '../../devices/joining.ts'
import type { InstallFlags } from '../flags.ts'
import { networkFlags, readMembership } from '../plan/admission.ts'
import { InstallReport } from '../report.ts'
import { Passwords } from '../sudo-passwords.ts'
import { chooseMachines, flagsToRepeat } from '../usage.ts'
import { packLyre } from './bootstrap.ts'
import { SshConnections } from './connections.ts'
import { compare, remove } from './machine-setup.ts'
import { findStoredMaps, withMapsHeld } from './moved-maps.ts'
import { withRights } from './rights.ts'
import { type Connected, checkAll, type FleetRun, installAll, setupOf } from './rollout.ts'

/**
 * @returns the exit code.
 * @throws UsageError before any machine is changed.
 */
export async function installProject(
  project: Project,
  flags: InstallFlags,
  io: ProcessIo,
  words: readonly string[],
): Promise<number> {
  const machines = chooseMachines(project, flags, words)
  const warnings = flags.remove || flags.settingsOnly ? [] : await buildForMachines(project, io)

  return await perform(flags, io, async (hooks) => {
    for (const warning of warnings) hooks.warn(sanitize(warning))

    const { signal } = hooks
    const pack = packLyre(packageOf(io.file))
    const options = { app: project.name, pack, signal, variables: io.variables }
    const connections = new SshConnections(options, new Passwords(io))
    const run: FleetRun = {
      project,
      flags: flags.local ? flags : { ...flags, key: flags.key ?? keyFileOf(flags, io) },
      io: { ...io, signal },
      names: new Set(),
      rollout: { deploys: new Map(), hasPassedProbation: false },
      report: new InstallReport(hooks, machines),
      open: async ({ ssh }) =>
        flags.local ? createInstaller(project.name, io) : connections.open(ssh),
    }

    let exitCode = 0
    try {
      if (!flags.local) hooks.print(`connecting to ${machines.map(({ ssh }) => ssh).join(', ')}`)
      const connected = await connectAll(run, machines)
      run.rollout.formerSettings = new Map(
        connected.map(({ machine, findings }) => [machine.name, findings.settings]),
      )
      if (flags.remove) await removeAll(run, connected)
      else if (connected.length > 0 && (await checkAll(run, connected)))
        exitCode = await changeAll(run, machines, connected, hooks)
    } finally {
      await connections.close()
    }

    signal.throwIfAborted()
    if (!run.report.end(project, flagsToRepeat(flags))) return 1
    if (flags.remove || flags.dryRun || flags.local) return 0
    const split = await compare(
      run.flags,
      run.io,
      new Set(project.machines.map(({ name }) => name)),
      project,
    )
    if (split) hooks.warn(sanitize(split))
    hooks.print(`Send the next version with: ${commandFor(project, 'deploy')}`)
    return exitCode
  })
}

/** @returns the exit code of the steps for rights and maps. */
async function changeAll(
  run: FleetRun,
  machines: readonly ProjectMachine[],
  connected: readonly Connected[],
  hooks: VisitHooks,
): Promise<number> {
  const { moves, ready } = await planMoves(run, connected, hooks)
  if (ready.length === 0) return 1

  const maps = await findStoredMaps(ready)
  let mapsCode = 0
  const listCode = await withRights(run, { machines, connected: ready }, hooks, async () => {
    const membership = await readMembership(run.flags, run.io)
    mapsCode = await withMapsHeld(run, maps, () => installAll(run, ready, moves, membership))
  })
  return listCode || mapsCode
}

/** All prompts of ssh and sudo come here, so that the user can leave during the rest. */
async function connectAll(
  run: FleetRun,
  machines: readonly ProjectMachine[],
): Promise<Connected[]> {
  const attempts = await Promise.all(
    machines.map(
      async (machine): Promise<Connected | { machine: ProjectMachine; error: Error }> => {
        try {
          const target = await run.open(machine)
          return { machine, target, findings: await target.look() }
        } catch (error) {
          return { machine, error: error as Error }
        }
      },
    ),
  )
  run.io.signal.throwIfAborted()

  // Errors are printed only now, because they would hide a prompt.
  for (const one of attempts) if ('error' in one) run.report.fail(one.machine, one.error)
  return attempts.filter((one) => 'target' in one)
}

async function removeAll(run: FleetRun, connected: readonly Connected[]): Promise<void> {
  for (const { machine, target } of connected) {
    await remove(setupOf(run, machine, target)).then(
      (result) => run.report.pass(machine, result),
      (error) => run.report.fail(machine, error),
    )
  }
}

/** @returns the moves, and the machines that need not wait for another one. */
async function planMoves(
  { project, flags, io, report }: FleetRun,
  connected: readonly Connected[],
  { warn }: VisitHooks,
): Promise<{ moves: Move[]; ready: Connected[] }> {
  const installed = new Map<string, readonly string[]>()
  const note = (machine: string, programs: readonly { readonly name: string }[] = []): void =>
    void installed.set(
      machine,
      programs.map(({ name }) => name),
    )
  if (hasKey(flags) && connected.some(({ findings }) => findings.isBooted)) {
    await visit({ ...networkFlags(flags), isObserver: true }, io, async (visitor) => {
      await visitor.lyre.start({ signal: visitor.signal })
      for (const { peer, services } of await findMachines(visitor, project))
        if (services !== undefined) note(peer.name, services)
      return 0
    })
    io.signal.throwIfAborted()
  }

  // The network knows a renamed machine by its former name.
  for (const { findings } of connected)
    if (findings.units.length > 0) installed.delete(findings.settings.name ?? findings.hostName)
  for (const { machine, findings } of connected) note(machine.name, findings.settings.programs)

  // With --local, no command can install both sides of a move.
  const candidates = flags.local ? [] : connected.map(({ machine }) => machine)
  const waiting = findWaiting(project, candidates, installed)
  for (const [machine, reason] of waiting) report.fail(machine, new Error(reason))
  const ready = connected.filter(({ machine }) => !waiting.has(machine))

  const machines = ready.map(({ machine }) => machine)
  const names = machines.map(({ name }) => name)
  const moves = findMoves(project, machines, installed)
  for (const notice of moves.map((move) => reviewMove(project, move, names, flags.replaceSecret)))
    warn(sanitize(notice))
  for (const warning of unseenMoveWarnings(project, machines, installed)) warn(warning)
  return { moves, ready }
}
