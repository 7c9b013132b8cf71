// A folder of logs: files with lines of JSON. A new file begins when the last one is large or old. Each process writes its own
// files and never changes older ones. If it is killed, only the last line can be incomplete, and readers skip that with a notice.

import {
  closeSync,
  createReadStream,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { type LogLine, UsageError } from '../../../src/index.ts'
import { parseSavedObject } from '../../../src/json/saved-json.ts'
import { type Damage, type LineFormat, readEntries } from '../../shared/saved-lines.ts'

/** When a new file begins. */
export interface Rotation {
  readonly bytesMax: number
  readonly ageMaxMs: number
}

/** The default for new files. */
export const ROTATION: Rotation = { bytesMax: 64 * 1_048_576, ageMaxMs: 86_400_000 }

/** Called when saving fails, and when it works again. */
export interface ArchiveHandlers {
  /** Lines could not be written and are lost. It is called once until saving works again. */
  failed(error: Error): void
  /** Saving works again. `count` lines were lost since failed(). */
  recovered(count: number): void
}

/**
 * The name of a file has its number and the time of its first line. The number gives the order even if the clock was wrong. Files
 * may be compressed later.
 */
const NAME = /^(\d{8,})-\d{8}T\d{6}Z\.ndjson(\.gz)?$/
/**
 * Time between two checks whether the file still exists. After an error, saving has to work for this long before recovered() is
 * called.
 */
const LOOK_MS = 1_000
/** Records are always shorter. */
export const LINE_BYTES_MAX = 1_048_576
/** Names, addresses, levels and events are always shorter. Readers keep many of them. */
const NAME_LENGTH_MAX = 255
const FORMAT: LineFormat<LogLine> = {
  lineBytesMax: LINE_BYTES_MAX,
  beginning: '{"event":',
  parse: parseLine,
}

/** Adds lines to a folder. */
export class Archive {
  readonly #folder: string
  readonly #rotation: Rotation
  readonly #handlers: ArchiveHandlers
  #file: File
  #lookedAt = performance.now()
  #isGone = false
  #isFailing = false
  #failedAt = 0
  #lostCount = 0
  /** Lost lines since saving began to fail. */
  #failedCount = 0
  #lineCount = 0

  /** @throws UsageError if the folder cannot be created or written. */
  constructor(folder: string, rotation: Rotation, handlers: ArchiveHandlers) {
    this.#folder = folder
    this.#rotation = rotation
    this.#handlers = handlers
    try {
      makeFolder(folder)
      this.#file = begin(folder)
    } catch (cause) {
      throw new UsageError(`cannot save to ${folder}: ${(cause as Error).message}`, { cause })
    }
  }

  /** How many lines were written and lost. */
  get counts(): { readonly saved: number; readonly lost: number } {
    return { saved: this.#lineCount, lost: this.#lostCount }
  }

  /** Writes lines. They are in the file when this returns, even if the process is killed then. */
  add(lines: readonly LogLine[]): void {
    this.addTexts(lines.map((line) => JSON.stringify(line)))
  }

  /** Like add(), for lines that are already JSON, without a line feed. */
  addTexts(texts: readonly string[]): void {
    try {
      this.#rotate()
      this.#write(Buffer.from(texts.map((text) => `${text}\n`).join('')))
      this.#lineCount += texts.length
      // A full disk may still have room for a short line after a long one failed.
      if (!this.#isFailing || performance.now() - this.#failedAt < LOOK_MS) return
      this.#isFailing = false
      const failedCount = this.#failedCount
      this.#failedCount = 0
      this.#handlers.recovered(failedCount)
    } catch (error) {
      this.#lostCount += texts.length
      this.#failedCount += texts.length
      this.#failedAt = performance.now()
      if (this.#isFailing) return
      this.#isFailing = true
      this.#handlers.failed(error as Error)
    }
  }

  /** Closes the file, and deletes it if it is empty. */
  close(): void {
    closeSync(this.#file.descriptor)
    if (this.#file.bytes === 0) rmSync(this.#file.path, { force: true })
  }

  /** Begins a new file if this one is large, old or deleted. If that fails, it keeps the old one. */
  #rotate(): void {
    const { bytes, begunAt, descriptor } = this.#file
    const { bytesMax, ageMaxMs } = this.#rotation
    const now = performance.now()
    const isDone = bytes > 0 && (bytes >= bytesMax || now - begunAt >= ageMaxMs)
    if (now - this.#lookedAt >= LOOK_MS) {
      this.#lookedAt = now
      this.#isGone ||= fstatSync(descriptor).nlink === 0
    }
    if (!isDone && !this.#isGone) return
    try {
      if (this.#isGone) makeFolder(this.#folder)
      const next = begin(this.#folder)
      closeSync(descriptor)
      this.#file = next
      this.#isGone = false
    } catch (error) {
      if (this.#isGone) throw error
    }
  }

  /** Writes the whole text or nothing: if the disk is full, the incomplete part is removed. */
  #write(octets: Uint8Array): void {
    const file = this.#file
    try {
      for (let done = 0; done < octets.length; ) {
        done += writeSync(file.descriptor, octets, done, octets.length - done)
      }
      file.bytes += octets.length
    } catch (error) {
      // By its path: Windows cannot truncate a file that is open for appending.
      truncateSync(file.path, file.bytes)
      throw error
    }
  }
}

interface File {
  readonly path: string
  readonly descriptor: number
  readonly begunAt: number
  bytes: number
}

/** Creates a folder and its parents, one by one, because a recursive mkdirSync() never returns in places such as /proc. */
function makeFolder(folder: string): void {
  const parent = dirname(folder)
  if (!existsSync(folder) && parent !== folder && !existsSync(parent)) makeFolder(parent)
  try {
    mkdirSync(folder)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code !== 'EEXIST' || !statSync(folder).isDirectory()) throw error
  }
}

/** Creates the next file. Another process may do so at the same time. */
function begin(folder: string): File {
  const last = Number.parseInt(namesIn(folder).at(-1) ?? '0', 10)
  for (let number = last + 1; ; number++) {
    const time = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '')
    const path = join(folder, `${String(number).padStart(8, '0')}-${time}.ndjson`)
    try {
      const descriptor = openSync(path, 'ax', 0o640)
      return { path, descriptor, begunAt: performance.now(), bytes: 0 }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    }
  }
}

function namesIn(folder: string): string[] {
  const names = readdirSync(folder).filter((name) => NAME.test(name))
  const lead = (one: string, other: string) => Number.parseInt(one, 10) - Number.parseInt(other, 10)
  return names.sort().sort(lead)
}

/** The progress of reading, and the lines that could not be read. */
export interface Reading {
  bytes: number
  readonly bytesTotal: number
  /** Lines that are not log records. An incomplete last line of a file does not count. */
  unreadable: number
  /** Why the first of these lines is not text, if that is the reason. */
  reason?: string
  /** The first damaged line, and the number of all. Incomplete last lines count here. */
  damage?: { readonly first: Damage; count: number }
}

/** The files of a folder in order, or the given file. @throws UsageError if there is none. */
export function filesOf(path: string): string[] {
  const found = statSync(path, { throwIfNoEntry: false })
  if (found === undefined) throw new UsageError(`there is no ${path}`)
  if (!found.isDirectory()) return [path]
  const names = namesIn(path)
  if (names.length === 0) throw new UsageError(`there are no logs in ${path}`)
  return names.map((name) => join(path, name))
}

/** Whether a folder has logs. */
export function hasLogs(folder: string): boolean {
  const found = statSync(folder, { throwIfNoEntry: false })
  return found?.isDirectory() === true && namesIn(folder).length > 0
}

/** The state at the beginning of reading. */
export function readingOf(files: readonly string[]): Reading {
  const bytesTotal = files.reduce((sum, file) => sum + statSync(file).size, 0)
  return { bytes: 0, bytesTotal, unreadable: 0 }
}

/** Reads the lines of files in batches, in the order in which they were written. */
export async function* readFiles(
  files: readonly string[],
  reading: Reading,
): AsyncGenerator<LogLine[], void> {
  const damaged = (damage: Damage) => {
    reading.damage ??= { first: damage, count: 0 }
    reading.damage.count++
    if (!damage.isLast) reading.unreadable++
    if (damage.reason !== undefined) reading.reason ??= damage.reason
  }
  for (const file of files) {
    const input = createReadStream(file, { highWaterMark: 262_144 })
    yield* readEntries(counted(input, reading), FORMAT, { file, damaged })
  }
}

async function* counted(
  input: AsyncIterable<Uint8Array>,
  reading: Reading,
): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of input) {
    reading.bytes += chunk.length
    yield chunk
  }
}

/** Parses a line. @returns undefined if it is not a log record. */
export function parseLine(text: string): LogLine | undefined {
  const line = parseSavedObject(text, LINE_BYTES_MAX)
  return isLine(line) ? line : undefined
}

type Loose = Readonly<Record<string, unknown>>

/** Whether a value has all that readers use of a line. */
export function isLine(line: unknown): line is LogLine {
  if (!isObject(line)) return false
  const { event, time, node, record, offsetMs, level, sequence, count, epoch } = line
  if (!isTime(time) || !isNode(node)) return false
  if (event === 'restart') return isCount(epoch)
  if (event === 'gap') return isName(level) && isCount(sequence) && isCount(count)
  return event === 'record' && isCount(offsetMs) && isRecord(record)
}

function isNode(node: unknown): boolean {
  if (!isObject(node)) return false
  const { uuid, hash, name, address } = node
  const isKnown = isText(uuid) ? /^[0-9a-f]{32}$/.test(uuid) : isCount(hash)
  return isKnown && isName(name) && isName(address)
}

function isRecord(record: unknown): boolean {
  if (!isObject(record)) return false
  const { version, level, event, time, text, peer, group, fields, epoch, sequence } = record
  const isCounted = version === 1 || (isCount(epoch) && isCount(sequence))
  const isWhole = isName(level) && isName(event) && isTime(time) && isText(text) && isCounted
  const isPeer = peer === undefined || isName(peer) || isCount(peer)
  const isGroup = group === undefined || isText(group)
  return isWhole && isPeer && isGroup && (fields === undefined || isObject(fields))
}

function isObject(value: unknown): value is Loose {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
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

/** The largest time of a Date. */
function isTime(value: unknown): boolean {
  return isCount(value) && !Number.isNaN(new Date(value).getTime())
}
