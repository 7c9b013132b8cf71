// The SQLite database of a running collector. SQLite writes to a write-ahead log (WAL) first, and
// keeps writing to a file that was deleted or moved. So this checkpoints regularly, stats the path
// before each write, and reopens the database if the file has changed.

import {
  closeSync,
  fstatSync,
  openSync,
  realpathSync,
  renameSync,
  rmSync,
  type Stats,
} from 'node:fs'
import { dirname } from 'node:path'
import { formatSize } from '../base/sizes.ts'
import type { LogLine } from '../index.ts'
import { findFile, makeFolder } from './archive.ts'
import { Backlog } from './backlog.ts'
import { BUSY_TIMEOUT_MS, isLocked, LogDatabase } from './database.ts'
import { measureSpace } from './free-space.ts'
import { syncFile, syncName } from './fsync.ts'
import { type StoreCounts, type StoreHandlers, WriteFailures } from './write-failures.ts'

/** The clock of the stores. */
export interface Timers {
  /** Milliseconds on a monotonic clock. */
  readonly now: number
  /** @returns a function that cancels the call. */
  schedule(ms: number, callback: () => void): () => void
}

/**
 * The interval for checkpoints, which also fsync the main file, and for retrying a locked database.
 */
const TICK_MS = 2_000
/**
 * How long written lines stay in memory. A move to another disk copies and then deletes the file,
 * and the copy lacks the lines written meanwhile.
 */
const RECENT_MS = 30_000
const RECENT_BYTES_MAX = 16_777_216
const WAITING_BYTES_MAX = 33_554_432
const LOCKED = 'another program has locked it'
const STILL_READ = 'another program still reads the moved file, so that file stays incomplete'
/** SQLite keeps these files beside a database, and finds them by their names. */
const SIDECARS = ['-wal', '-shm']

interface Opened {
  readonly database: LogDatabase
  /**
   * The real path of the database, with symlinks resolved. SQLite keeps its sidecar files beside
   * it.
   */
  readonly path: string
  /**
   * Used to detect that the file was unlinked. Closing it would release SQLite's POSIX locks, so it
   * is closed last.
   */
  readonly descriptor: number
  /** The inode of each of SIDECARS. */
  readonly sidecars: readonly (number | undefined)[]
  isNameSynced: boolean
  isSynced: boolean
  /** Whether all records are in the main file, as opposed to only in the WAL. */
  isWhole: boolean
  /** How many lines were written since the last complete checkpoint. */
  pendingCount: number
}

/** Adds lines to the database at a path. Only the constructor throws. */
export class LiveDatabase {
  readonly #path: string
  readonly #handlers: StoreHandlers
  readonly #timers: Timers
  readonly #writeFailures: WriteFailures
  /** Lines that are not written yet, because another program has locked the database. */
  readonly #waiting = new Backlog(WAITING_BYTES_MAX)
  /** Written lines that a copy of the file may lack. */
  readonly #recent = new Backlog(RECENT_BYTES_MAX)
  /** Undefined while it cannot be opened. */
  #opened: Opened | undefined
  /**
   * Moved databases whose last checkpoint is blocked by a reader, each with the number of lines
   * that exist only there.
   */
  readonly #moved = new Map<Opened, number>()
  /** The stats of the main file and the WAL after the last write. */
  #files: readonly (Stats | undefined)[] = []
  #lock: 'none' | 'found' | 'reported' = 'none'
  #cancelTick: (() => void) | undefined

  /** @throws UsageError if the database cannot be opened. */
  constructor(path: string, handlers: StoreHandlers, timers: Timers) {
    this.#path = path
    this.#handlers = handlers
    this.#timers = timers
    this.#writeFailures = new WriteFailures(handlers)
    this.#open()
  }

  get counts(): StoreCounts {
    return this.#writeFailures.counts
  }

