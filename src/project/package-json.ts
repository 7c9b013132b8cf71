// Reads what the package.json of an application's project says about it.

import { readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { decodeLeniently } from '../base/text-encoding.ts'

/** The fields of a package.json that the commands use. */
export interface PackageJson {
  readonly folder: string
  readonly name: string | undefined
  readonly main: string | undefined
  readonly version: string | undefined
  /** The wanted range of each production package. */
  readonly dependencies: ReadonlyMap<string, unknown>
  readonly devDependencies: readonly string[]
  /** The packages whose ranges npm, pnpm or Yarn is told to replace. */
  readonly overridden: readonly string[]
  readonly scripts: Readonly<Record<string, unknown>>
}

/** @returns undefined if the file is absent or damaged. Sending the folder reports damage. */
export function readPackageJson(folder: string): PackageJson | undefined {
  try {
    const text = decodeLeniently(readFileSync(join(folder, 'package.json')))
    const fields = JSON.parse(text)
    const { name, main, version, dependencies, devDependencies, scripts } = fields
    return {
      folder,
      name: typeof name === 'string' ? name : undefined,
      main: typeof main === 'string' ? main : undefined,
      version: typeof version === 'string' ? version : undefined,
      dependencies: new Map(Object.entries(Object(dependencies))),
      overridden: Object.keys({
        ...fields.overrides,
        ...fields.resolutions,
        ...fields.pnpm?.overrides,
      }),
      scripts: Object(scripts),
      devDependencies: Object.keys(Object(devDependencies)),
    }
  } catch {
    return undefined
  }
}

/** The nearest package.json with one of these fields. A build often writes one with only "type". */
export function findPackageJson(folder: string): PackageJson | undefined {
  const path = resolve(folder)
  const found = readPackageJson(path)
  if (found?.name || found?.main || found?.devDependencies.length) return found
  return dirname(path) === path ? undefined : findPackageJson(dirname(path))
}
