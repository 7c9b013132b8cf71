// The interface of all ways to find nodes. A node can use several at once.

import type { Uuid } from '../../protocol/base/bytes.ts'
import type { OwnEndpoint } from '../../protocol/base/endpoints.ts'
import type { ExitCause } from '../../protocol/peers/peer-record.ts'
import type { NetworkInterface } from '../host.ts'
import type { ChosenInterface } from './interfaces.ts'

/** An interface that the node uses, and the port of its inbox there as other nodes see it. */
export interface Place {
  readonly chosen: ChosenInterface
  readonly inboxPort: number
}

/** The addresses of a node. */
export interface Whereabouts {
  /** The endpoint for nodes that are on none of these networks. */
  readonly endpoint: string
  /** Empty until the first interface of the machine comes up. */
  readonly places: readonly Place[]
  /** Interfaces of this machine that the node does not use. It may receive beacons there. */
  readonly unused?: readonly NetworkInterface[]
  /** The endpoint on each network. */
  readonly homes?: readonly OwnEndpoint[]
}

/** A way to find other nodes, and to be found. */
export interface Discovery {
  /** Announces the node at these addresses only. Call it again when they change. */
  start(at: Whereabouts): Promise<void>
  /** Opens sockets again that may no longer receive anything, and announces the node at once. For after a sleep or a lost network. */
  renew(): Promise<void>
  /** Whether start() could not do everything. Call it again after a moment. */
  readonly isPartial?: boolean
  /** Announces that the node leaves, and closes all sockets. */
  stop(): Promise<void>
  handleTimeout(now: number): void
  pollTimeout(): number
  handleExit?(peer: { readonly uuid: Uuid; readonly cause: ExitCause }, now: number): void
}

/** Reports about other nodes. Anybody on the network can forge them. */
export interface DiscoveryHandlers {
  /** A node announced its inbox. */
  alive(uuid: Uuid, endpoint: string): void
  /** A node announced that it leaves. */
  goodbye(uuid: Uuid): void
  /** pollTimeout() may be sooner than before. */
  sooner(): void
}
