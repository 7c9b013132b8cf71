// The types that describe a peer's device, and the derivation of node uuids from a device key.
// Spec: device.md 4.

import { toHex, type Uuid } from '../base/bytes.ts'
import type { Prove } from '../zmtp/session-mechanism.ts'

/**
 * What a proxy node represents: a browser tab, or something behind an MQTT bridge. It has fewer
 * rights than its machine.
 */
export type Via = 'tab' | 'bridge'

/** In the order of their numbers on the wire, from 1. */
export const VIAS: readonly Via[] = ['tab', 'bridge']

/** A machine with a key of its own, as the list of devices describes it. */
export interface Device {
  /** Its public key: 64 hexadecimal digits. */
  readonly id: string
  readonly name: string
  /**
   * The device's roles. Owners have the role `owner`. If `via` is set, its value is the only role.
   */
  readonly roles: readonly string[]
  /** Set if the node is a proxy for something else, and has only some rights of the machine. */
  readonly via: Via | undefined
}

/** What a node has proved in a handshake. Its key need not be listed. */
export interface Claim {
  /** Its public key: 64 hexadecimal digits. */
  readonly id: string
  readonly via: Via | undefined
  /** The same for all nodes of a machine until it boots again. */
  readonly boot: string
  /** The hash of our own list, as we sent it in the handshake. */
  readonly toldHash: string
  /** Whether the node's device list may have lost a revocation. */
  readonly isInDoubt: boolean
}

/** A peer's name and device. */
export interface Identity {
  readonly name: string
  readonly device: Device | undefined
}

/** The last four bytes of each uuid that belongs to a device: `LYRE`. */
const UUID_SUFFIX = '4c595245'
const HASH_BYTES = 12

/** Whether a uuid is valid only with the proof of its device. */
export function isDeviceUuid(uuid: Uuid): boolean {
  return uuid.endsWith(UUID_SUFFIX)
}

/** The number of `via` on the wire. */
export function numberOfVia(via: Via | undefined): number {
  return via === undefined ? 0 : VIAS.indexOf(via) + 1
}

/**
 * Derives a node's uuid from its device key and a salt. Another device cannot find a salt that
 * yields the same uuid.
 */
export function uuidOfDevice(
  prove: Prove,
  publicKey: Uint8Array,
  salt: Uint8Array,
  via: Via | undefined,
): Uuid {
  const hash = prove(publicKey, Uint8Array.of(...salt, numberOfVia(via)))
  // join() gives a flat string. V8 would flatten a concatenated one at map lookups.
  return [toHex(hash.subarray(0, HASH_BYTES)), UUID_SUFFIX].join('')
}
