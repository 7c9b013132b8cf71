// The disk of one machine: its entries, their unsynced changes, and its faults. system-calls.ts has
// the rules of each system call.

import type { VirtualClock } from '../clock.ts'
import type { MachineClock } from '../machine-settings-and-clock.ts'
import type { Random } from '../random.ts'
import { copyOf, type Entry, FileEntry, FolderEntry, filesIn, type Place } from './inodes.ts'
import { Journal, type Naming } from './journal.ts'
import { DiskError, type Found, find } from './paths.ts'
import { type FileLoss, watchLosses } from './power-cut-report.ts'

/**
 * Changes become durable after this time even without fsync. Linux writes them back within 35
 * seconds.
 */
const WRITE_BACK_US = 60_000_000
const BLOCK_BYTES = 4_096
/** The maximum file size. It is limited because simulated files are kept in memory. */
const FILE_BYTES_MAX = 2 ** 30

/** The faults of a disk, which simulated-disk.ts describes. */
export interface DiskCondition {
  isFull: boolean
  isReadOnly: boolean
  isBroken: boolean
  bytesMax: number
}

/** A simulated disk. It outlives the processes of its machine. */
export class Volume {
  readonly condition: DiskCondition = {
    isFull: false,
    isReadOnly: false,
    isBroken: false,
    bytesMax: Number.POSITIVE_INFINITY,
  }
  /** Called with the folder and name of each changed entry. */
  readonly watchers = new Set<(place: Place) => void>()
  readonly random: Random
  root: FolderEntry
  /** Where relative paths begin, for all processes of the machine. */
  workingFolder = '/'
  readonly #clock: VirtualClock
  readonly #machineClock: MachineClock
  readonly #unsynced = new Set<FileEntry>()
  readonly #journal = new Journal()
  #inodeCount = 0
  #writeBackAtUs = WRITE_BACK_US

  constructor(clock: VirtualClock, machineClock: MachineClock, random: Random) {
    this.#clock = clock
    this.#machineClock = machineClock
    this.random = random
    this.root = new FolderEntry(this.inode(0o755))
    this.root.nlink = 1
  }

  /**
   * The wall-clock time of its machine. It includes microseconds, so that changes in quick
   * succession get different timestamps.
   */
  get date(): number {
    const { nowUs } = this.#clock
    return this.#machineClock.wallMs(nowUs - (nowUs % 1_000)) + (nowUs % 1_000) / 1_000
  }

  /**
   * Follows an absolute or relative path.
   * @param follows whether a link at the last name is followed.
   */
  find(path: string, follows: boolean): Found {
    const isRelative = path !== '' && !path.startsWith('/')
    return find(this.root, isRelative ? `${this.workingFolder}/${path}` : path, follows)
  }

