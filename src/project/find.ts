// Finds the project file. Most commands load this, so it must not import the parser.

import { existsSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'

export const PROJECT_FILE = 'lyre.jsonc'

/** package.json is no such mark, because builds and workspaces have their own. */
const ROOT_MARKS = ['.git', 'package-lock.json', 'pnpm-lock.yaml', 'yarn.lock']
/** Marks folders such as /tmp, where another user could leave a file with a `build`. */
const STICKY_BIT = 0o1000

/**
 * Looks in a folder and its parents, up to the project's root.
 * @returns an absolute path.
 */
export function findProjectFile(folder: string): string | undefined {
  const path = resolve(folder)
  const has = (name: string): boolean => existsSync(join(path, name))
  if (has(PROJECT_FILE)) return join(path, PROJECT_FILE)

  const parent = dirname(path)
  if (ROOT_MARKS.some(has) || parent === path) return undefined
  return statSync(parent).mode & STICKY_BIT ? undefined : findProjectFile(parent)
}
