// The diagnostics of sent and received beacons.

import type {
  BeaconCounts,
  BeaconKind,
  HeardBeacon,
} from '../../../protocol/discovery/beacon-kinds.ts'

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
  /** The cause of the error, as a code. */
  readonly code:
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
  /** `heard` and `last` without the datagrams of this machine. */
  readonly remote: Pick<BeaconDiagnostics, 'heard' | 'last'>
  /**
   * Received datagrams by network and kind. Unknown networks are taken as /24, or /64 for IPv6.
   * Above 32 networks, the rest is counted as `other`.
   */
  readonly networks: Readonly<Record<string, BeaconCounts>>
}
