// Finds out whether a former version still runs after a trial. That happens with a process manager
// such as pm2, which resolves the application's symlink once and keeps starting the program from
// the old folder.

import type { FormerReleaseFolders } from './former-release-folders.ts'
import { orUnreachable } from './fs-helpers.ts'
import type { InstallRoot } from './install-root.ts'
import { leadsInto, listPrograms, type Program } from './process-list.ts'

/**
 * Programs that run their argument as code. Others that name a file of the version, such as an
 * editor or nginx, are ignored.
 */
const INTERPRETER = /^(?:node|nodejs|bun|deno|python|ruby|perl|php|java|dotnet|lua)[\d.]*(?: |$)/
const SHELL = /^(?:(?:a|ba|da|z)?sh|busybox)(?: |$)/

/** The release folder from which a process runs. */
interface Origin {
  readonly releaseFolder: string
  /** False if the only evidence is the working folder of an interpreter. */
  readonly isCertain: boolean
}

/**
 * Finds a process that runs from a former release folder. It counts only if the trial started it,
 * or if no process runs from the visible folder, so that an old program may finish its work beside
 * its successor.
 * @param before the processes from before the trial.
 */
export async function findStaleProgram(
  root: InstallRoot,
  former: FormerReleaseFolders,
  visible: string,
  before: readonly Program[],
): Promise<Program | undefined> {
  const programs = (await listPrograms(root.disk)).filter(({ isAncestor }) => !isAncestor)
  if (programs.length === 0) return undefined

  const realRoot = await root.disk.realpath(root.path)
  const releaseFolders = new Set(await former.list())
  const users = new Map<string, string>()
  for (const releaseFolder of releaseFolders)
    for (const id of await former.usersOf(releaseFolder)) users.set(id, releaseFolder)

  const releaseFolderOf = (path: string | undefined): string | undefined => {
    const [name = ''] =
      path && leadsInto([path], realRoot) ? path.slice(realRoot.length + 1).split('/') : []
    return releaseFolders.has(name) ? name : undefined
  }

  const originOf = async ({
    id,
    paths: [cwd, executable = ''],
    words,
  }: Program): Promise<Origin | undefined> => {
    const { basename, resolve } = root.disk.path
    const name = basename(executable || (words[0] ?? ''))
    const script =
      (INTERPRETER.test(name) || SHELL.test(name)) &&
      words.slice(1).find((word) => !word.startsWith('-'))
    const real = script
      ? await orUnreachable(root.disk.realpath(resolve('/', cwd ?? '', script)))
      : undefined

    // Prefer the recorded folder, because the path of a script that was started through the symlink
    // now leads to the visible version.
    const releaseFolder =
      releaseFolderOf(executable) ??
      (releaseFolderOf(real) && (users.get(id) ?? releaseFolderOf(real)))
    if (releaseFolder !== undefined) return { releaseFolder, isCertain: true }
    const around = INTERPRETER.test(name) ? releaseFolderOf(cwd) : undefined
    return around === undefined ? undefined : { releaseFolder: around, isCertain: false }
  }

  let stale: Program | undefined
  let hasSuccessor = false
  for (const program of programs) {
    const origin = await originOf(program)
    if (origin === undefined) continue
    if (origin.releaseFolder === visible) hasSuccessor = true
    else if (origin.isCertain && !before.some(({ id }) => id === program.id)) return program
    else if (origin.isCertain || stale === undefined) stale = program
  }
  return hasSuccessor ? undefined : stale
}
