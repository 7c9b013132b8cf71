// The functions of node:fs that work on names and folders.

import fs from 'node:fs'
import { posix } from 'node:path'
import { codeOf } from '../../../../src/base/disk-helpers.ts'
import type { DiskStats } from '../../../../src/host/host.ts'
import { DiskError } from '../../../world/disk/paths.ts'
import type { Machine } from '../process-interface.ts'
import { modeOf, optionsOf, pathOf, secondsOf } from './arguments.ts'
import { call, type Steps, unless } from './syscall-generators.ts'

const MISSING = ['ENOENT', 'ENOTDIR']
const TYPE_BITS = 0o170000

/** The functions of one process, by their names in node:fs. */
export function nameFunctions(machine: Machine) {
  const statter = (name: 'stat' | 'lstat') =>
    function* (path: unknown, options?: unknown): Steps<fs.Stats | undefined> {
      const mayLack = optionsOf(options).throwIfNoEntry === false
      const stats = yield* unless(mayLack ? MISSING : [], call(name, pathOf(path)))
      return stats && statsOf(stats, options)
    }

  const timeSetter =
    (name: 'utimes' | 'lutimes') => (path: unknown, atime: unknown, mtime: unknown) =>
      call(name, pathOf(path), secondsOf(atime), secondsOf(mtime))

  return {
    access: (path: unknown, wanted?: number) => access(machine, path, wanted),
    opendir,
    mkdir: (path: unknown, how?: unknown) => mkdir(machine, path, how),
    rm,
    *readdir(path: unknown, options?: unknown): Steps<unknown[]> {
      const found = yield* readdir(path, options)
      if (optionsOf(options).encoding !== 'buffer') return found
      return found.map((one) => (typeof one === 'string' ? Buffer.from(one) : one))
    },
    stat: statter('stat'),
    lstat: statter('lstat'),
    utimes: timeSetter('utimes'),
    lutimes: timeSetter('lutimes'),
    rmdir: (path: unknown, options?: unknown) =>
      optionsOf(options).recursive ? rm(path, options) : call('rmdir', pathOf(path)),
    unlink: (path: unknown) => call('unlink', pathOf(path)),
    rename: (from: unknown, to: unknown) => call('rename', pathOf(from), pathOf(to)),
    link: (existing: unknown, path: unknown) => call('link', pathOf(existing), pathOf(path)),
    symlink: (target: unknown, path: unknown) => call('symlink', pathOf(target), pathOf(path)),
    readlink: (path: unknown) => call('readlink', pathOf(path)),
    realpath: (path: unknown) => call('realpath', pathOf(path)),
    chmod: (path: unknown, mode: unknown) => call('chmod', pathOf(path), modeOf(mode, 0)),
    *mkdtemp(prefix: unknown): Steps<string> {
      const path =
        pathOf(prefix) + Buffer.from(machine.executionContext.random.bytes(3)).toString('hex')
      yield* call('mkdir', path, 0o700)
      return path
    },
  }
}

/** The `Stats` of node:fs. */
export function statsOf(stats: DiskStats, options: unknown): fs.Stats {
  const { size, mode, mtimeMs, ctimeMs, ino, nlink, uid, gid } = stats
  const { bigint } = optionsOf(options)
  const numberOf = (value: number) => (bigint ? BigInt(Math.floor(value)) : value)
  const blocks = Math.ceil(size / 512)
  const numbers = { dev: 1, rdev: 0, blksize: 4_096, blocks, size, mode, ino, nlink, uid, gid }
  const times = { atime: mtimeMs, mtime: mtimeMs, ctime: ctimeMs, birthtime: ctimeMs }
  const members: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(numbers)) members[key] = numberOf(value)
  for (const [key, ms] of Object.entries(times)) {
    members[key] = new Date(ms)
    members[`${key}Ms`] = numberOf(ms)
    if (bigint) members[`${key}Ns`] = BigInt(Math.round(ms * 1_000)) * 1_000n
  }
  return Object.create(fs.Stats.prototype, {
    ...Object.getOwnPropertyDescriptors(members),
    // isFile(), isDirectory() etc. call this method. The original one does not work with a bigint
    // mode.
    _checkModeProperty: { value: (type: number) => (mode & TYPE_BITS) === type },
  })
}

