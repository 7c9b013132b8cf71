// Finds out whether a former version still runs after a trial. A process manager such as pm2 resolves the link to the application
// once, and starts the program from that folder ever after.

import { orUnreachable } from './entries.ts'
import type { FormerTrees } from './former-trees.ts'
import type { Home } from './home.ts'
import { leadsInto, listPrograms, type Program } from './programs.ts'

/** Other programs with a file of the version among their arguments, such as an editor or nginx, do not run its code. */
const INTERPRETER = /^(?:node|nodejs|bun|deno|python|ruby|perl|php|java|dotnet|lua)[\d.]*(?: |$)/
const SHELL = /^(?:(?:a|ba|da|z)?sh|busybox)(?: |$)/

/** The tree from which a process runs. */
interface Origin {
  readonly tree: string
  /** False if only the working folder of an interpreter says so. */
  readonly isCertain: boolean
}

/**
 * A process that runs from a former tree, if the trial has started it there, or if none runs from the visible tree. So a program
 * may finish its work beside its successor.
 * @param before the processes from before the trial.
 */
export async function findStaleProgram(
  home: Home,
  former: FormerTrees,
  visible: string,
  before: readonly Program[],
): Promise<Program | undefined> {
  const programs = (await listPrograms(home.disk)).filter(({ isAncestor }) => !isAncestor)
  if (programs.length === 0) return undefined
  const root = await home.disk.realpath(home.path)
  const trees = new Set(await former.list())
  const users = new Map<string, string>()
  for (const tree of trees) for (const id of await former.usersOf(tree)) users.set(id, tree)
  const treeOf = (path: string | undefined): string | undefined => {
    const [name = ''] =
      path && leadsInto([path], root) ? path.slice(root.length + 1).split('/') : []
    return trees.has(name) ? name : undefined
  }
  const originOf = async ({
    id,
    paths: [cwd, executable = ''],
    words,
  }: Program): Promise<Origin | undefined> => {
    const { basename, resolve } = home.disk.path
    const name = basename(executable || (words[0] ?? ''))
    const script =
      (INTERPRETER.test(name) || SHELL.test(name)) &&
      words.slice(1).find((word) => !word.startsWith('-'))
    const real = script
      ? await orUnreachable(home.disk.realpath(resolve('/', cwd ?? '', script)))
      : undefined
    // The path of a script that was started through the link leads to the visible version by now.
    const tree = treeOf(executable) ?? (treeOf(real) && (users.get(id) ?? treeOf(real)))
    if (tree !== undefined) return { tree, isCertain: true }
    const around = INTERPRETER.test(name) ? treeOf(cwd) : undefined
    return around === undefined ? undefined : { tree: around, isCertain: false }
  }
  let [stale, hasSuccessor]: [Program | undefined, boolean] = [undefined, false]
  for (const program of programs) {
    const origin = await originOf(program)
    if (origin === undefined) continue
    if (origin.tree === visible) hasSuccessor = true
    else if (origin.isCertain && !before.some(({ id }) => id === program.id)) return program
    else if (origin.isCertain || stale === undefined) stale = program
  }
  return hasSuccessor ? undefined : stale
}
