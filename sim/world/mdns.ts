// Multicast DNS between machines. Packets travel as text in broadcasts, so they suffer the same
// faults as all datagrams. Damaged packets are dropped.

import { fromUtf8, utf8, Writer } from '../../protocol/base/bytes.ts'
import type { MdnsPacket } from '../../protocol/discovery/mdns.ts'
import type {
  Address,
  MulticastDnsHandlers,
  MulticastDnsOptions,
  MulticastDnsSocket,
} from '../../src/host/host.ts'
import { VirtualDatagramSocket } from './datagrams.ts'
import type { Process } from './network.ts'

/** The multicast DNS socket of a process. */
export class VirtualMulticastDnsSocket implements MulticastDnsSocket {
  readonly isGroupOnly = true
  readonly #process: Process
  readonly #address: Address
  readonly #listener: VirtualDatagramSocket
  /**
   * The sending socket. It is bound to the interface's address, so that it sends on that interface
   * and fails if the interface is gone.
   */
  readonly #sender: VirtualDatagramSocket

  /** @throws NetworkError if the address or port is not available. */
  constructor(
    process: Process,
    { address, port }: MulticastDnsOptions,
    handlers: MulticastDnsHandlers,
  ) {
    const shared = { port, shared: true, broadcast: true }
    const each = {
      receive: (bytes: Uint8Array, from: Address) => {
        const envelope = decode(bytes)
        if (envelope?.isForAll) handlers.receive(envelope.packet, from)
      },
      fail: (error: Error) => handlers.fail(error),
    }
    this.#process = process
    this.#address = { address, port }
    this.#sender = new VirtualDatagramSocket(process, { address, ...shared }, each)
    this.#listener = new VirtualDatagramSocket(process, { address: '0.0.0.0', ...shared }, each)
  }

  send(packet: MdnsPacket, to?: Address): void {
    const { address, port } = this.#address
    const card = this.#process.machine.cards.find((one) => one.address === address)
    const all = { address: card?.subnet.broadcast ?? '127.255.255.255', port }
    this.#sender.send(encode({ packet, isForAll: to === undefined }), to ?? all)
  }

  async close(): Promise<void> {
    this.#process.network.woke()
    await Promise.all([this.#sender.close(), this.#listener.close()])
  }
}

/**
 * A packet, and whether it was sent to the multicast group. As on Linux, unicast packets do not
 * arrive here.
 */
interface Envelope {
  readonly packet: MdnsPacket
  readonly isForAll: boolean
}

/** Encodes a packet as JSON behind a checksum, which detects damage. */
function encode(envelope: Envelope): Uint8Array {
  const text = JSON.stringify(envelope, (_, value) =>
    value instanceof Uint8Array ? { octets: [...value] } : value,
  )
  const bytes = utf8(text)
  return new Writer().u32(sumOf(bytes)).bytes(bytes).finish()
}

function decode(bytes: Uint8Array): Envelope | undefined {
  const body = bytes.subarray(4)
  const sum = new Writer().u32(sumOf(bytes.subarray(4))).finish()
  if (bytes.length < 4 || sum.some((octet, index) => octet !== bytes[index])) return undefined
  return JSON.parse(fromUtf8(body), (_, value) =>
    Array.isArray(value?.octets) ? Uint8Array.from(value.octets) : value,
  )
}

/** A checksum: FNV-1a. */
function sumOf(bytes: Uint8Array): number {
  let sum = 0x811c9dc5
  for (const octet of bytes) sum = Math.imul(sum ^ octet, 0x01000193) >>> 0
  return sum
}
