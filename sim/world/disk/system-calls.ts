// The system calls of one process on a simulated disk, with the rules and error codes of Linux. One
// user owns all files, and is not root.

import { type FileCalls, meaningOf, type Opening } from '../../../src/host/disk/file-system.ts'
import type { DiskStats } from '../../../src/host/host.ts'
import { type Entry, FileEntry, FolderEntry, LinkEntry, type Place } from './inodes.ts'
import { DiskError, type Found, PATHS, trim } from './paths.ts'
import type { Sandbox } from './sandbox.ts'
import type { Volume } from './volume.ts'

const UMASK = 0o022
const USER = 1_000

interface Descriptor extends ReturnType<typeof meaningOf> {
  readonly entry: Entry
  readonly path: string
  position: number
}

/** The system calls of a process, and its table of file descriptors. */
export class SimulatedCalls implements FileCalls {
  readonly #volume: Volume
  readonly #sandbox: () => Sandbox | undefined
  readonly #open = new Map<number, Descriptor>()
  #descriptorCount = 0

  constructor(volume: Volume, sandbox: () => Sandbox | undefined = () => undefined) {
    this.#sandbox = sandbox
    this.#volume = volume
  }

  open(path: string, { flags, mode = 0o666, followLink = true }: Opening): number {
    const volume = this.#volume
    const meaning = meaningOf(flags)
    const found = volume.find(path, followLink && !meaning.isExclusive)
    let { entry } = found
    if (entry === undefined) {
      if (!meaning.creates) throw new DiskError('ENOENT')
      if (path.endsWith('/')) throw new DiskError('EISDIR')
      this.#checkChange(found, 'name')
      entry = new FileEntry(volume.inode(mode & ~UMASK))
      volume.name([found, entry])
    } else {
      if (meaning.isExclusive) throw new DiskError('EEXIST')
      if (entry instanceof LinkEntry) throw new DiskError('ELOOP')
      if (meaning.writes && entry instanceof FolderEntry) throw new DiskError('EISDIR')
      if (meaning.writes) {
        this.#checkChange(found, 'entry')
        volume.checkWritable()
      }
      const needed = (meaning.reads ? 0o400 : 0) | (meaning.writes ? 0o200 : 0)
      if ((entry.mode & needed) !== needed) throw new DiskError('EACCES')
      if (meaning.empties) volume.truncate(entry as FileEntry, 0)
    }
    this.#open.set(++this.#descriptorCount, { ...meaning, entry, path, position: 0 })
    return this.#descriptorCount
  }

