// Reads the files of a folder of logs, also after logrotate or a person has compressed or renamed them. A file that cannot be read is
// named, and the others are still read.

import { closeSync, createReadStream, openSync, readdirSync, readSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { pipeline, Readable, type Transform } from 'node:stream'
import { finished } from 'node:stream/promises'
import zlib from 'node:zlib'
import { type LogLine, UsageError } from '../../../src/index.ts'
import { type Damage, type LineFormat, readEntries } from '../../shared/saved-lines.ts'
import { findFile, hasLogs, LINE_BYTES_MAX, numberOf, parseLine } from './archive.ts'

const FORMAT: LineFormat<LogLine> = {
  lineBytesMax: LINE_BYTES_MAX,
  beginning: '{"event":',
  parse: parseLine,
}
/** A file with any name is a log if it begins like one, and may be one if it is packed. */
const BEGINNING = /^\{"event":"(record|gap|restart)"/
const PACKED = /\.(gz|tgz|zst|br|xz|lzma|lz4|lz|lzo|bz2|Z|zip|7z|tar)\b/
const GZIP = '\x1f\x8b'
const ZSTANDARD = '\x28\xb5\x2f\xfd'
/** Node.js has Zstandard from 22.15 on. */
const { createZstdDecompress } = zlib as { readonly createZstdDecompress?: () => Transform }

/** The progress of reading, and what could not be read. */
export interface Reading {
  bytes: number
  readonly bytesTotal: number
  /** Lines that are not log records. An incomplete last line of a file does not count. */
  unreadable: number
  /** Why the first of these lines is not text, if that is the reason. */
  reason?: string
  /** The first damaged line, and the number of all. Incomplete last lines count here. */
  damage?: { readonly first: Damage; count: number }
  /** For each file that was not read to its end, the reason and the remedy. */
  readonly failures: string[]
}

/** The files of a folder in order, or the given file. @throws UsageError if there is none. */
export function filesOf(path: string): string[] {
  const found = statSync(path, { throwIfNoEntry: false })
  if (found === undefined) throw new UsageError(`there is no ${path}`)
  if (!found.isDirectory()) return [path]
  const files = readdirSync(path)
    .sort()
    .map((name) => ({ file: join(path, name), number: numberOf(name) }))
    .filter(({ file, number }) => number !== undefined || mayBeLog(file))
    .map(({ file, number = 0 }) => ({ file, number, changedAt: findFile(file)?.mtimeMs ?? 0 }))
  if (files.length === 0) throw new UsageError(`there are no logs in ${path}`)
  // The parts that logrotate makes of one file have the same number.
  files.sort((one, other) => one.number - other.number || one.changedAt - other.changedAt)
  return files.map(({ file }) => file)
}

/** The state at the beginning of reading. */
export function readingOf(files: readonly string[]): Reading {
  const bytesTotal = files.reduce((sum, file) => sum + (findFile(file)?.size ?? 0), 0)
  return { bytes: 0, bytesTotal, unreadable: 0, failures: [] }
}

/** Reads the lines of files in batches, in the order in which they were written. */
export async function* readFiles(
  files: readonly string[],
  reading: Reading,
): AsyncGenerator<LogLine[], void> {
  for (const file of files) {
    try {
      yield* readFile(file, reading, files.length === 1 || numberOf(basename(file)) !== undefined)
    } catch (error) {
      const { message } = error as Error
      reading.failures.push(
        error instanceof UsageError ? message : `cannot read ${file}: ${message}`,
      )
    }
  }
}

/** @param isLog false if the file may be of another kind. It is then ignored unless it has a line of a log. */
async function* readFile(
  file: string,
  reading: Reading,
  isLog: boolean,
): AsyncGenerator<LogLine[], void> {
  const found = statSync(file)
  if (found.isDirectory()) throw new UsageError(`${file} is a folder: read it on its own`)
  // A pipe can be read only once.
  const beginning = found.isFile() ? beginningOf(file) : ''
  let hasLines = false
  let isDamaged = false
  const damaged = (damage: Damage) => {
    isDamaged = true
    if (!isLog && !hasLines) return
    reading.damage ??= { first: damage, count: 0 }
    reading.damage.count++
    if (!damage.isLast) reading.unreadable++
    if (damage.reason !== undefined) reading.reason ??= damage.reason
  }
  const packed = counted(createReadStream(file, { highWaterMark: 262_144 }), reading)
  const unpacker = unpackerOf(file, beginning)
  const input = unpacker === undefined ? packed : unpack(packed, unpacker, file)
  const parse = (text: string) => {
    const line = parseLine(text)
    hasLines ||= line !== undefined
    return line
  }
  yield* readEntries(input, { ...FORMAT, parse }, { file, damaged })
  const isUnpacked = unpacker !== undefined || beginning.startsWith(GZIP)
  if (isDamaged && !hasLines && !isUnpacked && PACKED.test(basename(file))) {
    throw new UsageError(`${file} is packed in an unknown format: unpack it first`)
  }
  if (beginning.startsWith(GZIP)) await checkGzip(file)
}

/** readEntries() unpacks gzip itself, and names the formats that Node.js does not have. */
function unpackerOf(file: string, beginning: string): Transform | undefined {
  if (beginning.startsWith(ZSTANDARD)) return createZstdDecompress?.()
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

/** readEntries() reads as much of a truncated file as it can, and does not say that the rest is missing. */
async function checkGzip(file: string): Promise<void> {
  try {
    await finished(pipeline(createReadStream(file), zlib.createGunzip(), () => {}).resume())
  } catch {
    throw new UsageError(`the end of ${file} is missing: copy or compress it again`)
  }
}

function mayBeLog(path: string): boolean {
  const found = findFile(path)
  try {
    if (found?.isDirectory()) return hasLogs(path)
    if (found?.isFile() !== true) return false
    return PACKED.test(basename(path)) || BEGINNING.test(beginningOf(path))
  } catch {
    return basename(path).includes('.ndjson')
  }
}

function beginningOf(file: string): string {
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
