// Adds the scripts and packages of a new project to its package.json.

import { existsSync, readFileSync } from 'node:fs'
import { decodeText } from '../../../src/base/text-encoding.ts'
import { UsageError } from '../../../src/index.ts'

export const SCENARIO = 'test/heating.scenario.ts'
/** The placeholder of `npm init` prints this, and fails. */
const NO_TEST = 'Error: no test specified'

type Entries = Readonly<Record<string, string>>

interface Engine {
  readonly name?: string
  readonly version?: string
}

/** The content of a package.json. Its other fields pass through unchanged. */
export interface Manifest {
  readonly name?: string
  readonly private?: boolean
  readonly type?: string
  readonly packageManager?: string
  readonly devEngines?: { readonly packageManager?: Engine | Engine[] }
  readonly workspaces?: unknown
  readonly scripts?: Entries & { readonly build?: string; readonly test?: string }
  readonly dependencies?: Entries
  readonly devDependencies?: Entries
}

const PACKAGES: Entries = { zod: '^4.6.7' }
/** The simulator loads programs with esbuild, and a scenario in TypeScript with tsx. */
const TOOLS: Entries = {
  // npm refuses to install vitest beside older types.
  '@types/node': '^22.20.0',
  esbuild: '^0.28.2',
  tsx: '^4.23.16',
  typescript: '~6.0.3',
}

/**
 * @returns undefined if there is no such file.
 * @throws UsageError if it is damaged.
 */
export function readManifest(file: string): Manifest | undefined {
  if (!existsSync(file)) return undefined

  const text = decodeText(readFileSync(file), file)
  try {
    const manifest = JSON.parse(text)
    if (manifest?.constructor !== Object) throw new Error('it is not an object')
    return manifest
  } catch (cause) {
    throw new UsageError(`nothing is written, because ${file} is damaged`, { cause })
  }
}

/** The range or path that a project asks for, if it has the package. */
export function rangeOf(manifest: Manifest, name: string): string | undefined {
  return manifest.dependencies?.[name] ?? manifest.devDependencies?.[name]
}

/**
 * Scripts and packages that the project has stay as they are, except for npm's placeholder.
 * @param lyre Lyre's range.
 */
export function extendManifest(manifest: Manifest, build: string, lyre: string): Manifest {
  const missing = (packages: Entries): Entries =>
    Object.fromEntries(Object.entries(packages).filter(([name]) => !rangeOf(manifest, name)))
  // A script named install would run at each `npm install`.
  const scripts = { build, dev: 'lyre dev', sim: `lyre sim ${SCENARIO}`, deploy: 'lyre deploy' }
  const isUntested = manifest.scripts?.test?.includes(NO_TEST) === true
  return {
    ...manifest,
    // `npm init` writes "commonjs", but the project has no program yet that relies on it.
    type: 'module',
    scripts: { ...scripts, ...manifest.scripts, ...(isUntested && { test: scripts.sim }) },
    dependencies: { ...manifest.dependencies, ...missing({ lyre, ...PACKAGES }) },
    devDependencies: { ...manifest.devDependencies, ...missing(TOOLS) },
  }
}