/** The program owns all files, so only the owner's permission bits and its sandbox count. */
function* access({ sandbox }: Machine, path: unknown, wanted = 0): Steps<void> {
  const { mode } = yield* call('stat', pathOf(path))
  if (((mode >> 6) & wanted) !== wanted) throw new DiskError('EACCES')
  if (sandbox === undefined || (wanted & fs.constants.W_OK) === 0) return

  const code = sandbox.refusalOf(yield* call('realpath', pathOf(path)))
  if (code !== undefined) throw new DiskError(code)
}

function* readdir(given: unknown, options?: unknown): Steps<(string | fs.Dirent)[]> {
  const { recursive, withFileTypes } = optionsOf(options)
  const root = pathOf(given)
  const found: (string | fs.Dirent)[] = []
  const folders = ['']
  for (const folder of folders) {
    const parent = folder === '' ? root : posix.join(root, folder)
    for (const name of (yield* call('readdir', parent)).sort()) {
      const needsType = Boolean(recursive || withFileTypes)
      const stats = needsType && (yield* unless(MISSING, call('lstat', posix.join(parent, name))))
      if (stats === undefined) continue
      if (stats && recursive && stats.isDirectory()) folders.push(posix.join(folder, name))
      found.push(stats && withFileTypes ? direntOf(name, stats, parent) : posix.join(folder, name))
    }
  }
  return found
}

/**
 * Reads all entries up front. That is valid, because Linux may also omit entries that are created
 * after opendir().
 */
function* opendir(given: unknown, options?: unknown): Steps<object> {
  const entries = yield* readdir(given, { ...optionsOf(options), withFileTypes: true })
  const readSync = () => entries.shift() ?? null
  const closeSync = () => void entries.splice(0)
  const later = (act: () => unknown) => async (callback?: (...results: unknown[]) => void) => {
    const result = act()
    if (callback !== undefined) process.nextTick(callback, null, result)
    return result
  }
  return {
    path: pathOf(given),
    readSync,
    closeSync,
    read: later(readSync),
    close: later(closeSync),
    async *[Symbol.asyncIterator]() {
      yield* entries.splice(0)
    },
  }
}

function direntOf(name: string, stats: DiskStats, parent: string): fs.Dirent {
  const type = stats.isFile() ? 'FILE' : stats.isDirectory() ? 'DIR' : 'LINK'
  const number: unknown = Reflect.get(fs.constants, `UV_DIRENT_${type}`)
  return Reflect.construct(fs.Dirent, [name, number, parent])
}

/** @returns with `recursive`, the first folder that it has created. */
function* mkdir(machine: Machine, given: unknown, how?: unknown): Steps<string | undefined> {
  const options = typeof how === 'object' ? optionsOf(how) : { mode: how, recursive: false }
  const path = pathOf(given)
  try {
    yield* call('mkdir', path, modeOf(options.mode, 0o777))
    return options.recursive ? posix.resolve(machine.workingFolder, path) : undefined
  } catch (error) {
    if (!options.recursive) throw error
    const parent = posix.dirname(path)
    if (codeOf(error) === 'ENOENT' && parent !== path && path !== '') {
      const first = yield* mkdir(machine, parent, options)
      const own = yield* mkdir(machine, path, options)
      return first ?? own
    }
    if ((yield* unless(MISSING, call('stat', path)))?.isDirectory()) return undefined
    throw error
  }
}

function* rm(given: unknown, options?: unknown): Steps<void> {
  const { recursive, force } = optionsOf(options)
  const path = pathOf(given)
  const stats = yield* unless(force ? MISSING : [], call('lstat', path))
  if (stats === undefined) return
  if (!stats.isDirectory()) {
    yield* unless(force ? MISSING : [], call('unlink', path))
    return
  }
  if (!recursive) {
    const error = new Error(`Path is a directory: rm returned EISDIR (is a directory) ${path}`)
    throw Object.assign(error, { code: 'ERR_FS_EISDIR', path })
  }
  for (const name of yield* call('readdir', path)) {
    yield* rm(`${path}/${name}`, { recursive, force: true })
  }
  yield* call('rmdir', path)
}
