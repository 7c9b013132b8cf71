// Finds a private key of PEM inside another text, such as JSON, YAML or the source of a program.

import { fromBase64 } from '../../../protocol/base/base64.ts'

/** A shorter body is a placeholder. The shortest key, one of Ed25519, has 64 characters. */
const BODY_LENGTH_MIN = 60
/** Tools wrap a key at 64 characters or more. A sentence between the markers has short words. */
const WORD_LENGTH_MAX = 20

const BLOCK = /-----BEGIN [A-Z\d ]*PRIVATE KEY(?: BLOCK)?-----((?:(?!-----).)*)-----END /gs
/** A line break in a string of JSON, which may be inside another one, or in XML. */
const ESCAPED_BREAK = /\\[nr]|&#(?:1[03]|x0?[ad]);/gi
/** Some encoders of JSON write `+` and `=` like this. */
const ESCAPED_CHARACTER = /\\u00([\da-f]{2})/gi
/** Encrypted keys and those of PGP have headers, and the latter also a checksum. */
const HEADER_OR_CHECKSUM = /\b(?:Proc-Type|DEK-Info|Version|Comment): .*|(?<=\s)=[\w+/]{4}/g
/** What indents, quotes or joins the lines of a key, or makes them a comment. */
const BETWEEN_LINES = /(?:[\s"'`,#>*]|(?<=[\s"'`])(?:\+|\/\/)(?=[\s"'`]))+/

export function quotesPrivateKey(text: string): boolean {
  return [...text.matchAll(BLOCK)].some(([, body = '']) => isKeyBody(body))
}

function isKeyBody(body: string): boolean {
  const lines = body
    .replace(ESCAPED_BREAK, '\n')
    .replace(ESCAPED_CHARACTER, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
    .replaceAll('\\', '')
    .replace(HEADER_OR_CHECKSUM, '')
    .split(BETWEEN_LINES)

  const base64 = lines.join('')
  const hasLongLine = lines.some(({ length }) => length > WORD_LENGTH_MAX)
  return hasLongLine && base64.length >= BODY_LENGTH_MIN && isBase64(base64)
}

function isBase64(text: string): boolean {
  try {
    fromBase64(text)
    return true
  } catch {
    return false
  }
}
