// Reads which versions of each package the lock file of pnpm allows.

import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

export const PNPM_LOCK = 'pnpm-lock.yaml'
/** Only pnpm writes it, so a lock file that is left from it does not count under npm. */
const RECORD_OF_INSTALL = 'node_modules/.modules.yaml'
/**
 * The key of a package, as pnpm 8 and later write it: `ms@2.1.3:` or `'@scope/name@1.0.0(peer)':`.
 */
const KEY = /^ {2}'?\/?((?:@[^/@\s]+\/)?[^/@\s]+)@([^\s(':]+)/gm

/** The versions by name, from the lock file of a project or of its workspace. */
export function findPnpmVersions(folder: string): Map<string, string[]> {
  const versions = new Map<string, string[]>()
  if (![PNPM_LOCK, RECORD_OF_INSTALL].every((name) => existsSync(join(folder, name))))
    return dirname(folder) === folder ? versions : findPnpmVersions(dirname(folder))

  const text = readFileSync(join(folder, PNPM_LOCK), 'utf8')
  for (const [, name = '', version = ''] of text.matchAll(KEY))
    versions.set(name, [...new Set(versions.get(name)).add(version)])
  return versions
}
