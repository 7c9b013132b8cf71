// Replaces a small file as a whole, so that a power failure leaves the old or the new text. Normally a draft is renamed. If a new
// file cannot take the place of the old one, as with a file that is mounted into a container, the old one is rewritten.

import { codeOf } from '../base/files.ts'
import type { DiskStats } from '../host.ts'
import type { FileSystem } from './file-system.ts'
import {
  extended,
  makeFolder,
  pathIn,
  readUpTo,
  remove,
  statOf,
  syncFolder,
  withFile,
  writeAll,
} from './steps.ts'

const DRAFT = /^\.lyre-[\da-f]{12}\.draft$/
/** Writing a draft never takes this long. */
const DRAFT_MS = 60_000
/** The permissions of users other than the owner and the group. */
const EVERYBODY = 0o007
/** The folder, the owner or a mount does not allow a new file. */
const IRREPLACEABLE: readonly unknown[] = ['EACCES', 'EPERM', 'EROFS', 'EBUSY', 'EXDEV', 'EINVAL']

/**
 * Replaces or creates a file and its folder, and returns when both are on the disk. Links, owner and mode stay.
 * @param isSecret whether only the owner may read a new file, and never everybody an existing one.
 * @throws the error of the system. The file has its old text then.
 */
export function replaceFile(fs: FileSystem, path: string, text: string, isSecret: boolean): void {
  makeFolder(fs, fs.path.dirname(path))
  // This also refuses a circle of links.
  const old = statOf(fs, path)
  if (old?.isFile() === false) throw new Error('it is not a file')
  const target = follow(fs, path)
  const content = { bytes: new TextEncoder().encode(text), isSecret }
  try {
    // Other names of the file would keep the old text after a rename.
    if (old === undefined || old.nlink <= 1) {
      renameDraft(fs, target, content, old)
      return
    }
  } catch (error) {
    if (old === undefined || !IRREPLACEABLE.includes(codeOf(error))) throw error
  }
  rewrite(fs, target, content)
}

interface Content {
  readonly bytes: Uint8Array
  readonly isSecret: boolean
}

/** The end of a chain of links, which need not exist. */
function follow(fs: FileSystem, path: string): string {
  const { dirname, basename, join } = fs.path
  const folder = fs.call('realpath', dirname(path))
  if (!statOf(fs, path, 'lstat')?.isSymbolicLink()) return join(folder, basename(path))
  return follow(fs, pathIn(fs, folder, fs.call('readlink', path)))
}

/** A new path in a folder. It is short, because the name of the target may already have the greatest length. */
export function draftIn(fs: FileSystem, folder: string): string {
  return pathIn(fs, folder, `.lyre-${fs.draw()}.draft`)
}

function renameDraft(
  fs: FileSystem,
  target: string,
  { bytes, isSecret }: Content,
  old: DiskStats | undefined,
): void {
  const folder = fs.path.dirname(target)
  const draft = draftIn(fs, folder)
  removeOldDrafts(fs, folder)
  const opened = fs.call('open', draft, { flags: 'wx', mode: isSecret || old ? 0o600 : 0o644 })
  try {
    withFile(fs, opened, (file) => {
      if (old !== undefined) inherit(fs, file, old, isSecret)
      writeAll(fs, file, bytes)
      fs.call('fsync', file)
    })
    fs.call('rename', draft, target)
  } catch (error) {
    remove(fs, draft)
    throw error
  }
  syncFolder(fs, folder)
}

/** FAT refuses to change owners and modes, but there they are the same for all files. */
function inherit(fs: FileSystem, file: number, old: DiskStats, isSecret: boolean): void {
  const { uid, gid, mode } = fs.call('fstat', file)
  if (uid !== old.uid || gid !== old.gid) fs.call('fchown', file, old.uid, old.gid)
  try {
    fs.call('fchmod', file, old.mode & 0o777 & ~(isSecret ? EVERYBODY : 0))
  } catch (error) {
    if (mode !== old.mode) throw error
  }
}

/** A power failure leaves its draft behind, which may have a key. */
function removeOldDrafts(fs: FileSystem, folder: string): void {
  try {
    for (const name of fs.call('readdir', folder).filter((name) => DRAFT.test(name))) {
      const path = fs.path.join(folder, name)
      if (Math.abs(fs.date() - fs.call('lstat', path).mtimeMs) > DRAFT_MS) remove(fs, path)
    }
  } catch {
    // They do not hinder the new draft.
  }
}

function rewrite(fs: FileSystem, target: string, { bytes, isSecret }: Content): void {
  withFile(fs, fs.call('open', target, { flags: 'r+' }), (file) => {
    const { mode, size: oldSize } = fs.call('fstat', file)
    if (isSecret && (mode & EVERYBODY) !== 0) fs.call('fchmod', file, mode & 0o777 & ~EVERYBODY)
    const before = readUpTo(fs, file, oldSize)
    // Empty lines give both texts the same length, so that the size never changes together with the text. A disk overwrites a
    // sector, which holds a whole key file, in one step.
    const size = Math.max(bytes.length, before.length)
    try {
      for (const text of before.length < size ? [before, bytes] : [bytes]) {
        writeAll(fs, file, extended(text, size).fill(0x0a, text.length))
        fs.call('fsync', file)
      }
    } catch (error) {
      fs.call('ftruncate', file, before.length)
      writeAll(fs, file, before)
      throw error
    }
    fs.call('ftruncate', file, bytes.length)
    fs.call('fsync', file)
  })
}
