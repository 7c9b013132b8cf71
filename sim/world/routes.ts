// Finds the network cards and the path that a new connection uses.

import type { Path } from './links.ts'
import type { NetworkCard, SimulatedMachine, SimulatedNetwork } from './network.ts'
import type { Station } from './wifi/shared-channel.ts'

/** A placeholder for both network cards of a connection that stays within one machine. */
const INSIDE = { connected: true, address: '' }

/** The way that the data of one side of a connection takes. */
export interface Route {
  readonly path: Path
  /** The network card on this side. */
  readonly near: NetworkCard | typeof INSIDE
  /** The network card on the other side. */
  readonly far: NetworkCard | typeof INSIDE
  /**
   * Whether no data gets through, because no machine has the address, or because there is no way to
   * it.
   */
  readonly isDead: boolean
}

/**
 * The WiFi station of a machine's network card. Undefined without WiFi, and for a connection within
 * one machine.
 */
export function stationAt(card: Route['near'], machine: SimulatedMachine): Station | undefined {
  return 'subnet' in card ? card.subnet.channel?.stationOf(machine) : undefined
}

/** Finds the route from a machine to an address. */
export function routeTo(network: SimulatedNetwork, from: SimulatedMachine, address: string): Route {
  const target = network.machineAt(address, from)
  // A dead route never uses its path.
  const path = network.path(from, target ?? from)
  const isDead = target === undefined
  if (target === from) return { path, near: INSIDE, far: INSIDE, isDead }
  const card = network.cardAt(address)
  return { path, near: network.cardTo(from, card), far: card ?? INSIDE, isDead }
}
