// Replaces a small file as a whole, so that a power failure leaves the old or the new text. Normally a draft is renamed. If a new
// file cannot take the place of the old one, as with a file that is mounted into a container, the old one is rewritten.

import { randomBytes } from 'node:crypto'
import {
  closeSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeSync,
} from 'node:fs'
import { basename, dirname, isAbsolute, join, sep } from 'node:path'

const DRAFT = /^\.lyre-[\da-f]{12}\.draft$/
/** Writing a draft never takes this long. */
const DRAFT_MS = 60_000
/** The permissions of users other than the owner and the group. */
const EVERYBODY = 0o007
/** The folder, the owner or a mount does not allow a new file. */
const IRREPLACEABLE: readonly unknown[] = ['EACCES', 'EPERM', 'EROFS', 'EBUSY', 'EXDEV', 'EINVAL']
/** Windows and some file systems cannot sync a folder, and nobody can sync one that they may not read. */
const UNSYNCABLE: readonly unknown[] = ['EACCES', 'EPERM', 'EISDIR', 'EINVAL', 'ENOTSUP', 'EBADF']

/**
 * Replaces or creates a file and its folder, and returns when both are on the disk. Links, owner and mode stay.
 * @param isSecret whether only the owner may read a new file, and never everybody an existing one.
 * @throws the error of the system. The file has its old text then.
 */
export function replaceFile(path: string, text: string, isSecret: boolean): void {
  makeFolder(dirname(path))
  // This also refuses a circle of links.
  const old = statSync(path, { throwIfNoEntry: false })
  if (old?.isFile() === false) throw new Error('it is not a file')
  const target = follow(path)
  const content = { bytes: Buffer.from(text), isSecret }
  try {
    // Other names of the file would keep the old text after a rename.
    if (old === undefined || old.nlink <= 1) {
      renameDraft(target, content, old)
      return
    }
  } catch (error) {
    if (old === undefined || !IRREPLACEABLE.includes(codeOf(error))) throw error
  }
  rewrite(target, content)
}

interface Content {
  readonly bytes: Buffer
  readonly isSecret: boolean
}

/** The end of a chain of links, which need not exist. */
function follow(path: string): string {
  const folder = realpathSync.native(dirname(path))
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()
  return isLink ? follow(pathIn(folder, readlinkSync(path))) : join(folder, basename(path))
}

/** Like join(), but `..` stays for the system to read: behind a link, it leads somewhere else than the text suggests. */
export function pathIn(folder: string, path: string): string {
  if (isAbsolute(path)) return path
  const whole = folder.endsWith(sep) ? folder + path : folder + sep + path
  return whole.split(/[/\\]/).includes('..') ? whole : join(folder, path)
}

function renameDraft(target: string, { bytes, isSecret }: Content, old: Stats | undefined): void {
  const folder = dirname(target)
  // The name of the target may already have the greatest length.
  const draft = join(folder, `.lyre-${randomBytes(6).toString('hex')}.draft`)
  removeOldDrafts(folder)
  const opened = openSync(draft, 'wx', isSecret || old ? 0o600 : 0o644)
  try {
    withFile(opened, (file) => {
      if (old !== undefined) inherit(file, old, isSecret)
      writeAll(file, bytes)
      fsyncSync(file)
    })
    renameSync(draft, target)
  } catch (error) {
    rmSync(draft, { force: true })
    throw error
  }
  syncFolder(folder)
}

/** FAT refuses to change owners and modes, but there they are the same for all files. */
function inherit(file: number, old: Stats, isSecret: boolean): void {
  const { uid, gid, mode } = fstatSync(file)
  if (uid !== old.uid || gid !== old.gid) fchownSync(file, old.uid, old.gid)
  try {
    fchmodSync(file, old.mode & 0o777 & ~(isSecret ? EVERYBODY : 0))
  } catch (error) {
    if (mode !== old.mode) throw error
  }
}

/** A power failure leaves its draft behind, which may have a key. */
function removeOldDrafts(folder: string): void {
  try {
    for (const name of readdirSync(folder).filter((name) => DRAFT.test(name))) {
      const path = join(folder, name)
      if (Math.abs(Date.now() - lstatSync(path).mtimeMs) > DRAFT_MS) rmSync(path)
    }
  } catch {
    // They do not hinder the new draft.
  }
}

function rewrite(target: string, { bytes, isSecret }: Content): void {
  withFile(openSync(target, 'r+'), (file) => {
    const { mode } = fstatSync(file)
    if (isSecret && (mode & EVERYBODY) !== 0) fchmodSync(file, mode & 0o777 & ~EVERYBODY)
    const before = readFileSync(file)
    // Empty lines cover the rest of a longer text, so that the file is valid before it is truncated.
    const padded = Buffer.alloc(Math.max(bytes.length, before.length), '\n')
    bytes.copy(padded)
    try {
      writeAll(file, padded)
      fsyncSync(file)
    } catch (error) {
      ftruncateSync(file, before.length)
      writeAll(file, before)
      throw error
    }
    ftruncateSync(file, bytes.length)
    fsyncSync(file)
  })
}

/** A write that reaches a limit is short. Only the next one fails. */
function writeAll(file: number, bytes: Buffer): void {
  for (let done = 0; done < bytes.length; ) {
    const count = writeSync(file, bytes, done, bytes.length - done, done)
    if (count === 0) throw new Error('the disk takes no more bytes')
    done += count
  }
}

/**
 * Creates a folder and its parents one by one, because a recursive mkdirSync() never returns where no folder can be created, as
 * in /proc.
 */
export function makeFolder(path: string): void {
  if (existsSync(path)) return
  const parent = dirname(path)
  if (parent !== path) makeFolder(parent)
  try {
    mkdirSync(path)
    syncFolder(parent)
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
  }
}

/** Until its folder is synced, a power failure can take a new name back. */
function syncFolder(path: string): void {
  try {
    withFile(openSync(path, 'r'), fsyncSync)
  } catch (error) {
    if (!UNSYNCABLE.includes(codeOf(error))) throw error
  }
}

/** Closes an open file after `act`. */
export function withFile<Result>(file: number, act: (file: number) => Result): Result {
  try {
    return act(file)
  } finally {
    closeSync(file)
  }
}

/** The code of an error of the system, such as `ENOENT`. */
export function codeOf(error: unknown): unknown {
  return (error as NodeJS.ErrnoException | undefined)?.code
}
