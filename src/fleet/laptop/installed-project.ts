// Compares a project with the package that machines were installed with.

import { UsageError } from '../../index.ts'
import type { InstallationFacts } from '../../libraries/files/index.ts'
import { findPackageJson } from '../../project/package-json.ts'

/** @throws UsageError if a deploy would give this package the secrets of another one. */
export function refuseOtherPackage(
  folder: string,
  { name, packageNames = [] }: InstallationFacts,
  machine: string,
): void {
  const own = findPackageJson(folder)?.name
  if (own === undefined || packageNames.length === 0 || packageNames.includes(own)) return
  throw new UsageError(
    `nothing is deployed, because ${name} on ${machine} is the package ${packageNames[0]}, and this one is ${own}. If you have only renamed it, add --replace, which keeps the variables and the data. To run both, give this folder another name and install it`,
  )
}
