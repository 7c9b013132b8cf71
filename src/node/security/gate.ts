// The interface through which a node and its connections use device keys. A node without such a key
// has no gate. src/node/devices/ implements it.
// Spec: device.md 4 and 6.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Claim, Device, Identity, Via } from '../../../protocol/devices/device.ts'
import type { Side } from '../../../protocol/devices/device-mechanism.ts'
import type { KeyHolder } from '../../../protocol/devices/effective-rights.ts'
import type { Ciphers } from '../../../protocol/security/ciphers.ts'
import type { CurveOptions } from '../../../protocol/security/curve.ts'
import type { Refusal } from '../../../protocol/zmtp/refusal.ts'
import type { NetworkKey } from './network-key.ts'

/** Decides who the other side of a connection is, and whether it may come in. */
export interface Gate {
  /** This machine, if it is listed. */
  readonly own: Device | undefined
  /**
   * Derives the node's uuid from the device key and `salt`.
   * @param salt the uuid that the node would have without a device key.
   */
  takeSalt(salt: Uuid): Uuid
  /**
   * The name by which peers know this node. While the list refuses this machine, it has no peers
   * and this returns `given`.
   */
  ownName(given: string): string
  /**
   * Harmony calls this for each peer to get its verified identity.
   * @returns undefined if the peer is refused.
   */
  readonly identify: (claim: Claim | undefined, given: string) => Identity | undefined
  isRevoked(device: string): boolean
  /**
   * Calls back after each change of the list, in a later event loop turn.
   * @returns a function that ends this.
   */
  watch(listener: () => void): () => void
  prepare(ciphers: Ciphers): void
  /** Adds the proofs of both devices to the options of CURVE. */
  guard(options: Guarded, side: Side, terms?: Terms): Guarded
  /**
   * Computes the result of a handshake with another node's gate, for simulations that skip the real
   * handshake.
   */
  meet(other: Gate | undefined): { readonly claim?: Claim | undefined; readonly refusal?: Refusal }
  /**
   * Makes nodes that use this copy of the network key the same device as this one.
   * @param via what such a node is a proxy for.
   */
  lend(key: NetworkKey, via: Via | undefined): void
}

/** What the owner of a connection adds to its handshake. Only nodes with a device key use it. */
export interface Terms {
  /**
   * Whether this is a connection between peers, in which the other side states the uuid of its
   * node.
   */
  readonly isPeerSession?: boolean
  /**
   * Whether the other side has the rights for this connection. It is asked again after each change
   * of the list.
   */
  permits?(holder: KeyHolder): boolean
  handleAccepted?(claim: Claim | undefined): void
}

/**
 * The ERROR of a refusal. It is not encrypted, so it contains no names. ZMTP has no other field for
 * a reason, so this text is a part of the protocol and must not change.
 */
export const LIST_REFUSAL = 'the list of devices refuses this connection'

/** Whether a close reason says that the device list of either side refused the connection. */
export function isRefusalOfList(reason: string | null): boolean {
  return reason?.includes(LIST_REFUSAL) ?? false
}

/**
 * How long a refusal stays listed as a problem. A refused node redials at least once a minute,
 * which renews the problem.
 */
export const REFUSED_MS = 150_000

/** The options of CURVE that a gate changes. */
export type Guarded = Pick<CurveOptions, 'inner' | 'isValid' | 'bind'>
