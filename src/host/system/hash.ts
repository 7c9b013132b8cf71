// The hash for pieces of files. It is the same on every host.

import { createHash } from 'node:crypto'

/** SHA-256. */
export function sha256(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(createHash('sha256').update(bytes).digest())
}
