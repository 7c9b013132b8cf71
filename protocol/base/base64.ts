// Base64, in browsers and in Node.js.

/**
 * Only Node.js has `Buffer`, so nothing here depends on it. It gives the same text many times
 * faster, and the result stays outside the JavaScript heap.
 */
declare const Buffer: {
  from(
    buffer: ArrayBufferLike,
    at: number,
    length: number,
  ): { toString(encoding: 'base64'): string }
}

/** A call with many more arguments overflows the stack. */
const CHUNK_BYTES = 8_192

/** Encodes bytes. */
export function toBase64(bytes: Uint8Array): string {
  if (typeof Buffer !== 'undefined') {
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64')
  }
  let text = ''
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
    text += String.fromCharCode(...bytes.subarray(at, at + CHUNK_BYTES))
  }
  return btoa(text)
}

/** @throws if it is no base64. */
export function fromBase64(base64: string): Uint8Array {
  const text = atob(base64)
  // Uint8Array.from() would first make an array of eight times the size.
  const bytes = new Uint8Array(text.length)
  for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index)
  return bytes
}

/**
 * Decodes base64 or base64url, and ignores quotes and white space.
 * @returns one character for each byte, or an empty string if the text is neither.
 */
export function textFromPastedBase64(text: string): string {
  try {
    return atob(
      text
        .replace(/[\s"']/g, '')
        .replaceAll('-', '+')
        .replaceAll('_', '/'),
    )
  } catch {
    return ''
  }
}
