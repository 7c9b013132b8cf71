// The result of `lyre.diagnostics()`, as plain JSON.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { SeedDiagnostics } from '../../../protocol/discovery/seeds.ts'
import type { PeerDiagnostics } from '../../../protocol/peers/peer/peer-record.ts'
import type { MessageCounts } from '../../../protocol/peers/peer/queued-message.ts'
import type { BeaconDiagnostics } from '../discovery/beacon-diagnostics.ts'
import type { GossipDiagnostics } from '../discovery/gossip-discovery.ts'
import type { InterfaceChoice } from '../discovery/interfaces.ts'
import type { MdnsDiagnostics } from '../discovery/mdns-discovery.ts'
import type { ScanDiagnostics } from '../discovery/scan-discovery.ts'
import type { LogDiagnostics } from '../log/event-logger.ts'
import type { SecurityDiagnostics } from '../security/membership.ts'

/** The state of a node, as plain JSON. Look here first if two nodes do not find each other. */
export interface Diagnostics {
  readonly uuid: Uuid
  readonly name: string
  /** The operating system, as in `process.platform`. Missing in a simulation. */
  readonly platform?: string
  readonly state: 'stopped' | 'starting' | 'started' | 'stopping'
  /** Null unless started. */
  readonly endpoint: string | null
  /** Groups that this node is in. */
  readonly groups: readonly string[]
  /**
   * The interfaces that the node uses and those that it does not, with reasons. Null unless
   * started.
   */
  readonly interface: InterfaceChoice | null
  /** Null if the node is not started, or has `beacon: false`. */
  readonly beacon: BeaconDiagnostics | null
  /** Null if the node is not started, or has neither `gossipBind` nor `gossipConnect`. */
  readonly gossip: GossipDiagnostics | null
  /** One entry for each interface. Null if the node is not started, or `mdns` is off. */
  readonly mdns: readonly MdnsDiagnostics[] | null
  /** One entry for each subnet. Null if the node is not started, or `scan` is off. */
  readonly scan: readonly ScanDiagnostics[] | null
  /** Null in an open network. */
  readonly security: SecurityDiagnostics | null
  /** Null without `state`. */
  readonly identity: StateDiagnostics | null
  /** Empty unless started. */
  readonly seeds: readonly SeedDiagnostics[]
  /**
   * All known peers, entered or not. `backlogBytes` counts the bytes that were written for the peer
   * but have not left this machine.
   */
  readonly peers: readonly (PeerDiagnostics & { readonly backlogBytes: number })[]
  /** The log of the node, and the collectors that get it. */
  readonly log: LogDiagnostics
  /** Messages by outcome. `sent` is the sum of the other counts, without `waitingBytes`. */
  readonly messages: MessageCounts
  /** All connections, whatever their state. */
  readonly connections: number
  /** Connections that this node is making. */
  readonly dials: number
  /** Accepted connections whose other end has not sent a HELLO. */
  readonly arrivals: number
  /** How often the node refused, ignored, dropped or lost something, by reason. */
  readonly counters: Readonly<Record<string, number>>
  /** How many connections the node has refused, because the other side has another key. */
  readonly keyMismatchCount?: number
}

/** A node's own state, for diagnostics. */
export interface StateDiagnostics {
  readonly folder: string
  /** The stable id of the node: 32 hexadecimal digits. */
  readonly id: string
  /** How often a node was started with this folder. */
  readonly incarnation: number
  /** The last 64 peers. Null without `remember`. */
  readonly remembered: readonly RememberedPeer[] | null
  /** Errors when reading or writing the folder, as sentences. */
  readonly problems: readonly string[]
}

/** A peer that the node remembers for its next start. */
export interface RememberedPeer {
  readonly endpoint: string
  readonly name: string
  /** Its stable id, or empty if it has none. */
  readonly id: string
  /** When it last entered or exited, in milliseconds since 1970. */
  readonly seenAt: number
}
