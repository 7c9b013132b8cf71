// Multicast DNS with Node.js. The package multicast-dns only encodes and decodes packets. Lyre
// opens the socket itself, because the package would send through the default interface, would not
// join the group again after an interface comes back, and reads every packet that anybody sends
// (docs/adr/0009). The package is loaded on first use.

import { createSocket, type Socket } from 'node:dgram'
import { EventEmitter, once } from 'node:events'
import type { Options } from 'multicast-dns'
import { NetworkError } from '../../errors.ts'
import type {
  Address,
  MulticastDns,
  MulticastDnsHandlers,
  MulticastDnsOptions,
  MulticastDnsSocket,
} from '../host.ts'
import { addSocket } from './node-handles.ts'

/** The multicast group, for all ports (RFC 6762). */
const GROUP = '224.0.0.251'
/**
 * Whether a socket can be bound to the multicast group's address. Binding to all addresses instead
 * would take packets away from this machine's mDNS responder (mdns.md 7). False on BSD, which would
 * use the group as the source address, and on Windows, which refuses.
 */
const IS_GROUP_ONLY = process.platform === 'linux' || process.platform === 'android'
/** The largest packet that is allowed (RFC 6762, 17). */
const PACKET_BYTES_MAX = 9_000
/** The most records of a packet that are read. */
const RECORDS_MAX = 256
/**
 * The time to live of all packets. A lower value means that a router forwarded the packet, which is
 * not allowed (RFC 6762, 11).
 */
const TTL = 255

/** Packets, questions and records as the interface of the host defines them. */
type Packet = Parameters<MulticastDnsHandlers['receive']>[0]
type Question = Packet['questions'][number]
type Item = Packet['answers'][number]

/** Packets as the package defines them. */
interface Wire {
  readonly type: 'query' | 'response'
  readonly flag_tc: boolean
  readonly id: number
  readonly questions: readonly WireQuestion[]
  readonly answers: readonly WireRecord[]
  readonly additionals: readonly WireRecord[]
}
interface WireQuestion {
  readonly name: string
  readonly type: string
  readonly class: string
}
interface WireRecord extends WireQuestion {
  readonly ttl: number
  readonly flush: boolean
  readonly data: unknown
}

/** The part of the package that is used. */
interface Codec {
  on(event: 'packet', heard: (packet: Wire, from: Address) => void): void
  on(event: 'error' | 'warning', heard: (error: Error) => void): void
  send(packet: object, to: Address, sent: (error: Error | null | undefined) => void): void
}

/** Multicast DNS with sockets of node:dgram. */
export const systemMulticastDns: MulticastDns = {
  async open(options, handlers) {
    const { address, port } = options
    // Load the package before opening the socket, so that no socket event can occur while the
    // import is pending.
    await import('multicast-dns')
    const socket = createSocket({ type: 'udp4', reuseAddr: true })
    addSocket(socket)
    try {
      socket.bind({ address: IS_GROUP_ONLY ? GROUP : '0.0.0.0', port, exclusive: true })
      await once(socket, 'listening')
      socket.addMembership(GROUP, address)
      socket.setMulticastInterface(address)
      socket.setMulticastLoopback(true)
      socket.setMulticastTTL(TTL)
      socket.setTTL(TTL)
    } catch (cause) {
      socket.close()
      const reason = cause instanceof Error ? cause.message : String(cause)
      throw new NetworkError(`cannot join multicast DNS at port ${port} of ${address}: ${reason}`, {
        cause,
      })
    }
    return createMulticastDnsSocket(socket, options, handlers)
  },
}

/** Turns a bound UDP socket into a socket for multicast DNS, which then owns it. */
export async function createMulticastDnsSocket(
  socket: Socket,
  options: MulticastDnsOptions,
  handlers: MulticastDnsHandlers,
): Promise<MulticastDnsSocket> {
  const { default: multicastDns } = await import('multicast-dns')
  const create = multicastDns as unknown as (options: Options) => Codec
  return new SystemMulticastDnsSocket(socket, { options, handlers, create })
}

class SystemMulticastDnsSocket implements MulticastDnsSocket {
  readonly isGroupOnly = IS_GROUP_ONLY
  readonly #socket: Socket
  readonly #handlers: MulticastDnsHandlers
  readonly #codec: Codec
  readonly #group: Address
  #sendingCount = 0
  #sent: (() => void) | undefined

