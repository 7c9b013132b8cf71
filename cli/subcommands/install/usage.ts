// Checks the arguments and flags of `lyre install`.

import { statSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { sanitize } from '../../../src/base/wording.ts'
import { checkAnswers } from '../../../src/fleet/laptop/questions.ts'
import { UsageError } from '../../../src/index.ts'
import type { Project, ProjectMachine } from '../../../src/project/model.ts'
import { PLAIN_NAME, PLAIN_NAME_RULE } from '../../../src/project/setting-parsers.ts'
import type { InstallFlags } from './flags.ts'
import { answerFlagsOf } from './flags.ts'

/** The lasting flags, each with its key in the file. The next run would undo such a flag. */
const KEYS = new Map<keyof InstallFlags, string>([
  ['main', 'run'],
  ['program', 'programs'],
  ['env', 'env'],
  ['exclude', 'exclude'],
  ['capability', 'capabilities'],
  ['root', 'root'],
  ['withoutRoot', 'root'],
  ['restartBlocked', 'restartBlocked'],
  ['memoryMax', 'memoryMax'],
  ['data', 'data'],
  ['group', 'group'],
  ['as', 'machines'],
  ['role', 'roles'],
  ['node', 'nodes'],
])

/**
 * @param words names or ssh destinations. None means all machines.
 * @throws UsageError
 */
export function chooseMachines(
  project: Project,
  flags: InstallFlags,
  words: readonly string[],
): readonly ProjectMachine[] {
  const { machines } = project
  const file = basename(project.file)

  for (const [flag, key] of KEYS) {
    if (flags[flag] === undefined) continue
    const typed = flag.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)
    throw new UsageError(
      `the settings come from ${file}: leave out --${typed}, and set "${key}" there`,
    )
  }

  // The plan of each machine checks --replace-secret, with the exit code 1.
  checkAnswers(project, { ...flags, replaceSecret: flags.keepSecret && flags.replaceSecret })
  if (flags.invitation !== undefined)
    throw new UsageError(`the copies of an image are no machines of ${file}: add --app FOLDER`)
  if (flags.prune && (flags.local || flags.remove))
    throw new UsageError(`choose --prune or ${flags.local ? '--local' : '--remove'}`)
  if (flags.local && words.length !== 1)
    throw new UsageError('say which machine this is: lyre install MACHINE --local')
  for (const flag of ['replace', 'remove'] as const) {
    if (flags[flag] && words.length === 0)
      throw new UsageError(`--${flag} needs named machines: lyre install MACHINE --${flag}`)
  }

  if (machines.length === 0) throw new UsageError(`${file} has no machine: add one to "machines"`)
  if (words.length === 0) return machines

  const chosen = words.map((word) => {
    const machine =
      machines.find(({ name }) => name === word) ?? machines.find(({ ssh }) => ssh === word)
    if (machine !== undefined) return machine
    const advice = flags.remove ? `. For another one, add --app ${project.name}` : ''
    const names = machines.map(({ name }) => name).join(', ')
    throw new UsageError(`${file} has no machine ${sanitize(word)}. It has ${names}${advice}`)
  })

  return [...new Set(chosen)]
}

/** The flags that a further run needs for the machines that this one has not finished. */
export function flagsToRepeat(flags: InstallFlags): string[] {
  return [
    flags.replace && '--replace',
    flags.remove && '--remove',
    flags.prune && '--prune',
    flags.settingsOnly && '--settings-only',
    flags.withoutNode && '--without-node',
    ...answerFlagsOf(flags),
    flags.local && '--local',
    flags.dryRun && '--dry-run',
  ].filter((flag) => flag !== undefined)
}

/**
 * @returns the name of the application, and its folder.
 * @throws UsageError
 */
export function checkUsage(
  flags: InstallFlags,
  hosts: readonly string[],
): { app: string; folder: string } {
  const { app: folder, local = false } = flags
  if (folder === undefined)
    throw new UsageError(
      'there is no lyre.jsonc: run lyre init, or name the folder of the application: --app FOLDER',
    )

  if (hosts.length > 0 === local) {
    throw new UsageError(
      local
        ? '--local installs on this machine: leave out the hosts'
        : 'name the machines, or add --local',
    )
  }
  const wrong = hosts.find((host) => !/^[^\s-]\S*$/.test(host))
  if (wrong !== undefined) throw new UsageError(`'${sanitize(wrong)}' is no destination for ssh`)

  if (flags.as !== undefined && hosts.length > 1)
    throw new UsageError('--as names one machine: install one at a time')
  if (flags.invitation !== undefined && !local)
    throw new UsageError('--invitation goes with --local')
  const [forProject] = flags.prune ? ['--prune'] : answerFlagsOf({ ...flags, replaceSecret: [] })
  if (forProject) throw new UsageError(`${forProject} needs a project file: leave out --app`)
  if (flags.root && flags.withoutRoot) throw new UsageError('choose --root or --without-root')
  if (flags.settingsOnly && flags.data) {
    throw new UsageError(
      '--data goes with the code: leave out --settings-only, or use lyre deploy --data',
    )
  }

  const app = basename(resolve(folder))
  if (!PLAIN_NAME.test(app)) {
    throw new UsageError(
      `the folder of --app gives the services their name, so that has ${PLAIN_NAME_RULE}: rename '${sanitize(app)}'`,
    )
  }

  if (
    !flags.remove &&
    !flags.settingsOnly &&
    !statSync(folder, { throwIfNoEntry: false })?.isDirectory()
  ) {
    throw new UsageError(`${folder} is no folder: --app names the folder of the application`)
  }
  return { app, folder }
}
