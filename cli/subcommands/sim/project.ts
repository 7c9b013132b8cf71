// The part of a project file in `lyre sim`.

import { existsSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { UsageError } from '../../../sim/index.ts'
import type { Project } from '../../../src/project/model.ts'
import { readProject } from '../../../src/project/read.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { projectOf } from '../../shared/project.ts'
import { buildProject } from '../../shared/project-build.ts'
import { firstFlag, type SimSettings, WORKLOAD_FLAGS } from './settings.ts'

/**
 * The file of --project, or the nearest one if the command has neither a scenario nor a workload.
 * @throws UsageError if it has a mistake.
 */
export function chosenProject(
  settings: SimSettings,
  io: ProcessIo,
  hasScenario: boolean,
): string | undefined {
  const hasSubject = hasScenario || firstFlag(settings, WORKLOAD_FLAGS) !== undefined
  if (hasSubject && settings.project === undefined) return undefined

  const project = projectOf(settings, io)
  return project && relative('.', project.file)
}

/**
 * Builds a project, and names the programs that will not run.
 * @throws UsageError if it fails.
 */
export async function buildForSimulation(file: string, io: ProcessIo): Promise<void> {
  const project = readProject(file)
  try {
    await buildProject(project, { ...io, variables: withoutInspector(io.variables) })
  } catch (cause) {
    // Any other error would give exit code 1, which means that a check has failed.
    throw new UsageError((cause as Error).message, { cause })
  }

  if (lacksSourceMaps(project)) {
    io.errors.write('hint: for lines of your sources, set "sourceMap": true in tsconfig.json\n')
  }

  const names = project.programs.filter(({ kind }) => kind === 'lyre').map(({ name }) => name)
  if (names.length === 0) return
  io.errors.write(`the simulator runs no commands of Lyre, so it leaves out ${names.join(', ')}\n`)
}

/** With --inspect-brk in NODE_OPTIONS, the compiler would wait for a debugger of its own. */
function withoutInspector(variables: ProcessIo['variables']): ProcessIo['variables'] {
  const { NODE_OPTIONS: options } = variables
  if (options === undefined) return variables
  const flags = /(?<!\S)--inspect(-brk|-wait)?(=\S+)?(?!\S)/g
  return { ...variables, NODE_OPTIONS: options.replace(flags, '') }
}

function lacksSourceMaps({ build, root, app, programs }: Project): boolean {
  if (build === undefined || !existsSync(join(root, 'tsconfig.json'))) return false

  const compiled = programs
    .map(({ command }) => join(app, command[0] as string))
    .filter((file) => /\.[cm]?js$/.test(file) && existsSync(file))
  const hasMap = (file: string): boolean => readFileSync(file, 'utf8').includes('sourceMappingURL')
  return compiled.length > 0 && !compiled.some(hasMap)
}
