// Recognizes a file with a private key by its content, because such files have any name.

import { decodeZ85 } from '../../../protocol/security/certificate.ts'
import { KEY_BYTES } from '../../../protocol/security/curve.ts'
import { decodeLeniently } from '../../base/text-encoding.ts'
import { fieldsOf } from './key-text.ts'
import { quotesPrivateKey } from './quoted-keys.ts'

/** How much of a file to read. A key may follow a chain of certificates. */
export const KEY_HEAD_BYTES = 32_768
/** Enough to tell the format, and for a whole pasted key. Most files need no closer look. */
const START_BYTES = 4_096

const COMMENT = /^[ \t]*#.*$/gm
/** OpenSSL may write a description before the first block. */
const PEM_START = /^(-----BEGIN |(Bag|Key) Attributes|Certificate:|(\w+ )?Private-Key:|subject ?=)/
const PEM_KEY = /^\s*-----BEGIN [A-Z\d ]*PRIVATE KEY( BLOCK)?-----/m
/** The first section of a certificate of CZMQ, which is also the format of a network key. */
const CERTIFICATE_START = /^(metadata|curve|lyre)\s/
/** A network key as people store it for a variable: in one line, or as base64. */
const PASTED_KEY = /^(["'\\]*#.*|[\w+/=\r\n-]+)$/
/** The key of a device, or an invitation, with which a machine becomes one. */
const JSON_KEY = /^\{\s*"lyre"\s*:\s*"(device|invitation)"/
/** Packages quote sample keys in their manuals and tests. */
const IN_PACKAGE = /(^|[\\/])node_modules[\\/]/

/** @param head at least the first KEY_HEAD_BYTES of a file, or all of a shorter one. */
export function hasPrivateKey(head: Uint8Array, path: string): boolean {
  if (beginsAsPrivateKey(head)) return true
  if (head.length >= KEY_HEAD_BYTES || IN_PACKAGE.test(path)) return false
  const text = decodeLeniently(head)
  return !text.includes('\0') && quotesPrivateKey(text)
}

function beginsAsPrivateKey(head: Uint8Array): boolean {
  const textOf = (bytes: number): string => decodeLeniently(head.subarray(0, bytes)).trim()
  const start = textOf(START_BYTES)
  const content = start.replace(COMMENT, '').trimStart()
  if (PEM_START.test(content)) return PEM_KEY.test(textOf(KEY_HEAD_BYTES))
  if (JSON_KEY.test(content)) return true

  const mayBePasted = head.length <= START_BYTES && PASTED_KEY.test(start)
  if (!CERTIFICATE_START.test(content) && !mayBePasted) return false
  const secretKey = fieldsOf(textOf(KEY_HEAD_BYTES)).get('curve/secret-key') ?? ''
  return decodeZ85(secretKey)?.length === KEY_BYTES
}
