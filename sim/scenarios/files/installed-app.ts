// The folder of a project that travels to its machines.

import { statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { ExcludedPaths } from '../../../src/libraries/updates/excluded-paths.ts'
import { APPS } from '../../../src/project/machine-paths.ts'
import { isWithin } from './project-paths.ts'

/** The paths of `data` are links into this folder, which all versions share. */
export const DATA = `${APPS}/.data`
export const OUTSIDE_ADVICE =
  'A machine has only the folder "app" of the project file. Add the file to "include" and use its copy inside that folder, or leave out "app"'

export interface InstalledApp {
  /** Its real path. */
  readonly folder: string
  /** Its path on a machine. */
  readonly root: string
  /** The relative paths that all versions share. Those of folders end with `/`. */
  readonly data: readonly string[]
  /** The paths that stay behind, as in .gitignore. */
  readonly exclude: readonly string[]
  /** Pairs of a package's name or a file's real path, and the real path of its mock. */
  readonly mocks: readonly (readonly [original: string, replacement: string])[]
}

/** The real file or folder that a machine has at an absolute simulated path, if any. */
export function shippedPathOf(
  { folder, root, exclude }: InstalledApp,
  path: string,
): string | undefined {
  if (path === root) return folder
  if (!isWithin(root, path)) return undefined

  const inner = posix.relative(root, path)
  const real = join(folder, inner)
  try {
    const isFolder = statSync(real).isDirectory()
    return new ExcludedPaths(exclude).hasShipped(`app/${inner}`, isFolder) ? undefined : real
  } catch {
    return undefined
  }
}

/** Rewrites advice about program() for a program that a project file describes. */
export function adviceForProject(advice: string): string {
  return advice
    .replace('the option `modules` of program()', '"mocks" in the project file')
    .replace(/(?<=ive )program\(\)/g, 'the program, in project() of a scenario,')
}
