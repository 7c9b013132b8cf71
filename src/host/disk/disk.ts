// The disk that programs use, made from the calls of a file system.

import { isOn } from '../../base/boolean-settings.ts'
import { bulkWritersOf } from '../../base/bulk-writer.ts'
import { bytesOf, closeAfter, codeOf, forEachAtOnce, isMissing } from '../../base/disk-helpers.ts'
import { noteWork } from '../../base/work-observer.ts'
import { UsageError } from '../../errors.ts'
import type { Disk, DiskEncoding, DiskFlags, DiskOpenOptions, DiskWriteOptions } from '../host.ts'
import { randomNameOf } from '../saving/save-file.ts'
import {
  checkFlags,
  checkMode,
  checkPath,
  isText,
  refuseUnsupported,
  secondsOf,
} from './argument-checks.ts'
import { type FileCalls, type FileSystem, UNSYNCABLE } from './file-system.ts'
import { OpenFile, writeWhole } from './open-file.ts'

/** From this many paths on, syncing their whole file system is faster than an fsync of each. */
const MANY = 64

/**
 * Its functions do not need `this`, so programs can import them by name as from node:fs/promises.
 */
export function createDisk(fs: FileSystem): Disk {
  const { request } = fs
  const open: Disk['open'] = async (path, flags = 'r', options = {}) => {
    refuseUnsupported('open()', withoutFlag(options, flags))
    return new OpenFile(fs, path, await descriptorOf(fs, path, flags, options))
  }

  const readFile = (path: string, encoding: DiskEncoding) => {
    // Warn of ignored options such as the flag `a+`, with which node:fs would create a missing
    // file.
    refuseUnsupported('readFile()', encoding)
    return closeAfter(open(path), (file) => file.readFile(encoding))
  }

  const sync: Disk['sync'] = async (path) => {
    try {
      await closeAfter(open(path), (file) => file.sync())
    } catch (error) {
      if (!UNSYNCABLE.includes(codeOf(error))) throw error
      if (!(await request('stat', path)).isDirectory()) throw error
    }
  }

  const disk: Disk = {
    path: fs.path,
    readFile: readFile as Disk['readFile'],
    writeFile: noted('writeFile', writer(fs, 'writeFile()', 'w')),
    appendFile: noted('appendFile', writer(fs, 'appendFile()', 'a')),
    truncate: (path, bytes) => closeAfter(open(path, 'r+'), (file) => file.truncate(bytes)),
    open,
    sync: noted('sync', sync),
    async syncAll(paths) {
      for (const path of paths) checkPath(path)
      if (paths.length >= MANY && (await fs.syncVolumes?.(paths))) return
      await forEachAtOnce(paths, sync)
    },
    ...optionalOf(fs),
    stat: atPath(fs, 'stat'),
    lstat: atPath(fs, 'lstat'),
    async readdir(path, options?: unknown) {
      if (typeof options === 'object') throw new UsageError('readdir() has no options: use lstat()')
      refuseUnsupported('readdir()', options)
      return (await request('readdir', checkPath(path))).sort()
    },
    async mkdir(path, options = {}) {
      refuseUnsupported('mkdir()', options)
      const { recursive, mode = 0o777 } = typeof options === 'object' ? options : { mode: options }
      if (isOn(recursive)) await makeFolders(fs, checkPath(path), checkMode(mode))
      else await request('mkdir', checkPath(path), checkMode(mode))
    },
    async rm(path, options = {}) {
      refuseUnsupported('rm()', options)
      await remove(fs, checkPath(path), options)
    },
    unlink: async (path) => await request('unlink', checkPath(path)),
    rmdir: atPath(fs, 'rmdir'),
    rename: noted('rename', renaming(fs)),
    link: async (existing, path) => await request('link', checkPath(existing), checkPath(path)),
    symlink: async (target, path) => await request('symlink', checkPath(target), checkPath(path)),
    readlink: atPath(fs, 'readlink'),
    realpath: atPath(fs, 'realpath'),
    chmod: async (path, mode) => await request('chmod', checkPath(path), checkMode(mode)),
    utimes: async (path, atime, mtime) =>
      await request('utimes', checkPath(path), secondsOf(atime), secondsOf(mtime)),
    lutimes: async (path, atime, mtime) =>
      await request('lutimes', checkPath(path), secondsOf(atime), secondsOf(mtime)),
    watch(folder, callback) {
      if (typeof callback !== 'function') throw new UsageError('watch() needs a callback')
      return fs.watch(checkPath(folder), callback)
    },
  }

  randomNameOf.set(disk, () => fs.draw())
  if (fs.startBulkWriter !== undefined) bulkWritersOf.set(disk, fs.startBulkWriter)
  return disk
}

