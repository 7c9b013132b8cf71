// Paths on a simulated disk, which are those of Linux.

import type { DiskPaths } from '../../../src/host/host.ts'
import { type Entry, FolderEntry, LinkEntry, type Place } from './inodes.ts'

const NAME_BYTES_MAX = 255
const LINKS_MAX = 40

const REASONS = {
  EACCES: 'permission denied',
  EBADF: 'bad file descriptor',
  EBUSY: 'resource busy or locked',
  EEXIST: 'file already exists',
  EFBIG: 'file too large',
  EINVAL: 'invalid argument',
  EIO: 'i/o error',
  EISDIR: 'illegal operation on a directory',
  ELOOP: 'too many symbolic links encountered',
  ENAMETOOLONG: 'name too long',
  ENOENT: 'no such file or directory',
  ENOSPC: 'no space left on device',
  ENOTDIR: 'not a directory',
  ENOTEMPTY: 'directory not empty',
  EPERM: 'operation not permitted',
  EROFS: 'read-only file system',
} as const

/** An error as Node.js reports it. */
export class DiskError extends Error {
  readonly code: keyof typeof REASONS
  readonly #advice: string | undefined

  constructor(code: keyof typeof REASONS, advice?: string) {
    super(`${code}: ${REASONS[code]}`)
    this.code = code
    this.#advice = advice
  }

  /** What the user can do about it. */
  get advice(): string | undefined {
    return this.#advice
  }
}

/** The functions of node:path for Linux. */
export const PATHS: DiskPaths = {
  sep: '/',
  join: (...parts) => normalize(parts.filter((part) => part !== '').join('/')),
  resolve: (...parts) =>
    trim(
      normalize(parts.reduce((path, part) => (part[0] === '/' ? part : `${path}/${part}`), '/')),
    ),
  dirname(path) {
    const end = trim(path).lastIndexOf('/')
    return end < 0 ? '.' : path.slice(0, end) || '/'
  },
  basename: (path) => trim(path).split('/').at(-1) as string,
  isAbsolute: (path) => path.startsWith('/'),
}

/** The result of resolving a path. */
export interface Found extends Place {
  /** Undefined if the folder has no such name. */
  readonly entry: Entry | undefined
  /** Each folder and name on the way from the root. */
  readonly steps: readonly Place[]
}

/**
 * Follows a path. Its last name need not exist.
 * @param follows whether a link at the last name is followed.
 */
export function find(root: FolderEntry, path: string, follows: boolean): Found {
  if (path === '') throw new DiskError('ENOENT')

  const names = namesOf(path)
  const mustBeFolder = path.endsWith('/')
  let steps: Place[] = []
  const here = () => {
    const last = steps.at(-1)
    return last === undefined ? root : last.folder.entries.get(last.name)
  }

  let linkCount = 0
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const folder = here()
    if (!(folder instanceof FolderEntry)) throw new DiskError(folder ? 'ENOTDIR' : 'ENOENT')
    if ((folder.mode & 0o100) === 0) throw new DiskError('EACCES')
    if (isTooLong(name)) throw new DiskError('ENAMETOOLONG')

    const entry = folder.entries.get(name)
    if (entry instanceof LinkEntry && (follows || names.length > 0)) {
      if (++linkCount > LINKS_MAX) throw new DiskError('ELOOP')
      if (entry.target.startsWith('/')) steps = []
      names.unshift(...namesOf(entry.target))
    } else if (name === '..') steps.pop()
    else if (name !== '.') steps.push({ folder, name })
  }

  const entry = here()
  if (mustBeFolder && entry && !(entry instanceof FolderEntry)) throw new DiskError('ENOTDIR')
  return { ...(steps.at(-1) ?? { folder: root, name: '' }), entry, steps }
}

function namesOf(path: string): string[] {
  return path.split('/').filter((name) => name !== '')
}

/** Whether a name exceeds NAME_BYTES_MAX in UTF-8. A lone surrogate counts as one byte. */
function isTooLong(name: string): boolean {
  if (name.length <= NAME_BYTES_MAX / 3) return false
  return new TextEncoder().encode(name.replace(/[\udc80-\udcff]/gu, '?')).length > NAME_BYTES_MAX
}

/** A path without the separators at its end. */
export function trim(path: string): string {
  return path.replace(/(?<=.)\/+$/, '')
}

function normalize(path: string): string {
  const start = path.startsWith('/') ? '/' : ''
  const names: string[] = []
  for (const name of namesOf(path)) {
    if (name === '..' && names.length > 0 && names.at(-1) !== '..') names.pop()
    else if (name !== '.' && (name !== '..' || start === '')) names.push(name)
  }
  const whole = start + names.join('/') || '.'
  return path.endsWith('/') && whole !== '/' ? `${whole}/` : whole
}
