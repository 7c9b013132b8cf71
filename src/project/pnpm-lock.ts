// Reads which versions the lock file of pnpm gives a project. Its copy in `node_modules` is of no
// use, because it differs after `--prod` and `--filter`.

import { existsSync, readFileSync } from 'node:fs'
import { join, relative, sep } from 'node:path'

export const PNPM_LOCK = 'pnpm-lock.yaml'
/**
 * The key of a package, as pnpm 8 and later write it: `ms@2.1.3:` or `'@scope/name@1.0.0(peer)':`.
 */
const KEY = /^ {2}['"]?\/?((?:@[^/@\s]+\/)?[^/@\s]+)@([^\s('":]+)/gm
/** The version of a direct dependency: `1.0.0`, `1.0.0(peer@2.0.0)` or `real-name@1.0.0`. */
const VERSION = /^\/?(?:(?:@[^/@]+\/)?[^/@:(]+@)?(\d+\.\d+\.\d+[^(]*)/
/** The overridden name in `ms`, `ms@<2` or `debug@4>ms`. */
const OVERRIDDEN = /^(?:.*[^ |@]>)?(@?[^@]+)/

export interface PnpmLock {
  /** The versions of the project's own dependencies, except for links, files and repositories. */
  readonly direct: ReadonlyMap<string, string>
  /** All versions of each package. */
  readonly versions: ReadonlyMap<string, readonly string[]>
  readonly overridden: readonly string[]
}

/**
 * @param top the folder in which pnpm has installed.
 * @param project that folder, or a member of its workspace.
 * @throws Error if the file is damaged.
 */
export async function readPnpmLock(top: string, project: string): Promise<PnpmLock | undefined> {
  const file = join(top, PNPM_LOCK)
  if (!existsSync(file)) return undefined
  // An earlier document has the packages of pnpm itself.
  const documents = readFileSync(file, 'utf8').split(/^---\s*$/m)
  const text = documents.findLast((document) => document.trim() !== '') ?? ''

  // Parsing the list of all packages would take seconds, and only its keys are needed.
  const [head = '', ...lists] = text.split(/^(?:packages|snapshots):/m)
  const versions = new Map<string, string[]>()
  for (const [, name = '', version = ''] of lists.join('').matchAll(KEY))
    versions.set(name, [...new Set(versions.get(name)).add(version)])

  // pnpm 8 has `importers` only in a workspace.
  const content = Object(await parseYaml(head, file))
  const { importers = { '.': content }, overrides } = content
  const importer = Object(importers?.[relative(top, project).replaceAll(sep, '/') || '.'])
  const entries = Object.entries({ ...importer.dependencies, ...importer.optionalDependencies })
  const direct = entries.flatMap(([name, entry]): [string, string][] => {
    const [, version] = VERSION.exec(String(Object(entry).version)) ?? []
    return version === undefined ? [] : [[name, version]]
  })

  const overridden = Object.keys(Object(overrides)).flatMap(
    (key) => OVERRIDDEN.exec(key)?.[1] ?? [],
  )
  return { direct: new Map(direct), versions, overridden }
}

async function parseYaml(text: string, file: string): Promise<unknown> {
  const { parse } = await import('yaml')
  try {
    return parse(text, { logLevel: 'error' })
  } catch (cause) {
    throw new Error(`${file} is damaged`, { cause })
  }
}
