// Key pairs as text: Z85, and the certificate files of CZMQ, which C Zyre reads.
// Spec: curve.md 7, after 32/Z85 and 4/ZPL.

import type { KeyPair } from './ciphers.ts'

const DIGITS =
  '0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#'
const GROUP_BYTES = 4
const GROUP_DIGITS = 5

/** Encodes bytes, 4 at a time, as 5 printable characters. */
export function encodeZ85(bytes: Uint8Array): string {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let text = ''
  for (let index = 0; index < bytes.length; index += GROUP_BYTES) {
    const value = view.getUint32(index)
    for (let place = GROUP_DIGITS - 1; place >= 0; place--) {
      text += DIGITS[Math.floor(value / DIGITS.length ** place) % DIGITS.length]
    }
  }
  return text
}

/** @returns undefined if the text is not Z85. */
export function decodeZ85(text: string): Uint8Array | undefined {
  if (text.length % GROUP_DIGITS !== 0) return undefined
  const bytes = new Uint8Array((text.length / GROUP_DIGITS) * GROUP_BYTES)
  const view = new DataView(bytes.buffer)
  for (let index = 0; index < text.length; index += GROUP_DIGITS) {
    let value = 0
    for (const digit of text.slice(index, index + GROUP_DIGITS)) {
      const worth = DIGITS.indexOf(digit)
      if (worth < 0) return undefined
      value = value * DIGITS.length + worth
    }
    if (value > 0xffffffff) return undefined
    view.setUint32((index / GROUP_DIGITS) * GROUP_BYTES, value)
  }
  return bytes
}

/** The values of a certificate, by section and name: `curve/public-key`. */
export type CertificateFields = ReadonlyMap<string, string>

/**
 * Reads a file in the format ZPL: indented `name = value` lines below the name of their section.
 */
export function decodeCertificate(text: string): CertificateFields {
  const fields = new Map<string, string>()
  let section = ''
  for (const line of text.split(/\r\n?|\n/)) {
    const [, indent = '', name = '', quoted, plain] =
      /^(\s*)([\w$@+./-]+)(?:\s*=\s*(?:("[^"]*"|'[^']*')|([^\s"'#]\S*)))?\s*(?:#.*)?$/.exec(line) ??
      []
    if (name === '') continue
    const value = quoted?.slice(1, -1) ?? plain
    if (indent === '') section = name
    if (value !== undefined) fields.set(indent === '' ? name : `${section}/${name}`, value)
  }
  return fields
}

/** Writes a certificate with the given sections. */
export function encodeCertificate(
  comments: readonly string[],
  sections: Readonly<Record<string, Readonly<Record<string, string>>>>,
): string {
  const lines = comments.map((comment) => `#   ${comment}`)
  lines.push('', 'metadata')
  for (const [section, values] of Object.entries(sections)) {
    lines.push(section)
    for (const [name, value] of Object.entries(values)) lines.push(`    ${name} = "${value}"`)
  }
  return `${lines.join('\n')}\n`
}

/** The fields of a key pair in a certificate. */
export function keyFields({ publicKey, secretKey }: KeyPair): Readonly<Record<string, string>> {
  return { 'public-key': encodeZ85(publicKey), 'secret-key': encodeZ85(secretKey) }
}
