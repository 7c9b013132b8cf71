// Locks a folder with a lock file that describes the owning process, and with an OS-level lock
// where there is one.

import { codeOf } from '../../base/disk-helpers.ts'
import { UsageError } from '../../errors.ts'
import { temporaryName } from '../saving/atomic-replace.ts'
import {
  exists,
  makeFolder,
  pathIn,
  readText,
  remove,
  statOf,
  withFile,
  writeAll,
} from './blocking-calls.ts'
import type { FileSystem, SystemLock } from './file-system.ts'

/** The name of the lock in its folder. */
export const LOCK = 'lyre.lock'
/**
 * After this time, the `.clear` file of a process that is removing a stale lock counts as stale
 * itself.
 */
const CLEAR_MS = 10_000
const FULL: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'EFBIG']
const MODE = 0o644

/**
 * The paths of locks that a process has released but could not remove, because its disk failed or
 * was read-only.
 */
const released = new WeakMap<FileSystem, Set<string>>()

/** A folder lock that this process holds. */
export interface Claim {
  release(): void
  /**
   * Restores missing parts of the lock, as after a full disk or a restored backup.
   * @returns a warning with advice if another process may be using the folder too.
   * @throws UsageError if the folder was moved away, or another process has locked the folder that
   *   is now at its path.
   */
  renew(): string | undefined
}

/**
 * Locks a folder, which is created with `mode` if needed.
 * @throws UsageError if another process has it; the error of the system.
 */
export function claimFolder(fs: FileSystem, folder: string, mode?: number): Claim {
  const path = pathIn(fs, folder, LOCK)
  let systemLock: SystemLock | undefined
  /** The text of the lock file, once this process has written it. */
  let text: string | undefined

  const hasFile = () => text !== undefined && !isForbidden(fs, path) && readText(fs, path) === text
  const checkFile = () => hasFile() || isForbidden(fs, path) || checkOwner(fs, folder, path)

  const occupy = () => {
    checkFile()
    const next = fs.occupy?.(folder)
    if (next === undefined) return
    if (next === 'taken') {
      checkFile()
      const rest = 'give each node its own state folder, or wait until the other has stopped'
      throw new UsageError(
        `${folder} is in use by another process, perhaps in a container: ${rest}`,
        { resource: { type: 'locked-folder' } },
      )
    }
    systemLock?.release()
    systemLock = next
  }

  const write = () => {
    claimFile(fs, folder, path)
    text = readText(fs, path)
  }

  makeFolder(fs, folder, mode)
  occupy()
  try {
    write()
  } catch (error) {
    if (systemLock === undefined || !(FULL.includes(codeOf(error)) || isForbidden(fs, path))) {
      systemLock?.release()
      throw error
    }
  }

  return {
    release() {
      try {
        if (text !== undefined) releaseFile(fs, path, text)
      } finally {
        systemLock?.release()
      }
    },
    renew() {
      try {
        if (statOf(fs, folder) === undefined) {
          throw new UsageError(`${folder} was moved or removed while it was in use: put it back`)
        }
        if (systemLock?.isIntact() === false) occupy()
        if (!hasFile()) write()
      } catch (error) {
        // Ignore disk errors here, because the caller's next write reports them.
        if (error instanceof UsageError) throw error
      }

      if (!isForbidden(fs, path)) return systemLock?.doubt()
      return `this process may not read ${path}, so another node may share the folder: remove that file if no other node runs`
    },
  }
}

/** Whether the lock file exists, and only another user may read it. */
function isForbidden(fs: FileSystem, path: string): boolean {
  try {
    readText(fs, path)
    return false
  } catch (error) {
    return codeOf(error) === 'EACCES' && exists(fs, path)
  }
}

/**
 * @returns whether a process that has ended left a stale lock file.
 * @throws UsageError if a running process holds the lock.
 */
function checkOwner(fs: FileSystem, folder: string, path: string): boolean {
  const owner = ownerOf(fs, path)
  if (!owner?.isRunning) return owner !== undefined
  const rest = `give each node its own state folder, or remove ${path} if the folder is a copy or that process is no node`
  throw new UsageError(`${folder} is in use by process ${owner.pid}: ${rest}`, {
    resource: { type: 'locked-folder', pid: Number(owner.pid) },
  })
}

