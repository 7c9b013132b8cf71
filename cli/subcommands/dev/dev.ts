// `lyre dev`: runs all machines of a project on this computer, in a network of their own.

import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ownCommand } from '../../../src/fleet/common/typed-commands.ts'
import { createLyre, UsageError } from '../../../src/index.ts'
import type { Project } from '../../../src/project/model.ts'
import { devFolderOf, machinesFolderOf } from '../../shared/dev-folder.ts'
import { integer, listed } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { type ProjectSettings, projectOf } from '../../shared/project.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { perform } from '../../shared/subcommand-runner.ts'
import { checkAdded } from './launches.ts'
import { DevSession, type SessionSettings } from './session.ts'

interface DevSettings extends SessionSettings, ProjectSettings {
  readonly fresh?: true
}

/** Declares the flags and the action of `lyre dev`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .option('--fresh', 'first delete the keys and the state of earlier runs')
    .option('--with <program>', 'also run this program, which is a command of Lyre', listed)
    .option(
      '--listen <port>',
      'port of the dashboard (default from 5700 to 5899, by the name of the project)',
      integer(0, 65_535),
    )
    .addHelpText(
      'after',
      `
It runs each program of each machine in lyre.jsonc, with its rights and mocks,
and builds and restarts when a source file changes. Secrets come only from
.env.development. Other commands reach the programs with --dev.

While it runs, type:
  off NAME   cut the power of a machine, a program, or MACHINE/PROGRAM
  on NAME    switch it on again
  list       show what is on
  restart    build and restart now

Examples:
  lyre dev
  lyre dev --fresh --with bridge`,
    )
  subcommand.setAction(develop)
}

async function develop(settings: DevSettings, io: ProcessIo): Promise<number> {
  const project = projectOf(settings, io)
  if (project === undefined) {
    throw new UsageError(
      `there is no lyre.jsonc here: ${ownCommand()} init writes one, and --project names another`,
    )
  }
  checkAdded(project, settings.with ?? [])

  const release = claimFolder(project)
  try {
    if (settings.fresh) rmSync(machinesFolderOf(project), { recursive: true, force: true })
    return await perform({}, io, (hooks) => new DevSession(project, settings, io, hooks).run())
  } finally {
    release()
  }
}

/**
 * Creates the folder, and locks it as a node locks its state.
 * @returns what unlocks it.
 */
function claimFolder(project: Project): () => void {
  const folder = devFolderOf(project)
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, '..', '.gitignore'), '*\n')
  try {
    return createLyre({ networkKey: false }).host.storage.folder(folder).claim()
  } catch (error) {
    if (!(error instanceof UsageError) || error.cause !== undefined) throw error
    throw new UsageError(`lyre dev already runs ${project.name}: end it, or reach it with --dev`)
  }
}
