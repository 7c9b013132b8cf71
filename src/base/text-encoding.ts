// Turns the bytes of a file into text. The encoding is the one that a byte order mark names,
// because PowerShell writes UTF-16, and otherwise UTF-8.

import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { UsageError } from '../errors.ts'

/** The message for text that is not valid. */
export function notUtf8(subject: string): string {
  return `${subject} is not UTF-8: save it as UTF-8`
}

/** A decoder for the text that begins with these bytes. It drops the byte order mark. */
export function decoderFor(
  beginning: Uint8Array,
  options?: { readonly fatal: boolean },
): InstanceType<typeof TextDecoder> {
  return new TextDecoder(getBOMEncoding(beginning) ?? 'utf-8', options)
}

/** Invalid bytes become U+FFFD, so a comment in another encoding does no harm. */
export function decodeLeniently(bytes: Uint8Array): string {
  return decoderFor(bytes).decode(bytes)
}

/**
 * @param name the file in the error message.
 * @throws UsageError if the text has invalid bytes or zeros.
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  let text: string
  try {
    text = decoderFor(bytes, { fatal: true }).decode(bytes)
  } catch (cause) {
    throw new UsageError(notUtf8(name), { cause })
  }
  if (text.includes('\0')) throw new UsageError(notUtf8(name))
  return text
}

/** Whether a text from decodeLeniently() has invalid bytes or zeros. */
export function isGarbled(text: string): boolean {
  return text.includes('\ufffd') || text.includes('\0')
}
