// The DNS-SD records of a node, as plain data. A DNS codec encodes them; mdns-table.ts decides when
// they are sent, and which ones are believed.
// Spec: mdns.md, after RFC 6762 and RFC 6763.

import { fromUtf8, isUuid, type Uuid, utf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'

/** The UDP port of multicast DNS. */
export const MDNS_PORT = 5353
/** The service type of all ZRE nodes (mdns.md 2.1). */
export const MDNS_SERVICE = '_zre._tcp.local'
/** A question for this name asks for all services. */
export const MDNS_SERVICES = '_services._dns-sd._udp.local'

/** Limits in bytes for a label, a whole name, and one text of a TXT record. */
const LABEL_BYTES_MAX = 63
const NAME_BYTES_MAX = 255
const TXT_BYTES_MAX = 255
/**
 * TTLs in seconds: HOST_TTL for records with a host's address or port, OTHER_TTL for the rest
 * (mdns.md 2.6).
 */
const HOST_TTL = 120
const OTHER_TTL = 4_500
/** How many seconds others may cache a pulse (mdns.md 8.2). */
export const PULSE_TTL = 5

/** Asks for all records of one type and name. */
export interface MdnsQuestion {
  /**
   * Labels with dots between them, and no dot at the end. A dot within a label cannot be
   * distinguished from the others.
   */
  readonly name: string
  /** `PTR`, `SRV`, `TXT`, `A` or `ANY`. Other types are not answered. */
  readonly type: string
}

/**
 * One record. `ttl` is in seconds; 0 withdraws the record. `flush` says that it replaces all others
 * of its name and type.
 */
export type MdnsRecord = {
  readonly name: string
  readonly ttl: number
  readonly flush: boolean
} & (
  | { readonly type: 'PTR'; readonly target: string }
  | { readonly type: 'SRV'; readonly target: string; readonly port: number }
  | { readonly type: 'TXT'; readonly texts: readonly Uint8Array[] }
  | { readonly type: 'A'; readonly address: string }
)

/** One packet, without the records that Lyre does not use. */
export interface MdnsPacket {
  readonly type: 'query' | 'response'
  /** In a query: more known answers follow in the next packet (RFC 6762, 7.2). */
  readonly truncated?: boolean
  /**
   * 0, except for a resolver that knows only plain DNS: the answer repeats its number
   * (mdns.md 4.6).
   */
  readonly id: number
  readonly questions: readonly MdnsQuestion[]
  /** In a query: the records that the sender already has. */
  readonly answers: readonly MdnsRecord[]
  /** Records that the receiver would ask for next. */
  readonly additionals: readonly MdnsRecord[]
}

/** The data of a node for its records. */
export interface MdnsNode {
  readonly uuid: Uuid
  readonly name: string
  /** The UDP port of its beacons, which identifies its network (mdns.md 2.5). */
  readonly network: number
  /** The public key of its sealed network in Z85. Undefined in an open one. */
  readonly publicKey?: string | undefined
  /** The address of its inbox. */
  readonly address: string
  /** The port of its inbox. */
  readonly port: number
}

/** All records of a node. */
export interface MdnsRecords {
  readonly services: MdnsRecord
  readonly pointer: MdnsRecord
  readonly srv: MdnsRecord
  readonly txt: MdnsRecord
  readonly address: MdnsRecord
}

/** The data in the TXT record of a node. */
export interface MdnsText {
  readonly uuid: Uuid
  readonly network: number
  readonly publicKey: string | undefined
}

/**
 * The name of a node's instance: the node's name, shortened to fit into a label, and some digits of
 * its uuid, which make it unique (mdns.md 2.2).
 */
export function instanceOf(
  { uuid, name }: { readonly uuid: Uuid; readonly name: string },
  digits: number,
): string {
  const suffix = ` (${uuid.slice(0, digits)})`
  // The codec ends a label at each dot, and browsers show control characters as they are.
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these characters are replaced.
  const plain = name.replaceAll(/[\u0000-\u001f\u007f-\u009f]+/g, ' ').replaceAll('.', '-')
  const start = clip(plain.trim(), LABEL_BYTES_MAX - suffix.length)
  return `${start === '' ? 'node' : start}${suffix}.${MDNS_SERVICE}`
}

/** The host name of a node: its uuid, so that it is unique (mdns.md 2.3). */
export function hostOf(uuid: Uuid): string {
  return `${uuid}.local`
}

/** The records of a node whose instance has this name (mdns.md 2.1 to 2.6). */
export function recordsOf(node: MdnsNode, instance: string): MdnsRecords {
  const host = hostOf(node.uuid)
  const shared = { ttl: OTHER_TTL, flush: false } as const
  const own = { name: instance, flush: true } as const
  return {
    services: { name: MDNS_SERVICES, type: 'PTR', target: MDNS_SERVICE, ...shared },
    pointer: { name: MDNS_SERVICE, type: 'PTR', target: instance, ...shared },
    srv: { ...own, type: 'SRV', ttl: HOST_TTL, target: host, port: node.port },
    txt: { ...own, type: 'TXT', ttl: OTHER_TTL, texts: textsOf(node) },
    address: { name: host, type: 'A', ttl: HOST_TTL, flush: true, address: node.address },
  }
}

/** The DNS name of a network's pulse, which one node multicasts periodically (mdns.md 8). */
export function pulseNameOf(network: number): string {
  return `_zre-pulse-${network}.local`
}

/** The pulse record that the keeper of a network sends. */
export function pulseOf(network: number, instance: string): MdnsRecord {
  return { name: pulseNameOf(network), type: 'PTR', target: instance, ttl: PULSE_TTL, flush: false }
}

/**
 * Reads the TXT record of a node (mdns.md 2.4, 2.5).
 * @throws WireError if the uuid or the network is missing or invalid.
 */
export function readTexts(texts: readonly Uint8Array[]): MdnsText {
  const values = new Map<string, string>()
  for (const octets of texts) {
    const text = fromUtf8(octets)
    const at = text.indexOf('=')
    const key = text.slice(0, Math.max(0, at)).toLowerCase()
    // Only the first of several equal keys counts, and texts without a key are ignored (RFC 6763,
    // 6.4).
    if (at > 0 && !values.has(key)) values.set(key, text.slice(at + 1))
  }
  const uuid = values.get('uuid')?.toLowerCase()
  const network = values.get('network') ?? ''
  if (!isUuid(uuid)) throw new WireError('mdns.md 2.4', 'a TXT record without a uuid')
  if (!/^[1-9]\d{0,4}$/.test(network) || Number(network) > 65_535) {
    throw new WireError('mdns.md 2.5', 'a TXT record without a network')
  }
  return { uuid, network: Number(network), publicKey: values.get('publickey') }
}

/**
 * Whether this is the name of an instance of our service, and short enough for DNS (mdns.md 3.2).
 */
export function isInstance(name: string): boolean {
  const end = name.length - MDNS_SERVICE.length - 1
  if (end < 1 || name[end] !== '.' || !isName(name.slice(end + 1), MDNS_SERVICE)) return false
  return name.length < NAME_BYTES_MAX && utf8(name.slice(0, end)).length <= LABEL_BYTES_MAX
}

/** Whether two names are equal. DNS ignores case. */
export function isName(one: string, other: string): boolean {
  return one === other || (one.length === other.length && one.toLowerCase() === other.toLowerCase())
}

/** Whether two records are equal, apart from their time to live. */
export function isSame(one: MdnsRecord, other: MdnsRecord): boolean {
  if (!isName(one.name, other.name)) return false
  if (one.type === 'PTR') return other.type === 'PTR' && isName(one.target, other.target)
  if (one.type === 'A') return other.type === 'A' && one.address === other.address
  if (one.type === 'SRV') {
    return other.type === 'SRV' && one.port === other.port && isName(one.target, other.target)
  }
  return other.type === 'TXT' && one.texts.join('|') === other.texts.join('|')
}

/** Whether a record answers a question. */
export function isAsked({ name, type }: MdnsQuestion, record: MdnsRecord): boolean {
  return (type === record.type || type === 'ANY') && isName(name, record.name)
}

/**
 * Whether a packet came from the node that it describes. If the packet has A records for the node's
 * host, one of them must be the sender's address (mdns.md 3.3).
 */
export function isAt(
  from: string,
  { target, port }: Extract<MdnsRecord, { type: 'SRV' }>,
  records: readonly MdnsRecord[],
): boolean {
  if (!isPort(port)) return false
  const addresses = addressesOf(target, records)
  return addresses.length === 0 || addresses.includes(from)
}

/** Whether an inbox can be at this port. */
export function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 1 && port <= 65_535
}

