// Finds the files behind the paths of errors and of disk calls, which are as a program gave them.

import { posix } from 'node:path'
import type { Volume } from '../../world/disk/volume.ts'

/** The absolute path without links. Its last names need not exist. */
export function wholePathOf(volume: Volume, path: string): string {
  const steps = findIn(volume, path)?.steps
  if (steps !== undefined) return `/${steps.map(({ name }) => name).join('/')}`

  const absolute = posix.resolve(volume.workingFolder, path)
  if (absolute === '/') return absolute
  return posix.join(wholePathOf(volume, posix.dirname(absolute)), posix.basename(absolute))
}

/**
 * The new path of a rename that is about to happen.
 * @param paths see `DiskRecord.paths`. Each may have spaces, so the disk shows where the old ends.
 * @returns undefined if there is nothing to rename.
 */
export function targetOfRename(volume: Volume, paths: string): string | undefined {
  const space = [...paths.matchAll(/ /g)].findLast(
    ({ index }) => findIn(volume, paths.slice(0, index))?.entry !== undefined,
  )
  return space && paths.slice(space.index + 1)
}

function findIn(volume: Volume, path: string): ReturnType<Volume['find']> | undefined {
  try {
    return volume.find(path, true)
  } catch {
    return undefined
  }
}
