// Finds the files of programs that a version lacks.

import type { Manifest } from '../../../protocol/files/files.ts'
import type { VersionFacts } from '../../../protocol/updates/facts.ts'
import { isInPackages } from '../../../protocol/updates/project-files.ts'
import { isWithin } from '../files/receiving/name-checks.ts'
import { ExcludedPaths } from './excluded-paths.ts'

/**
 * The machine itself may provide a package or an excluded file, so these are never missing.
 * @param top the folder of the application, to which the `programs` are relative.
 */
export function missingPrograms(
  { files, links }: Manifest,
  { exclude }: VersionFacts,
  top: string,
  programs: readonly string[],
): string[] {
  const shipped = new Set([...files, ...links].map(({ name }) => name))
  const excluded = new ExcludedPaths(exclude)
  return programs.filter((file) => {
    const path = `${top}/${file}`
    return !isWithin(path, shipped) && !isInPackages(path) && !excluded.has(path, false)
  })
}
