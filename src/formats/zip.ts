// Writes a ZIP archive as a stream that makes its next bytes only when they are asked for.

import { Zip, type ZipInputFile } from 'fflate/browser'
import { UsageError } from '../errors.ts'

/** The header, the descriptor and the directory entry of a file, without its name and extra. */
export const FILE_BYTES = 30 + 16 + 46
export const END_BYTES = 22
const DEFLATE = 8
const UNIX = 3
const REGULAR_FILE = 0o100000
const BYTES_MAX = 2 ** 32 - 1

export interface ZipFile {
  readonly name: string
  /** The content of each extra field, by its id. */
  readonly extra?: Record<number, Uint8Array>
  /** The archive gets its local time. Default: the earliest one, 1 January 1980. */
  readonly date?: Date | undefined
  readonly mode?: number | undefined
}

/** A stream of Deflate (RFC 1951). It returns the CRC-32 and the size of what it has packed. */
export type ZipContent = AsyncGenerator<Uint8Array, { sum: number; bytes: number }>

export class ZipWriter {
  readonly #output: Uint8Array[] = []
  #bytes = 0
  readonly #zip = new Zip((error, piece) => {
    if (error !== null) throw error
    this.#output.push(piece)
    this.#bytes += piece.length
  })

  /** @throws UsageError if the file or the archive reaches 4 GiB; what `content` throws. */
  async *add(file: ZipFile, content: ZipContent): AsyncGenerator<Uint8Array> {
    const { name, extra = {}, date = new Date(1980, 0), mode = 0o644 } = file
    const attrs = (REGULAR_FILE | mode) << 16
    const format = { compression: DEFLATE, os: UNIX, size: 0, crc: 0 }
    const entry: ZipInputFile = { ...format, filename: name, extra, mtime: date, attrs }
    this.#zip.add(entry)

    let step = await content.next()
    try {
      for (; !step.done; step = await content.next()) {
        entry.ondata?.(null, step.value as Uint8Array<ArrayBuffer>, false)
        yield* this.#output.splice(0)
      }
    } finally {
      await content.return({ sum: 0, bytes: 0 })
    }

    entry.crc = step.value.sum
    entry.size = step.value.bytes
    if (Math.max(entry.size, this.#bytes) >= BYTES_MAX)
      throw new UsageError('this is too large for one file: choose less')
    entry.ondata?.(null, new Uint8Array(), true)
    yield* this.#output.splice(0)
  }

  /** The last bytes of the archive. */
  end(): Uint8Array {
    this.#zip.end()
    return Buffer.concat(this.#output.splice(0))
  }
}
