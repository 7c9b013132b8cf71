// Reads the files of a log folder, also after logrotate or a user has compressed or renamed them.
// Every non-empty file is either read or reported, whatever its name.

import { isUtf8 } from 'node:buffer'
import {
  closeSync,
  createReadStream,
  lstatSync,
  openSync,
  readdirSync,
  readSync,
  statSync,
} from 'node:fs'
import { basename, join, resolve, sep } from 'node:path'
import { pipeline, Readable, type Transform } from 'node:stream'
import { finished } from 'node:stream/promises'
import zlib from 'node:zlib'
import { type LogLine, UsageError } from '../index.ts'
import { isGzipName } from '../json-lines/gzip-files.ts'
import { type Damage, readEntries } from '../json-lines/ndjson-reader.ts'
import { parseSavedObject } from '../json-lines/saved-json.ts'
import { type FilePath, findFile, LINE_BYTES_MAX, numberOf, parseLine } from './archive.ts'
import { isDatabase } from './database.ts'
import { TRACKS_FILE } from './saved-tracks.ts'

const FORMAT = { lineBytesMax: LINE_BYTES_MAX, beginning: '{"event":' }
/** The events that `lyre log --json` writes about itself, between the records. */
const REMARKS: readonly unknown[] = ['start', 'stop', 'notice', 'warning', 'error', 'overrun']
/** Extensions of archives and compressed files, which may contain records. */
const PACKED = /\.(gz|tgz|zst|br|xz|lzma|lz4|lz|lzo|bz2|Z|zip|7z|tar)\b/
/** SQLite keeps these files beside a database. */
const SIDECAR = /-(wal|shm|journal)$/
/** Node.js has Zstandard from 22.15 on. */
const { createZstdDecompress } = zlib as { readonly createZstdDecompress?: () => Transform }

/** The progress of reading, and what could not be read. */
export interface Reading {
  bytes: number
  readonly bytesTotal: number
  /** Lines that are not log records. An incomplete last line of a file does not count. */
  unreadable: number
  /** Whether any line was one of the collector's own events, as opposed to a record. */
  hasRemarks?: boolean
  /** Why the first undecodable line is not text, if there is one. */
  reason?: string
  /**
   * The first damaged line, and the total number of damaged lines, including incomplete last lines.
   */
  damage?: { readonly first: Damage; count: number }
  /** For each file that was not read to its end, the reason and the remedy. */
  readonly failures: string[]
  /** A message for each file that was skipped because it is not a log. */
  readonly skipped: string[]
}

type Remark = { readonly event?: unknown; readonly count?: unknown }
type Findings = Pick<Reading, 'unreadable' | 'reason' | 'damage'>

/**
 * The files of a folder in order, or the given file.
 * @param target the database being imported into, which is excluded.
 * @throws UsageError if there is no file.
 */
export function filesOf(path: string, target?: string): FilePath[] {
  const found = statSync(path, { throwIfNoEntry: false })
  if (found === undefined) {
    // Node.js replaces invalid UTF-8 in command-line arguments with U+FFFD.
    const advice = path.includes('\ufffd') ? '; if its name is not UTF-8, name its folder' : ''
    throw new UsageError(`there is no ${path}${advice}`)
  }
  if (!found.isDirectory()) return [path]
  const files = readdirSync(path, 'buffer')
    .filter((name) => !String(name).startsWith(TRACKS_FILE))
    .sort(Buffer.compare)
    .map((name) => ({ file: pathOf(path, name), number: numberOf(String(name)) }))
    .filter(({ file, number }) => number !== undefined || hasContent(file))
    .filter(({ file }) => !target || resolve(String(mainOf(file))) !== resolve(target))
    .map(({ file, number = 0 }) => ({ file, number, changedAt: findFile(file)?.mtimeMs ?? 0 }))
  if (files.length === 0) throw new UsageError(`there are no logs in ${path}`)
  // Break ties by modification time, because the parts that logrotate makes of one file have the
  // same number.
  files.sort((one, other) => one.number - other.number || one.changedAt - other.changedAt)
  return files.map(({ file }) => file)
}

function pathOf(folder: string, name: Buffer): FilePath {
  if (isUtf8(name)) return join(folder, String(name))
  return Buffer.concat([Buffer.from(join(folder, sep)), name])
}

/** For a -wal, -shm or -journal file, the path of its database. Otherwise the path itself. */
function mainOf(path: FilePath): FilePath {
  const [suffix] = SIDECAR.exec(String(path)) ?? []
  if (suffix === undefined) return path
  return typeof path === 'string' ? path.slice(0, -suffix.length) : path.subarray(0, -suffix.length)
}

/** The state at the beginning of reading. */
export function readingOf(files: readonly FilePath[]): Reading {
  const bytesTotal = files.reduce((sum, file) => sum + (findFile(file)?.size ?? 0), 0)
  return { bytes: 0, bytesTotal, unreadable: 0, failures: [], skipped: [] }
}

/** Reads the lines of files in batches, in the order in which they were written. */
export async function* readFiles(
  files: readonly FilePath[],
  reading: Reading,
): AsyncGenerator<LogLine[], void> {
  for (const file of files) {
    try {
      const isLog = files.length === 1 || basename(String(file)).includes('.ndjson')
      const kind = isLog ? undefined : otherKindOf(file)
      if (kind === undefined) yield* readFile(file, reading, isLog)
      else reading.skipped.push(`${file} is skipped, because it is ${kind}`)
    } catch (error) {
      const { message } = error as Error
      reading.failures.push(
        error instanceof UsageError ? message : `cannot read ${file}: ${message}`,
      )
    }
  }
}

