// A folder of logs: files with lines of JSON. A new file begins when the last one is large or old.
// Each process writes its own files and never changes older ones. If it is killed, only the last
// line can be incomplete, and readers skip that with a notice.

import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmSync,
  type Stats,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { isRecord } from '../../protocol/base/plain-data.ts'
import { type LogLine, UsageError } from '../index.ts'
import { parseSavedObject } from '../json-lines/saved-json.ts'
import { DuplicateDetector, type PresentNodes } from './duplicate-records.ts'
import { measureSpace } from './free-space.ts'
import { syncName } from './fsync.ts'
import { deleteInExchange, deleteOldest } from './oldest-files.ts'
import { readTracks, writeTracks } from './saved-tracks.ts'
import { type StoreCounts, type StoreHandlers, WriteFailures } from './write-failures.ts'

/** A path. It is a Buffer if it is not valid UTF-8. */
export type FilePath = string | Buffer

/** The thresholds for starting a new file, and for deleting old ones. */
export interface Rotation {
  readonly bytesMax: number
  readonly ageMaxMs: number
  /** The limit for all files together. Default: the disk keeps its reserve. */
  readonly folderBytesMax?: number | undefined
}

/** The default rotation thresholds. */
export const ROTATION: Rotation = { bytesMax: 64 * 1_048_576, ageMaxMs: 86_400_000 }
/** The part of the folder's limit that one file may use, so that deleting it loses little. */
const FILE_SHARE = 1 / 8

/**
 * Matches the name of a log file: its number, and the time of its first line. Files are ordered by
 * number, because the clock may have been wrong. The pattern is not anchored, because compression
 * and rotation tools extend the name.
 */
const NAME = /(?<!\d)(\d{8,})-\d{8}T\d{6}Z.*\.ndjson/
/** Limit for a line when reading. Valid records are always shorter. */
export const LINE_BYTES_MAX = 1_048_576
/**
 * Limit for names, addresses, levels and events. Valid ones are shorter, and readers keep many of
 * them in memory.
 */
export const NAME_LENGTH_MAX = 255

/** Adds lines to a folder. */
export class LogArchive {
  readonly #folder: string
  readonly #rotation: Rotation
  readonly #handlers: StoreHandlers
  readonly #writeFailures: WriteFailures
  readonly #present: PresentNodes | undefined
  #file: File
  /** The lines that add() has saved. A failure empties it, so that they can be saved again. */
  #saved: DuplicateDetector
  /** Whether an fsync has failed since the last call of sync(). */
  #hasSyncFailed = false

  /** @throws UsageError if the folder cannot be created or written. */
  constructor(folder: string, rotation: Rotation, handlers: StoreHandlers, present?: PresentNodes) {
    this.#present = present
    this.#folder = folder
    this.#handlers = handlers
    this.#writeFailures = new WriteFailures(handlers)
    this.#saved = new DuplicateDetector(present, readTracks(folder))
    try {
      makeFolder(folder)
      this.#file = begin(folder)
    } catch (cause) {
      throw new UsageError(`cannot save to ${folder}: ${(cause as Error).message}`, { cause })
    }
    const { bytesMax, folderBytesMax: limit = measureSpace(folder).reserveBytes } = rotation
    this.#rotation = { ...rotation, bytesMax: Math.min(bytesMax, limit * FILE_SHARE) }
  }

  /** How many lines were written and lost. */
  get counts(): StoreCounts {
    return this.#writeFailures.counts
  }

