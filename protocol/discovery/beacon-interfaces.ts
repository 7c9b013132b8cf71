// Finds the interface of this machine on which a beacon has arrived. An IPv4 socket does not report
// that, so the subnet of the sender decides.

import { formatNetwork, isLoopback } from '../base/addresses.ts'
import { networkOf, onNetwork, type Subnet } from './subnets.ts'

/** A network interface of this machine, with one of its addresses. */
export interface BeaconInterface extends Subnet {
  readonly name: string
  readonly family: 'IPv4' | 'IPv6'
  readonly loopback: boolean
}

/** An interface that the node has chosen for its beacons. */
export interface UsedInterface extends BeaconInterface {
  /** The broadcast or multicast address of the beacons. */
  readonly beaconsTo: string
  /** The node uses it only because it receives beacons of other nodes there. */
  readonly heard?: true
}

/** The interfaces of this machine, by what the node does on them. */
export class BeaconInterfaces {
  /** The node wants to send beacons on these. */
  chosen: readonly UsedInterface[] = []
  /** The node has an open socket for its beacons on these. */
  used: readonly UsedInterface[] = []
  /** The node only listens on these. */
  unused: readonly BeaconInterface[] = []
  /** Each new neighbour needs the name of its subnet, and formatting that is slow. */
  readonly #subnets = new WeakMap<BeaconInterface, string>()

  /** The used interface whose subnet has this address. */
  usedFor(address: string): UsedInterface | undefined {
    return this.used.find((own) => onNetwork(address, own))
  }

  /** The unused interface whose subnet has this address. */
  unusedFor(address: string): BeaconInterface | undefined {
    return this.unused.find((own) => onNetwork(address, own))
  }

  /** Whether an address belongs to this machine. */
  isLocal(address: string): boolean {
    const hasAddress = (own: BeaconInterface) => own.address === address
    return isLoopback(address) || this.chosen.some(hasAddress) || this.unused.some(hasAddress)
  }

  /** The subnet of an interface, such as `10.1.0.0/20`. */
  subnetOf(own: BeaconInterface): string {
    const subnet = this.#subnets.get(own) ?? networkOf(own)
    this.#subnets.set(own, subnet)
    return subnet
  }

  /** The subnet of an address. A foreign netmask is unknown, so the usual one is assumed. */
  networkOf(address: string): string {
    const own = this.usedFor(address) ?? this.unusedFor(address)
    if (own !== undefined) return this.subnetOf(own)
    return formatNetwork(address, address.includes(':') ? 64 : 24)
  }
}
