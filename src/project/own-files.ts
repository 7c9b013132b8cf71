// Lists the files that a project's authors have written, without packages and caches.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'

const SKIPPED = /^(\..*|node_modules|__pycache__)$/

/** These files mark a virtual environment of Python, and a cache such as Cargo's. */
const FOREIGN_MARKS = ['pyvenv.cfg', 'CACHEDIR.TAG']

export function listFiles(folder: string, skipped: readonly string[]): string[] {
  try {
    const entries = readdirSync(folder, { withFileTypes: true })
    if (entries.some(({ name }) => FOREIGN_MARKS.includes(name))) return []
    return entries.flatMap((entry) => {
      const path = join(folder, entry.name)
      if (SKIPPED.test(entry.name) || skipped.includes(path)) return []
      return entry.isDirectory() ? listFiles(path, skipped) : [path]
    })
  } catch {
    // It was just removed, or belongs to another user.
    return []
  }
}
