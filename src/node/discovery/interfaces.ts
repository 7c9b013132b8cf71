// Chooses the interfaces that a node uses. Users need to understand the choice, so each interface
// gets a reason.

import {
  canonicalIpv6,
  formatNetwork,
  isAddress,
  isLinkLocal,
  isNear,
  withoutZone,
} from '../../../protocol/base/addresses.ts'
import { BEACON_MULTICAST, BEACON_MULTICAST_IPV6 } from '../../../protocol/discovery/beacon.ts'
import { ipv4, networkOf, prefixOf } from '../../../protocol/discovery/subnets.ts'
import { NetworkError, UsageError } from '../../errors.ts'
import type { Host, NetworkInterface } from '../../host/host.ts'
import type { ChosenInterface } from '../node-addresses.ts'
import type { SendFailure } from './beacon-diagnostics.ts'

/**
 * Why a node does not use an interface. `excluded`: a pattern with `!` leaves it out. `not-named`:
 * the option `interface` names others. `ipv6-off`, `ipv4-there`: IPv6 is not wanted there.
 * `no-multicast`: beacons of IPv6 cannot leave. `same-network`, `same-interface`: another address
 * is used. `other-kind`: there are better ones. `cannot-listen`: no TCP port could be opened.
 */
export type SkipCode =
  | 'excluded'
  | 'not-named'
  | 'ipv6-off'
  | 'ipv4-there'
  | 'no-multicast'
  | 'same-network'
  | 'same-interface'
  | 'other-kind'
  | 'cannot-listen'

/** An interface that a node does not use. */
export interface SkippedInterface {
  readonly name: string
  readonly address: string
  readonly code: SkipCode
  readonly reason: string
}

/** Why an interface is not used. */
type Refusal = Required<Pick<SkippedInterface, 'code' | 'reason'>>

/** The interfaces that a node uses, and those that it does not use. */
export interface InterfaceChoice {
  /**
   * The interfaces in use. Nodes that are on none of their networks are given the address of the
   * first.
   */
  readonly chosen: readonly ChosenInterface[]
  /** Interfaces that the node does not use, with reasons. */
  readonly skipped: readonly SkippedInterface[]
  /**
   * Set if the operating system refused to list the interfaces. The node then uses the last list.
   */
  readonly unlisted?: {
    /** How often it refused. */
    readonly count: number
    readonly error: string
    /** The cause of the refusal, as a code. */
    readonly code: SendFailure['code']
    /** Time since the last refusal, in milliseconds. */
    readonly msAgo: number
  }
}

/** Other influences on the choice. */
export interface InterfacePreferences {
  /** The option `ipv6`. Undefined: only on interfaces without an IPv4 address. */
  readonly ipv6?: boolean | undefined
  /** Addresses that the node already uses. They win a tie against other addresses. */
  readonly held?: readonly string[]
  /**
   * The local addresses of interfaces that are the only ones on which some neighbour's beacons
   * arrive.
   */
  readonly heard?: readonly string[]
}

/**
 * Lists the interfaces. If the operating system refuses, it falls back to the addresses in
 * `wanted`, which suffice to open sockets.
 * @throws NetworkError if listing fails and `wanted` contains no address.
 */
export function listInterfaces(
  host: Pick<Host, 'interfaces'>,
  wanted: readonly string[],
): readonly NetworkInterface[] {
  try {
    return host.interfaces()
  } catch (cause) {
    const given = wanted.map(interfaceAt).filter((found) => found !== undefined)
    if (given.length > 0) return given
    const advice = "name an address of this machine, such as interface: '192.168.1.7' (--interface)"
    throw new NetworkError(`${(cause as Error).message}: ${advice}`, {
      cause,
      resource: { type: 'interfaces' },
    })
  }
}

/** Whether the machine has an address. True if the operating system does not list them. */
export function hasAddress(host: Pick<Host, 'interfaces'>, address: string): boolean {
  try {
    return host.interfaces().some((found) => found.address === address)
  } catch {
    return true
  }
}

/**
 * Builds an interface from an address that the user gave. `192.168.1.7/24` contains the network;
 * without it, every address counts as a neighbour. IPv6 beacons need the name of the interface,
 * which only link-local addresses contain.
 */
