// Replaces a small file with synchronous calls, using the same steps as saveFile().

import { codeOf } from '../../base/disk-helpers.ts'
import type { WriteOptions } from '../host.ts'
import {
  awaitSteps,
  type Replacement,
  replace,
  type StepDisk,
  type StepFile,
} from '../saving/atomic-replace.ts'
import { exists, makeFolder, readUpTo, syncFolder, writeAll } from './blocking-calls.ts'
import { type FileSystem, UNSYNCABLE } from './file-system.ts'

const CHANGES: readonly string[] = ['write', 'ftruncate', 'rename']

/**
 * Replaces or creates a file and its folder, and returns when both are on the disk. Links, owner
 * and mode stay.
 * @throws the error of the system. The file has its old text then.
 */
export function replaceFile(
  fs: FileSystem,
  path: string,
  text: string,
  options: WriteOptions,
): void {
  makeFolderOf(fs, path, options)
  const steps = replace(diskOf(fs), path, contentOf(fs, text, options))
  for (let next = steps.next(); !next.done; ) next = steps.next(next.value)
}

/**
 * Like replaceFile(), but the fsyncs are asynchronous, because they can take seconds. All other
 * calls are synchronous, so this write cannot overwrite a later one.
 * @param isLatest returns false once a later write has begun. This write then changes nothing more,
 *   and rejects.
 */
export async function replaceFileSoon(
  fs: FileSystem,
  path: string,
  text: string,
  isLatest: () => boolean,
  options: WriteOptions = {},
): Promise<void> {
  makeFolderOf(fs, path, options)
  const disk = diskOf({
    ...fs,
    call(name, ...args) {
      if (CHANGES.includes(name) && !isLatest()) throw new Error('a later write has replaced it')
      return name === 'fsync' ? (fs.request(name, ...args) as never) : fs.call(name, ...args)
    },
  })

  const sync = async (folder: string) => {
    let file: number | undefined
    try {
      file = fs.call('open', folder, { flags: 'r' })
      await fs.request('fsync', file)
    } catch (error) {
      if (!UNSYNCABLE.includes(codeOf(error))) throw error
    } finally {
      if (file !== undefined) fs.call('close', file)
    }
  }

  await awaitSteps(replace({ ...disk, sync }, path, contentOf(fs, text, options)))
}

/**
 * Creates the parent folder. For a public file it makes the folder readable for all, whatever the
 * umask is.
 */
function makeFolderOf(fs: FileSystem, path: string, { isPublic }: WriteOptions): void {
  const folder = fs.path.dirname(path)
  if (exists(fs, folder)) return
  makeFolder(fs, folder)
  try {
    if (isPublic) fs.call('chmod', folder, 0o755)
  } catch {
    // Ignore the error, because FAT has no file modes.
  }
}

function contentOf(fs: FileSystem, text: string, options: WriteOptions): Replacement {
  const { isSecret = false, isPublic = false, like } = options
  const bytes = new TextEncoder().encode(text)
  return { bytes, mode: isSecret ? 0o600 : 0o644, isSecret, isPublic, like, draw: () => fs.draw() }
}

function diskOf(fs: FileSystem): StepDisk {
  return {
    path: fs.path,
    stat: (path) => fs.call('stat', path),
    lstat: (path) => fs.call('lstat', path),
    realpath: (path) => fs.call('realpath', path),
    readlink: (path) => fs.call('readlink', path),
    readdir: (path) => fs.call('readdir', path),
    open: (path, flags, mode) => fileOf(fs, fs.call('open', path, { flags, mode })),
    rename: (from, to) => fs.call('rename', from, to),
    unlink: (path) => fs.call('unlink', path),
    sync: (folder) => syncFolder(fs, folder),
  }
}

function fileOf(fs: FileSystem, file: number): StepFile {
  return {
    stat: () => fs.call('fstat', file),
    readFile: () => readUpTo(fs, file, fs.call('fstat', file).size),
    write: (bytes) => writeAll(fs, file, bytes),
    truncate: (bytes) => fs.call('ftruncate', file, bytes),
    chmod: (mode) => fs.call('fchmod', file, mode),
    chown: (uid, gid) => fs.call('fchown', file, uid, gid),
    sync: () => fs.call('fsync', file),
    close: () => fs.call('close', file),
  }
}
