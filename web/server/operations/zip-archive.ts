// Writes the files of an offer as a ZIP archive, without compression, so that its size is known
// before it begins.
// Streaming readers find the end of an entry only with Deflate, so the content goes into its stored
// blocks (RFC 1951, 3.2.4).

import { crc32 } from 'node:zlib'
import type { FileEntry } from '../../../protocol/files/files.ts'
import { END_BYTES, FILE_BYTES, type ZipContent, ZipWriter } from '../../../src/formats/zip.ts'
import type { Offer } from '../../../src/libraries/files/index.ts'

/** Limited because looking up a file in an offer gets slower with the number of files. */
const FILES_MAX = 10_000
/** An archive has less than 4 GiB. This leaves room for the longest names. */
const BYTES_MAX = 4_000_000_000
/** Each file takes a round trip to a holder, so small ones are read ahead. */
const AHEAD = { filesMax: 32, fileBytesMax: 131_072 }
const BLOCK = { headBytes: 5, bytesMax: 65_535 }
const TIMESTAMP = { id: 0x5455, fieldBytes: 9 }

/** Whether an archive can hold all files of an offer. */
export function fitsArchive({ files, bytes }: Pick<Offer, 'files' | 'bytes'>): boolean {
  return files <= FILES_MAX && bytes <= BYTES_MAX
}

/** The size of the result of archiveOf(). */
export function bytesOfArchive(files: readonly FileEntry[]): number {
  const bytesOf = (file: FileEntry): number => {
    const extraBytes = TIMESTAMP.id in timestampOf(file) ? TIMESTAMP.fieldBytes : 0
    const repeatedBytes = Buffer.byteLength(nameOf(file)) + extraBytes
    return FILE_BYTES + 2 * repeatedBytes + bytesInBlocks(file.bytes)
  }
  return files.reduce((sum, file) => sum + bytesOf(file), END_BYTES)
}

/**
 * The bytes of the archive.
 * @param timeZone that of the user who unpacks it. Default: that of this machine.
 * @throws what `read` throws.
 */
export async function* archiveOf(
  files: readonly FileEntry[],
  read: (name: string) => AsyncIterable<Uint8Array>,
  timeZone?: string,
): AsyncGenerator<Uint8Array> {
  const calendar = calendarOf(timeZone)
  const zip = new ZipWriter()
  const early = new Map<FileEntry, Promise<Uint8Array[]>>()

  for (const [index, file] of files.entries()) {
    for (const next of files.slice(index, index + AHEAD.filesMax)) {
      if (next.bytes > AHEAD.fileBytesMax || early.has(next)) continue
      const pieces = collect(read(next.name))
      // Avoids an unhandled rejection. The error is thrown when the archive reaches this file.
      pieces.catch(() => {})
      early.set(next, pieces)
    }

    const content = inBlocks((await early.get(file)) ?? read(file.name), file.bytes)
    early.delete(file)
    const date = localDateOf(file, calendar)
    yield* zip.add({ name: nameOf(file), extra: timestampOf(file), date, mode: file.mode }, content)
  }
  yield zip.end()
}

/**
 * The size of a file in stored Deflate blocks, including their headers. An empty file still has one
 * block.
 */
function bytesInBlocks(bytes: number): number {
  return bytes + BLOCK.headBytes * Math.max(1, Math.ceil(bytes / BLOCK.bytesMax))
}

async function* inBlocks(
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  total: number,
): ZipContent {
  let done = 0
  let sum = 0
  if (total === 0) yield blockHead(0)
  for await (const piece of pieces) {
    sum = crc32(piece, sum)
    for (let at = 0; at < piece.length; ) {
      const used = done % BLOCK.bytesMax
      if (used === 0) yield blockHead(total - done)
      const part = piece.subarray(at, at + BLOCK.bytesMax - used)
      yield part
      at += part.length
      done += part.length
    }
  }
  return { sum, bytes: total }
}

function blockHead(leftBytes: number): Buffer {
  const length = Math.min(leftBytes, BLOCK.bytesMax)
  const head = Buffer.alloc(BLOCK.headBytes)
  head.writeUInt8(Number(length === leftBytes))
  head.writeUInt16LE(length, 1)
  head.writeUInt16LE(length ^ 0xffff, 3)
  return head
}

async function collect(pieces: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const all: Uint8Array[] = []
  for await (const piece of pieces) all.push(piece)
  return all
}

/**
 * Percent-encodes backslashes and colons, which Windows treats as folder and drive separators.
 * Distinct names stay distinct.
 */
function nameOf({ name }: FileEntry): string {
  return name.replace(/[\\:]|%(?=3A|5C|25)/g, encodeURIComponent)
}

/** The extra field "extended timestamp" of Info-ZIP, which has no time zone. */
function timestampOf({ modifiedAt = -1 }: FileEntry): Record<number, Uint8Array> {
  const seconds = Math.floor(modifiedAt / 1_000)
  if (!(seconds >= 0 && seconds < 2 ** 32)) return {}
  // The first byte says that only the time of the last change follows.
  const content = Buffer.of(1, 0, 0, 0, 0)
  content.writeUInt32LE(seconds, 1)
  return { [TIMESTAMP.id]: content }
}

function calendarOf(timeZone: string | undefined): Intl.DateTimeFormat {
  const date = { year: 'numeric', month: 'numeric', day: 'numeric' } as const
  const time = { hour: 'numeric', minute: 'numeric', second: 'numeric', hourCycle: 'h23' } as const
  try {
    return new Intl.DateTimeFormat('en-US', { ...date, ...time, timeZone })
  } catch {
    // A new browser may know a zone that this Node.js does not.
    return calendarOf(undefined)
  }
}

/**
 * The date for the MS-DOS timestamp, the only one that some readers know. Its local time is the
 * time in the user's zone.
 * @returns undefined outside the years 1980 to 2099.
 */
function localDateOf(
  { modifiedAt = 0 }: FileEntry,
  calendar: Intl.DateTimeFormat,
): Date | undefined {
  if (!(modifiedAt > 0 && modifiedAt < Date.UTC(2099, 0))) return undefined
  const parts = calendar.formatToParts(modifiedAt)
  const get = (wanted: string): number => Number(parts.find(({ type }) => type === wanted)?.value)
  if (get('year') < 1980) return undefined
  const time = [get('hour'), get('minute'), get('second')] as const
  return new Date(get('year'), get('month') - 1, get('day'), ...time)
}
