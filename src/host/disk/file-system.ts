// The calls of a file system. Node.js and the simulator implement only these. `Disk` and `Storage`
// are written once above them.

import type { StartBulkWriter } from '../../base/bulk-writer.ts'
import type { Disk, DiskFlags, DiskOpenOptions, DiskPaths, DiskStats } from '../host.ts'

export type { BulkWriter, WholeFile } from '../../base/bulk-writer.ts'

/** How a file is opened. */
export interface Opening extends DiskOpenOptions {
  readonly flags: DiskFlags
}

/** System calls, with their names and arguments in node:fs. A `file` is a descriptor. */
export interface FileCalls {
  open(path: string, opening: Opening): number
  close(file: number): void
  read(file: number, to: Uint8Array, offset: number, length: number, at: number | null): number
  write(file: number, from: Uint8Array, offset: number, length: number, at: number | null): number
  ftruncate(file: number, bytes: number): void
  fsync(file: number): void
  fdatasync(file: number): void
  fstat(file: number): DiskStats
  fchmod(file: number, mode: number): void
  fchown(file: number, uid: number, gid: number): void
  stat(path: string): DiskStats
  lstat(path: string): DiskStats
  readdir(path: string): string[]
  mkdir(path: string, mode: number): void
  rmdir(path: string): void
  unlink(path: string): void
  rename(from: string, to: string): void
  link(existing: string, path: string): void
  symlink(target: string, path: string): void
  readlink(path: string): string
  realpath(path: string): string
  chmod(path: string, mode: number): void
  utimes(path: string, atimeSeconds: number, mtimeSeconds: number): void
  lutimes(path: string, atimeSeconds: number, mtimeSeconds: number): void
}

/** A file system, as one process sees it. */
export interface FileSystem {
  /** Makes a call and blocks until it is done. */
  call<Name extends keyof FileCalls>(
    name: Name,
    ...args: Parameters<FileCalls[Name]>
  ): ReturnType<FileCalls[Name]>
  /** Makes a call in the background. */
  request<Name extends keyof FileCalls>(
    name: Name,
    ...args: Parameters<FileCalls[Name]>
  ): Promise<ReturnType<FileCalls[Name]>>
  /**
   * Syncs the whole file systems that have these paths.
   * @returns false if it cannot promise that all of them are synced.
   */
  syncVolumes?(paths: readonly string[]): Promise<boolean>
  /**
   * Names the in-memory file system that holds a folder, such as `a tmpfs`. Undefined if none is
   * known.
   */
  readonly memoryOf?: (path: string) => string | undefined
  readonly spaceOf?: Disk['spaceOf']
  readonly cloneFile?: Disk['cloneFile']
  readonly startBulkWriter?: StartBulkWriter
  readonly watch: Disk['watch']
  readonly path: DiskPaths
  /** The home folder of the user. */
  home(): string
  /** The clock that gives files their dates, in milliseconds since 1970. */
  date(): number
  /** 12 random hexadecimal digits, for the name of a temporary file. */
  draw(): string
  /** Describes this process for a lock file. The first word is its pid. */
  describeProcess(): string
  /**
   * Whether a process is still running.
   * @param description its result of describeProcess(), written at `writtenAt`.
   */
  isRunning(description: string, writtenAt: number): boolean
  /**
   * Takes an OS-level lock on a folder. It needs no free disk space, and also works between
   * processes that isRunning() cannot see.
   * @returns undefined if the disk does not support it.
   */
  occupy?(folder: string): SystemLock | 'taken' | undefined
}

/** A lock of `FileSystem.occupy()`. */
export interface SystemLock {
  /** False if the lock was removed, or if the folder was replaced by another at the same path. */
  isIntact(): boolean
  /** A warning with advice if the lock may not be exclusive. */
  doubt(): string | undefined
  release(): void
}

/** Decodes the flags of open(). */
export function meaningOf(
  flags: DiskFlags,
): Record<'reads' | 'writes' | 'creates' | 'isExclusive' | 'empties' | 'appends', boolean> {
  const [kind] = flags
  return {
    reads: kind === 'r' || flags.endsWith('+'),
    writes: flags !== 'r',
    creates: kind !== 'r',
    isExclusive: flags.includes('x'),
    empties: kind === 'w',
    appends: kind === 'a',
  }
}

/**
 * Windows and some file systems cannot sync a folder, and nobody can sync one that they may not
 * read.
 */
export const UNSYNCABLE: readonly unknown[] = [
  'EACCES',
  'EPERM',
  'EISDIR',
  'EINVAL',
  'ENOTSUP',
  'EBADF',
]
