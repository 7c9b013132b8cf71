// Finds the collectors that accept records only at a port of their own, as in the ZeroMQ guide.
// They announce that port in the header X-ZRELOG. Other collectors get records over their session
// with this node (log-channel.ts).
// Spec: log.md 5.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { LOG_HEADER } from '../../../protocol/log/log.ts'
import { LOG_CHANNEL_HEADER } from '../../../protocol/log/log-batches.ts'
import type { NodeAddresses } from '../node-addresses.ts'
import type { PeerChange } from '../node-part.ts'
import type { PubSocketSender } from './pub-socket-sender.ts'

/** The node that looks for collectors. */
export interface CollectorFinderOptions {
  readonly uuid: Uuid
  /** Its own X-ZRELOG header, if it runs such a collector. */
  readonly header: string | undefined
  /** The addresses from which a peer is known to have connected. */
  addresses(uuid: Uuid): readonly string[]
  /** Undefined while the node does not run, or has never logged. */
  sender(): PubSocketSender | undefined
}

interface Collector {
  readonly header: string
  /** Whether the sender has refused the endpoint in the header. That is counted only once. */
  isRefused: boolean
}

/** Tells the sender of one node's log where its collectors are. */
export class CollectorFinder {
  readonly #options: CollectorFinderOptions
  readonly #collectors = new Map<Uuid, Collector>()
  #ownAddresses: readonly string[] = []
  #refusedCount = 0

  constructor(options: CollectorFinderOptions) {
    this.#options = options
  }

  /** How many headers the sender has refused. */
  get refusedCount(): number {
    return this.#refusedCount
  }

  /** If this node collects logs itself, it also sends its own to itself (log.md 5.9). */
  handleOwnAddresses({ inboxAddresses }: NodeAddresses): void {
    const { uuid, header } = this.#options
    if (header === undefined) return
    this.#ownAddresses = inboxAddresses.map(({ chosen }) => chosen.address)
    this.#add(uuid, header)
  }

  handleEnter({ uuid, headers }: PeerChange['peer']): void {
    const header = headers[LOG_HEADER]
    if (header !== undefined && !Object.hasOwn(headers, LOG_CHANNEL_HEADER)) this.#add(uuid, header)
  }

  /** @returns whether the peer was a collector. */
  forget(uuid: Uuid): boolean {
    return this.#collectors.delete(uuid)
  }

  clear(): void {
    this.#collectors.clear()
  }

  /**
   * Gives the sender all collectors with their current addresses, including those that entered
   * while there was no sender.
   */
  announceAll(): void {
    for (const [uuid, collector] of this.#collectors) this.#announce(uuid, collector)
  }

  #add(uuid: Uuid, header: string): void {
    const before = this.#collectors.get(uuid)
    const collector = { header, isRefused: before?.header === header && before.isRefused }
    this.#collectors.set(uuid, collector)
    this.#announce(uuid, collector)
  }

  #announce(uuid: Uuid, collector: Collector): void {
    const sender = this.#options.sender()
    if (sender === undefined) return
    const isOwn = uuid === this.#options.uuid
    const addresses = isOwn ? this.#ownAddresses : this.#options.addresses(uuid)
    if (sender.announce(uuid, collector.header, addresses) !== false || collector.isRefused) return
    collector.isRefused = true
    this.#refusedCount++
  }
}
