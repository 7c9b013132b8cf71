// node:dns in a program file, which knows only the machines of the run. The real settings would
// show the host, and a change would outlive the process.

import type { LookupAddress, LookupOptions } from 'node:dns'
import { promisify } from 'node:util'
import { type Machine, refusing } from './process-interface.ts'

const made = new WeakMap<Machine, object>()

/**
 * The functions that node:dns and node:dns/promises share. The simulated network has no name
 * server.
 */
export function dnsSettingsOf(machine: Machine): object {
  const settings = made.get(machine) ?? createSettings()
  made.set(machine, settings)
  return settings
}

function createSettings(): object {
  let servers: readonly string[] = []
  let order = 'verbatim'
  return {
    getServers: () => [...servers],
    setServers(given: readonly string[]) {
      servers = [...given]
    },
    getDefaultResultOrder: () => order,
    setDefaultResultOrder(given: string) {
      order = given
    },
  }
}

/** The function lookup() of node:dns/promises. Servers use it before they listen. */
export function promisedLookupOf(
  machine: Machine,
  module: string = 'node:dns/promises',
): (name: unknown, options?: unknown) => Promise<LookupAddress | LookupAddress[]> {
  return (name, options) => {
    const address = machine.findHost(String(name))?.shownAddress
    if (address === undefined) return refusing(machine, `lookup() of ${module}`)()

    const { family, all }: LookupOptions =
      typeof options === 'number' ? { family: options } : Object(options)
    const isV6 = isLocalhost(name) && (family === 6 || family === 'IPv6')
    const found = isV6 ? { address: '::1', family: 6 } : { address, family: 4 }
    return new Promise((resolve) => setImmediate(resolve, all ? [found] : found))
  }
}

/** The function lookup() of node:dns. */
export function lookupOf(machine: Machine): object {
  const promised = promisedLookupOf(machine, 'node:dns')
  function lookup(name: unknown, ...rest: unknown[]): void {
    const callback = rest.pop()
    if (typeof callback !== 'function') throw new TypeError('lookup() needs a callback')
    void promised(name, rest[0]).then((found) =>
      Array.isArray(found) ? callback(null, found) : callback(null, found.address, found.family),
    )
  }
  return Object.assign(lookup, { [promisify.custom]: promised })
}

export function isLocalhost(name: unknown): boolean {
  return /^localhost\.?$/i.test(String(name))
}
