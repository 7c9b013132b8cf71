// Endpoints, the addresses at which nodes can be dialled: `tcp://host:port`.
// Spec: harmony.md 2.4, 2.5, 2.11 and 2.12.

import {
  canonicalIpv6,
  isAddress,
  isLinkLocal,
  isLoopback,
  isNear,
  withoutZone,
  zoneOf,
} from './addresses.ts'

/**
 * IPv6 addresses have brackets; C Zyre writes them without, and then the port follows the last
 * colon.
 */
const ENDPOINT = /^tcp:\/\/(?:\[([^\s/[\]]+)\]|([^\s/[\]]+)):([0-9]{1,5})$/

/** Not the address of one machine: empty or zero, broadcast, multicast. */
const NOWHERE = /^([0.:]*|255\.255\.255\.255|(22[4-9]|23\d)\..*|ff[0-9a-f]{2}:.*)$/i

/**
 * Corrects the endpoint of a HELLO. A host name, or an address that only its own machine can use,
 * is replaced by the address that the connection came from, so that we do not dial ourselves
 * (harmony.md 2.5). A link-local address gets the zone of the connection, because the peer's own
 * name for the link has no meaning here (harmony.md 2.12).
 */
export function reachable(endpoint: string, address: string): string {
  const { host, port } = parseEndpoint(endpoint) as { host: string; port: number }
  if (address === '') return endpoint
  const isOurs = isLoopback(host) && !isLoopback(address)
  const isElsewhere = isLinkLocal(host) && !isLinkLocal(address)
  if (!isAddress(host) || NOWHERE.test(host) || isOurs || isElsewhere) {
    return formatEndpoint(address, port)
  }
  const zone = zoneOf(address)
  const isHere = isLinkLocal(host) && zone !== ''
  return formatEndpoint(isHere ? `${withoutZone(host)}%${zone}` : withoutZone(host), port)
}

/** Writes `tcp://host:port`, with brackets around an IPv6 address. */
export function formatEndpoint(host: string, port: number): string {
  return host.includes(':') ? `tcp://[${host}]:${port}` : `tcp://${host}:${port}`
}

/** Removes the zone of an endpoint, which has a meaning only on this machine (harmony.md 2.12). */
export function publicEndpoint(endpoint: string): string {
  if (!endpoint.includes('%')) return endpoint
  const { host, port } = parseEndpoint(endpoint) as { host: string; port: number }
  return formatEndpoint(withoutZone(host), port)
}

/**
 * An endpoint as a HELLO has it: no zone, and no brackets, because C Zyre cannot dial a link-local
 * address in brackets (harmony.md 2.12).
 */
export function helloEndpoint(endpoint: string): string {
  return publicEndpoint(endpoint).replace(/[[\]]/g, '')
}

/**
 * Parses an endpoint. The port is 1 to 65535. An IPv6 address is in canonical form; a link-local
 * one keeps its zone.
 * @returns undefined if the text is not an endpoint.
 */
export function parseEndpoint(endpoint: string): { host: string; port: number } | undefined {
  const match = ENDPOINT.exec(endpoint)
  if (match === null) return undefined

  // Each new peer needs several calls, and array destructuring would run an iterator in each.
  const { 1: bracketed, 2: plain, 3: digits } = match
  const text = bracketed ?? plain
  const port = Number(digits)
  if (text === undefined || !(port >= 1 && port <= 65_535)) return undefined
  // A text in brackets that is not a valid address is treated as a host name (harmony.md 2.5).
  const host = text.includes(':') ? (canonicalIpv6(text) ?? bracketed) : plain
  return host === undefined ? undefined : { host, port }
}

/**
 * The canonical text of an endpoint, so that equal endpoints have equal texts. Undefined if the
 * text is not an endpoint.
 */
export function canonicalEndpoint(endpoint: string): string | undefined {
  const place = parseEndpoint(endpoint)
  return place === undefined ? undefined : formatEndpoint(place.host, place.port)
}

/** An endpoint of ours on one network, and how many bits of its address identify the network. */
export interface OwnEndpoint {
  /** Link-local endpoints have a zone, which is removed before others see them. */
  readonly endpoint: string
  readonly bits: number
}

/**
 * Chooses which of our endpoints a peer gets. The best is the address from which we reached it,
 * because only the routes of this machine say which network leads there. The second choice is on
 * the smallest network that both are on. The third is the first endpoint of the same kind as the
 * peer's address: IPv4, or IPv6 beyond one link (harmony.md 2.11).
 * @param localAddress our end of a connection to the peer, if there is one.
 * @returns undefined if there is no such endpoint.
 */
export function ownEndpointFor(
  address: string,
  ownEndpoints: readonly OwnEndpoint[],
  localAddress = '',
): string | undefined {
  let best: OwnEndpoint | undefined
  let first: OwnEndpoint | undefined
  for (const own of ownEndpoints) {
    const { host } = parseEndpoint(own.endpoint) as { readonly host: string }
    if (host === localAddress) return own.endpoint
    if (isNear(address, host, own.bits) && own.bits >= (best?.bits ?? 0)) best = own
    const isAlike = host.includes(':') === address.includes(':') && !isLinkLocal(host)
    if (isAlike) first ??= own
  }
  return (best ?? first)?.endpoint
}
