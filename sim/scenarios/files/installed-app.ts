// The folder of a project that travels to its machines. Its programs see it as `/`.

import { statSync } from 'node:fs'
import { join } from 'node:path'
import { ExcludedPaths } from '../../../src/libraries/updates/excluded-paths.ts'

export interface InstalledApp {
  /** Its real path. */
  readonly folder: string
  /** The paths that stay behind, as in .gitignore. */
  readonly exclude: readonly string[]
  /** Pairs of a package's name or a file's real path, and the real path of its mock. */
  readonly mocks: readonly (readonly [original: string, replacement: string])[]
}

/** The real file or folder that a machine has at an absolute simulated path, if any. */
export function shippedPathOf({ folder, exclude }: InstalledApp, path: string): string | undefined {
  if (path === '/') return folder

  const real = join(folder, path)
  try {
    const isFolder = statSync(real).isDirectory()
    return new ExcludedPaths(exclude).hasShipped(`app${path}`, isFolder) ? undefined : real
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
