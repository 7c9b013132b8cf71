// Writes the files of an offer as a ZIP archive, without compression, so that its size is known before it begins.
// The format is that of APPNOTE.TXT by PKWARE, section 4.3, without ZIP64.

import { crc32 } from 'node:zlib'
import type { FileEntry, Offer } from '../../../src/libraries/files/index.ts'

/** The time to find a file in its offer grows with their number. */
const FILES_MAX = 10_000
/** An archive has less than 4 GiB. This leaves room for the longest names. */
const BYTES_MAX = 4_000_000_000
/** Each file takes a round trip to a holder, so small ones are read ahead. */
const AHEAD = { filesMax: 32, fileBytesMax: 131_072 }
const [HEADER_BYTES, DESCRIPTOR_BYTES, ENTRY_BYTES, END_BYTES] = [30, 16, 46, 22]
/** The checksum follows the content, and the name is UTF-8. */
const FLAGS = 0x0808
const VERSION = 20
const MADE_ON_UNIX = 0x0300 | VERSION
const REGULAR_FILE = 0o100000

/** A number, and how many bytes it takes. */
type Slot = readonly [value: number, bytes: 2 | 4]

/** Whether an archive can hold all files of an offer. */
export function fitsArchive({ files, bytes }: Pick<Offer, 'files' | 'bytes'>): boolean {
  return files <= FILES_MAX && bytes <= BYTES_MAX
}

/** The size of the result of archiveOf(). */
export function bytesOfArchive(files: readonly FileEntry[]): number {
  const around = HEADER_BYTES + DESCRIPTOR_BYTES + ENTRY_BYTES
  return files.reduce((sum, file) => sum + around + 2 * nameOf(file).length + file.bytes, END_BYTES)
}

/** The bytes of the archive. @throws what `read` throws. */
export async function* archiveOf(
  files: readonly FileEntry[],
  read: (name: string) => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const directory: Uint8Array[] = []
  let offset = 0
  const early = new Map<FileEntry, Promise<Uint8Array[]>>()
  for (const [index, file] of files.entries()) {
    for (const next of files.slice(index, index + AHEAD.filesMax)) {
      if (next.bytes > AHEAD.fileBytesMax || early.has(next)) continue
      const pieces = collect(read(next.name))
      // The archive fails when it reaches this file.
      pieces.catch(() => {})
      early.set(next, pieces)
    }
    const name = nameOf(file)
    const kind: Slot[] = [
      [VERSION, 2],
      [FLAGS, 2],
      [0, 2],
      [dosTimeOf(file), 4],
    ]
    const sizes: Slot[] = [
      [file.bytes, 4],
      [file.bytes, 4],
    ]
    const lengths: Slot[] = [
      [name.length, 2],
      [0, 2],
    ]
    yield record([[0x04034b50, 4], ...kind, [0, 4], ...sizes, ...lengths], name)
    let sum = 0
    for await (const bytes of (await early.get(file)) ?? read(file.name)) {
      sum = crc32(bytes, sum)
      yield bytes
    }
    early.delete(file)
    const content: Slot[] = [[sum, 4], ...sizes]
    yield record([[0x08074b50, 4], ...content])
    const mode = (REGULAR_FILE | (file.mode ?? 0o644)) * 0x10000
    const place: Slot[] = [
      [0, 2],
      [0, 2],
      [0, 2],
      [mode, 4],
      [offset, 4],
    ]
    directory.push(
      record([[0x02014b50, 4], [MADE_ON_UNIX, 2], ...kind, ...content, ...lengths, ...place], name),
    )
    offset += HEADER_BYTES + name.length + file.bytes + DESCRIPTOR_BYTES
  }
  const entries = Buffer.concat(directory)
  yield entries
  const count: Slot = [files.length, 2]
  yield record([[0x06054b50, 4], [0, 4], count, count, [entries.length, 4], [offset, 4], [0, 2]])
}

async function collect(pieces: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const all: Uint8Array[] = []
  for await (const piece of pieces) all.push(piece)
  return all
}

/** Windows would take a backslash for the end of a folder, and a colon for that of a drive. */
function nameOf({ name }: FileEntry): Buffer {
  return Buffer.from(name.replace(/[\\:]/g, '_'))
}

/** The format has local times from 1980 to 2107, in steps of two seconds. */
function dosTimeOf({ modifiedAt = 0 }: FileEntry): number {
  const date = new Date(modifiedAt)
  const year = date.getFullYear() - 1980
  if (!(year >= 0 && year < 128)) return (1 << 21) | (1 << 16)
  const day = (year << 9) | ((date.getMonth() + 1) << 5) | date.getDate()
  const time = (date.getHours() << 11) | (date.getMinutes() << 5) | (date.getSeconds() >> 1)
  return day * 0x10000 + time
}

function record(slots: readonly Slot[], name: Uint8Array = new Uint8Array()): Buffer {
  const head = Buffer.alloc(slots.reduce((sum, [, bytes]) => sum + bytes, 0))
  slots.reduce((at, [value, bytes]) => head.writeUIntLE(value, at, bytes), 0)
  return Buffer.concat([head, name])
}
