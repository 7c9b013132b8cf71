// File system helpers for the modules of updates.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import { PIECE_BYTES, piecesOf } from '../../../../protocol/files/files.ts'
import type { FileStore } from '../../files/file-store.ts'
import { closeAfter, codeOf, type Disk, type DiskStats, isMissing } from '../../kit.ts'

/** The default modes of entries. They do not depend on the umask. */
export const USUAL_MODES = { file: 0o644, folder: 0o755, link: 0o777 } as const
/** The suffixes of SQLite's sidecar files, which hold a part of the database. */
export const SIDECAR_SUFFIXES: readonly string[] = ['-wal', '-shm', '-journal']
export const OWNER = 0o700
const OWNER_WRITES = 0o200
const HASH_BYTES = 32
const ABSENT = ['ENOENT', 'ENOTDIR']
const UNREACHABLE = [...ABSENT, 'EACCES', 'EPERM', 'ELOOP', 'ENAMETOOLONG']

/** Resolves to undefined instead of rejecting if the path of a file system call does not exist. */
export function orAbsent<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return unless(ABSENT, call)
}

/** Like orAbsent(), but also if access is denied, or symlinks form a loop. */
export function orUnreachable<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return unless(UNREACHABLE, call)
}

/**
 * Awaits a call that sets an owner, mode or date. Ignores errors if the entry is another user's, or
 * the file system lacks support.
 */
export function ifAllowed(call: Promise<unknown>): Promise<unknown> {
  return unless([...UNREACHABLE, 'EINVAL', 'ENOTSUP', 'ENOSYS'], call)
}

/**
 * Reads the target of a symlink.
 * @returns undefined if the entry is no symlink, which Windows reports as UNKNOWN.
 */
export function targetAt(disk: Disk, path: string): Promise<string | undefined> {
  return unless([...UNREACHABLE, 'EINVAL', 'UNKNOWN'], disk.readlink(path))
}

async function unless<Result>(
  codes: readonly string[],
  call: Promise<Result>,
): Promise<Result | undefined> {
  try {
    return await call
  } catch (error) {
    if (codes.includes(`${codeOf(error)}`)) return undefined
    throw error
  }
}

/** The name of the SQLite database if this is the name of a sidecar file, such as `shop.db-wal`. */
export function databaseOf(name: string): string | undefined {
  const ending = SIDECAR_SUFFIXES.find((one) => name.endsWith(one))
  return ending && name.slice(0, -ending.length)
}

/** The folders above a name, the outermost first. */
export function foldersAbove(name: string): string[] {
  const parent = parentOf(name)
  return parent === '' ? [] : [...foldersAbove(parent), parent]
}

/** Whether two paths are hard links to the same file. */
export async function isSameFile(disk: Disk, one: string, other: string): Promise<boolean> {
  const stats = await orAbsent(disk.lstat(one))
  if (stats === undefined || !stats.isFile() || stats.nlink < 2) return false
  return stats.ino === (await orAbsent(disk.lstat(other)))?.ino
}

/** Whether two paths resolve to the same real path. */
export async function leadsTo(disk: Disk, path: string, entry: string): Promise<boolean> {
  const real = await orUnreachable(disk.realpath(path))
  return real !== undefined && real === (await orUnreachable(disk.realpath(entry)))
}

/** The concatenated hashes of a file's pieces. */
export async function hashesOf(store: FileStore, path: string, bytes: number): Promise<Uint8Array> {
  const hashes = new Uint8Array(HASH_BYTES * piecesOf(bytes))
  for (let offset = 0; offset < bytes; offset += PIECE_BYTES) {
    const piece = await store.read(path, offset, Math.min(PIECE_BYTES, bytes - offset))
    hashes.set(store.hash(piece), (HASH_BYTES * offset) / PIECE_BYTES)
    store.release(piece)
  }
  return hashes
}