  /** The inode fields of a new entry. */
  inode(mode: number): { readonly ino: number; readonly mode: number; readonly mtimeMs: number } {
    return { ino: ++this.#inodeCount, mode, mtimeMs: this.date }
  }

  /** @throws DiskError if the disk is broken. */
  checkReadable(): void {
    if (this.condition.isBroken) throw new DiskError('EIO')
  }

  /** @throws DiskError if the disk takes no changes. */
  checkWritable(): void {
    this.checkReadable()
    if (this.condition.isReadOnly) throw new DiskError('EROFS')
  }

  /** How much the files may grow. */
  get freeBytes(): number {
    const { isFull, bytesMax } = this.condition
    if (isFull) return 0
    if (bytesMax === Number.POSITIVE_INFINITY) return bytesMax
    let free = bytesMax
    for (const [, { size, nlink }] of filesIn(this.root)) free -= size / nlink
    return Math.max(0, Math.round(free))
  }

  /**
   * Writes as many bytes as fit on the disk.
   * @returns how many were written.
   */
  write(file: FileEntry, offset: number, bytes: Uint8Array): number {
    this.checkWritable()
    if (offset + bytes.length > FILE_BYTES_MAX) throw new DiskError('EFBIG')
    let endMax = file.size + this.freeBytes
    // On a full disk, a write that needs another block is cut off at the end of the file's last
    // block.
    const blockEnd = Math.ceil(file.size / BLOCK_BYTES) * BLOCK_BYTES
    if (this.condition.isFull && offset + bytes.length > blockEnd) endMax = blockEnd
    const count = Math.min(bytes.length, endMax - offset)
    if (count <= 0) throw new DiskError('ENOSPC')
    file.write(offset, bytes.subarray(0, count), this.#clock.nowUs)
    this.#changed(file, { mtimeMs: this.date })
    return count
  }

  truncate(file: FileEntry, size: number): void {
    this.checkWritable()
    if (size > FILE_BYTES_MAX) throw new DiskError('EFBIG')
    file.truncate(size, this.#clock.nowUs)
    this.#changed(file, { mtimeMs: this.date })
  }

  /** Changes the mode or the mtime of an entry. */
  describe(entry: Entry, change: { readonly mode: number } | { readonly mtimeMs: number }): void {
    this.checkWritable()
    if (entry instanceof FileEntry) entry.touch(this.#clock.nowUs)
    this.#changed(entry, change)
  }

  /** Adds, replaces or removes names in folders, atomically. */
  name(...namings: readonly Naming[]): void {
    this.checkWritable()
    if (namings.some(([{ folder }]) => (folder.mode & 0o200) === 0)) throw new DiskError('EACCES')
    // Moves of folders keep their order, or else two folders could end up inside each other.
    const movesFolder = namings.length > 1 && namings.some(([, to]) => to instanceof FolderEntry)
    this.#journal.change(namings, this.#clock.nowUs, movesFolder ? this.root : undefined)
    for (const [place] of namings) {
      place.folder.mtimeMs = this.date
      place.folder.ctimeMs = this.date
      this.#notify(place)
    }
  }

  /** Links an entry into a folder and syncs that, ignoring the faults of the disk. */
  put(place: Place, entry: Entry): void {
    this.#journal.change([[place, entry]], this.#clock.nowUs)
    this.#journal.sync(place.folder, this.#clock.nowUs)
    this.#notify(place)
  }

  /** Makes the changes of a file or folder up to this time survive a power cut. */
  sync(entry: Entry, untilUs: number): void {
    this.checkReadable()
    if (entry instanceof FolderEntry) this.#journal.sync(entry, untilUs)
    else if (entry instanceof FileEntry) this.#syncFile(entry, untilUs)
  }

  /** Loses a random part of the unsynced changes. */
  cutPower(): FileLoss[] {
    this.#writeBack()
    const losses = watchLosses(this.root, this.#unsynced)
    for (const file of this.#unsynced) file.cutPower(this.random)
    this.#unsynced.clear()
    this.#journal.cutPower(this.random)
    return losses()
  }

  /**
   * Copies all entries, and returns a function that replaces the contents of a disk with that copy.
   */
  snapshot(): (onto: Volume) => void {
    const root = copyOf(this.root)
    const inodeCount = this.#inodeCount
    return (onto) => {
      onto.#unsynced.clear()
      onto.#journal.syncAll(Number.POSITIVE_INFINITY)
      onto.#inodeCount = Math.max(onto.#inodeCount, inodeCount)
      onto.root = copyOf(root)
      onto.root.nlink = 1
    }
  }

  #changed(entry: Entry, change: object): void {
    Object.assign(entry, change, { ctimeMs: this.date })
    if (entry instanceof FileEntry) this.#unsynced.add(entry)
    this.#notify(entry.place)
  }

  #notify(place: Place | undefined): void {
    if (this.#clock.nowUs >= this.#writeBackAtUs) this.#writeBack()
    if (place !== undefined) for (const watcher of this.watchers) watcher(place)
  }

  #syncFile(file: FileEntry, untilUs: number): void {
    file.sync(untilUs)
    if (file.isSynced) this.#unsynced.delete(file)
  }

  #writeBack(): void {
    const { nowUs } = this.#clock
    this.#writeBackAtUs = nowUs + WRITE_BACK_US
    for (const file of this.#unsynced) this.#syncFile(file, nowUs - WRITE_BACK_US)
    this.#journal.syncAll(nowUs - WRITE_BACK_US)
  }
}
