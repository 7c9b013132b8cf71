// Reads and writes pieces of files. Each call opens and closes its file, because an offer can have
// more files than a process may open.

import {
  closeAfter,
  type Disk,
  type DiskFlags,
  type DiskStats,
  forEachAtOnce,
  isMissing,
} from '../kit.ts'

/**
 * File operations for the possibly large files of users. Errors have the `code` of the system, for
 * example `ENOSPC`.
 */
export interface FileStore {
  /** The underlying disk, for operations that this interface lacks. */
  readonly disk: Disk
  /** SHA-256. */
  hash(bytes: Uint8Array): Uint8Array
  /** Joins a folder and a relative `name`, which uses `/` as its separator. */
  join(folder: string, name: string): string
  /**
   * The base name of a path, after resolving it, so that `.` gives the name of the working folder.
   */
  nameOf(path: string): string
  /** Resolves symlinks, like realpath. Fails if the path does not exist. */
  resolve(path: string): Promise<string>
  /** Like lstat, so it follows no symlink. Returns undefined if the path does not exist. */
  stat(path: string): Promise<StoreEntry | undefined>
  /** The names in a folder. */
  list(folder: string): Promise<readonly string[]>
  /** Reads up to this many bytes, fewer only at the end of the file. */
  read(path: string, offset: number, bytes: number): Promise<Uint8Array>
  /** Frees the buffer of a result of read() for reuse. The caller must not use it afterwards. */
  release(content: Uint8Array): void
  /**
   * Writes into a file. The file and its folders are created if needed. Only its owner can read a
   * new file.
   */
  write(path: string, offset: number, content: Uint8Array): Promise<void>
  /** Writes into a file that has to exist. */
  change(path: string, offset: number, content: Uint8Array): Promise<void>
  /**
   * Fsyncs files and folders, and ignores missing ones.
   * @throws if one of them may not survive a power failure.
   */
  syncAll(paths: readonly string[]): Promise<void>
  /** Fsyncs a folder, so that its entries survive a power failure. A missing folder is ignored. */
  syncFolder(path: string): Promise<void>
  /** Renames an entry, replacing anything at `to`. */
  rename(from: string, to: string): Promise<void>
  /** Removes a file, if it exists. */
  remove(path: string): Promise<void>
}

/** The result of stat(). */
export interface StoreEntry {
  readonly kind: 'file' | 'folder' | 'link' | 'other'
  readonly bytes: number
  /** The permissions, without setuid, setgid and the sticky bit. */
  readonly mode: number
  /** In whole milliseconds since 1970. */
  readonly modifiedAt: number
  /** Whether a file has other hard links. */
  readonly isLinked: boolean
  /** A fingerprint of inode, size and timestamps, which differs after each change. */
  readonly version: string
}

/**
 * Reads of this size reuse released buffers, because new ones would pile up until the garbage
 * collector runs.
 */
const SPARE_BYTES = 1_048_576
const spare: WeakRef<ArrayBufferLike>[] = []

/** Creates a FileStore on a disk. */
export function createStore(disk: Disk, hash: FileStore['hash']): FileStore {
  const { join, basename, dirname, resolve } = disk.path
  const writeTo = (path: string, flag: DiskFlags, offset: number, content: Uint8Array) => {
    const options = { flag, mode: 0o600, followLink: false }
    // Most files have one piece, and writeFile() is cheaper than opening a file handle.
    if (offset === 0) return disk.writeFile(path, content, options)
    return closeAfter(disk.open(path, flag, options), async (file) => {
      await file.write(content, 0, content.length, offset)
    })
  }

  const sync = (path: string) =>
    disk.sync(path).catch((error) => {
      if (!isMissing(error)) throw error
    })

  return {
    disk,
    hash,
    join,
    nameOf: (path) => basename(resolve(path)),
    resolve: (path) => disk.realpath(path),
    async stat(path) {
      try {
        const stats = await disk.lstat(path)
        const { size, mtimeMs, ctimeMs, ino } = stats
        return {
          kind: kindOf(stats),
          bytes: size,
          mode: stats.mode & 0o777,
          modifiedAt: Math.floor(mtimeMs),
          isLinked: stats.nlink > 1,
          version: `${ino} ${size} ${mtimeMs} ${ctimeMs}`,
        }
      } catch (error) {
        if (isMissing(error)) return undefined
        throw error
      }
    },
    list: (folder) => disk.readdir(folder),
    read: (path, offset, bytes) =>
      closeAfter(disk.open(path), async (file) => {
        const used = bytes === SPARE_BYTES ? spare.pop()?.deref() : undefined
        const content = new Uint8Array(used ?? new ArrayBuffer(bytes))
        return content.subarray(0, (await file.read(content, 0, bytes, offset)).bytesRead)
      }),
    release({ buffer }) {
      if (buffer.byteLength === SPARE_BYTES) spare.push(new WeakRef(buffer))
    },
    async write(path, offset, content) {
      try {
        await writeTo(path, 'c', offset, content)
      } catch (error) {
        if (!isMissing(error)) throw error
        await disk.mkdir(dirname(path), { recursive: true })
        await writeTo(path, 'c', offset, content)
      }
    },
    change: (path, offset, content) => writeTo(path, 'r+', offset, content),
    async syncAll(paths) {
      try {
        if (disk.syncAll !== undefined) return await disk.syncAll(paths)
      } catch (error) {
        if (!isMissing(error)) throw error
      }
      await forEachAtOnce(paths, sync)
    },
    syncFolder: sync,
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.rm(path, { force: true }),
  }
}

function kindOf(stats: DiskStats): StoreEntry['kind'] {
  if (stats.isFile()) return 'file'
  if (stats.isDirectory()) return 'folder'
  return stats.isSymbolicLink() ? 'link' : 'other'
}