/**
 * @param isLog false if the file may not be a log. Its unreadable lines then count as damage only
 *   if it also contains a valid line.
 */
async function* readFile(
  path: FilePath,
  reading: Reading,
  isLog: boolean,
): AsyncGenerator<LogLine[], void> {
  const file = String(path)
  const found = statSync(path)
  if (found.isDirectory()) throw new UsageError(`${file} is a folder: read it on its own`)

  let hasLines = false
  const own: Findings = { unreadable: 0 }
  const damaged = (damage: Damage) => {
    own.damage ??= { first: damage, count: 0 }
    own.damage.count++
    if (!damage.isLast) own.unreadable++
    if (damage.reason !== undefined) own.reason ??= damage.reason
  }

  const packed = counted(createReadStream(path, { highWaterMark: 262_144 }), reading)
  const unpacker = unpackerOf(file)
  const input = unpacker === undefined ? packed : unpack(packed, unpacker, file)

  let overrunCount = 0
  const parse = (text: string): LogLine | null | undefined => {
    const line = parseLine(text)
    hasLines ||= line !== undefined
    if (line !== undefined) return line
    const { event, count } = (parseSavedObject(text, LINE_BYTES_MAX) ?? {}) as Remark
    // `lyre log show` derives a gap without a count from the record after it.
    if (event === 'gap' && count === null) return null
    if (!REMARKS.includes(event)) return undefined
    reading.hasRemarks = true
    if (event === 'overrun' && typeof count === 'number') overrunCount += count
    return null
  }

  try {
    for await (const lines of readEntries(input, { ...FORMAT, parse }, { file, damaged })) {
      yield lines.filter((line) => line !== null)
    }
  } finally {
    if (isLog || hasLines) addFindings(reading, own)
  }

  if (overrunCount > 0) {
    reading.failures.push(
      `${file} lacks ${overrunCount} records, which came too fast for lyre log --json; use --save`,
    )
  }

  const isForeign = own.damage !== undefined && !hasLines
  const isUnpacked = unpacker !== undefined || isGzipName(file)
  if (isForeign && !isUnpacked && PACKED.test(basename(file))) {
    throw new UsageError(`${file} is packed in an unknown format: unpack it first`)
  }
  // A pipe can be read only once.
  if (found.isFile() && isGzipName(file)) await checkGzip(path)
  if (isForeign && !isLog) reading.skipped.push(`${file} is skipped, because it has no log records`)
}

function addFindings(all: Findings, { unreadable, reason, damage }: Findings): void {
  all.unreadable += unreadable
  if (reason !== undefined) all.reason ??= reason
  if (damage === undefined) return
  all.damage ??= { first: damage.first, count: 0 }
  all.damage.count += damage.count
}

/** The decompressor for Zstandard or Brotli. readEntries() handles gzip itself. */
function unpackerOf(file: string): Transform | undefined {
  if (file.endsWith('.zst')) return createZstdDecompress?.()
  return file.endsWith('.br') ? zlib.createBrotliDecompress() : undefined
}

async function* unpack(
  packed: AsyncIterable<Uint8Array>,
  unpacker: Transform,
  file: string,
): AsyncGenerator<Uint8Array, void> {
  try {
    yield* pipeline(Readable.from(packed), unpacker, () => {})
  } catch (error) {
    throw new UsageError(`cannot unpack ${file}: ${(error as Error).message}; copy it again`)
  }
}

/** Detects a truncated gzip file, which readEntries() reads as far as possible without an error. */
async function checkGzip(file: FilePath): Promise<void> {
  try {
    await finished(pipeline(createReadStream(file), zlib.createGunzip(), () => {}).resume())
  } catch {
    throw new UsageError(`the end of ${file} is missing: copy or compress it again`)
  }
}

function hasContent(path: FilePath): boolean {
  const found = findFile(path)
  return found?.isFile() !== true || found.size > 0
}

/** Describes a path that is skipped, such as `a folder`. Undefined if it should be read. */
function otherKindOf(path: FilePath): string | undefined {
  const found = statSync(path)
  if (found.isDirectory()) return mayHaveLogs(path) ? undefined : 'a folder'
  if (!found.isFile()) return 'not a regular file'
  const main = mainOf(path)
  if (findFile(main)?.isFile() !== true || !isDatabase(main)) return undefined
  return main === path ? 'a database: read it on its own' : 'part of a database'
}

/** Searches recursively, but does not follow symlinks, because they may form a loop. */
function mayHaveLogs(folder: FilePath): boolean {
  try {
    return readdirSync(folder, 'buffer').some((name) => {
      const path = Buffer.concat([Buffer.from(folder), Buffer.from(sep), name])
      const found = lstatSync(path)
      if (found.isDirectory()) return mayHaveLogs(path)
      if (name.includes('.ndjson') || PACKED.test(String(name))) return true
      return found.isFile() && beginningOf(path).includes(FORMAT.beginning)
    })
  } catch {
    // Ignore unreadable folders, such as lost+found.
    return false
  }
}

function beginningOf(file: FilePath): string {
  const bytes = Buffer.alloc(32)
  const descriptor = openSync(file, 'r')
  try {
    return bytes.toString('latin1', 0, readSync(descriptor, bytes))
  } finally {
    closeSync(descriptor)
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
