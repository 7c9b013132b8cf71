// Turns the programs of a project into the processes that `lyre dev` starts.

import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { UsageError } from '../../../src/index.ts'
import type { Environment } from '../../../src/node/options/flag-options.ts'
import { unreadValueWarnings } from '../../../src/project/env-file.ts'
import { nodeNameOf, type Project } from '../../../src/project/model.ts'
import type { ProgramDescription } from '../../../src/project/program-description.ts'
import { describeInProject } from '../../../src/project/program-description.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { DEV_ENV_FILE, devHomeOf, deviceVariables, programVariables } from './environment.ts'
import { withEnvFileHidden } from './hidden-env.ts'
import { writePreload } from './preload.ts'

/** How to start one process. */
export interface Launch {
  /** The prefix of its output: `MACHINE/PROGRAM` for a program. */
  readonly name: string
  /** The arguments of Node.js. */
  readonly args: readonly string[]
  readonly cwd: string
  readonly env: Environment
}

export interface LaunchPlan {
  readonly launches: readonly Launch[]
  /** What differs from the real machines. */
  readonly notes: readonly string[]
}

/**
 * @param added the values of --with.
 * @throws UsageError if one of them is no program.
 */
export function checkAdded({ programs }: Project, added: readonly string[]): void {
  const names = programs.map(({ name }) => name)
  const unknown = added.find((name) => !names.includes(name))
  if (unknown !== undefined)
    throw new UsageError(`--with ${unknown} names no program. The programs: ${names.join(', ')}`)
}

/**
 * Also creates the files and folders that the programs need.
 * @param added the values of --with.
 */
export function prepareLaunches(
  project: Project,
  added: readonly string[],
  io: Pick<ProcessIo, 'variables' | 'file'>,
): LaunchPlan {
  const preload = writePreload(project)
  const launches: Launch[] = []
  const notes = new Set(unreadValueWarnings(project, DEV_ENV_FILE))

  for (const machine of project.machines) {
    for (const program of machine.programs) {
      const [subcommand] = program.command
      if (program.kind === 'lyre' && subcommand !== 'pipe' && !added.includes(program.name)) {
        notes.add(
          `${program.name} (lyre ${subcommand}) is left out: --with ${program.name} runs it`,
        )
        continue
      }

      const folders = { folder: project.app, home: devHomeOf(project, machine, program) }
      const description = describeInProject({ project, machine }, program, folders)
      const own = programVariables(project, program, description)
      for (const secret of program.secrets.filter((name) => !own[name]))
        notes.add(`${program.name} runs without ${secret}: give it a test value in ${DEV_ENV_FILE}`)

      const name = nodeNameOf(machine, program)
      const variables = deviceVariables(project, machine.name, io.variables, own)
      const { NODE_OPTIONS = '', ...env } =
        program.kind === 'lyre' ? withEnvFileHidden(project, variables) : variables
      mkdirSync(description.home, { recursive: true, mode: 0o750 })
      launches.push({
        name,
        args: argumentsOf(project, description, io.file),
        cwd: description.folder,
        env: { ...env, LYRE_DEFAULT_NAME: name, NODE_OPTIONS: `${preload} ${NODE_OPTIONS}` },
      })
    }
  }
  return { launches, notes: [...notes] }
}

function argumentsOf({ app, mocks }: Project, program: ProgramDescription, lyre: string): string[] {
  const words = program.command.map(
    (word) => mocks.find(({ original }) => original === resolve(app, word))?.replacement ?? word,
  )
  return [program.kind === 'lyre' ? lyre : '--enable-source-maps', ...words]
}
