// Gives a command its project file. The parser is loaded only if there is a file.

import type { Command } from 'commander'
import {
  DEFAULT_NAME_VARIABLE,
  readVariable,
  TEXT_OPTIONS,
} from '../../src/node/options/flag-options.ts'
import { findProjectFile, PROJECT_FILE } from '../../src/project/find.ts'
import type { Project } from '../../src/project/model.ts'
import type { ProcessIo } from './process-io.ts'
import { SharedFlag, type Subcommand } from './subcommand.ts'

export interface ProjectSettings {
  /** The value of --project. */
  readonly project?: string | undefined
}

/** Adds --project, unless the command has it. */
export function withProject(command: Command): Command {
  if (hasFlag(command, '--project')) return command
  const what = `project file, or none (default ${PROJECT_FILE})`
  return command.addOption(new SharedFlag('--project <file>', what))
}

/**
 * Reads the command's project file, if it has one.
 * @throws UsageError for a mistake in it.
 */
export function projectOf(flags: ProjectSettings, io: ProcessIo): Project | undefined {
  const file = projectFileOf(flags, io)
  return file === undefined ? undefined : io.readProject?.(file)
}

/**
 * The ProcessIo for the action of a command. It can read the project file, and has the file's
 * network settings in place of variables that are not set.
 */
export async function ioWithProject(subcommand: Subcommand): Promise<ProcessIo> {
  const { io } = subcommand
  const file = hasFlag(subcommand, '--project') ? projectFileOf(subcommand.opts(), io) : undefined
  if (file === undefined) return io
  const { readProject } = await import('../../src/project/read.ts')
  if (!usesProjectNetwork(subcommand)) return { ...io, readProject }

  const { network, keyFile } = readProject(file)
  const unset = [...network, [TEXT_OPTIONS.key.variable, keyFile] as const].filter(
    ([name, value]) => value !== undefined && readVariable(io.variables, name) === undefined,
  )
  return { ...io, readProject, variables: { ...io.variables, ...Object.fromEntries(unset) } }
}

function projectFileOf({ project }: ProjectSettings, { variables }: ProcessIo): string | undefined {
  if (project !== undefined) return project === 'none' ? undefined : project
  // A program of a project gets all settings from its machine, so `lyre dev` stays in its network.
  if (readVariable(variables, DEFAULT_NAME_VARIABLE) !== undefined) return undefined
  try {
    return findProjectFile(process.cwd())
  } catch {
    // The working folder was deleted, as after an update.
    return undefined
  }
}

function usesProjectNetwork(subcommand: Subcommand): boolean {
  const { project, app, dev } = subcommand.opts()
  if (dev || !hasFlag(subcommand, '--key')) return false
  const hasFolder =
    (subcommand.name() === 'install' && app !== undefined) ||
    (subcommand.name() === 'deploy' && subcommand.args.length > 0)
  return project !== undefined || !hasFolder
}

function hasFlag({ options }: Command, flag: string): boolean {
  return options.some(({ long }) => long === flag)
}
