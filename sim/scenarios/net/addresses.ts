// Finds the machine behind a host name or an address that a program uses.

import { isIPv4 } from 'node:net'
import { UsageError } from '../../../src/errors.ts'
import type { SimulatedMachine, SimulatedNetwork } from '../../world/network.ts'

export const OWN_MACHINE = /^(localhost\.?|127\.[\d.]+|0\.0\.0\.0|\[?::1?\]?)$/i
const HOST_NAME = /^[a-z][\w-]*(\.[\w-]+)*$/i

/** Where a host name or an address leads. */
export interface Destination {
  readonly machine: SimulatedMachine
  /** Whether it is `localhost`, or another name of loopback. */
  readonly isLocal: boolean
  /** The address in the simulated network. */
  readonly address: string
  /** The address that the program sees, which may be one that the scenario has given. */
  readonly shownAddress: string
}

/** The names of the machines of one run, and the further ones that stand-ins have. */
export class Addresses {
  /** The machine of each further name or address, which is in lower case. */
  readonly #given = new Map<string, string>()

  /**
   * Lets a machine answer at the option `address` of its program.
   * @throws UsageError if that is wrong, or taken.
   */
  add(machine: string, given: unknown): void {
    for (const address of [given].flat()) {
      if (typeof address !== 'string' || !(isIPv4(address) || HOST_NAME.test(address))) {
        throw new UsageError(
          `address has to be a host name or an IPv4 address without a port, such as 'broker.lan' or '192.168.1.50', not ${JSON.stringify(address)}`,
        )
      }
      if (OWN_MACHINE.test(address)) {
        throw new UsageError(
          `each machine has its own ${address}: in place of address, give program() the option machine`,
        )
      }
      if ((this.#given.get(address.toLowerCase()) ?? machine) !== machine)
        throw new UsageError(`two machines have the address ${address}: give each its own`)
      this.#given.set(address.toLowerCase(), machine)
    }
  }

  /** The IPv4 address that the scenario has given to a machine. It never changes. */
  fixedAddressOf(machine: string): string | undefined {
    return [...this.#given].find(([address, owner]) => owner === machine && isIPv4(address))?.[0]
  }

  /**
   * @param from the name of the machine that asks.
   * @returns undefined if the host is outside the run.
   */
  find(network: SimulatedNetwork, from: string, host: string): Destination | undefined {
    const isLocal = OWN_MACHINE.test(host)
    const name = host.toLowerCase()
    const given = isLocal ? from : this.#given.get(name)
    const wanted = given?.toLowerCase() ?? name.replace(/\.local$/, '')
    const machine = network.machines.find(
      (one) => one.name.toLowerCase() === wanted || one.has(wanted),
    )
    if (machine === undefined) return undefined

    const address = isLocal ? '127.0.0.1' : machine.address
    if (isLocal) return { machine, isLocal, address, shownAddress: address }
    const isGiven = given !== undefined && isIPv4(host)
    const shownAddress = isGiven ? host : (this.fixedAddressOf(machine.name) ?? address)
    return { machine, isLocal, address, shownAddress }
  }
}
