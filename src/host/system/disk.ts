// The file system of Node.js.

import { randomBytes } from 'node:crypto'
import fs from 'node:fs'
import { homedir } from 'node:os'
import { basename, dirname, isAbsolute, join, resolve, sep } from 'node:path'
import { createDisk } from '../disk/disk.ts'
import { type FileCalls, type FileSystem, meaningOf, type Opening } from '../disk/file-system.ts'
import { createStorage } from '../disk/storage.ts'
import type { Disk, Storage } from '../host.ts'
import { systemClock } from './clock.ts'
import { decodePath, encodePath } from './file-names.ts'
import { occupy } from './folder-lock-socket.ts'
import { memoryOf } from './memory-file-systems.ts'
import { describeProcess, isRunning } from './process-liveness.ts'
import { syncVolumes } from './syncfs.ts'
import { startBulkWriter } from './writer-thread.ts'

type Name = keyof FileCalls
type NodeFunction = (...args: unknown[]) => unknown

const RENAMES_MAX = 10
const RENAME_MS = 50
/**
 * Errors of a rename on Windows while a virus scanner briefly has the new file open. The rename is
 * then retried.
 */
const SCANNED: readonly unknown[] = ['EPERM', 'EACCES', 'EBUSY']
/** These calls return names, which may not be UTF-8. */
const NAMING: readonly Name[] = ['readdir', 'readlink', 'realpath']

/** The file system of this machine. */
export const systemFiles: FileSystem = {
  call: (name, ...args) => decode(functionOf(name, 'Sync')(...encode(name, args))) as never,
  request: (name, ...args) => request(name, encode(name, args)) as never,
  syncVolumes,
  memoryOf,
  async spaceOf(path) {
    const { bavail, blocks, bsize } = await fs.promises.statfs(encodePath(path))
    return blocks > 0 ? { freeBytes: bavail * bsize, totalBytes: blocks * bsize } : undefined
  },
  cloneFile: (from, to) =>
    fs.promises.copyFile(encodePath(from), encodePath(to), fs.constants.COPYFILE_FICLONE),
  startBulkWriter,
  watch(folder, callback) {
    const options = { persistent: false, encoding: 'buffer' } as const
    const watcher = fs.watch(encodePath(folder), options, (_, name) => {
      callback(name === null ? undefined : decodePath(name))
    })
    watcher.on('error', () => callback(undefined))
    return () => watcher.close()
  },
  path: { sep, join, resolve, dirname, basename, isAbsolute },
  home: homedir,
  date: () => Date.now(),
  draw: () => randomBytes(6).toString('hex'),
  describeProcess,
  isRunning,
  occupy,
}

/** The files of this machine. */
export const systemDisk: Disk = createDisk(systemFiles)

/** The same files for the state and the keys of nodes. */
export const systemStorage: Storage = createStorage(systemFiles)

/** Avoids an async function for speed, because fetching files makes several calls for each file. */
function request(name: Name, args: readonly unknown[], attempt = 1): Promise<unknown> {
  return new Promise((done, failed) => {
    functionOf(name, '')(...args, (error: unknown, result: unknown) => {
      if (error) failed(error)
      else done(decode(result))
    })
  }).catch(async (error: NodeJS.ErrnoException) => {
    const isScanned =
      name === 'rename' && process.platform === 'win32' && SCANNED.includes(error.code)
    if (!isScanned || attempt === RENAMES_MAX) {
      // Errors from node:fs callbacks have no stack, so capture the async stack of the awaiting
      // functions.
      Error.captureStackTrace(error)
      throw error
    }
    await new Promise<void>((done) => {
      systemClock.timer(done).set(systemClock.now() + attempt * RENAME_MS)
    })
    return request(name, args, attempt + 1)
  })
}

function functionOf(name: Name, suffix: 'Sync' | ''): NodeFunction {
  // Use the native realpath(), because the JavaScript one removes `..` before it follows links.
  if (name === 'realpath') return fs[`${name}${suffix}`].native as NodeFunction
  return fs[`${name}${suffix}`] as NodeFunction
}

/** The arguments of a call as Node.js takes them. All texts among them are paths. */
function encode(name: Name, args: readonly unknown[]): unknown[] {
  const encoded = args.map((arg) => (typeof arg === 'string' ? encodePath(arg) : arg))
  if (NAMING.includes(name)) return [...encoded, 'buffer']
  // Pass times as strings, because Node.js treats a negative number as the current time.
  if (name.endsWith('utimes')) return [encoded[0], String(args[1]), String(args[2])]
  if (name !== 'open') return encoded
  const opening = args[1] as Opening
  return [encoded[0], bitsOf(opening), opening.mode]
}

function decode(result: unknown): unknown {
  if (Array.isArray(result)) return result.map(decodePath)
  return Buffer.isBuffer(result) ? decodePath(result) : result
}

function bitsOf({ flags, followLink = true }: Opening): number {
  const { reads, writes, creates, isExclusive, empties, appends } = meaningOf(flags)
  // Windows has no O_NOFOLLOW.
  const {
    O_RDONLY,
    O_WRONLY,
    O_RDWR,
    O_CREAT,
    O_EXCL,
    O_TRUNC,
    O_APPEND,
    O_NOFOLLOW = 0,
  } = fs.constants
  return (
    (writes ? (reads ? O_RDWR : O_WRONLY) : O_RDONLY) |
    (creates ? O_CREAT : 0) |
    (isExclusive ? O_EXCL : 0) |
    (empties ? O_TRUNC : 0) |
    (appends ? O_APPEND : 0) |
    (followLink ? 0 : O_NOFOLLOW)
  )
}
