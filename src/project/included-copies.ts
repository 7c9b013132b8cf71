// Keeps the copies of `include` in the application's folder up to date.

import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, relative, sep } from 'node:path'
import type { Project } from './model.ts'

const COPY_OPTIONS = { recursive: true, dereference: true, preserveTimestamps: true }

/** Also deletes each earlier copy that has lost its source, unless something has changed it. */
export function updateCopies({ file, root, app, include }: Project): void {
  if (app === root) return
  const record = join(root, '.lyre', `included-${basename(file, '.jsonc')}.json`)
  const earlier = readStamps(record)
  if (earlier.length === 0 && include.length === 0) return

  for (const [name, stamp] of earlier) {
    const isIncluded = include.some((path) => join(name, sep).startsWith(join(path, sep)))
    const hasSource = isIncluded && stampOf(join(root, name)) !== undefined
    if (!hasSource && stampOf(join(app, name)) === stamp) removeCopy(app, name)
  }

  const names: string[] = []
  const filter = (source: string): boolean => {
    names.push(relative(root, source))
    return true
  }
  for (const path of include) cpSync(join(root, path), join(app, path), { ...COPY_OPTIONS, filter })

  const stamps = Object.fromEntries(names.map((name) => [name, stampOf(join(app, name))]))
  mkdirSync(dirname(record), { recursive: true })
  writeFileSync(join(dirname(record), '.gitignore'), '*\n')
  writeFileSync(record, JSON.stringify(stamps))
}

/** Without a readable record, nothing is deleted. */
function readStamps(record: string): [name: string, stamp: string][] {
  try {
    return Object.entries<string>(JSON.parse(readFileSync(record, 'utf8')))
  } catch {
    return []
  }
}

/** @returns undefined if there is no file at the path. */
function stampOf(path: string): string | undefined {
  try {
    const stats = statSync(path)
    return stats.isFile() ? `${stats.size} ${stats.mtimeMs}` : undefined
  } catch {
    return undefined
  }
}

/** Also removes the folders that this leaves empty. */
function removeCopy(app: string, name: string): void {
  rmSync(join(app, name))
  for (let folder = dirname(name); folder !== '.'; folder = dirname(folder)) {
    if (readdirSync(join(app, folder)).length > 0) return
    rmdirSync(join(app, folder))
  }
}
