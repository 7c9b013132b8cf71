// The UDP beacon: a datagram with which a node announces itself and the port of its inbox. The
// address of the node is the source address of the datagram.
// Spec: beacon.md, after 36/ZRE "Discovery" and what C Zyre sends.

import {
  bytesToUuid,
  isEqual,
  isUuidOf,
  NO_BYTES,
  Reader,
  type Uuid,
  uuidToBytes,
  Writer,
} from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'

/**
 * The UDP port that is registered for ZRE discovery. Nodes with different ports are in different
 * networks.
 */
export const BEACON_PORT = 5670
/**
 * The target of beacons on loopback interfaces without broadcast, as on macOS and the BSDs
 * (beacon.md 2.7).
 */
export const BEACON_MULTICAST = '239.255.22.38'
/** The target of IPv6 beacons: all nodes of a link, as in C Zyre (beacon.md 2.8). */
export const BEACON_MULTICAST_IPV6 = 'ff02::1'
/** The size of a beacon of version 1, for nodes without encryption. */
export const BEACON_BYTES = 22
/** The size of a beacon of version 3, which has the public key of a node that only speaks CURVE. */
export const SECURE_BEACON_BYTES = 54

/**
 * One beacon. `port` is the port of the inbox, 1 to 65535; 0 says goodbye. Version 3 also has the
 * node's long-term CURVE key of 32 bytes.
 */
export type Beacon =
  | { readonly version: 1; readonly uuid: Uuid; readonly port: number }
  | {
      readonly version: 3
      readonly uuid: Uuid
      readonly port: number
      readonly publicKey: Uint8Array
    }

/**
 * Reads one datagram. The size has to be exact, because a datagram with one more byte belongs to
 * another protocol. The `publicKey` in the result is a view of `datagram`, not a copy.
 * @throws WireError if the signature, version or size is wrong (beacon.md 2.1, 2.2).
 */
export function decodeBeacon(datagram: Uint8Array): Beacon {
  // Compare single bytes, because this runs for every datagram that anyone broadcasts to the port.
  if (datagram[0] !== 0x5a || datagram[1] !== 0x52 || datagram[2] !== 0x45) {
    throw new WireError('beacon.md 2.1', 'not a ZRE beacon', 'not-a-beacon')
  }
  const version = datagram[3]
  if (version === 1 && datagram.length === BEACON_BYTES) {
    return { version, ...decodeNode(datagram) }
  }
  if (version === 3 && datagram.length === SECURE_BEACON_BYTES) {
    return { version, ...decodeNode(datagram), publicKey: datagram.subarray(BEACON_BYTES) }
  }
  throw new WireError(
    'beacon.md 2.2',
    `a beacon of version ${version} with ${datagram.length} bytes`,
  )
}

/** The data of a beacon. With a public key of 32 bytes, its node only speaks CURVE. */
export interface BeaconNode {
  readonly uuid: Uuid
  readonly port: number
  readonly publicKey?: Uint8Array | undefined
}

/** Whether a datagram is exactly the beacon of a node. Decodes nothing, so it is cheap. */
export function isBeaconOf(datagram: Uint8Array, { uuid, port, publicKey }: BeaconNode): boolean {
  const isOurKind =
    datagram.length === (publicKey === undefined ? BEACON_BYTES : SECURE_BEACON_BYTES) &&
    datagram[0] === 0x5a &&
    datagram[1] === 0x52 &&
    datagram[2] === 0x45 &&
    datagram[3] === (publicKey === undefined ? 1 : 3)
  if (!isOurKind || datagram[20] !== port >>> 8 || datagram[21] !== (port & 0xff)) return false
  if (!isUuidOf(datagram, 4, uuid)) return false
  return publicKey === undefined || isEqual(datagram.subarray(BEACON_BYTES), publicKey)
}

/**
 * A beacon of version 1, or of version 3 with a public key. `port` is 0 to 65535; 0 says goodbye
 * (beacon.md 2.4).
 */
export function encodeBeacon({ uuid, port, publicKey }: BeaconNode): Uint8Array {
  const version = publicKey === undefined ? 1 : 3
  const writer = new Writer()
    .u32(0x5a524500 + version)
    .bytes(uuidToBytes(uuid))
    .u16(port)
  return writer.bytes(publicKey ?? NO_BYTES).finish()
}

function decodeNode(datagram: Uint8Array): { uuid: Uuid; port: number } {
  const reader = new Reader(datagram, 'beacon.md 2.2')
  reader.skip(4)
  return { uuid: bytesToUuid(reader.bytes(16)), port: reader.u16() }
}
