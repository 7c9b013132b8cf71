// The boxes of NaCl, which CURVE uses and Node.js does not have. They are made of the package's
// XSalsa20 and Poly1305, because its own secretbox() is slower for small messages (docs/adr/0013).

import { Poly1305 } from '@noble/ciphers/_poly1305.js'
import { hsalsa, xsalsa20 } from '@noble/ciphers/salsa.js'
import { equalBytes, u8, u32 } from '@noble/ciphers/utils.js'
import type { Cipher } from '../host.ts'

const KEY_BYTES = 32
const TAG_BYTES = 16
const SIGMA = u32(new TextEncoder().encode('expand 32-byte k'))

/** The package makes views of a nonce, and the first view of each small array is slow in V8. */
const reusedNonce = new Uint8Array(24)

/** crypto_secretbox. */
export const box: Cipher = {
  seal(message, nonce, key) {
    const output = applyStream(message, nonce, key)
    output.set(authenticate(output, output.subarray(KEY_BYTES)), KEY_BYTES - TAG_BYTES)
    return output.subarray(KEY_BYTES - TAG_BYTES)
  },
  open(sealed, nonce, key) {
    if (sealed.length < TAG_BYTES) return undefined
    const ciphertext = sealed.subarray(TAG_BYTES)
    const output = applyStream(ciphertext, nonce, key)
    const isAuthentic = equalBytes(authenticate(output, ciphertext), sealed.subarray(0, TAG_BYTES))
    return isAuthentic ? output.subarray(KEY_BYTES) : undefined
  },
}

/** @returns the one-time key for Poly1305, followed by the encrypted or decrypted input. */
function applyStream(input: Uint8Array, nonce: Uint8Array, key: Uint8Array): Uint8Array {
  if (nonce.length !== reusedNonce.length) throw new RangeError('a box needs a nonce of 24 bytes')
  reusedNonce.set(nonce)

  const output = new Uint8Array(KEY_BYTES + input.length)
  output.set(input, KEY_BYTES)
  return xsalsa20(key, reusedNonce, output, output)
}

/** Computes the tag. It erases the one-time key in `output`, because programs get that buffer. */
function authenticate(output: Uint8Array, ciphertext: Uint8Array): Uint8Array {
  const tag = new Poly1305(output.subarray(0, KEY_BYTES)).update(ciphertext).digest()
  output.fill(0, 0, KEY_BYTES)
  return tag
}

/** Derives the box key from an X25519 shared secret, as crypto_box_beforenm does. */
export function boxKeyOf(product: Uint8Array): Uint8Array {
  const key = new Uint32Array(KEY_BYTES / 4)
  hsalsa(SIGMA, u32(new Uint8Array(product)), new Uint32Array(4), key)
  return u8(key)
}
