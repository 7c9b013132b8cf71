// Finds the packages of a project that are links to the user's own folders, as in a workspace.

import { realpathSync } from 'node:fs'
import { dirname, join, sep } from 'node:path'
import { findPackageJson, readPackageJson } from './package-json.ts'

/** The real folders of the linked packages that a project needs, directly or through each other. */
export function linkedPackagesOf(root: string): string[] {
  const project = readPackageJson(root) ?? findPackageJson(root)
  if (project === undefined) return []

  const folders = new Set([realpathSync(project.folder)])
  for (const folder of folders) {
    const { dependencies, devDependencies = [] } = readPackageJson(folder) ?? {}
    // A bundler also reads development packages. A checkout of Lyre is no part of the project.
    for (const name of [...(dependencies?.keys() ?? []), ...devDependencies]) {
      const found = name === 'lyre' ? undefined : findPackage(folder, name)
      if (found !== undefined && !isInstalled(found)) folders.add(found)
    }
  }
  return [...folders].slice(1)
}

/** The real folder of the package that Node.js finds from a folder. */
export function findPackage(from: string, name: string): string | undefined {
  try {
    return realpathSync(join(from, 'node_modules', name))
  } catch {
    return dirname(from) === from ? undefined : findPackage(dirname(from), name)
  }
}

export function isInstalled(realPath: string): boolean {
  return realPath.split(sep).includes('node_modules')
}