  /**
   * Writes the lines that are new to the folder. They are in the file when this returns, even if
   * the process is killed then.
   */
  add(lines: readonly LogLine[]): void {
    const fresh = lines.filter((line) => !this.#saved.isRepeat(line))
    if (fresh.length === 0) return
    const { lost } = this.counts
    this.addTexts(fresh.map((line) => JSON.stringify(line)))
    if (this.counts.lost > lost) this.#saved = new DuplicateDetector(this.#present)
  }

  /** Like add(), for lines that are already JSON, without a line feed. */
  addTexts(texts: readonly string[]): void {
    this.#writeFailures.attempt(texts.length, () => {
      const data = Buffer.from(texts.map((text) => `${text}\n`).join(''))
      this.#rotate()
      this.#makeRoom(data.length)
      this.#write(data)
    })
  }

  /**
   * Fsyncs the file.
   * @returns false if that has failed for any line since the last call.
   */
  sync(): boolean {
    this.#syncFile()
    const isSynced = !this.#hasSyncFailed
    this.#hasSyncFailed = false
    return isSynced
  }

  /** Closes the file, and deletes it if it is empty. */
  close(): void {
    if (this.#saved.tracks.length > 0) this.#syncFile()
    writeTracks(this.#folder, this.#saved.tracks)

    const { descriptor, path, bytes } = this.#file
    const isEmpty = bytes === 0 && isInPlace(this.#file)
    closeSync(descriptor)
    if (isEmpty) rmSync(path, { force: true })
  }

  #syncFile(): void {
    const file = this.#file
    if (file.syncedBytes === file.bytes) return
    try {
      fsyncSync(file.descriptor)
      if (file.syncedBytes === 0 && isInPlace(file)) syncName(file.path)
      file.syncedBytes = file.bytes
    } catch (error) {
      this.#hasSyncFailed = true
      this.#saved = new DuplicateDetector(this.#present)
      this.#writeFailures.fail(0, error as Error)
    }
  }

  /**
   * Starts a new file if this one is too large, too old, or was moved or deleted. If that fails, it
   * keeps the old file where possible.
   */
  #rotate(): void {
    const { bytes, begunAt, descriptor, path } = this.#file
    const { bytesMax, ageMaxMs } = this.#rotation
    const isDone = bytes > 0 && (bytes >= bytesMax || performance.now() - begunAt >= ageMaxMs)
    const isGone = !isInPlace(this.#file)
    if (!isDone && !isGone) return
    this.#syncFile()
    try {
      if (isGone) makeFolder(this.#folder)
      this.#file = begin(this.#folder)
      closeSync(descriptor)
    } catch (error) {
      if (isGone) throw error
    }
    if (isGone) this.#handlers.replaced?.(path, this.#file.path)
    else if (this.#file.path !== path) this.#keepReserve(path, bytes)
  }

  /**
   * Each finished file pays for one old file, so neither restarts nor other programs delete more.
   */
  #keepReserve(finished: string, bytes: number): void {
    if (this.#rotation.folderBytesMax !== undefined) return
    const { roomBytes, reserveBytes } = measureSpace(this.#folder)
    if (roomBytes >= 2 * this.#rotation.bytesMax) return
    if (deleteInExchange(this.#folder, [finished, this.#file.path], bytes))
      this.#handlers.crowded?.(reserveBytes)
  }

  /** Makes room for the whole file at once, so that few writes have to list the folder. */
  #makeRoom(bytes: number): void {
    const file = this.#file
    const { bytesMax, folderBytesMax } = this.#rotation
    if (folderBytesMax === undefined || file.bytes + bytes <= file.roomBytes) return
    const roomBytes = Math.max(bytesMax, file.bytes + bytes)
    deleteOldest(this.#folder, file.path, folderBytesMax - roomBytes)
    file.roomBytes = roomBytes
  }

  /** Writes the whole text or nothing: if the disk is full, the incomplete part is removed. */
  #write(data: Uint8Array): void {
    const file = this.#file
    try {
      for (let done = 0; done < data.length; ) {
        done += writeSync(file.descriptor, data, done, data.length - done)
      }
      file.bytes += data.length
    } catch (error) {
      // Truncate by path, because Windows cannot truncate a file that is open for appending.
      truncateSync(file.path, file.bytes)
      throw error
    }
  }
}

interface File {
  readonly path: string
  readonly descriptor: number
  readonly inode: number | undefined
  readonly begunAt: number
  bytes: number
  syncedBytes: number
  /** The size that it may reach within the limit of the folder. */
  roomBytes: number
}

/** Whether the open file is still at its path, and has not been truncated. */
function isInPlace({ path, inode, bytes }: File): boolean {
  const found = findFile(path)
  return found !== undefined && found.ino === inode && found.size >= bytes
}

/** Like stat, but returns undefined if the path is missing or inaccessible. */
export function findFile(path: FilePath): Stats | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false })
  } catch {
    return undefined
  }
}

/**
 * Creates a folder and its parents, one by one, because a recursive mkdirSync() never returns in
 * places such as /proc.
 */
export function makeFolder(folder: string): void {
  const parent = dirname(folder)
  if (!existsSync(folder) && parent !== folder && !existsSync(parent)) makeFolder(parent)
  try {
    mkdirSync(folder)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code !== 'EEXIST' || !statSync(folder).isDirectory()) throw error
  }
}

/**
 * Creates the next log file. If another process has just taken the same name, it tries the next
 * number.
 */
function begin(folder: string): File {
  const last = readdirSync(folder).reduce((last, name) => Math.max(last, numberOf(name) ?? 0), 0)
  for (let number = last + 1; ; number++) {
    const time = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '')
    const path = join(folder, `${String(number).padStart(8, '0')}-${time}.ndjson`)
    try {
      const descriptor = openSync(path, 'ax', 0o640)
      const inode = findFile(path)?.ino
      const begunAt = performance.now()
      return { path, descriptor, inode, begunAt, bytes: 0, syncedBytes: 0, roomBytes: 0 }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    }
  }
}

