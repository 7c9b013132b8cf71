// The hash for pieces of files. It is the same on every host.

import { hash } from 'node:crypto'

/** SHA-256. */
export function sha256(bytes: Uint8Array): Uint8Array {
  // A Hash object or a Buffer for the digest would cost more than hashing a small input.
  const text = hash('sha256', bytes, 'binary')
  const digest = new Uint8Array(text.length)
  for (let index = 0; index < text.length; index++) digest[index] = text.charCodeAt(index)
  return digest
}
