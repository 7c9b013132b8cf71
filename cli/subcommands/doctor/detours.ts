// Finds a tunnel that has taken the machine's own subnet. Beacons still arrive then, while TCP goes
// astray, which looks like a firewall on the other machine.

import { bitsOf, isNear } from '../../../protocol/base/addresses.ts'
import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import type { Evidence } from '../../../src/index.ts'
import type { Machine } from './machine-facts.ts'

/** An unreachable node on the subnet of one interface, whose route leads through another one. */
export interface Detour {
  readonly address: string
  readonly own: string
  readonly tunnel: string
}

/** One route shows the tunnel, and each question starts a process. */
const ASKED_MAX = 8

export async function findDetours(machine: Machine, node: Evidence | undefined): Promise<Detour[]> {
  const chosen = node?.interface?.chosen ?? []
  const neighbours = (node?.peers ?? []).flatMap(({ unreachable, endpoint }) => {
    const address = parseEndpoint(endpoint)?.host ?? ''
    const names = chosen
      .filter((one) => isNear(one.address, address, bitsOf(one.netmask)))
      .map(({ name }) => name)
    return unreachable === null || names.length === 0 ? [] : { address, names }
  })

  const detours = neighbours.slice(0, ASKED_MAX).map(async ({ address, names }) => {
    const tunnel = await routeTo(machine, address)
    // The route to an address of this machine leads through loopback.
    if (tunnel === undefined || names.includes(tunnel) || /^lo0?$/.test(tunnel)) return []
    return [{ address, own: names[0] ?? '', tunnel }]
  })
  return (await Promise.all(detours)).flat()
}

/** The interface through which the system sends to an address, or undefined if it does not say. */
async function routeTo({ platform, run }: Machine, address: string): Promise<string | undefined> {
  if (platform === 'darwin')
    return /interface: (\S+)/.exec((await run('route', ['-n', 'get', address])) ?? '')?.[1]
  return / dev (\S+)/.exec((await run('ip', ['route', 'get', address])) ?? '')?.[1]
}