/** Makes a new file with the content of another one. The caller sets its mode, and syncs it. */
export async function copyFile(store: FileStore, from: string, to: string): Promise<void> {
  const { disk } = store
  if (disk.cloneFile !== undefined) return await disk.cloneFile(from, to)
  const { size } = await disk.stat(from)
  for (let offset = 0; offset === 0 || offset < size; offset += PIECE_BYTES) {
    const piece = await store.read(from, offset, Math.min(PIECE_BYTES, size - offset))
    await store.write(to, offset, piece)
    store.release(piece)
  }
}

/**
 * Sets the owner and group of an entry. If this user may not change the owner, it tries to set only
 * the group.
 */
export async function copyOwner(
  disk: Disk,
  path: string,
  { uid, gid }: Pick<DiskStats, 'uid' | 'gid'>,
): Promise<void> {
  const own = await disk.lstat(path)
  if (own.uid === uid && own.gid === gid) return
  await closeAfter(disk.open(path, 'r', { followLink: false }), async (file) => {
    await file.chown?.(uid, gid).catch(() => file.chown?.(own.uid, gid))
  }).catch((error: unknown) => {
    if (!['EPERM', 'EACCES', 'EINVAL'].includes(`${codeOf(error)}`)) throw error
  })
}

/** Gives a folder the owner and the mode of another one, and lets its owner write. */
export async function copyRights(disk: Disk, path: string, model: DiskStats): Promise<void> {
  const mode = (model.mode & 0o7777) | OWNER
  await copyOwner(disk, path, model)
  if (((await disk.lstat(path)).mode & 0o7777) !== mode) await disk.chmod(path, mode)
}

/**
 * Creates the parent folders of `name` in `root`. Each gets the owner and mode of its counterpart
 * in `model`, or else of its parent.
 * @returns false if a file or symlink occupies one of the paths. Symlinks are not followed, because
 *   they could lead anywhere.
 */
export async function makeFoldersAbove(
  disk: Disk,
  root: string,
  name: string,
  model: string,
): Promise<boolean> {
  const { join, dirname } = disk.path
  for (const folder of foldersAbove(name)) {
    const path = join(root, folder)
    const there = await orAbsent(disk.lstat(path))
    if (there?.isDirectory() === false) return false
    if (there !== undefined) continue
    const like = await orAbsent(disk.lstat(join(model, folder)))
    await changeFolder(disk, dirname(path), () => disk.mkdir(path))
    await copyRights(disk, path, like?.isDirectory() ? like : await disk.lstat(dirname(path)))
    await disk.sync(path)
    await disk.sync(dirname(path))
  }
  return true
}

/**
 * Runs `act`, which changes a folder's entries, and then restores the folder's mode and date. Only
 * the folder's owner can do that.
 */
export async function changeFolder(
  disk: Disk,
  folder: string,
  act: () => Promise<unknown>,
): Promise<void> {
  const { mode, mtimeMs } = await disk.lstat(folder)
  const isLocked = (mode & OWNER_WRITES) === 0
  if (isLocked) await disk.chmod(folder, (mode & 0o7777) | OWNER_WRITES)
  try {
    await act()
  } finally {
    if (isLocked) await disk.chmod(folder, mode & 0o7777)
    await ifAllowed(disk.utimes(folder, mtimeMs / 1_000, mtimeMs / 1_000))
  }
}

/** Like `rm -rf`, but also removes read-only folders. */
export async function removeAll(disk: Disk, path: string): Promise<void> {
  try {
    await disk.rm(path, { recursive: true, force: true })
  } catch (error) {
    if (isMissing(error)) return
    if (!(await disk.lstat(path)).isDirectory()) throw error
    await disk.chmod(path, OWNER)
    for (const name of await disk.readdir(path)) await removeAll(disk, disk.path.join(path, name))
    await disk.rmdir(path)
  }
}

/**
 * Reads one of Lyre's JSON files that holds a list.
 * @returns an empty list if it is absent or damaged.
 */
export async function readList<Item>(disk: Disk, path: string): Promise<Item[]> {
  const text = (await orUnreachable(disk.readFile(path, 'utf8'))) ?? ''
  try {
    const list: unknown = JSON.parse(text)
    return Array.isArray(list) ? list : []
  } catch {
    return []
  }
}
