// Converts a stream of text to UTF-8.

import { decoderFor, notUtf8 } from '../base/text-encoding.ts'
import { UsageError } from '../index.ts'

type Decoder = ReturnType<typeof decoderFor>

const LINE_FEED = 0x0a
/** The length of the byte order mark of UTF-16. */
const MARK_BYTES = 2

/**
 * Yields chunks as they arrive. UTF-8 passes unchecked, so that a reader can refuse single lines.
 * @param name the input in error messages.
 * @throws UsageError if it is invalid UTF-16.
 */
export async function* decodeStream(
  input: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<Uint8Array, void> {
  let decoder: Decoder | undefined
  let beginning: Uint8Array = new Uint8Array()

  for await (const chunk of input) {
    const bytes = beginning.length === 0 ? chunk : Buffer.concat([beginning, chunk])
    // A user who only presses Enter sends one byte, and waits for an answer.
    const isShort = decoder === undefined && bytes.length < MARK_BYTES && bytes[0] !== LINE_FEED
    beginning = isShort ? bytes : new Uint8Array()
    if (isShort) continue

    decoder ??= decoderFor(bytes, { fatal: true })
    yield decoder.encoding === 'utf-8' ? bytes : convert(bytes, decoder, name)
  }

  if (beginning.length > 0) yield beginning
}

function convert(chunk: Uint8Array, decoder: Decoder, name: string): Uint8Array {
  try {
    return Buffer.from(decoder.decode(chunk, { stream: true }))
  } catch (cause) {
    throw new UsageError(notUtf8(name), { cause })
  }
}
