// Builds the folder that `lyre dev`, `sim`, `install` and `deploy` use.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { delimiter, dirname, join } from 'node:path'
import type { Project } from '../../src/project/model.ts'
import type { ProcessIo } from './process-io.ts'
import { startGuard } from './processes/orphan-guard.ts'
import { HAS_GROUPS, signalGroup } from './processes/process-group.ts'
import { createMarker } from './processes/process-tree.ts'

type BuildIo = Pick<ProcessIo, 'errors' | 'variables' | 'signal' | 'file'>

/**
 * Runs `build`, copies `include`, and checks that the programs exist. The build prints to
 * standard error, so that it does not disturb --json.
 * @throws Error if the build fails; UsageError if a file is missing; the signal's reason.
 */
export async function buildProject(project: Project, io: BuildIo): Promise<void> {
  // It imports the parser, which a command without a project does not need.
  const { checkApp, copyIncluded } = await import('../../src/project/app-folder.ts')
  if (project.build !== undefined) await runBuild(project.build, project.root, io)
  copyIncluded(project)
  checkApp(project)
}

/**
 * Like buildProject(), and also refuses a command that works only on this computer.
 * @returns warnings about what else the machines do not get.
 */
export async function buildForMachines(project: Project, io: BuildIo): Promise<string[]> {
  const { checkCommandsTravel, checkSourcesExist, leftBehindWarnings } = await import(
    '../../src/project/left-behind.ts'
  )
  await buildProject(project, io)
  checkCommandsTravel(project)
  checkSourcesExist(project)
  return leftBehindWarnings(project)
}

async function runBuild(command: string, root: string, io: BuildIo): Promise<void> {
  const { errors, variables, signal } = io
  signal.throwIfAborted()
  // Windows calls it Path.
  const pathName = Object.keys(variables).find((name) => /^path$/i.test(name)) ?? 'PATH'
  const path = [...binFoldersOf(root), variables[pathName] ?? []].flat().join(delimiter)
  const marker = createMarker()
  const guard = startGuard(io.file, marker)
  const child = spawn(command, {
    cwd: root,
    env: { ...variables, [pathName]: path, [marker]: '1' },
    shell: true,
    detached: HAS_GROUPS,
    stdio: ['ignore', 'pipe', 'pipe'],
    windowsHide: true,
  })
  if (child.pid !== undefined) guard.watch(child.pid)
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => errors.write(text))
  }

  const stop = (): void => {
    if (child.pid !== undefined) signalGroup(child.pid, 'SIGKILL')
  }
  signal.addEventListener('abort', stop)
  const [code, killedBy] = await once(child, 'close').finally(() => {
    signal.removeEventListener('abort', stop)
    guard.release()
  })

  signal.throwIfAborted()
  if (code === 0) return
  throw new Error(`the build has failed: ${command} ended with ${killedBy ?? `exit code ${code}`}`)
}

/** The folders in which npm looks for the commands of a script. */
function binFoldersOf(folder: string): string[] {
  const above = dirname(folder) === folder ? [] : binFoldersOf(dirname(folder))
  return [join(folder, 'node_modules', '.bin'), ...above]
}
