// `lyre install`: sets up machines with an application, its keys, its services and its updates.

import { sanitize } from '../../../src/base/wording.ts'
import { checkPackages } from '../../../src/fleet/common/stale-packages.ts'
import { commandFor, ownCommand, typedWord } from '../../../src/fleet/common/typed-commands.ts'
import { changeMachines } from '../../../src/fleet/laptop/change-machines.ts'
import type { Result } from '../../../src/fleet/laptop/run.ts'
import type { Wanted } from '../../../src/fleet/plan/wanted.ts'
import { UsageError } from '../../../src/index.ts'
import { unreadValueWarnings } from '../../../src/project/env-file.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { projectOf } from '../../shared/project.ts'
import { buildForMachines } from '../../shared/project-build.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { perform } from '../../shared/subcommand-runner.ts'
import { type InstallFlags, withInstallFlags } from './flags.ts'
import { runOverSsh } from './terminal-operator.ts'
import { wantedByFlags, wantedByProject } from './wanted-state.ts'

/** Declares the flags and the action of `lyre install`. */
export function declare(subcommand: Subcommand): void {
  withInstallFlags(subcommand)
  subcommand.addHelpText(
    'after',
    `
Each machine needs Linux with systemd, Node.js, and ssh as root or with sudo.
Run it again to change settings, to upgrade Lyre or to finish after a power cut.

Without --app, it builds the project of lyre.jsonc, and installs its machines
or the named ones. With --app, the settings are flags that a machine remembers.

Examples:
  lyre install
  lyre install pi-2 --replace
  lyre install pi-1.local pi-2.local pi-3.local --app app
  lyre install pi-1.local --app app --program door,light --env MODE=night
  lyre install pi-1.local --app app --settings-only --env TOKEN=new
  lyre install 10.0.0.7 --app app --as door --role door
  lyre install pi-1.local --app app --remove

Exit codes: 0: all machines are ok; 1: one is not; 2: wrong usage.`,
  )
  subcommand.setAction(run)
}

async function run(flags: InstallFlags, io: ProcessIo, given: readonly string[]): Promise<number> {
  if (flags.settingsOnly && flags.remove) throw new UsageError('choose --settings-only or --remove')
  if (flags.open) throw new UsageError('updates need a sealed network: leave out --open')
  const project = flags.app === undefined ? projectOf(flags, io) : undefined
  const wanted = project ? wantedByProject(project, flags, given) : wantedByFlags(flags, given)
  const warnings = flags.remove ? [] : await prepare(wanted, flags, io)

  return await perform(flags, io, async (hooks) => {
    for (const warning of warnings) hooks.warn(sanitize(warning))
    const { results, exitCode } = await runOverSsh(wanted, flags, io, hooks, changeMachines)

    const [first] = results.values()
    if (exitCode === 0 && first?.state === 'ok' && !flags.local)
      hooks.print(`Send the next version with: ${deployCommandOf(wanted, flags, first)}`)
    return exitCode
  })
}

/**
 * Builds and checks what the machines get, before the command connects to any.
 * @returns warnings.
 */
async function prepare(
  { project, folder }: Wanted,
  { settingsOnly, exclude, yes, dryRun }: InstallFlags,
  io: ProcessIo,
): Promise<string[]> {
  if (settingsOnly) return project ? unreadValueWarnings(project, '.env') : []
  const leftBehind = project ? await buildForMachines(project, io) : []
  const check = { exclude: project?.exclude ?? exclude, isAccepted: yes ?? dryRun }
  return [...leftBehind, ...(await checkPackages(folder, check))]
}

function deployCommandOf(
  { project, folder }: Wanted,
  { data = [] }: InstallFlags,
  { group = '' }: Result,
): string {
  if (project) return commandFor(project, 'deploy')
  const words = [folder, '--group', group, ...data.flatMap((path) => ['--data', path])]
  return `${ownCommand()} deploy ${sanitize(words.map(typedWord).join(' '))}`
}