function interfaceAt(wanted: string): NetworkInterface | undefined {
  const [text = '', bits = '0'] = wanted.split('/')
  const address = canonicalIpv6(text) ?? text
  const isNetwork =
    Number(bits) > 0 && Number(bits) < 31 && wanted === formatNetwork(address, Number(bits))
  if (!isAddress(address) || isNetwork) return undefined
  if (address.startsWith('127.')) return { ...LOOPBACK, family: 'IPv4', address }
  if (address === '::1') {
    return { ...LOOPBACK, family: 'IPv6', address, netmask: IPV6_HOST, broadcasts: false }
  }
  const network = { address, loopback: false, broadcasts: true }
  const [, zone = ''] = address.split('%')
  if (zone !== '') return { ...network, name: zone, family: 'IPv6', netmask: IPV6_NETWORK }
  if (address.includes(':')) return undefined
  return { ...network, name: 'unlisted', family: 'IPv4', netmask: maskOf(Number(bits)) }
}

/** Networks of containers and virtual machines, by name. */
const VIRTUAL =
  /^(docker|podman|br-[\da-f]+$|veth|virbr|lxc|lxdbr|cni|flannel|cali|vmnet|vboxnet|awdl|llw|anpi|vEthernet \(|VirtualBox |VMware )/
/**
 * Tunnels, by name. Their other end may be anywhere in the world, so a beacon is not enough to use
 * them.
 */
const TUNNEL = /^(tun|tap|utun|wg|zt|tailscale|ppp|nordlynx|zerotier|openvpn|wireguard)/i

/**
 * Chooses the interfaces that match `wanted`: names, addresses, networks (`10.0.0.0/8`,
 * `fd00::/8`), or patterns with `*` and `?`. `!` excludes. Without a name, it chooses the
 * interfaces of the best kind (see RANKS), and those in `heard`. It chooses one IPv6 address for
 * each interface: preferably a unique-local one, because global ones can be reached from far away.
 * @throws UsageError if no interface fits.
 */
export function chooseInterfaces(
  interfaces: readonly NetworkInterface[],
  wanted: readonly string[],
  { ipv6, held = [], heard = [] }: InterfacePreferences = {},
): InterfaceChoice {
  const patterns = wanted.filter((pattern) => !pattern.startsWith('!')).map(patternOf)
  const excluded = wanted.filter((pattern) => pattern.startsWith('!')).map(patternOf)
  const withIpv4 = interfaces.filter(({ family }) => family === 'IPv4').map(deviceOf)

  const skipped: SkippedInterface[] = []
  const fitting: Candidate[] = []
  for (const found of interfaces) {
    const { name, address } = found
    const preferences = { patterns, excluded, ipv6, hasIpv4: withIpv4.includes(deviceOf(found)) }
    const verdict = evaluate(found, preferences)
    const order = 2 * orderOf(found) - (held.includes(address) ? 1 : 0)
    if ('code' in verdict) skipped.push({ name, address, ...verdict })
    else fitting.push({ found, order, ...verdict })
  }

  fitting.sort((one, other) => one.rank - other.rank || one.order - other.order)
  const [best] = fitting
  if (best === undefined) throw new UsageError(nothingFits(interfaces, wanted))

  const chosen: ChosenInterface[] = []
  for (const { found, rank, order: _, ...why } of fitting) {
    const { name, address } = found
    const isWorse = patterns.length === 0 && rank > best.rank
    const isHeard = isWorse && heard.includes(address) && !TUNNEL.test(name)
    const sender = chosen.find((other) => other.name === name && other.family === 'IPv6')
    if (found.family === 'IPv6' && sender !== undefined && isFirstLinkLocal(found, chosen)) {
      const reason = `beacons come from ${sender.address}`
      chosen.push({ ...choose(found, { ...why, reason }), quiet: true })
      continue
    }

    const worse: Refusal = { code: 'other-kind', reason: RANKS[rank] ?? '' }
    const taken = takenBy(chosen, found) ?? (isWorse && !isHeard ? worse : undefined)
    if (taken !== undefined) skipped.push({ name, address, ...taken })
    else if (isHeard) {
      chosen.push({ ...choose(found, { reason: 'a neighbour beacons there' }), heard: true })
    } else chosen.push(choose(found, why))
  }

  return { chosen, skipped }
}

/**
 * Call it when no interface fits `wanted`. True if the machine is merely offline. False if it has
 * interfaces and `wanted` names different ones, which may be a wrong name.
 */
export function isOffline(
  interfaces: readonly NetworkInterface[],
  wanted: readonly string[],
): boolean {
  return interfaces.length === 0 || wanted.every((pattern) => pattern.startsWith('!'))
}

/**
 * Adds the remedy to the error for a missing interface. Node.js lists only interfaces that are up
 * and have an address, so a late one looks like a wrong name.
 */
export function withAdviceToWait(error: Error): Error {
  const text = `${error.message}. If the interface is not up yet or has no address yet, awaitInterface: true (--await-interface) lets a node wait for it`
  return error instanceof NetworkError
    ? new NetworkError(text, { cause: error.cause })
    : new UsageError(text, { resource: { type: 'interface' } })
}

/**
 * Whether an address is only a fallback until the network is up: a link-local one, loopback, or a
 * container bridge.
 */
export function isFallback(chosen: ChosenInterface): boolean {
  const isSelfAssigned = isLinkLocal(chosen.address) || chosen.address.startsWith('169.254.')
  return isSelfAssigned || !(chosen.named || kindOf(chosen) === 'network')
}

/** Why an interface is used. */
type Reason = Pick<ChosenInterface, 'reason' | 'named'>

/** An interface that fits. The lowest `rank` wins, and the lowest `order` breaks ties. */
interface Candidate extends Reason {
  readonly found: NetworkInterface
  readonly rank: number
  readonly order: number
}

/** Why `found` is redundant, given the addresses already chosen. Undefined if it is needed. */
function takenBy(chosen: readonly ChosenInterface[], found: NetworkInterface): Refusal | undefined {
  // A prefix of 0 bits means that the network is unknown.
  const same = chosen.find((other) => prefixOf(found) > 0 && networkOf(other) === networkOf(found))
  if (same !== undefined) {
    return { code: 'same-network', reason: `${same.address} is on the same network` }
  }
  if (found.family === 'IPv4') return undefined
  const other = chosen.find(({ name, family }) => name === found.name && family === 'IPv6')
  if (other === undefined) return undefined
  return { code: 'same-interface', reason: `${other.address} is used there` }
}

/**
 * Whether no link-local address of this interface is chosen yet. One is needed for neighbours that
 * have no other IPv6 address.
 */
function isFirstLinkLocal(
  { name, address }: NetworkInterface,
  chosen: readonly ChosenInterface[],
): boolean {
  const isThere = chosen.some((other) => other.name === name && isLinkLocal(other.address))
  return isLinkLocal(address) && !isThere
}

function choose(found: NetworkInterface, why: Reason): ChosenInterface {
  const { reason } = why
  if (found.family === 'IPv4') {
    return found.broadcasts
      ? { ...found, beaconsTo: broadcastOf(found), ...why }
      : { ...found, beaconsTo: BEACON_MULTICAST, ...why, reason: `${reason}; ${MULTICAST_REASON}` }
  }
  const { name, zone = name } = found
  const beaconsTo = `${BEACON_MULTICAST_IPV6}%${zone}`
  const text = found.broadcasts ? reason : `${reason}; ${NO_MULTICAST_REASON}`
  return { ...found, beaconsTo, ...why, reason: text }
}

function nothingFits(interfaces: readonly NetworkInterface[], wanted: readonly string[]): string {
  const there = interfaces.map(({ name, address }) => `${name} (${address})`).join(', ')
  if (wanted.length === 0) return `this machine has no usable interface: ${there || 'none at all'}`
  const what = wanted.join(', ')
  return `no interface has the name or address ${what}; this machine has ${there || 'none at all'}`
}

/**
 * Linux lists an address with a label, such as `eth0:avahi` or `eth0:0`, under that label. The name
 * of a device has no colon.
 */
function deviceOf({ name }: NetworkInterface): string {
  return name.replace(/:.*/, '')
}

/** An entry of the option `interface`. */
interface Pattern {
  readonly text: string
  /** @returns what matched. */
  fits(found: NetworkInterface): 'name' | 'address' | undefined
}

function patternOf(wanted: string): Pattern {
  const text = wanted.replace(/^!/, '')
  const [, network = '', bits] = /^([\da-fA-F:.]+)\/(\d{1,3})$/.exec(text) ?? []
  if (bits !== undefined) {
    const isInside = (inside: string) => isNear(inside, network, Number(bits))
    return { text, fits: ({ address }) => (isInside(withoutZone(address)) ? 'address' : undefined) }
  }
  const escaped = (canonicalIpv6(text) ?? text).replaceAll(/[.+^${}()|[\]\\]/g, '\\$&')
  const regexp = new RegExp(`^${escaped.replaceAll('*', '.*').replaceAll('?', '.')}$`)
  return {
    text,
    fits(found) {
      const { name, address } = found
      if (regexp.test(name) || regexp.test(deviceOf(found))) return 'name'
      return regexp.test(address) || regexp.test(withoutZone(address)) ? 'address' : undefined
    },
  }
}

function evaluate(
  found: NetworkInterface,
  {
    patterns,
    excluded,
    ...preferences
  }: {
    readonly patterns: readonly Pattern[]
    readonly excluded: readonly Pattern[]
    readonly ipv6: boolean | undefined
    readonly hasIpv4: boolean
  },
): Refusal | (Reason & { readonly rank: number }) {
  const out = excluded.find((pattern) => pattern.fits(found))
  if (out !== undefined) return { code: 'excluded', reason: `!${out.text} leaves it out` }

  const index = patterns.findIndex((pattern) => pattern.fits(found))
  const pattern = patterns[index]
  if (pattern === undefined && patterns.length > 0) {
    const others = patterns.map(({ text }) => text).join(', ')
    return { code: 'not-named', reason: `${others} was asked for` }
  }

  const isNamed = pattern?.fits(found) === 'address'
  const refusal =
    found.family === 'IPv6' ? refuseIpv6(found, { ...preferences, isNamed }) : undefined
  if (refusal !== undefined) return refusal

  const rank = rankOf(found, preferences.ipv6 === true)
  if (pattern === undefined) return { rank, reason: RANKS[rank] ?? '' }
  return { rank: index * RANKS.length + rank, reason: `asked for as ${pattern.text}`, named: true }
}

/** IPv6 is used if the user wants it, or if the interface has no IPv4 address. */
function refuseIpv6(
  { loopback, broadcasts }: NetworkInterface,
  {
    ipv6,
    hasIpv4,
    isNamed,
  }: {
    readonly ipv6: boolean | undefined
    readonly hasIpv4: boolean
    /** The user gave its address or network. */
    readonly isNamed: boolean
  },
): Refusal | undefined {
  if (ipv6 === false) return { code: 'ipv6-off', reason: 'IPv6 is switched off' }
  if (isNamed) return undefined
  if (loopback && !broadcasts) return { code: 'no-multicast', reason: NO_MULTICAST_REASON }
  if (!hasIpv4 || ipv6 !== undefined) return undefined
  return { code: 'ipv4-there', reason: 'it has IPv4, and IPv6 was not asked for' }
}

/** Whether name, address and network are the same. */
export function isSame(one: ChosenInterface, other: ChosenInterface): boolean {
  return one.name === other.name && one.address === other.address && one.netmask === other.netmask
}

/** The reason shown for a loopback interface without broadcast (beacon.md 2.7). */
const MULTICAST_REASON = `it has no broadcast on this system, so beacons go to the multicast group ${BEACON_MULTICAST}`
/** For a loopback without multicast. Linux has no route for it. */
const NO_MULTICAST_REASON =
  'loopback has no multicast of IPv6 on this system, so no beacon is heard there'
/** Kinds of interfaces, the best first. */
const RANKS = [
  'it reaches a network',
  'it looks like a container, a virtual machine or a tunnel',
  'it has a link-local address',
  'loopback reaches this machine only',
]

const LOOPBACK = { name: 'lo', netmask: '255.0.0.0', loopback: true, broadcasts: true }
const IPV6_NETWORK = 'ffff:ffff:ffff:ffff::'
const IPV6_HOST = 'ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff'

const KINDS = ['network', 'virtual', 'link-local', 'loopback'] as const

/** The kind of an interface, guessed from its name and address. */
export function kindOf(found: NetworkInterface): (typeof KINDS)[number] {
  return KINDS[rankOf(found, false)] ?? 'network'
}

/**
 * Ranks an interface; lower is better. Every interface has a link-local IPv6 address, so that is a
 * last resort unless IPv6 is wanted.
 */
function rankOf({ name, address, loopback }: NetworkInterface, isIpv6Wanted: boolean): number {
  if (loopback) return 3
  if (address.startsWith('169.254.') || (isLinkLocal(address) && !isIpv6Wanted)) return 2
  return VIRTUAL.test(name) || TUNNEL.test(name) ? 1 : 0
}

/** IPv4 comes first, because every node supports it, then addresses that seldom change. */
function orderOf({ family, address }: NetworkInterface): number {
  if (family === 'IPv4') return 0
  if (isLinkLocal(address)) return 3
  return /^f[cd]/.test(address) ? 1 : 2
}

function maskOf(bits: number): string {
  return dotted(bits === 0 ? 0 : -1 << (32 - bits))
}

/**
 * The directed broadcast address. A network of one or two addresses has none (RFC 3021), so it gets
 * the limited broadcast address, which also leaves by the interface of its sender.
 */
function broadcastOf(found: NetworkInterface): string {
  const { address, netmask, loopback } = found
  if (prefixOf(found) > 30 && !loopback) return '255.255.255.255'
  return dotted(ipv4(address) | ~ipv4(netmask))
}

function dotted(bits: number): string {
  return [24, 16, 8, 0].map((shift) => (bits >>> shift) & 0xff).join('.')
}
