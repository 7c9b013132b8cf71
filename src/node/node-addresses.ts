// The interfaces and addresses that a node uses. The node passes them to its parts when it starts,
// and when they change.

import type { OwnEndpoint } from '../../protocol/base/endpoints.ts'
import type { NetworkInterface } from '../host/host.ts'

/** An interface that the node uses, with one of its addresses. */
export interface ChosenInterface extends NetworkInterface {
  /** The broadcast or multicast address to which the node sends beacons there. */
  readonly beaconsTo: string
  /** Why the node uses it. */
  readonly reason: string
  /** The option `interface` names it. */
  readonly named?: true
  /** The node uses it only because it receives beacons of other nodes there. */
  readonly heard?: true
  /**
   * The node accepts connections at this address, but sends its beacons from another address of the
   * interface.
   */
  readonly quiet?: true
}

/** An interface that the node uses, and the port of its inbox there as other nodes see it. */
export interface InboxAddress {
  readonly chosen: ChosenInterface
  readonly inboxPort: number
}

/** The addresses of a node. */
export interface NodeAddresses {
  /** The endpoint announced to nodes that share no network with `inboxAddresses`. */
  readonly endpoint: string
  /** Empty until the first interface of the machine comes up. */
  readonly inboxAddresses: readonly InboxAddress[]
  /** Interfaces of this machine that the node does not use. It may receive beacons there. */
  readonly unused?: readonly NetworkInterface[]
  /** The node's own endpoint on each of its networks. */
  readonly ownEndpoints?: readonly OwnEndpoint[]
}
