// The host for Node.js. Except for the command `lyre`, only this folder uses node:*.

import { createHmac, randomFillSync } from 'node:crypto'
import { channel, hasSubscribers } from 'node:diagnostics_channel'
import { lookup } from 'node:dns'
import { networkInterfaces } from 'node:os'
import { getSystemErrorName } from 'node:util'
import { NetworkError } from '../errors.ts'
import type { CompleteHost, NetworkInterface } from '../host.ts'
import { loadCiphers } from './ciphers.ts'
import { systemClock } from './clock.ts'
import { systemDatagrams } from './datagrams.ts'
import { systemDisk, systemStorage } from './disk.ts'
import { systemMulticastDns } from './mdns.ts'
import { watchEnd } from './process-end.ts'
import { systemStreams } from './streams.ts'

/** The machine on which this process runs. */
export const systemHost: CompleteHost = {
  clock: systemClock,
  datagrams: systemDatagrams,
  streams: systemStreams,
  multicastDns: systemMulticastDns,
  disk: systemDisk,
  storage: systemStorage,
  channels: { hasSubscribers, publish: (name, message) => channel(name).publish(message) },
  resolve,
  interfaces() {
    try {
      return listInterfaces()
    } catch (cause) {
      throw new NetworkError(`cannot list the network interfaces: ${reasonOf(cause)}`, { cause })
    }
  },
  // A `Buffer` is allocated without clearing its memory. protocol/zmtp/frames.ts says how much time that saves.
  allocate: (bytes) => new Uint8Array(Buffer.allocUnsafeSlow(bytes).buffer),
  random: (count) => randomFillSync(new Uint8Array(count)),
  prove: (key, data) => new Uint8Array(createHmac('sha256', key).update(data).digest()),
  ciphers: loadCiphers,
  watchEnd,
  surface(error) {
    systemClock.defer(() => {
      throw error
    })
  },
}

/**
 * Looks up a name with the resolver of the system, as for a connection: hosts file, DNS, or multicast DNS. For `localhost`, it
 * omits the IPv6 address if there is an IPv4 address, because both are the same machine.
 */
function resolve(name: string): Promise<readonly string[]> {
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

/** Node.js reports the number of such an error with the wrong sign and without a name. */
function reasonOf(error: unknown): string {
  const { errno, message } = error as NodeJS.ErrnoException
  return errno === undefined ? message : getSystemErrorName(-Math.abs(errno))
}

/** Systems whose loopback interface has no broadcast: packets to 127.255.255.255 are refused or lost. */
const WITHOUT_LOOPBACK_BROADCAST: readonly string[] = ['darwin', 'freebsd', 'netbsd', 'openbsd']
/** Systems whose loopback interface has no route for IPv6 multicast, and which list the newest IPv6 address first. */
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
    // Put the oldest address first, because newer ones of the same kind may be temporary (RFC 8981).
    if (LINUX.includes(platform)) ipv6.reverse()
    list.push(...listed.filter(({ family }) => family === 'IPv4'), ...ipv6)
  }
  return list
}