  close(file: number): void {
    if (!this.#open.delete(file)) throw new DiskError('EBADF')
  }

  read(file: number, to: Uint8Array, offset: number, length: number, at: number | null): number {
    const open = this.#descriptor(file)
    if (!open.reads) throw new DiskError('EBADF')
    if (!(open.entry instanceof FileEntry)) throw new DiskError('EISDIR')
    this.#volume.checkReadable()
    const from = at ?? open.position
    const bytes = open.entry.content.subarray(from, from + length)
    to.set(bytes, offset)
    if (at === null) open.position += bytes.length
    return bytes.length
  }

  write(file: number, from: Uint8Array, offset: number, length: number, at: number | null): number {
    const open = this.#descriptor(file)
    if (!open.writes) throw new DiskError('EBADF')
    const entry = open.entry as FileEntry
    const start = open.appends ? entry.size : (at ?? open.position)
    const count = this.#volume.write(entry, start, from.subarray(offset, offset + length))
    if (at === null) open.position = start + count
    return count
  }

  ftruncate(file: number, bytes: number): void {
    const { writes, entry } = this.#descriptor(file)
    if (!writes) throw new DiskError('EINVAL')
    this.#volume.truncate(entry as FileEntry, bytes)
  }

  /**
   * Syncs a file or folder.
   * @param beganAtUs when the call began. Later changes stay unsynced.
   */
  fsync(file: number, beganAtUs = Number.POSITIVE_INFINITY): void {
    this.#volume.sync(this.#descriptor(file).entry, beganAtUs)
  }

  fdatasync(file: number, beganAtUs?: number): void {
    this.fsync(file, beganAtUs)
  }

  fstat(file: number): DiskStats {
    return statsOf(this.#descriptor(file).entry)
  }

  fchmod(file: number, mode: number): void {
    this.#volume.describe(this.#descriptor(file).entry, { mode })
  }

  fchown(_file: number, uid: number, gid: number): void {
    if (uid !== USER || gid !== USER) throw new DiskError('EPERM')
  }

  stat(path: string): DiskStats {
    return statsOf(this.#existing(path, true).entry)
  }

  lstat(path: string): DiskStats {
    return statsOf(this.#existing(path, path.endsWith('/')).entry)
  }

  readdir(path: string): string[] {
    const folder = this.folder(path)
    if ((folder.mode & 0o400) === 0) throw new DiskError('EACCES')
    return [...folder.entries.keys()]
  }

  mkdir(path: string, mode: number): void {
    this.#create(path, new FolderEntry(this.#volume.inode(mode & ~UMASK)))
  }

  rmdir(path: string): void {
    const found = this.#existing(path, false)
    if (!(found.entry instanceof FolderEntry)) throw new DiskError('ENOTDIR')
    if (PATHS.basename(path) === '.') throw new DiskError('EINVAL')
    if (found.name === '') throw new DiskError('EBUSY')
    if (found.entry.entries.size > 0) throw new DiskError('ENOTEMPTY')
    this.#checkChange(found, 'name')
    this.#volume.name([found, undefined])
  }

  unlink(path: string): void {
    const found = this.#existing(path, false)
    if (found.entry instanceof FolderEntry) throw new DiskError('EISDIR')
    this.#checkChange(found, 'name')
    this.#volume.name([found, undefined])
  }

  rename(from: string, to: string): void {
    const source = this.#existing(from, false)
    const target = this.#volume.find(to, false)
    if (to.endsWith('/') && !(source.entry instanceof FolderEntry)) throw new DiskError('ENOTDIR')
    const { entry } = source
    const { entry: replaced } = target
    if (entry === replaced) return
    if (source.name === '' || target.name === '') throw new DiskError('EBUSY')
    if (target.steps.some(({ folder }) => folder === entry)) throw new DiskError('EINVAL')
    if (replaced instanceof FolderEntry) {
      if (!(entry instanceof FolderEntry)) throw new DiskError('EISDIR')
      if (replaced.entries.size > 0) throw new DiskError('ENOTEMPTY')
    } else if (replaced && entry instanceof FolderEntry) throw new DiskError('ENOTDIR')
    this.#checkChange(source, 'name')
    this.#checkChange(target, 'name')
    this.#volume.name([source, undefined], [target, entry])
  }

  link(existing: string, path: string): void {
    const { entry } = this.#existing(existing, false)
    if (entry instanceof FolderEntry) throw new DiskError('EPERM')
    this.#create(path, entry)
  }

  symlink(target: string, path: string): void {
    if (target === '') throw new DiskError('ENOENT')
    const link = new LinkEntry(this.#volume.inode(0o777))
    link.target = target
    this.#create(path, link)
  }

  readlink(path: string): string {
    const { entry } = this.#existing(path, false)
    if (!(entry instanceof LinkEntry)) throw new DiskError('EINVAL')
    return entry.target
  }

  realpath(path: string): string {
    return pathAlong(this.#existing(path, true).steps)
  }

  chmod(path: string, mode: number): void {
    this.#volume.describe(this.#changeable(path, true), { mode })
  }

  utimes(path: string, _atimeSeconds: number, mtimeSeconds: number): void {
    this.#date(this.#changeable(path, true), mtimeSeconds)
  }

  lutimes(path: string, _atimeSeconds: number, mtimeSeconds: number): void {
    this.#date(this.#changeable(path, false), mtimeSeconds)
  }

  /** The path with which a file was opened. Undefined if this is no descriptor. */
  pathOf(file: unknown): string | undefined {
    return this.#open.get(file as number)?.path
  }

  /** @throws DiskError unless there is a folder at the path. */
  folder(path: string): FolderEntry {
    const { entry } = this.#existing(path, true)
    if (!(entry instanceof FolderEntry)) throw new DiskError('ENOTDIR')
    return entry
  }

  #date(entry: Entry, seconds: number): void {
    this.#volume.describe(entry, { mtimeMs: Math.round(seconds * 1_000_000) / 1_000 })
  }

  #create(path: string, entry: Entry): void {
    const found = this.#volume.find(trim(path), false)
    if (found.entry !== undefined) throw new DiskError('EEXIST')
    if (path.endsWith('/') && !(entry instanceof FolderEntry)) throw new DiskError('ENOENT')
    this.#checkChange(found, 'name')
    this.#volume.checkWritable()
    if (!(entry instanceof FileEntry) && this.#volume.freeBytes === 0) throw new DiskError('ENOSPC')
    this.#volume.name([found, entry])
  }

  /** @throws DiskError if the sandbox forbids changing the entry, or its name in its folder. */
  #checkChange({ steps }: Found, part: 'entry' | 'name'): void {
    const sandbox = this.#sandbox()
    if (sandbox === undefined) return

    const folder = pathAlong(steps.slice(0, -1))
    const code = sandbox.refusalOf(part === 'name' ? folder : pathAlong(steps))
    if (code !== undefined) throw new DiskError(code, sandbox.reportRefusal(folder))
  }

  #changeable(path: string, follows: boolean): Entry {
    const found = this.#existing(path, follows)
    this.#checkChange(found, 'entry')
    return found.entry
  }

  #existing(path: string, follows: boolean): Found & { readonly entry: Entry } {
    const { entry, ...found } = this.#volume.find(path, follows)
    if (entry === undefined) throw new DiskError('ENOENT')
    return { ...found, entry }
  }

  #descriptor(file: number): Descriptor {
    const open = this.#open.get(file)
    if (open === undefined) throw new DiskError('EBADF')
    return open
  }
}

function pathAlong(steps: readonly Place[]): string {
  return `/${steps.map(({ name }) => name).join('/')}`
}

function statsOf(entry: Entry): DiskStats {
  const { ino, nlink, mode, mtimeMs, ctimeMs } = entry
  const [type, size] =
    entry instanceof FileEntry
      ? [0o100000, entry.size]
      : entry instanceof LinkEntry
        ? [0o120000, new TextEncoder().encode(entry.target).length]
        : [0o040000, 4_096]
  return {
    size,
    mode: type | mode,
    mtimeMs,
    ctimeMs,
    ino,
    nlink,
    uid: USER,
    gid: USER,
    isFile: () => entry instanceof FileEntry,
    isDirectory: () => entry instanceof FolderEntry,
    isSymbolicLink: () => entry instanceof LinkEntry,
  }
}
