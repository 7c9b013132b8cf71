// The recovery key as people write it on paper: base32 of Crockford, which forgives the usual
// mistakes of handwriting.
// Spec: device.md 8.

import { isEqual } from '../../../protocol/base/bytes.ts'
import { ID_BYTES } from '../../../protocol/devices/signatures.ts'
import { UsageError } from '../../errors.ts'
import type { Ciphers } from '../../host/host.ts'

type Hashing = Pick<Ciphers, 'digest'>

const DIGITS = '0123456789ABCDEFGHJKMNPQRSTVWXYZ'
const CHECK_BYTES = 3
const DIGIT_COUNT = 56

/** Formats the key and its checksum as 14 groups of four characters. */
export function formatRecoveryKey(ciphers: Hashing, secretKey: Uint8Array): string {
  const bytes = [...secretKey, ...checkOf(ciphers, secretKey)]
  const bits = bytes.map((octet) => octet.toString(2).padStart(8, '0')).join('')
  const digits = bits.replace(/.{5}/g, (five) => DIGITS.charAt(Number.parseInt(five, 2)))
  return digits.replace(/.{4}(?!$)/g, '$&-')
}

/**
 * @returns the secret key.
 * @throws UsageError, which never contains the text, if it was mistyped.
 */
export function parseRecoveryKey(ciphers: Hashing, typed: string): Uint8Array {
  const plain = String(typed)
    .toUpperCase()
    .replace(/[\s\p{Pd}"']/gu, '')
  const values = [...plain.replaceAll('O', '0').replace(/[IL]/g, '1')].map((digit) =>
    DIGITS.indexOf(digit),
  )
  if (values.length !== DIGIT_COUNT || values.includes(-1)) {
    throw new UsageError('a recovery key has 14 groups of four letters and digits')
  }
  const bits = values.map((value) => value.toString(2).padStart(5, '0')).join('')
  const bytes = Uint8Array.from(bits.match(/.{8}/g) ?? [], (eight) => Number.parseInt(eight, 2))
  const secretKey = bytes.slice(0, ID_BYTES)
  if (isEqual(checkOf(ciphers, secretKey), bytes.subarray(ID_BYTES))) return secretKey
  throw new UsageError('this recovery key has a typing mistake: compare it with the paper')
}

function checkOf({ digest }: Hashing, secretKey: Uint8Array): Uint8Array {
  return digest(secretKey).subarray(0, CHECK_BYTES)
}
