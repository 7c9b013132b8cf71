// The JSON files of a project come from the simulated disk, because a program may have changed
// them.

import { extname, isAbsolute, resolve } from 'node:path'
import type { OnResolveArgs } from 'esbuild'
import { isOfPackage, type Project } from '../project-paths.ts'
import { IMPORT_JSON, isPath, LOADER, quote } from './module-names.ts'

/**
 * The simulated path of a project JSON file. Undefined for other files, including the JSON files of
 * packages, which stay bundled.
 */
export function diskPathOf(project: Project, real: string): string | undefined {
  if (!real.endsWith('.json')) return undefined
  const path = project.simulatedPathOf(real)
  return !isOfPackage(path) && project.realPathOf(path) === real ? path : undefined
}

/** The simulated path of an import that esbuild cannot resolve, if it may be a JSON file. */
export function absentJsonOf(
  project: Project,
  { path, kind, resolveDir }: OnResolveArgs,
): string | undefined {
  const name = kind === 'require-call' && extname(path) === '' ? `${path}.json` : path
  if (!isPath(name) || !name.endsWith('.json')) return undefined
  const onDisk = isAbsolute(name) ? name : project.simulatedPathOf(resolve(resolveDir, name))
  return isOfPackage(onDisk) ? undefined : onDisk
}

/** The code of a module that reads a JSON file from the simulated disk. */
export function importOfJson(path: string): string {
  return `module.exports = ${LOADER}.module(${quote(IMPORT_JSON)})(${quote(path)})`
}