function writer(
  fs: FileSystem,
  call: 'writeFile()' | 'appendFile()',
  flags: DiskFlags,
): Disk['writeFile'] {
  return async (path, data, given) => {
    const bytes = bytesOf(data)
    isText(given)
    refuseUnsupported(call, given)
    const options = typeof given === 'string' ? {} : (given ?? {})

    const file = await descriptorOf(fs, path, options.flag ?? flags, options)
    try {
      await writeWhole(fs, file, bytes, null)
      if (isOn(options.flush)) await new OpenFile(fs, path, file).sync()
    } finally {
      await fs.request('close', file)
    }
  }
}

function noted<Args extends [path: string, ...unknown[]]>(
  name: string,
  act: (...args: Args) => Promise<void>,
): (...args: Args) => Promise<void> {
  const method = (...args: Args): Promise<void> =>
    noteWork(act(...args), method, () => `${name}(${args[0]})`)
  return method
}

function renaming({ request }: FileSystem): Disk['rename'] {
  return async (from, to) => await request('rename', checkPath(from), checkPath(to))
}

/** The optional methods of `Disk` that this file system supports. */
function optionalOf({
  cloneFile,
  memoryOf,
  spaceOf,
}: FileSystem): Pick<Disk, 'cloneFile' | 'spaceOf' | 'whyVolatile'> {
  const members: ReturnType<typeof optionalOf> = {}
  if (cloneFile !== undefined) {
    members.cloneFile = async (from, to) => await cloneFile(checkPath(from), checkPath(to))
  }
  if (spaceOf !== undefined) members.spaceOf = async (path) => await spaceOf(checkPath(path))
  if (memoryOf !== undefined) {
    members.whyVolatile = async (path) => {
      const memory = memoryOf(checkPath(path))
      return memory && `${path} is in memory (${memory}), so a reboot loses what is saved there`
    }
  }
  return members
}

function descriptorOf(
  fs: FileSystem,
  path: string,
  flags: DiskFlags,
  options: number | DiskOpenOptions,
): number | Promise<number> {
  const { mode = 0o666, followLink = true } =
    typeof options === 'object' ? options : { mode: options }
  const opening = { flags: checkFlags(flags), mode: checkMode(mode), followLink: isOn(followLink) }
  return fs.request('open', checkPath(path), opening)
}

/**
 * Removes the option `flag` if it equals `flags`, because programs may pass the options of
 * writeFile() to open().
 */
function withoutFlag(options: number | DiskWriteOptions, flags: DiskFlags): unknown {
  const isRepeated = typeof options === 'object' && options?.flag === flags
  return isRepeated ? { ...options, flag: undefined } : options
}

/**
 * Creates a disk method that takes only a path, and warns of any options that its node:fs
 * counterpart would take.
 */
function atPath<Name extends 'stat' | 'lstat' | 'rmdir' | 'readlink' | 'realpath'>(
  fs: FileSystem,
  name: Name,
): (path: string) => Promise<ReturnType<FileCalls[Name]>> {
  return async (path, options?: unknown) => {
    refuseUnsupported(`${name}()`, options)
    return await fs.request(name, ...([checkPath(path)] as Parameters<FileCalls[Name]>))
  }
}

/**
 * Retries only once after creating the parent. The recursive mkdir() of Node.js loops for ever
 * where no folder can be created, as in /proc.
 */
async function makeFolders(fs: FileSystem, path: string, mode: number): Promise<void> {
  const make = async () => {
    try {
      await fs.request('mkdir', path, mode)
    } catch (error) {
      const there = await fs.request('stat', path).catch(() => undefined)
      if (!there?.isDirectory()) throw error
    }
  }
  try {
    await make()
  } catch (error) {
    const parent = fs.path.dirname(path)
    if (codeOf(error) !== 'ENOENT' || parent === path) throw error
    await makeFolders(fs, parent, mode)
    await make()
  }
}

async function remove(
  fs: FileSystem,
  path: string,
  { recursive = false, force = false }: { readonly recursive?: boolean; readonly force?: boolean },
): Promise<void> {
  try {
    // Strip trailing separators, because with them the path of a symbolic link refers to the link's
    // target.
    const own = path.replace(fs.path.sep === '/' ? /(?<=[^/])\/+$/ : /(?<=[^/\\:])[/\\]+$/, '')
    if (!(await fs.request('lstat', own)).isDirectory()) return await fs.request('unlink', own)
    if (!isOn(recursive)) {
      const message = `EISDIR: ${path} is a folder: set recursive to remove it`
      throw Object.assign(new Error(message), { code: 'EISDIR', path })
    }
    for (const name of await fs.request('readdir', own)) {
      await remove(fs, own + fs.path.sep + name, { recursive, force: true })
    }
    await fs.request('rmdir', own)
  } catch (error) {
    if (!isOn(force) || !isMissing(error)) throw error
  }
}