function claimFile(fs: FileSystem, folder: string, path: string): void {
  while (!lock(fs, path)) if (checkOwner(fs, folder, path)) clear(fs, path)
  released.get(fs)?.delete(path)
}

/** If the lock file has other content, the folder was replaced and the lock is not ours. */
function releaseFile(fs: FileSystem, path: string, text: string): void {
  try {
    if (readText(fs, path) === text) remove(fs, path)
  } catch (error) {
    released.set(fs, (released.get(fs) ?? new Set<string>()).add(path))
    throw error
  }
}

/**
 * Reads which process wrote a lock file, and checks whether it is still running. Undefined if there
 * is no lock file.
 */
function ownerOf(
  fs: FileSystem,
  path: string,
): { readonly pid: string; readonly isRunning: boolean; readonly ageMs: number } | undefined {
  const writtenAt = statOf(fs, path, 'lstat')?.mtimeMs
  if (writtenAt === undefined) return undefined
  const text = readText(fs, path)
  if (text === undefined && !statOf(fs, path, 'lstat')?.isSymbolicLink()) return undefined
  const [pid = ''] = (text ?? '').split(' ')
  const ageMs = Math.abs(fs.date() - writtenAt)
  // Compare only the pids, because the boot time in a process description can vary between calls.
  const isReleased = released.get(fs)?.has(path) && fs.describeProcess().startsWith(`${pid} `)
  return { pid, isRunning: !isReleased && fs.isRunning(text ?? '', writtenAt), ageMs }
}

/**
 * Removes the lock file of a dead process. A second lock, `.clear`, lets only one process at a time
 * recheck and remove it. This cannot remove a new lock by mistake, because none can be created
 * while the old one exists.
 */
function clear(fs: FileSystem, path: string): void {
  const clearLock = `${path}.clear`
  if (lock(fs, clearLock)) {
    try {
      if (ownerOf(fs, path)?.isRunning === false) remove(fs, path)
    } finally {
      remove(fs, clearLock)
    }
    return
  }
  // The process that was removing the lock may have died, or a power cut may have restored its
  // `.clear` file.
  const owner = ownerOf(fs, clearLock)
  if (owner !== undefined && (!owner.isRunning || owner.ageMs > CLEAR_MS)) remove(fs, clearLock)
}

/**
 * Creates the lock file as a hard link, so that it is never empty: another process would take an
 * empty one for a stale lock.
 * @returns false if the file exists.
 */
function lock(fs: FileSystem, path: string): boolean {
  // The temporary file needs a new name: one that a power cut left behind is still a hard link to
  // the old lock.
  const temporary = pathIn(fs, fs.path.dirname(path), temporaryName(fs.draw()))
  try {
    describeIn(fs, temporary)
    fs.call('link', temporary, path)
    return true
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false
    // Fall back to creating the file directly. FAT, Android and others refuse hard links with
    // various codes, and other errors will recur.
  } finally {
    if (exists(fs, temporary)) remove(fs, temporary)
  }
  try {
    describeIn(fs, path)
    return true
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false
    throw error
  }
}

/** Creates a file that describes this process. */
function describeIn(fs: FileSystem, path: string): void {
  const bytes = new TextEncoder().encode(fs.describeProcess())
  const opened = fs.call('open', path, { flags: 'wx', mode: MODE })
  try {
    withFile(fs, opened, (file) => {
      writeAll(fs, file, bytes)
      letAllRead(fs, file)
    })
  } catch (error) {
    // A full disk may allow creating the file, but not writing it.
    remove(fs, path)
    throw error
  }
}

/**
 * Makes a lock file world-readable despite the umask, so that another user's process can see who
 * holds the lock.
 */
function letAllRead(fs: FileSystem, file: number): void {
  try {
    fs.call('fchmod', file, MODE)
  } catch {
    // Ignore the error, because FAT has one mode for all files.
  }
}
