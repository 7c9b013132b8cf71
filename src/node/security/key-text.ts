// Reads the text of a key file in the forms in which people store it. Variables, dashboards and
// editors change its line feeds and quotes. The keys themselves survive that, because Z85
// has no spaces, quotes or backslashes.

import { textFromPastedBase64 } from '../../../protocol/base/base64.ts'
import { decodeCertificate, decodeZ85 } from '../../../protocol/security/certificate.ts'
import { KEY_BYTES } from '../../../protocol/security/curve.ts'
import { isRandom } from '../../base/secret-redaction.ts'
import { decodeLeniently } from '../../base/text-encoding.ts'
import { UsageError } from '../../errors.ts'

/** Matches a field of a key file, and the section name before it, if any. */
const FIELD = /(?:(curve|former)\s*)?(public-key|secret-key|until)\s*=\s*["']*([^\s"']*)/g
const KEY_FIELD = /(?:public|secret)-key\s*=/

/** The key file field that says that nodes with this network key also need a device key. */
export const DEVICE_FIELD = 'lyre/device-key'
/** The id of the network. */
export const ID_FIELD = 'lyre/network'

/** The fields of a key file, by section and name: `curve/public-key`. */
export function fieldsOf(given: string): ReadonlyMap<string, string> {
  const text = plainOf(given)
  const exact = decodeCertificate(text)
  if (exact.has('curve/secret-key')) return exact
  // Keep comments if the text has lost its line breaks, because its first `#` would comment out
  // everything.
  const lines = text.trim().split(/[\r\n]/)
  const kept = lines.length > 1 ? lines.filter((line) => !/^\s*#/.test(line)) : lines
  const words = kept.join(' ').replace(/\s+/g, ' ')
  const fields = new Map<string, string>()
  let section = 'curve'
  for (const [, begun, name, value = ''] of words.matchAll(FIELD)) {
    section = begun ?? section
    fields.set(`${section}/${name}`, value)
  }
  if (/device-key ?=/.test(words)) fields.set(DEVICE_FIELD, 'needed')
  const [, networkId] = /\bnetwork ?= ?["\u201c]? ?([\da-f]{16})/.exec(words) ?? []
  if (networkId !== undefined) fields.set(ID_FIELD, networkId)
  return fields
}

/**
 * Whether a text is the content of a key file in any form that NetworkKey.parse() reads, or half of
 * a key, and so not a path.
 */
export function looksLikeKey(text: string): boolean {
  return KEY_FIELD.test(plainOf(text)) || isBareKey(text)
}

/**
 * Whether a text is a bare 40-character public or secret key. Many paths are valid Z85 too, so it
 * must contain a rare Z85 symbol.
 */
export function isBareKey(given: string): boolean {
  const text = given.trim()
  const isZ85 = text.length === 40 && decodeZ85(text)?.length === KEY_BYTES
  return isZ85 && /[^\w./:-]/.test(text) && isRandom(text)
}

/**
 * Rejects a key given as a path, because the file name would reveal it to everybody.
 * @throws UsageError if the path looks like a key.
 */
export function refuseKey(what: string, path: string): void {
  if (looksLikeKey(path)) throw new UsageError(`${what} has to be a path, but looks like a key`)
}

/** Undoes base64 and escapes. */
function plainOf(given: string): string {
  const text = unescaped(given)
  const bytes = Uint8Array.from(textFromPastedBase64(text), (character) => character.charCodeAt(0))
  const decoded = unescaped(decodeLeniently(bytes))
  return KEY_FIELD.test(decoded) ? decoded : text
}

const ESCAPES: ReadonlyMap<string, string> = new Map([
  ['n', '\n'],
  ['r', '\r'],
  ['t', '\t'],
])

/**
 * Undoes backslash escapes, even repeated ones, and straightens the curly quotes of word
 * processors.
 */
function unescaped(text: string): string {
  return text
    .replace(/\\+(?:u([\da-f]{4})|([nrt]))?/g, (_, code?: string, letter = '') =>
      code === undefined
        ? (ESCAPES.get(letter) ?? '')
        : String.fromCharCode(Number.parseInt(code, 16)),
    )
    .replace(/[\u2018\u2019\u201c-\u201e]/g, '"')
}
