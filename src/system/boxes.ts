// The boxes of NaCl, which CURVE uses and Node.js does not have.

import { hsalsa, xsalsa20poly1305 } from '@noble/ciphers/salsa.js'
import type { Cipher } from '../host.ts'

const SIGMA = wordsOf(new TextEncoder().encode('expand 32-byte k'))
const ZEROS = new Uint32Array(4)

/** crypto_secretbox. */
export const box: Cipher = {
  seal: (message, nonce, key) => xsalsa20poly1305(key, nonce).encrypt(message),
  open(sealed, nonce, key) {
    try {
      return xsalsa20poly1305(key, nonce).decrypt(sealed)
    } catch {
      return undefined
    }
  },
}

/** The key of boxes for a product of X25519, as crypto_box_beforenm makes it. */
export function boxKeyOf(product: Uint8Array): Uint8Array {
  const key = new Uint32Array(8)
  hsalsa(SIGMA, wordsOf(product), ZEROS, key)
  return new Uint8Array(key.buffer)
}

function wordsOf(bytes: Uint8Array): Uint32Array {
  return new Uint32Array(new Uint8Array(bytes).buffer)
}