/** The number in the name of a file of logs. Undefined for other names. */
export function numberOf(name: string): number | undefined {
  const number = Number(NAME.exec(name)?.[1])
  return Number.isSafeInteger(number + 1) ? number : undefined
}

/** Whether a folder has logs. */
export function hasLogs(folder: FilePath): boolean {
  const isFolder = findFile(folder)?.isDirectory() === true
  return isFolder && readdirSync(folder).some((name) => numberOf(name) !== undefined)
}

/**
 * Parses a line.
 * @returns undefined if it is not a log record.
 */
export function parseLine(text: string): LogLine | undefined {
  const line = parseSavedObject(text, LINE_BYTES_MAX)
  return isLine(line) ? line : undefined
}

/** Whether a value has all the fields that readers of a log line use. */
export function isLine(line: unknown): line is LogLine {
  if (!isRecord(line)) return false
  const { event, time, node, record, offsetMs, level, sequence, count, epoch } = line
  if (!isTime(time) || !isNode(node)) return false
  if (event === 'restart') return isCount(epoch)
  if (event === 'gap') {
    const isEpoch = epoch === undefined || isCount(epoch)
    return isEpoch && isName(level) && isCount(sequence) && isCount(count)
  }
  return event === 'record' && isCount(offsetMs) && isLogRecord(record)
}

function isNode(node: unknown): boolean {
  if (!isRecord(node)) return false
  const { uuid, hash, stableId = '', name, address } = node
  const isKnown = isText(uuid) ? /^[0-9a-f]{32}$/.test(uuid) : isCount(hash)
  return isKnown && isName(stableId) && isName(name) && isName(address)
}

function isLogRecord(record: unknown): boolean {
  if (!isRecord(record)) return false
  const { version, level, event, time, text, peer, group, fields, epoch, sequence } = record
  const isCounted = version === 1 || (isCount(epoch) && isCount(sequence))
  const isWhole = isName(level) && isName(event) && isTime(time) && isText(text) && isCounted
  const isPeer = peer === undefined || isName(peer) || isCount(peer)
  const isGroup = group === undefined || isText(group)
  return isWhole && isPeer && isGroup && (fields === undefined || isRecord(fields))
}

function isText(value: unknown): value is string {
  return typeof value === 'string'
}

function isName(value: unknown): boolean {
  return isText(value) && value.length <= NAME_LENGTH_MAX
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value)
}

/** Whether a value is an integer within the range of Date. */
function isTime(value: unknown): boolean {
  return isCount(value) && !Number.isNaN(new Date(value).getTime())
}
