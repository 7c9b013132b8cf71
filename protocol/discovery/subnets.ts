// The subnet of a network interface, and which addresses belong to it.

import { bitsOf, formatNetwork, isNear } from '../base/addresses.ts'

/** An address of this machine with its netmask. */
export interface Subnet {
  readonly address: string
  readonly netmask: string
}

/** Whether an address is on the network of an interface. */
export function onNetwork(address: string, found: Subnet): boolean {
  const { address: ours, netmask } = found
  if (address.includes(':') || ours.includes(':')) return isNear(address, ours, prefixOf(found))
  const mask = ipv4(netmask)
  return (ipv4(address) & mask) === (ipv4(ours) & mask)
}

/** The network of an interface, such as `10.1.0.0/20`, `fd00:7::/64` or `fe80::%eth0/64`. */
export function networkOf(found: Subnet): string {
  return formatNetwork(found.address, prefixOf(found))
}

/** The length of the network part of its address, in bits. */
export function prefixOf({ netmask }: Subnet): number {
  return bitsOf(netmask)
}

/**
 * Parses an IPv4 address into 32 bits. It avoids split(), because it runs several times for each
 * beacon.
 */
export function ipv4(text: string): number {
  let bits = 0
  let part = 0
  for (let index = 0; index < text.length; index++) {
    const unit = text.charCodeAt(index)
    if (unit === DOT) {
      bits = (bits << 8) | part
      part = 0
    } else {
      part = 10 * part + unit - ZERO
    }
  }
  return (bits << 8) | part
}

const DOT = 0x2e
const ZERO = 0x30