  /** Writes lines, or keeps them while the database is locked. */
  add(lines: readonly LogLine[]): void {
    const dropped = this.#waiting.add(lines, this.#timers.now)
    if (dropped > 0) this.#writeFailures.fail(dropped, new Error(LOCKED))
    if (this.#lock === 'none') this.#write()
    this.#plan()
  }

  /**
   * Fsyncs the written lines.
   * @returns false if that fails, or if lines still wait.
   */
  sync(): boolean {
    this.#write()
    const opened = this.#opened
    if (opened === undefined || this.#lock !== 'none') return false
    if (opened.isSynced) return true
    try {
      // On a file system without shared memory, SQLite uses no WAL and syncs each write itself.
      const wal = `${opened.path}-wal`
      if (findFile(wal) !== undefined) syncFile(wal)
      if (!opened.isNameSynced) syncName(opened.path)
    } catch (error) {
      this.#writeFailures.fail(0, error as Error)
      return false
    }
    opened.isSynced = opened.isNameSynced = true
    return true
  }

  close(): void {
    this.#cancelTick?.()
    this.#opened?.database.setBusyTimeout(BUSY_TIMEOUT_MS)
    this.#write()
    const unsaved = [...this.#waiting.take(), ...(this.#opened ? [] : this.#recent.take())]
    if (unsaved.length > 0) this.#writeFailures.fail(unsaved.length, new Error(LOCKED))
    this.#opened?.database.checkpoint('PASSIVE')
    this.#closeFile()
    this.#completeMoved(() => true)
  }

  /**
   * Checkpoints and closes the moved databases.
   * @param isLastChance whether to close one even if its checkpoint is incomplete.
   */
  #completeMoved(isLastChance: (opened: Opened) => boolean): void {
    for (const [opened, count] of this.#moved) {
      const isWhole = opened.database.checkpoint('PASSIVE')
      if (!isWhole && !isLastChance(opened)) continue
      this.#moved.delete(opened)
      close(opened)
      if (!isWhole) this.#writeFailures.fail(count, new Error(STILL_READ))
    }
  }

  #plan(): void {
    this.#cancelTick ??= this.#timers.schedule(TICK_MS, () => this.#tick())
  }

  #tick(): void {
    this.#cancelTick = undefined
    this.#write()
    const { now } = this.#timers
    if (this.#lock === 'found' && now - (this.#waiting.oldestAt ?? now) >= BUSY_TIMEOUT_MS) {
      this.#lock = 'reported'
      this.#handlers.locked?.()
    }
    const opened = this.#opened
    if (opened !== undefined) {
      opened.isWhole ||= opened.database.checkpoint('PASSIVE')
      if (opened.isWhole) this.#recent.dropBefore(now - RECENT_MS)
    }
    this.#completeMoved(() => false)
    const hasLines = (this.#waiting.oldestAt ?? this.#recent.oldestAt) !== undefined
    if (hasLines || this.#moved.size > 0) this.#plan()
  }

  #write(): void {
    try {
      this.#leaveIfReplaced()
      if (this.#opened === undefined && this.#recent.oldestAt !== undefined) this.#reopen()
      const { lines } = this.#waiting
      if (lines.length === 0) {
        this.#lock = 'none'
        return
      }
      const opened = this.#opened ?? this.#reopen()
      const { roomBytes, reserveBytes } = measureSpace(opened.path)
      if (roomBytes < 0)
        throw new Error(
          `${formatSize(reserveBytes)} of its disk have to stay free, so make room there`,
        )
      this.#insert(opened, lines)
      this.#recent.add(this.#waiting.take(), this.#timers.now)
      this.#lock = 'none'
      this.#writeFailures.succeed(lines.length)
    } catch (error) {
      if (isLocked(error)) {
        if (this.#lock === 'none') this.#lock = 'found'
        return
      }
      this.#lock = 'none'
      this.#writeFailures.fail(this.#waiting.take().length, error as Error)
    }
  }

  #insert(opened: Opened, lines: readonly LogLine[]): void {
    try {
      opened.database.add(lines)
      opened.pendingCount = (opened.isWhole ? 0 : opened.pendingCount) + lines.length
      opened.isSynced = opened.isWhole = false
    } finally {
      this.#files = this.#statFiles()
    }
  }

  #statFiles(): (Stats | undefined)[] {
    return [findFile(this.#path), findFile(`${this.#path}-wal`)]
  }

  #leaveIfReplaced(): void {
    const opened = this.#opened
    if (opened === undefined) return

    const { database, descriptor } = opened
    const [file, wal] = this.#statFiles()
    const [former, formerWal] = this.#files
    const isSame = file?.ino === former?.ino
    const bytes = file?.size ?? 0
    const isCut = isSame && bytes < (former?.size ?? 0) && !database.hasShrunkTo(bytes)
    if (isSame && !isCut && wal?.ino === formerWal?.ino) {
      this.#files = [file, wal]
      return
    }

    // The latest records are in the write-ahead log, which does not move with the file.
    const isWhole = database.checkpoint('TRUNCATE')
    const { ino, nlink } = fstatSync(descriptor)
    if (isWhole && !isCut && nlink > 0) this.#recent.take()
    const isDamaged = isCut && !database.isSound()

    const isGone = findFile(opened.path)?.ino !== ino
    if (isGone) removeSidecars(opened)
    if (isGone && !isWhole && nlink > 0) {
      this.#moved.set(opened, Math.max(0, opened.pendingCount - this.#recent.lines.length))
      this.#opened = undefined
      this.#plan()
    } else this.#closeFile()
    if (isDamaged) renameSync(this.#path, `${this.#path}.damaged-${Date.now()}`)
  }

  #closeFile(): void {
    const opened = this.#opened
    if (opened === undefined) return
    this.#opened = undefined
    close(opened)
  }

  #open(): Opened {
    // If the file was moved back, close its old connection first, so that it is not open twice with
    // two write-ahead logs.
    this.#completeMoved(({ descriptor }) => fstatSync(descriptor).ino === findFile(this.#path)?.ino)
    const database = LogDatabase.open(this.#path)
    try {
      database.setBusyTimeout(0)
      const isWhole = database.checkpoint('PASSIVE')
      const path = realpathSync(this.#path)
      const descriptor = openSync(path, 'r')
      const sidecars = SIDECARS.map((suffix) => findFile(path + suffix)?.ino)
      const state = { isWhole, pendingCount: 0, isSynced: true, isNameSynced: false }
      this.#opened = { database, path, descriptor, sidecars, ...state }
    } catch (error) {
      database.close()
      throw error
    }
    this.#files = this.#statFiles()
    return this.#opened
  }

  #reopen(): Opened {
    makeFolder(dirname(this.#path))
    const opened = this.#open()
    try {
      this.#insert(opened, this.#recent.lines)
    } catch (error) {
      // Close the file, so that the next attempt reopens it and inserts these lines again.
      this.#closeFile()
      throw error
    }
    this.#handlers.replaced?.(this.#path, this.#path)
    return opened
  }
}

function close({ database, descriptor }: Opened): void {
  database.close()
  closeSync(descriptor)
}

/**
 * Deletes the -wal and -shm files. A new database at this path would otherwise share them with
 * readers of the old one.
 */
function removeSidecars({ path, sidecars }: Opened): void {
  for (const [index, suffix] of SIDECARS.entries()) {
    if (findFile(path + suffix)?.ino === sidecars[index]) rmSync(path + suffix, { force: true })
  }
}
