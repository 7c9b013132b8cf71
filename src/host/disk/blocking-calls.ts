// Synchronous file helpers, used by storage, folder locks and file replacement.

import { codeOf, isMissing } from '../../base/disk-helpers.ts'
import { decodeLeniently } from '../../base/text-encoding.ts'
import type { DiskStats } from '../host.ts'
import { type FileSystem, UNSYNCABLE } from './file-system.ts'

/** The largest file that readText() reads. Lyre's own files are always smaller. */
const FILE_BYTES_MAX = 1_048_576
const FIRST_READ_BYTES = 4_096

/**
 * Like join(), but leaves `..` for the OS to resolve, because after a symbolic link it leads to the
 * parent of the link's target.
 */
export function pathIn(fs: FileSystem, folder: string, path: string): string {
  const { isAbsolute, join, sep } = fs.path
  if (isAbsolute(path)) return path
  const whole = folder.endsWith(sep) ? folder + path : folder + sep + path
  return whole.split(/[/\\]/).includes('..') ? whole : join(folder, path)
}

/** @returns undefined if there is nothing at the path. */
export function statOf(
  fs: FileSystem,
  path: string,
  how: 'stat' | 'lstat' = 'stat',
): DiskStats | undefined {
  return unlessMissing(() => fs.call(how, path))
}

/** Whether a path can be reached. */
export function exists(fs: FileSystem, path: string): boolean {
  try {
    return statOf(fs, path) !== undefined
  } catch {
    return false
  }
}

/** Removes a file, if it exists. */
export function remove(fs: FileSystem, path: string): void {
  unlessMissing(() => fs.call('unlink', path))
}

/** @returns undefined if the file is absent, and an empty text if it is larger than 1 MiB. */
export function readText(fs: FileSystem, path: string): string | undefined {
  return unlessMissing(() =>
    withFile(fs, fs.call('open', path, { flags: 'r' }), (file) => {
      const bytes = readUpTo(fs, file, FILE_BYTES_MAX + 1)
      return bytes.length > FILE_BYTES_MAX ? '' : decodeLeniently(bytes)
    }),
  )
}

/** Decodes UTF-8 as Node.js does, which keeps a byte order mark. */
export function textOf(bytes: Uint8Array): string {
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)
}

/** Reads until the end, because pipes and devices do not report their size. */
export function readUpTo(fs: FileSystem, file: number, bytesMax: number): Uint8Array {
  let bytes: Uint8Array = new Uint8Array(Math.min(FIRST_READ_BYTES, bytesMax))
  let done = 0
  while (done < bytesMax) {
    if (done === bytes.length) bytes = extended(bytes, Math.min(2 * done, bytesMax))
    const count = fs.call('read', file, bytes, done, bytes.length - done, null)
    if (count === 0) break
    done += count
  }
  return bytes.subarray(0, done)
}

/** Copies `bytes` into an array of `length` bytes, padded with zeros. */
export function extended(bytes: Uint8Array, length: number): Uint8Array {
  const longer = new Uint8Array(length)
  longer.set(bytes)
  return longer
}

/** Loops, because a write that reaches a limit is partial, and only the next one fails. */
export function writeAll(fs: FileSystem, file: number, bytes: Uint8Array): void {
  for (let done = 0; done < bytes.length; ) {
    done += checkWritten(fs.call('write', file, bytes, done, bytes.length - done, done))
  }
}

/** @throws Error if a write wrote 0 bytes, because retrying would loop forever. */
export function checkWritten(count: number): number {
  if (count === 0) throw new Error('the disk takes no more bytes')
  return count
}

/** Creates a folder and its parents, and syncs their names. */
export function makeFolder(fs: FileSystem, path: string, mode = 0o777): void {
  if (exists(fs, path)) return
  const parent = fs.path.dirname(path)
  if (parent !== path) makeFolder(fs, parent)
  try {
    fs.call('mkdir', path, mode)
    syncFolder(fs, parent)
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error
  }
}

/**
 * Fsyncs a folder. Until then, a power failure can undo the creation or renaming of its entries.
 */
export function syncFolder(fs: FileSystem, path: string): void {
  try {
    withFile(fs, fs.call('open', path, { flags: 'r' }), (folder) => fs.call('fsync', folder))
  } catch (error) {
    if (!UNSYNCABLE.includes(codeOf(error))) throw error
  }
}

/** Closes an open file after `act`. */
export function withFile<Result>(
  fs: FileSystem,
  file: number,
  act: (file: number) => Result,
): Result {
  try {
    return act(file)
  } finally {
    fs.call('close', file)
  }
}

function unlessMissing<Result>(act: () => Result): Result | undefined {
  try {
    return act()
  } catch (error) {
    if (isMissing(error)) return undefined
    throw error
  }
}
