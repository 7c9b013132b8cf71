// The boxes of NaCl, which CURVE uses and Node.js does not have.

import nacl from 'tweetnacl'
import type { Cipher } from '../host.ts'

/** The part of tweetnacl that has no types. */
interface LowLevel {
  crypto_core_hsalsa20(
    output: Uint8Array,
    input: Uint8Array,
    key: Uint8Array,
    constant: Uint8Array,
  ): void
}

const { lowlevel } = nacl as unknown as { readonly lowlevel: LowLevel }
const ZEROS = new Uint8Array(16)
const SIGMA = new TextEncoder().encode('expand 32-byte k')

/** crypto_secretbox. */
export const box: Cipher = {
  seal: (message, nonce, key) => nacl.secretbox(message, nonce, key),
  open: (sealed, nonce, key) => nacl.secretbox.open(sealed, nonce, key) ?? undefined,
}

/** Derives the box key from an X25519 shared secret, as crypto_box_beforenm does. */
export function boxKeyOf(product: Uint8Array): Uint8Array {
  const key = new Uint8Array(32)
  lowlevel.crypto_core_hsalsa20(key, ZEROS, product, SIGMA)
  return key
}
