// Decodes text input. Besides UTF-8, it accepts UTF-16, which PowerShell writes, and gzip, as used
// for archived logs. For other formats, the error message names the format.

import { pipeline, Readable } from 'node:stream'
import { TextDecoder } from 'node:util'
import { constants, createGunzip, gunzipSync } from 'node:zlib'
import { UsageError } from '../index.ts'

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be'

/** Formats that are not read: their first bytes, and what the user can do. */
const FOREIGN: readonly {
  readonly what: string
  readonly magic: string
  readonly offset?: number
  readonly remedy?: string
}[] = [
  { what: 'a ZIP archive', magic: 'PK\x03\x04' },
  { what: 'a 7-Zip archive', magic: '7z\xbc\xaf\x27\x1c' },
  { what: 'a tar archive', magic: '\0ustar', offset: 256 },
  { what: 'compressed by xz', magic: '\xfd7zXZ\0' },
  { what: 'compressed by Zstandard', magic: '\x28\xb5\x2f\xfd' },
  { what: 'compressed by bzip2', magic: '1AY&SY', offset: 4 },
  { what: 'compressed by gzip twice', magic: '\x1f\x8b' },
  { what: 'UTF-32', magic: '\xff\xfe\0\0', remedy: 'save it as UTF-8' },
  { what: 'UTF-32', magic: '\0\0\xfe\xff', remedy: 'save it as UTF-8' },
  { what: 'an SQLite database', magic: 'SQLite format 3\0', remedy: 'give a text file' },
]
/** The limit for the size of an unpacked text that is read as a whole. */
const TEXT_BYTES_MAX = 64_000_000
/** Lets a truncated gzip file, as from a killed writer, be read as far as it goes. */
const UNPACKING = { finishFlush: constants.Z_SYNC_FLUSH }

/**
 * Decodes a whole text, and normalizes its line ends to line feeds.
 * @param name the file's name for error messages.
 * @throws UsageError that names the format if the bytes are not text.
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  try {
    const options = { ...UNPACKING, maxOutputLength: TEXT_BYTES_MAX }
    const plain = isGzip(bytes) ? gunzipSync(bytes, options) : bytes
    return withLineFeeds(decoderOf(encodingOf(plain, name)).decode(plain))
  } catch (error) {
    throw explained(error, name)
  }
}

/**
 * Converts a stream to UTF-8. Chunks are yielded as they arrive; only the first two bytes are
 * buffered, to detect the encoding.
 * @param name the input's name for error messages.
 * @throws UsageError as decodeText() does.
 */
export async function* decodeStream(
  input: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<Uint8Array, void> {
  try {
    yield* decodeFrom(input, name, true)
  } catch (error) {
    throw explained(error, name)
  }
}

async function* decodeFrom(
  input: AsyncIterable<Uint8Array>,
  name: string,
  isPacked: boolean,
): AsyncGenerator<Uint8Array, void> {
  const chunks = input[Symbol.asyncIterator]()
  try {
    let beginning: Uint8Array = new Uint8Array()
    // Detecting the encoding needs two bytes, but a user who only presses Enter sends one.
    while (beginning.length < 2 && beginning[0] !== 0x0a) {
      const next = await chunks.next()
      if (next.done) break
      beginning = beginning.length === 0 ? next.value : Buffer.concat([beginning, next.value])
    }

    const all = resume(beginning, chunks)
    if (isPacked && isGzip(beginning)) {
      // The callback can ignore errors, because pipeline() also passes them to the reader of
      // `unpacked`.
      const unpacked = pipeline(Readable.from(all), createGunzip(UNPACKING), () => {})
      yield* decodeFrom(unpacked, name, false)
      return
    }

    const encoding = encodingOf(beginning, name)
    const decoder = decoderOf(encoding)
    for await (const chunk of all) {
      yield encoding === 'utf-8' ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }))
    }
  } finally {
    await chunks.return?.()
  }
}

async function* resume(
  beginning: Uint8Array,
  chunks: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  yield beginning
  for (let next = await chunks.next(); !next.done; next = await chunks.next()) yield next.value
}

/**
 * Normalizes line ends in a buffer, because replaceAll() would take dozens of bytes of heap for
 * each line.
 */
function withLineFeeds(text: string): string {
  if (!text.includes('\r')) return text
  const bytes = Buffer.from(text)
  let length = 0
  for (let index = 0; index < bytes.length; index++) {
    const byte = bytes[index] as number
    if (byte === 0x0d && bytes[index + 1] === 0x0a) continue
    bytes[length++] = byte === 0x0d ? 0x0a : byte
  }
  return bytes.toString('utf8', 0, length)
}

function isGzip([first, second]: Uint8Array): boolean {
  return first === 0x1f && second === 0x8b
}

/**
 * The encoding of a text. UTF-16 without a byte-order mark is recognized by the zero byte of its
 * first character.
 */
function encodingOf(beginning: Uint8Array, name: string): Encoding {
  const latin = Buffer.from(beginning.subarray(0, 512)).toString('latin1')
  const foreign = FOREIGN.find(({ magic, offset = 0 }) => latin.startsWith(magic, offset))
  if (foreign !== undefined) {
    throw new UsageError(`${name} is ${foreign.what}: ${foreign.remedy ?? 'unpack it first'}`)
  }
  const [first, second, third, fourth] = beginning
  // Do not mistake a run of zero bytes, as left by a power cut, for UTF-16.
  const isZeroed = first !== 0xff && second === 0 && third === 0 && fourth === 0
  if (second === undefined || isZeroed) return 'utf-8'
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le'
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be'
  return 'utf-8'
}

function decoderOf(encoding: Encoding): TextDecoder {
  return new TextDecoder(encoding, { fatal: true })
}

/** Names the input in errors of zlib and of TextDecoder. */
function explained(error: unknown, name: string): unknown {
  const { code = '', message } = error as NodeJS.ErrnoException
  if (code === 'ERR_ENCODING_INVALID_ENCODED_DATA') {
    return new UsageError(`${name} is not UTF-8: save it as UTF-8`)
  }
  if (code.startsWith('Z_')) return new UsageError(`${name} is damaged: gzip reports ${message}`)
  if (code !== 'ERR_BUFFER_TOO_LARGE') return error
  return new UsageError(`${name} is larger than ${TEXT_BYTES_MAX} bytes when it is unpacked`)
}
