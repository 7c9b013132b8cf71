// Finds the programs in the folder of an application, and those among them that other machines
// would not see.

import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join, relative, sep } from 'node:path'
import { findPackageJson } from './package-json.ts'

const ENDINGS = ['.mjs', '.js', '.cjs']
const SCRIPT = /\.[cm]?js$/
const STARTS_NODE = /\bstartLyre\(/
const LINE_COMMENT = /(?:^|\s)\/\/.*/g
const LOOPBACK_OPTION = /\binterface: *['"]127\.0\.0\.1['"]/

/** Finds the default main file. The result is empty if there is none. */
export function findMain(folder: string): string[] {
  const withEndings = (name: string): string[] => ENDINGS.map((ending) => name + ending)
  return [...withEndings('main'), ...declaredMainsIn(folder), ...withEndings('index')]
    .filter((name) => unlessUnreadable(() => statSync(join(folder, name)).isFile()))
    .slice(0, 1)
}

/** The files in the folder that `main` of package.json can mean to Node.js. */
function declaredMainsIn(folder: string): string[] {
  const project = findPackageJson(folder)
  if (project?.main === undefined) return []
  return ['', '.js', '/index.js']
    .map((ending) => relative(folder, join(project.folder, project.main + ending)))
    .map((name) => name.replaceAll(sep, '/'))
    .filter((name) => !name.startsWith('../'))
}

/**
 * Guesses the files that the machines run: the main file, or else each script in the folder itself.
 */
export function guessPrograms(folder: string): string[] {
  const main = findMain(folder)
  if (main.length > 0) return main
  return unlessUnreadable(() => readdirSync(folder))?.filter((name) => SCRIPT.test(name)) ?? []
}

/**
 * The files that keep their node on its machine. The examples do that, and people install them as
 * they are.
 */
export function filesOnLoopback(folder: string, files: readonly string[]): string[] {
  return filesWhere(folder, files, (code) => LOOPBACK_OPTION.test(code.replace(LINE_COMMENT, '')))
}

/** The files that start a node themselves, and not in a module that they import. */
export function filesWithNode(folder: string, files: readonly string[]): string[] {
  return filesWhere(folder, files, (code) => STARTS_NODE.test(code))
}

function filesWhere(
  folder: string,
  files: readonly string[],
  isChosen: (code: string) => boolean,
): string[] {
  return [...new Set(files)].filter((file) =>
    isChosen(unlessUnreadable(() => readFileSync(join(folder, file), 'utf8')) ?? ''),
  )
}

/** The command reports a path that it cannot read when it sends the folder. */
function unlessUnreadable<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
