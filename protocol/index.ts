/**
 * The codecs of beacons, ZRE messages and Z85, for programs that read or write these formats
 * without a Lyre node. Lyre's own code imports from the folders.
 * @module lyre/protocol
 */

export type { Uuid } from './base/bytes.ts'
export { WireError, type WireErrorCode } from './base/errors.ts'
export {
  BEACON_PORT,
  type Beacon,
  type BeaconNode,
  decodeBeacon,
  encodeBeacon,
} from './discovery/beacon.ts'
export { decodeZ85, encodeZ85 } from './security/certificate.ts'
export {
  decodeIdentity,
  decodeZre,
  encodeIdentity,
  encodeZre,
  type Frames,
  type Headers,
  type Hello,
  type ZreCommand,
  type ZreMessage,
} from './zre/zre.ts'
