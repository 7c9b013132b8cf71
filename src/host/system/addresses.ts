// The addresses of this machine, and those of host names.

import { lookup } from 'node:dns'
import { networkInterfaces } from 'node:os'
import { getSystemErrorName } from 'node:util'
import { NetworkError } from '../../errors.ts'
import type { NetworkInterface } from '../host.ts'

/** See `Host.interfaces()`. */
export function interfaces(): NetworkInterface[] {
  try {
    return listInterfaces()
  } catch (cause) {
    throw new NetworkError(`cannot list the network interfaces: ${reasonOf(cause)}`, {
      cause,
      resource: { type: 'interfaces' },
    })
  }
}

/**
 * Looks up a name with the resolver of the system, as for a connection: hosts file, DNS, or
 * multicast DNS. For `localhost`, it omits the IPv6 address if there is an IPv4 address, because
 * both are the same machine.
 */
export function resolve(name: string): Promise<readonly string[]> {
  return new Promise((found, failed) => {
    lookup(name, { all: true, order: 'ipv4first' }, (cause, addresses) => {
      if (cause === null) {
        const all = addresses.map(({ address }) => address)
        const isLocal = all.some((address) => address.startsWith('127.'))
        found(all.filter((address) => address !== '::1' || !isLocal))
      } else failed(new NetworkError(`cannot look up ${name}: ${cause.message}`, { cause }))
    })
  })
}

/**
 * The error name for a failure to list interfaces. Node.js reports only its errno, and with the
 * wrong sign.
 */
function reasonOf(error: unknown): string {
  const { errno, message } = error as NodeJS.ErrnoException
  return errno === undefined ? message : getSystemErrorName(-Math.abs(errno))
}

/**
 * Systems whose loopback interface has no broadcast: packets to 127.255.255.255 are refused or
 * lost.
 */
const WITHOUT_LOOPBACK_BROADCAST: readonly string[] = ['darwin', 'freebsd', 'netbsd', 'openbsd']
/**
 * Systems whose loopback interface has no route for IPv6 multicast, and which list the newest IPv6
 * address first.
 */
const LINUX: readonly string[] = ['linux', 'android']

function listInterfaces(): NetworkInterface[] {
  const { platform } = process
  const loopbackHas = {
    IPv4: !WITHOUT_LOOPBACK_BROADCAST.includes(platform),
    IPv6: !LINUX.includes(platform),
  }

  const list: NetworkInterface[] = []
  for (const [name, found = []] of Object.entries(networkInterfaces())) {
    // Windows uses numbers as zones, and reports them only with link-local addresses.
    const index = Math.max(...found.map((one) => (one.family === 'IPv6' ? one.scopeid : 0)))
    const zone = platform === 'win32' ? String(index) : name
    const listed = found.map(({ family, address, netmask, internal: loopback }) => {
      const broadcasts = !loopback || loopbackHas[family]
      const one = { name, family, address, netmask, loopback, broadcasts }
      if (family === 'IPv4') return one
      if (!address.startsWith('fe80:')) return { ...one, zone }
      return { ...one, address: `${address}%${zone}`, zone, index }
    })

    const ipv6 = listed.filter(({ family }) => family === 'IPv6')
    // Put the oldest address first, because newer ones of the same kind may be temporary (RFC
    // 8981).
    if (LINUX.includes(platform)) ipv6.reverse()
    list.push(...listed.filter(({ family }) => family === 'IPv4'), ...ipv6)
  }

  return list
}
