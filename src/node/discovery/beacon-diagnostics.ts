// The diagnostics of sent and received beacons.

import type { Uuid } from '../../../protocol/base/bytes.ts'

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

/** Beacons that the operating system did not send on one interface. */
export interface SendFailure {
  /** The name of the interface. */
  readonly name: string
  /** The address of this node there. */
  readonly address: string
  /** The destination of the beacons. */
  readonly to: string
  readonly count: number
  /** The last error. */
  readonly error: string
  /** The cause of the error, as a code. Missing if an older version wrote the diagnostics. */
  readonly code?:
    | 'files-exhausted'
    | 'not-permitted'
    | 'access-denied'
    | 'host-unreachable'
    | 'network-unreachable'
    | 'interface-down'
    | 'address-missing'
    | 'queue-full'
    | 'refused'
    | 'other'
  /** Time since the last error, in milliseconds. */
  readonly msAgo: number
}

/** Sent and received beacons. */
export interface BeaconDiagnostics {
  readonly port: number
  /** Longest time between two sent beacons. */
  readonly intervalMs: number
  /** The destination of beacons for each interface. */
  readonly to: readonly string[]
  /** Sent beacons, including failed attempts. */
  readonly sent: number
  readonly sendErrors: number
  readonly lastError: string | null
  /** The errors by interface. */
  readonly failures: readonly SendFailure[]
  /** How many beacons should have arrived from neighbours, estimated from the interval of each. */
  readonly expected: number
  /** How many of these did arrive. */
  readonly arrived: number
  /** Received datagrams by kind. */
  readonly heard: Readonly<
    Record<Exclude<BeaconKind, 'elsewhere' | 'open'>, number> & {
      elsewhere?: number
      open?: number
    }
  >
  /** The last received datagram of each kind. */
  readonly last: Readonly<Partial<Record<BeaconKind, HeardBeacon>>>
  /**
   * `heard` and `last` without the datagrams of this machine. Missing if an older version wrote the
   * diagnostics.
   */
  readonly remote?: Pick<BeaconDiagnostics, 'heard' | 'last'>
  /**
   * Received datagrams by network and kind. Unknown networks are taken as /24, or /64 for IPv6.
   * Above 32 networks, the rest is counted as `other`.
   */
  readonly networks: Readonly<Record<string, BeaconCounts>>
}

/** Received datagrams by kind. Kinds without any are missing. */
export type BeaconCounts = Readonly<Partial<Record<BeaconKind, number>>>