  constructor(
    socket: Socket,
    {
      options,
      handlers,
      create,
    }: {
      readonly options: MulticastDnsOptions
      readonly handlers: MulticastDnsHandlers
      readonly create: (options: Options) => Codec
    },
  ) {
    this.#socket = socket
    this.#handlers = handlers
    this.#group = { address: GROUP, port: options.port }

    // The package gets this object instead of the socket. It cannot bind or close the socket, and
    // only gets packets that passed admits().
    const gate = Object.assign(new EventEmitter(), {
      // The package would not catch errors that the socket throws.
      send(...given: Parameters<Socket['send']>) {
        try {
          socket.send(...given)
        } catch (error) {
          const sent = given.at(-1) as unknown as (error: unknown) => void
          sent(error)
        }
      },
    })

    this.#codec = create({
      socket: gate as unknown as Socket,
      port: options.port,
      bind: false,
      multicast: false,
    })

    const fail = (error: Error) => handlers.fail(error)
    this.#codec.on('error', fail)
    // An invalid packet is a mistake of its sender, not a problem of the socket.
    this.#codec.on('warning', () => {})
    this.#codec.on('packet', (packet, { address, port }) =>
      handlers.receive(fromWire(packet), { address, port }),
    )

    socket.on('error', fail)
    socket.on('message', (octets, from) => {
      // Drop packets from port 0, because that source is forged and cannot be answered.
      if (from.port > 0 && admits(octets, options.labels)) gate.emit('message', octets, from)
    })
  }

  send(packet: Packet, to: Address = this.#group): void {
    this.#sendingCount++
    this.#codec.send(toWire(packet), to, (error) => {
      if (error) this.#handlers.fail(error)
      if (--this.#sendingCount === 0) this.#sent?.()
    })
  }

  async close(): Promise<void> {
    if (this.#sendingCount > 0) await new Promise<void>((resolve) => (this.#sent = resolve))
    await new Promise<void>((resolve) => this.#socket.close(resolve))
  }
}

/** The types of records that are read: A, PTR, TXT and SRV. */
const READ_TYPES: readonly number[] = [1, 12, 16, 33]
/** The offset of the domain name within the record data, for PTR (12) and SRV (33) records. */
const NAMES_AT: ReadonlyMap<number, number> = new Map([
  [12, 0],
  [33, 6],
])
/** An unused type. The package does not parse records of this type. */
const UNREAD_TYPE = 0xff00

/**
 * Whether to read a packet: it is complete, not too large, and has a wanted name. Records of other
 * types are marked as unreadable, because a few bytes of some types keep the package busy for
 * milliseconds.
 */
function admits(octets: Buffer, labels: readonly string[]): boolean {
  const { length } = octets
  if (length < 12 || length > PACKET_BYTES_MAX) return false
  // Only queries and answers without an error (RFC 6762, 18.3 and 18.11).
  if ((octets.readUInt8(2) & 0x78) !== 0 || (octets.readUInt8(3) & 0x0f) !== 0) return false
  const questionCount = octets.readUInt16BE(4)
  const recordCount = octets.readUInt16BE(6) + octets.readUInt16BE(8) + octets.readUInt16BE(10)
  if (questionCount + recordCount > RECORDS_MAX) return false
  const text = octets.toString('latin1').toLowerCase()
  if (!labels.some((label) => text.includes(label))) return false
  let offset = 12
  for (let index = 0; index < questionCount; index++) offset = endOfName(octets, offset) + 4
  for (let index = 0; index < recordCount; index++) {
    const start = endOfName(octets, offset)
    if (start + 10 > length) return false
    const type = octets.readUInt16BE(start)
    const nameAt = NAMES_AT.get(type)
    if (!READ_TYPES.includes(type)) octets.writeUInt16BE(UNREAD_TYPE, start)
    if (nameAt !== undefined && endOfName(octets, start + 10 + nameAt) > length) return false
    offset = start + 10 + octets.readUInt16BE(start + 8)
  }
  return offset <= length
}

/**
 * The most labels and pointers in a name. Our names have five, and a thousand pointers to pointers
 * would keep the package busy.
 */
const NAME_PARTS_MAX = 32

/**
 * The offset after a name. Beyond the end of the packet if the name is invalid or has too many
 * parts.
 */
function endOfName(octets: Buffer, start: number): number {
  let offset = start
  let end = 0
  for (let count = 0; count < NAME_PARTS_MAX; count++) {
    const size = octets[offset] ?? 0x40
    if (size === 0) return end || offset + 1
    if (size < 0x40) {
      offset += 1 + size
      continue
    }
    if (size < 0xc0) break
    end ||= offset + 2
    offset = ((size & 0x3f) << 8) | (octets[offset + 1] ?? 0)
  }
  return Number.POSITIVE_INFINITY
}

function fromWire({ type, flag_tc, id, questions, answers, additionals }: Wire): Packet {
  return {
    type,
    ...(flag_tc && { truncated: true }),
    id,
    questions: questions.filter(isInternet).map(({ name, type }): Question => ({ name, type })),
    answers: answers.flatMap(fromRecord),
    additionals: additionals.flatMap(fromRecord),
  }
}

/**
 * Whether the class is Internet or any. The highest bit asks for a unicast answer, which the
 * package does not support.
 */
function isInternet(question: WireQuestion): boolean {
  return ['IN', 'ANY', 'UNKNOWN_32769', 'UNKNOWN_33023'].includes(question.class)
}

function fromRecord(record: WireRecord): Item[] {
  const { name, type, ttl, flush, data } = record
  if (record.class !== 'IN') return []
  const about = { name, ttl, flush }
  switch (type) {
    case 'A':
      return [{ ...about, type, address: data as string }]
    case 'PTR':
      return [{ ...about, type, target: data as string }]
    case 'SRV': {
      const { target, port } = data as { readonly target: string; readonly port: number }
      return [{ ...about, type, target, port }]
    }
    case 'TXT':
      return [{ ...about, type, texts: data as readonly Buffer[] }]
    default:
      return []
  }
}

/** The flag AA, which all our answers have. */
const AUTHORITATIVE = 0x0400
/** The flag TC. */
const TRUNCATED = 0x0200

function toWire({ type, truncated, id, questions, answers, additionals }: Packet): object {
  return {
    type,
    id,
    flags: type === 'response' ? AUTHORITATIVE : truncated ? TRUNCATED : 0,
    questions: questions.map(({ name, type }) => ({ name, type })),
    answers: answers.map(toRecord),
    additionals: additionals.map(toRecord),
  }
}

function toRecord(record: Item): object {
  const { name, type, ttl, flush } = record
  const about = { name, type, ttl, flush, class: 'IN' }
  switch (record.type) {
    case 'A':
      return { ...about, data: record.address }
    case 'PTR':
      return { ...about, data: record.target }
    case 'SRV':
      return { ...about, data: { target: record.target, port: record.port } }
    case 'TXT':
      return { ...about, data: record.texts.map((text) => Buffer.from(text)) }
  }
}
