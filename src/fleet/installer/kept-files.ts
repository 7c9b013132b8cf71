// Finds the files of a machine's active version that stay if the next version lacks them.

import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { APPS } from '../../project/machine-paths.ts'
import type { Machine } from '../systemd/machine.ts'

/**
 * The `.env` and git-ignored files that are still as the active version has brought them, relative
 * to the application's folder.
 */
export function keptFilesOf(machine: Machine, app: string): string[] {
  const link = machine.at(`${APPS}/${app}`)
  if (!existsSync(link)) return []
  const active = dirname(realpathSync(link))
  const originals = `${active}.original`
  if (!existsSync(join(originals, app))) return []

  const ignored = ignoredIn(join(originals, app))
  const find = (folder: string): string[] =>
    readdirSync(join(originals, folder), { withFileTypes: true }).flatMap((entry) => {
      const name = `${folder}/${entry.name}`
      if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : find(name)
      const isKept = /^\.env(?:\.|$)/.test(entry.name) || ignored.has(relative(app, name))
      return entry.isFile() && isKept ? name : []
    })
  const isUnchanged = (name: string): boolean => {
    const path = join(active, name)
    // A link on the way leads to data, which stays.
    if (!existsSync(path) || realpathSync(path) !== path || !statSync(path).isFile()) return false
    return readFileSync(path).equals(readFileSync(join(originals, name)))
  }
  return find(app)
    .filter(isUnchanged)
    .map((name) => relative(app, name))
}

/** The fact `ignored` of the version in a folder. */
function ignoredIn(folder: string): Set<unknown> {
  try {
    return new Set(JSON.parse(readFileSync(join(folder, '.lyre-facts.json'), 'utf8')).ignored)
  } catch {
    return new Set()
  }
}