/** The addresses of a host among these records, except those that are withdrawn. */
export function addressesOf(host: string, records: readonly MdnsRecord[]): string[] {
  return records.flatMap((record) =>
    record.type === 'A' && record.ttl > 0 && isName(record.name, host) ? [record.address] : [],
  )
}

/** Whether this is the name of a host on the link, and a question for it can be encoded. */
export function isLocalHost(name: string): boolean {
  return /^[\w-]{1,63}\.local$/i.test(name)
}

/** The name of an instance, without the name of the service. */
export function labelOf(name: string): string {
  return name.slice(0, -MDNS_SERVICE.length - 1)
}

/**
 * Whether a question for this name can be encoded. The codec cannot write a label that contains a
 * dot.
 */
export function isAskable(name: string): boolean {
  return !labelOf(name).includes('.')
}

function textsOf({ uuid, name, network, publicKey }: MdnsNode): Uint8Array[] {
  const texts = [
    'txtvers=1',
    `uuid=${uuid}`,
    `network=${network}`,
    ...(publicKey === undefined ? [] : [`publickey=${publicKey}`]),
    clip(`name=${name}`, TXT_BYTES_MAX),
  ]
  return texts.map(utf8)
}

/** The beginning of a text that fits into `bytesMax` bytes of UTF-8, cut between characters. */
function clip(text: string, bytesMax: number): string {
  let clipped = ''
  let left = bytesMax
  for (const character of text) {
    left -= utf8(character).length
    if (left < 0) break
    clipped += character
  }
  return clipped.trimEnd()
}
