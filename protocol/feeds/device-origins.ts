// Origins that belong to a device. Positions, copies and acknowledgements are kept by origin, so no
// other device may write under one.
// Spec: feeds.md.

import { concatenate, fromHex, toHex, utf8 } from '../base/bytes.ts'
import { NAME_BYTES } from './epoch-ranges.ts'

/** HMAC-SHA256. */
type Prove = (key: Uint8Array, data: Uint8Array) => Uint8Array

/**
 * The size of an origin's salt. A collision within one device only makes two origins look like two
 * branches of one history.
 */
const SALT_BYTES = 3
const LABEL = 'LYRE-ORIGIN'

/**
 * Derives an origin of a device, with the start of a random name as the salt (feeds.md 9.1).
 * @param device its id.
 */
export function originOfDevice(prove: Prove, device: string, name: string): string {
  const salt = name.slice(0, 2 * SALT_BYTES)
  const hash = prove(fromHex(device), concatenate([utf8(LABEL), fromHex(salt)]))
  return salt + toHex(hash.subarray(0, NAME_BYTES - SALT_BYTES))
}

/** Whether an origin belongs to a device. */
export function isOriginOf(prove: Prove, device: string, origin: string): boolean {
  return originOfDevice(prove, device, origin) === origin
}
