// The interface of all ways to find nodes. A node can use several at once.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { ExitCause } from '../../../protocol/peers/peer/peer-record.ts'
import type { NodeAddresses } from '../node-addresses.ts'

/** A way to find other nodes, and to be found. */
export interface Discovery {
  /** Announces the node at these addresses only. Call it again when they change. */
  start(at: NodeAddresses): Promise<void>
  /**
   * Reopens the sockets and announces the node at once. Call it after a sleep or an outage, when
   * sockets may have stopped receiving.
   */
  renew(): Promise<void>
  /** Whether start() could not do everything. Call it again after a moment. */
  readonly isPartial?: boolean
  /** Announces that the node leaves, and closes all sockets. */
  stop(): Promise<void>
  handleTimeout(now: number): void
  pollTimeout(): number
  handleEnter?(uuid: Uuid, now: number): void
  handleExit?(peer: { readonly uuid: Uuid; readonly cause: ExitCause }, now: number): void
}

/** Reports about other nodes. Anybody on the network can forge them. */
export interface DiscoveryHandlers {
  /** A node announced its inbox. */
  alive(uuid: Uuid, endpoint: string): void
  /** A node announced that it leaves. */
  goodbye(uuid: Uuid): void
  /** Asks the node to reset its timer, because pollTimeout() may have moved earlier. */
  rearmTimer(): void
}
