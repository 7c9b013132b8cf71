// Replaces a small file with calls that block, by the steps of saveFile().

import { replace, type StepDisk, type StepFile } from '../base/replacing.ts'
import type { FileSystem } from './file-system.ts'
import { makeFolder, readUpTo, syncFolder, writeAll } from './steps.ts'

/**
 * Replaces or creates a file and its folder, and returns when both are on the disk. Links, owner and mode stay.
 * @param isSecret whether only the owner may read a new file, and never everybody an existing one.
 * @throws the error of the system. The file has its old text then.
 */
export function replaceFile(fs: FileSystem, path: string, text: string, isSecret: boolean): void {
  makeFolder(fs, fs.path.dirname(path))
  const content = { bytes: new TextEncoder().encode(text), mode: isSecret ? 0o600 : 0o644 }
  const steps = replace(diskOf(fs), path, { ...content, isSecret, draw: () => fs.draw() })
  for (let next = steps.next(); !next.done; ) next = steps.next(next.value)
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
