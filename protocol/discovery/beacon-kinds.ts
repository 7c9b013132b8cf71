// The kinds of datagrams that arrive at the beacon port, as diagnostics report them.

import type { Uuid } from '../base/bytes.ts'

/** The kind of a datagram at the beacon port. Only `alive` and `goodbye` have an effect. */
export type BeaconKind =
  /** A node is here. */
  | 'alive'
  /** A node is leaving. */
  | 'goodbye'
  /** This node sent it. That it comes back shows that UDP works on this machine. */
  | 'own'
  /**
   * It has the uuid of this node, but another address: a copy of the node, or something that
   * repeats its beacons.
   */
  | 'impostor'
  /** Its node is in a sealed network whose key this node does not have. */
  | 'secure'
  /** Its node does not encrypt, and this node is in a sealed network. */
  | 'open'
  /** It comes from another subnet. */
  | 'foreign'
  /** It arrived on an interface that this node does not use. */
  | 'elsewhere'
  /** It is a beacon with an unknown version or size. */
  | 'otherVersion'
  /** It is not a beacon. */
  | 'noise'

/** The last datagram of a kind. */
export interface HeardBeacon {
  readonly address: string
  /** The UDP port of its sender. */
  readonly port: number
  readonly msAgo: number
  /** The uuid in it, or null if it is malformed. */
  readonly uuid: Uuid | null
  /** Why the node ignores it, or null. */
  readonly reason: string | null
  /** The interface on which it arrived, if this node does not use that. */
  readonly interface?: string
}

/** Received datagrams by kind. Kinds without any are missing. */
export type BeaconCounts = Readonly<Partial<Record<BeaconKind, number>>>
