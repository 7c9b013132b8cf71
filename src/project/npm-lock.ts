// Reads which packages the lock file of npm gives a project, and which ones npm has installed.

import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, posix, relative, sep } from 'node:path'
import { decodeLeniently } from '../base/text-encoding.ts'

/** npm prefers the first. */
const LOCK_FILES = ['npm-shrinkwrap.json', 'package-lock.json']
const RECORD_OF_INSTALL = 'node_modules/.package-lock.json'

export interface LockEntry {
  readonly version?: string
  /** Its URL, or the folder of a link. */
  readonly resolved?: string
  readonly integrity?: string
  readonly link?: boolean
  /** In the first version of the format, the packages that are nested in it. */
  readonly dependencies?: Readonly<Record<string, LockEntry>>
}

/** Entries are keyed by their path from the folder of the file, such as `node_modules/zod`. */
export interface NpmLock {
  readonly file: string
  /** The path of the project. It is empty except in a workspace. */
  readonly project: string
  readonly wanted: ReadonlyMap<string, LockEntry>
  /** What the last install has noted. */
  readonly installed: ReadonlyMap<string, LockEntry>
}

/**
 * Finds the lock file of a project, or that of its workspace.
 * @throws Error if it is damaged.
 */
export function findNpmLock(root: string, folder = root): NpmLock | undefined {
  const has = (name: string): boolean => existsSync(join(folder, name))
  const name = LOCK_FILES.find(has)
  if (name === undefined)
    return dirname(folder) === folder ? undefined : findNpmLock(root, dirname(folder))

  const file = join(folder, name)
  const project = relative(folder, root).replaceAll(sep, '/')
  const wanted = readEntries(file)
  if (project !== '' && !wanted.has(project)) return undefined
  const installed = has(RECORD_OF_INSTALL)
    ? readEntries(join(folder, RECORD_OF_INSTALL))
    : undefined
  return { file, project, wanted, installed: installed ?? new Map() }
}

/** The path of the package that Node.js would find from the one at `from`, after `npm ci`. */
export function resolveInLock(lock: NpmLock, from: string, name: string): string | undefined {
  const path = posix.join(from, 'node_modules', name)
  const entry = lock.wanted.get(path)
  if (entry?.link) return entry.resolved?.startsWith('..') ? undefined : entry.resolved
  if (entry !== undefined) return path
  return from === '' ? undefined : resolveInLock(lock, from.replace(/\/?[^/]*$/, ''), name)
}

function readEntries(file: string): Map<string, LockEntry> {
  try {
    const content = JSON.parse(decodeLeniently(readFileSync(file)))
    return new Map(content.packages ? Object.entries(content.packages) : flatten(content, ''))
  } catch (cause) {
    throw new Error(`${file} is damaged`, { cause })
  }
}

function flatten({ dependencies = {} }: LockEntry, from: string): [string, LockEntry][] {
  return Object.entries(dependencies).flatMap(([name, entry]) => {
    const path = posix.join(from, 'node_modules', name)
    return [[path, entry], ...flatten(entry, path)]
  })
}
