/** A table of multicast DNS with a simulated clock, and records for its input. */

import {
  instanceOf,
  MDNS_PORT,
  type MdnsNode,
  type MdnsPacket,
  type MdnsRecord,
  type MdnsRecords,
  pulseNameOf,
  pulseOf,
  recordsOf,
} from '../../protocol/discovery/mdns.ts'
import {
  type MdnsEffect,
  type MdnsSource,
  type MdnsSurroundings,
  MdnsTable,
} from '../../protocol/discovery/mdns-table.ts'

/** The defaults of a packet. */
export const NOTHING = { id: 0, questions: [], answers: [], additionals: [] } as const

/** One of 99 nodes at `10.1.0.1` and so on, with ports from 1001 on. */
export function nodeOf(index: number, network = 5670): MdnsNode {
  const uuid = index.toString(16).padStart(2, '0').repeat(16)
  return { uuid, name: `n${index}`, network, address: `10.1.0.${index}`, port: 1_000 + index }
}

/** Its records, with this many digits of the uuid in the name of its instance. */
export function recordsFrom(node: MdnsNode, digits = 8): MdnsRecords {
  return recordsOf(node, instanceOf(node, digits))
}

/** The size of a packet without compression of names. */
export function bytesOf({ questions, answers, additionals }: MdnsPacket): number {
  const name = (text: string) => Buffer.byteLength(text) + 2
  const data = (record: MdnsRecord) => {
    if (record.type === 'A') return 4
    if (record.type === 'TXT') return record.texts.reduce((sum, text) => sum + 1 + text.length, 0)
    return name(record.target) + (record.type === 'SRV' ? 6 : 0)
  }
  const records = [...answers, ...additionals].map((one) => name(one.name) + 10 + data(one))
  return [...questions.map((one) => name(one.name) + 4), ...records].reduce(
    (sum, bytes) => sum + bytes,
    12,
  )
}

/** The table of one node, and its packets and reports with their times. */
export class Tested {
  readonly node: MdnsNode
  readonly table: MdnsTable
  now = 0
  sent: { at: number; packet: MdnsPacket; to: MdnsSource | undefined }[] = []
  /** The questions for the pulse, and the answers. They are not in `sent`. */
  pulses: { at: number; packet: MdnsPacket }[] = []
  told: string[] = []

  constructor(node = nodeOf(1), surroundings?: MdnsSurroundings) {
    this.node = node
    this.table = new MdnsTable(node, MDNS_PORT, undefined, surroundings)
  }

  start(): this {
    this.table.start(this.now)
    return this.drain()
  }

  drain(): this {
    for (;;) {
      const effect = this.table.pollEffect()
      if (effect === undefined) return this
      this.#note(effect)
    }
  }

  #note(effect: MdnsEffect): void {
    if (effect.type === 'send') {
      const { packet, to } = effect
      const names = [...packet.questions, ...packet.answers].map(({ name }) => name)
      const isPulse = names.every((name) => name === pulseNameOf(this.node.network))
      if (isPulse) this.pulses.push({ at: this.now, packet })
      else this.sent.push({ at: this.now, packet, to })
    } else if (effect.type === 'withheld') {
      this.told.push(`${effect.uuid.slice(0, 2)} behind ${effect.repeater}: ${effect.obstacle}`)
    } else if (effect.type === 'goodbye') this.told.push(`goodbye ${effect.uuid.slice(0, 2)}`)
    else this.told.push(`${effect.uuid.slice(0, 2)} at ${effect.address}:${effect.port}`)
  }

  /** Advances time, timer by timer. */
  until(end: number): this {
    for (let at = this.table.pollTimeout(); at <= end; at = this.table.pollTimeout()) {
      this.now = Math.max(this.now, at)
      this.table.handleTimeout(this.now)
      this.drain()
    }
    this.now = end
    return this
  }

  hear(packet: Partial<MdnsPacket>, from: Partial<MdnsSource> = {}): this {
    const source = { address: '10.1.0.2', port: MDNS_PORT, ...from }
    this.table.handlePacket({ type: 'response', ...NOTHING, ...packet }, source, this.now)
    return this.drain()
  }

  /** Receives all records of another node. */
  meet(node: MdnsNode, records: Partial<MdnsRecords> = recordsFrom(node)): this {
    return this.hear({ answers: Object.values(records) }, { address: node.address })
  }

  /** Receives the pulse of another node, from its own address or from that of a repeater. */
  hearPulse(node: MdnsNode, address = node.address): this {
    const { srv, txt, address: host } = recordsFrom(node)
    const answers = [pulseOf(node.network, srv.name)]
    return this.hear({ answers, additionals: [srv, txt, host] }, { address })
  }

  ask(type: string, name: string, known: readonly MdnsRecord[] = [], from = {}): this {
    return this.hear({ type: 'query', id: 7, questions: [{ name, type }], answers: known }, from)
  }

  take(): typeof this.sent {
    const { sent } = this
    this.sent = []
    return sent
  }

  /** All questions, and their times. */
  questions(): { at: number; asked: string }[] {
    return this.take()
      .filter(({ packet }) => packet.type === 'query')
      .map(({ at, packet }) => {
        const asked = packet.questions.map(({ type, name }) => `${type} ${name.split(' ', 1)}`)
        return { at, asked: asked.join(', ') }
      })
  }

  get heard() {
    return this.table.diagnostics(this.now).heard
  }
}

/** After its announcements and first questions. */
export function settled(): Tested {
  const tested = new Tested().start().until(10_000)
  tested.take()
  return tested
}
