// The data from which findings are made.

import type { PeerDiagnostics } from '../../../../protocol/peers/peer/peer-record.ts'
import type { BeaconDiagnostics } from '../../discovery/beacon-diagnostics.ts'
import type { GossipDiagnostics } from '../../discovery/gossip-discovery.ts'
import type { InterfaceChoice } from '../../discovery/interfaces.ts'
import type { MdnsDiagnostics } from '../../discovery/mdns-discovery.ts'
import type { ScanDiagnostics } from '../../discovery/scan-discovery.ts'

/** The diagnostics that findingsOf() needs. `lyre.diagnostics()` has all of them. */
export interface Evidence {
  /** The operating system whose firewall the remedies name. Default: `linux`. */
  readonly platform?: string
  readonly endpoint: string | null
  readonly interface: InterfaceChoice | null
  readonly beacon: BeaconDiagnostics | null
  readonly gossip: GossipDiagnostics | null
  readonly mdns: readonly MdnsDiagnostics[] | null
  readonly scan?: readonly ScanDiagnostics[] | null
  readonly peers: readonly PeerDiagnostics[]
  /** Null in an open network. */
  readonly security?: object | null
  readonly counters?: Readonly<Record<string, number>>
  readonly keyMismatchCount?: number
  readonly seeds?: readonly SeedEvidence[]
  readonly identity?: {
    readonly folder: string
    /** The stable id. */
    readonly id?: string
    readonly problems: readonly string[]
  } | null
}

/** The state of one seed address. */
export interface SeedEvidence {
  readonly endpoint: string
  /** Whether it comes from an earlier start, by the option `remember`. */
  readonly remembered: boolean
  readonly state: string
  readonly lastReason: string | null
}
