/** The operations that encrypted connections need, from tweetnacl and `node:crypto`. */

import { createCipheriv, createDecipheriv, createHash, createHmac, randomBytes } from 'node:crypto'
import nacl from 'tweetnacl'
import type { Cipher, Ciphers, KeyPair } from '../../protocol/security/ciphers.ts'
import { concat } from './octets.ts'

const RECORD = 'chacha20-poly1305'
const OPTIONS = { authTagLength: 16 }

const record: Cipher = {
  seal(message, nonce, key) {
    const cipher = createCipheriv(RECORD, key, nonce, OPTIONS)
    return concat(cipher.update(message), cipher.final(), cipher.getAuthTag())
  },
  open(sealed, nonce, key) {
    if (sealed.length < 16) return undefined
    const decipher = createDecipheriv(RECORD, key, nonce, OPTIONS)
    decipher.setAuthTag(sealed.subarray(-16))
    const message = decipher.update(sealed.subarray(0, -16))
    try {
      return concat(message, decipher.final())
    } catch {
      return undefined
    }
  },
}

/** Does everything in JavaScript, except records and hashes. */
export const testCiphers: Ciphers & { readonly record: Cipher } = {
  random: (count) => new Uint8Array(randomBytes(count)),
  prove: (key, data) => new Uint8Array(createHmac('sha256', key).update(data).digest()),
  createKeyPair: () => nacl.box.keyPair(),
  keyPairOf: (secretKey) => nacl.box.keyPair.fromSecretKey(secretKey),
  agree: (ours, theirs) =>
    testCiphers.multiply(ours, theirs) && nacl.box.before(theirs, ours.secretKey),
  multiply(ours, point) {
    const product = nacl.scalarMult(ours.secretKey, point)
    return product.every((octet) => octet === 0) ? undefined : product
  },
  digest: (data) => new Uint8Array(createHash('sha512').update(data).digest()),
  box: {
    seal: nacl.secretbox,
    open: (sealed, nonce, key) => nacl.secretbox.open(sealed, nonce, key) ?? undefined,
  },
  record,
}

/** The same, but all random bytes and key pairs are given, in the order of their use. */
export function givenCiphers(
  given: readonly Uint8Array[],
  keyPairs: readonly KeyPair[] = [],
): Ciphers {
  const bytes = given.values()
  const pairs = keyPairs.values()
  const next = <T>(values: Iterator<T, undefined>): T => {
    const { value } = values.next()
    if (value === undefined) throw new Error('more randomness was used than the test gave')
    return value
  }
  return { ...testCiphers, random: () => next(bytes), createKeyPair: () => next(pairs) }
}
