// Writes a ZIP archive as a stream. The format is that of APPNOTE.TXT by PKWARE, section 4.3,
// without ZIP64.

import { UsageError } from '../errors.ts'

/** The header, the descriptor and the directory entry of a file, without its name and extra. */
export const FILE_BYTES = 30 + 16 + 46
export const END_BYTES = 22
/** 1 January 1980. */
export const EARLIEST_DOS_TIME = (1 << 21) | (1 << 16)
/** ZIP flags: the checksum follows the content (bit 3), and the file name is UTF-8 (bit 11). */
const FLAGS = 0x0808
const DEFLATE = 8
const VERSION = 20
const MADE_ON_UNIX = 0x0300 | VERSION
const REGULAR_FILE = 0o100000
const BYTES_MAX = 2 ** 32 - 1

/** A number, and how many bytes it takes. */
type Slot = readonly [value: number, bytes: 1 | 2 | 4]

export interface ZipFile {
  readonly name: Uint8Array
  /** Its extra fields. */
  readonly extra?: Uint8Array
  readonly dosTime?: number
  readonly mode?: number | undefined
}

/** A stream of Deflate (RFC 1951). It returns the CRC-32 and the size of what it has packed. */
export type ZipContent = AsyncGenerator<Uint8Array, { sum: number; bytes: number }>

export class ZipWriter {
  readonly #directory: Uint8Array[] = []
  #offset = 0

  /** @throws UsageError if the file or the archive reaches 4 GiB; what `content` throws. */
  async *add(file: ZipFile, content: ZipContent): AsyncGenerator<Uint8Array> {
    const { name, extra = new Uint8Array(), dosTime = EARLIEST_DOS_TIME, mode = 0o644 } = file
    const kind: Slot[] = [
      [VERSION, 2],
      [FLAGS, 2],
      [DEFLATE, 2],
      [dosTime, 4],
    ]
    const lengths: Slot[] = [
      [name.length, 2],
      [extra.length, 2],
    ]
    const header = record(
      [[0x04034b50, 4], ...kind, [0, 4], [0, 4], [0, 4], ...lengths],
      name,
      extra,
    )
    yield header

    let packedBytes = 0
    let step = await content.next()
    try {
      for (; !step.done; step = await content.next()) {
        packedBytes += step.value.length
        yield step.value
      }
    } finally {
      await content.return({ sum: 0, bytes: 0 })
    }
    const { sum, bytes } = step.value
    if (Math.max(bytes, this.#offset + packedBytes) >= BYTES_MAX)
      throw new UsageError('this is too large for one file: choose less')

    const sizes: Slot[] = [
      [sum, 4],
      [packedBytes, 4],
      [bytes, 4],
    ]
    const descriptor = record([[0x08074b50, 4], ...sizes])
    yield descriptor

    const place: Slot[] = [
      [0, 2],
      [0, 2],
      [0, 2],
      [(REGULAR_FILE | mode) * 0x10000, 4],
      [this.#offset, 4],
    ]
    const slots: Slot[] = [[0x02014b50, 4], [MADE_ON_UNIX, 2], ...kind, ...sizes, ...lengths]
    this.#directory.push(record([...slots, ...place], name, extra))
    this.#offset += header.length + packedBytes + descriptor.length
  }

  /** The last bytes of the archive. */
  end(): Uint8Array {
    const entries = Buffer.concat(this.#directory)
    const count: Slot = [this.#directory.length, 2]
    const place: Slot[] = [
      [entries.length, 4],
      [this.#offset, 4],
    ]
    return Buffer.concat([
      entries,
      record([[0x06054b50, 4], [0, 4], count, count, ...place, [0, 2]]),
    ])
  }
}

/** Little-endian numbers, followed by other bytes. */
export function record(slots: readonly Slot[], ...tail: readonly Uint8Array[]): Buffer {
  const head = Buffer.alloc(slots.reduce((sum, [, bytes]) => sum + bytes, 0))
  slots.reduce((at, [value, bytes]) => head.writeUIntLE(value, at, bytes), 0)
  return Buffer.concat([head, ...tail])
}
