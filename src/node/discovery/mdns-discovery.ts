// Discovery by multicast DNS, with a socket for each interface. mdns-table.ts decides what to send.
// Errors never stop the node: they appear in diagnostics(), and the socket is opened again later.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { formatEndpoint } from '../../../protocol/base/endpoints.ts'
import { hostOf, MDNS_PORT, type MdnsPacket } from '../../../protocol/discovery/mdns.ts'
import {
  type MdnsEffect,
  type MdnsObstacle,
  MdnsTable,
  type MdnsTableDiagnostics,
} from '../../../protocol/discovery/mdns-table.ts'
import { onNetwork, prefixOf } from '../../../protocol/discovery/subnets.ts'
import type { ExitCause } from '../../../protocol/peers/peer/peer-record.ts'
import type {
  Address,
  Host,
  MulticastDnsHandlers,
  MulticastDnsSocket,
  NetworkInterface,
} from '../../host/host.ts'
import type { InboxAddress, NodeAddresses } from '../node-addresses.ts'
import type { Membership } from '../security/membership.ts'
import type { Discovery, DiscoveryHandlers } from './discovery.ts'
import { hasAddress, isSame } from './interfaces.ts'

/** The settings of multicast DNS. */
export interface MdnsOptions {
  readonly uuid: Uuid
  readonly name: string
  /** The UDP port of the beacons. Nodes with another port are another network. */
  readonly network: number
  readonly membership: Membership
  /** The UDP port of multicast DNS. Default: 5353. Tests use another. */
  readonly port?: number
}

/** The callbacks of multicast DNS. */
export interface MdnsHandlers extends DiscoveryHandlers {
  /** The address of a peer. Undefined unless it has entered. */
  addressOf(uuid: Uuid): string | undefined
  /** A node was found that must not be dialled. */
  withheld(text: string): void
}

/** Multicast DNS on one interface. */
export interface MdnsDiagnostics extends MdnsTableDiagnostics {
  /** The address of this node on the interface. */
  readonly address: string
  readonly port: number
  /** Whether multicast DNS works there. If not, `lastError` says why, and the node tries again. */
  readonly open: boolean
  /** How often the node has opened its socket. */
  readonly opened: number
  readonly errors: number
  readonly lastError: string | null
  /** Ignored packets from the network of another interface. */
  readonly foreign: number
}

/** How often to check that the interface still has its address. */
const CHECK_MS = 5_000
/** The delay before the first retry. It doubles with each further failure. */
const RETRY_MIN_MS = 1_000
const RETRY_MAX_MS = 60_000

const OBSTACLES: Readonly<Record<MdnsObstacle, string>> = {
  'own-subnet': 'a node on this subnet has to announce itself',
  'not-private': 'its address is not a private one',
  unproven: 'anybody can name an address in this way, and that node has not dialled this one',
}

/** The multicast DNS of one node. */
export class MdnsDiscovery implements Discovery {
  readonly #host: Host
  readonly #options: MdnsOptions
  readonly #handlers: MdnsHandlers
  #interfaces: readonly MdnsInterface[] = []

  constructor(host: Host, options: MdnsOptions, handlers: MdnsHandlers) {
    this.#host = host
    this.#options = options
    this.#handlers = handlers
  }

  /** Never rejects: if the port is not available, it is tried again. */
  async start({ inboxAddresses }: NodeAddresses): Promise<void> {
    const before = this.#interfaces
    // Only IPv4 is supported (mdns.md, Deviations).
    this.#interfaces = inboxAddresses
      .filter(({ chosen }) => chosen.family === 'IPv4')
      .map(
        (inboxAddress) =>
          before.find((one) => one.isAt(inboxAddress)) ??
          new MdnsInterface(this.#host, { ...this.#options, inboxAddress }, this.#handlers),
      )
    const left = before.filter((one) => !this.#interfaces.includes(one))
    const added = this.#interfaces.filter((one) => !before.includes(one))
    await Promise.all([...left.map((one) => one.stop()), ...added.map((one) => one.start())])
  }

  /**
   * Opens all sockets again, and announces the node, because the caches of others may have dropped
   * it.
   */
  async renew(): Promise<void> {
    await Promise.all(this.#interfaces.map((one) => one.renew()))
  }

  async stop(): Promise<void> {
    const all = this.#interfaces
    this.#interfaces = []
    await Promise.all(all.map((one) => one.stop()))
  }

  handleEnter(uuid: Uuid, now: number): void {
    for (const one of this.#interfaces) one.withTable((table) => table.handleEnter(uuid, now))
  }

  /** Asks for a peer again if it exited without a goodbye. */
  handleExit(
    { uuid, cause }: { readonly uuid: Uuid; readonly cause: ExitCause },
    now: number,
  ): void {
    if (cause === 'stop') return
    for (const one of this.#interfaces) {
      one.withTable((table) =>
        cause === 'goodbye' ? table.handleGoodbye(uuid, now) : table.handleExit(uuid, now),
      )
    }
  }

  handleTimeout(now: number): void {
    for (const one of this.#interfaces) one.handleTimeout(now)
  }

  pollTimeout(): number {
    return Math.min(...this.#interfaces.map((one) => one.pollTimeout()))
  }

  diagnostics(): MdnsDiagnostics[] {
    return this.#interfaces.map((one) => one.diagnostics())
  }
}

/** Multicast DNS on one interface. */
class MdnsInterface {
  readonly #host: Host
  readonly #options: MdnsOptions & { readonly inboxAddress: InboxAddress }
  readonly #handlers: MdnsHandlers
  readonly #port: number
  readonly #table: MdnsTable
  #socket: MulticastDnsSocket | undefined
  #running = false
  /** Set while the socket is being opened or closed. */
  #busy: Promise<void> | undefined
  /** The socket has reported an error. */
  #isSuspect = false
  #checkAt = Number.POSITIVE_INFINITY
  #retryMs = RETRY_MIN_MS
  #openedCount = 0
  #errorCount = 0
  #foreignCount = 0
  #lastError: string | null = null
  #otherInterfaces: readonly NetworkInterface[] = []

  constructor(
    host: Host,
    options: MdnsOptions & { readonly inboxAddress: InboxAddress },
    handlers: MdnsHandlers,
  ) {
    this.#host = host
    this.#options = options
    this.#handlers = handlers
    this.#port = options.port ?? MDNS_PORT
    const { uuid, network, inboxAddress, membership } = options
    const { publicKey } = membership
    const { address } = inboxAddress.chosen
    // Anybody can receive these records, so a sealed network omits its node names.
    const name = membership.isSealed ? '' : options.name
    const node = { uuid, name, network, publicKey, address, port: inboxAddress.inboxPort }
    this.#table = new MdnsTable(node, this.#port, (key) => membership.accepts(key), {
      bits: prefixOf(inboxAddress.chosen),
      addressOf: (uuid) => handlers.addressOf(uuid),
    })
  }

  isAt({ chosen, inboxPort }: InboxAddress): boolean {
    const { inboxAddress } = this.#options
    return isSame(inboxAddress.chosen, chosen) && inboxAddress.inboxPort === inboxPort
  }

  async start(): Promise<void> {
    this.#running = true
    await this.#do(() => this.#open())
  }

  async renew(): Promise<void> {
    await this.#busy
    this.#retryMs = RETRY_MIN_MS
    if (this.#running) await this.#do(() => this.#reopen(true))
  }

  async stop(): Promise<void> {
    this.#running = false
    this.#checkAt = Number.POSITIVE_INFINITY
    await this.#busy
    this.#table.stop()
    this.#perform()
    const socket = this.#socket
    this.#socket = undefined
    await socket?.close()
  }

  /**
   * Calls `input` with the table and carries out the effects. Does nothing while the socket is
   * closed.
   */
  withTable(input: (table: MdnsTable) => void): void {
    if (this.#socket === undefined) return
    input(this.#table)
    this.#perform()
  }

  handleTimeout(now: number): void {
    if (now >= this.#checkAt) this.#check(now)
    if (this.#socket === undefined) return
    this.#table.handleTimeout(now)
    this.#perform()
  }

  pollTimeout(): number {
    const tableAt = this.#socket === undefined ? this.#checkAt : this.#table.pollTimeout()
    return Math.min(this.#checkAt, tableAt)
  }

  diagnostics(): MdnsDiagnostics {
    return {
      address: this.#options.inboxAddress.chosen.address,
      port: this.#port,
      open: this.#socket !== undefined,
      opened: this.#openedCount,
      errors: this.#errorCount,
      lastError: this.#lastError,
      foreign: this.#foreignCount,
      ...this.#table.diagnostics(this.#host.clock.now()),
    }
  }

  /** Replaces the socket if it had an error, or if the interface has lost its address. */
  #check(now: number): void {
    this.#checkAt = now + CHECK_MS
    this.#listOtherInterfaces()
    if (this.#busy !== undefined) return
    const { address } = this.#options.inboxAddress.chosen
    const isThere = hasAddress(this.#host, address)
    if (this.#socket === undefined) {
      if (isThere) void this.#do(() => this.#open())
    } else if (isThere && !this.#isSuspect) {
      this.#retryMs = RETRY_MIN_MS
    } else {
      if (!isThere) this.#note(new Error(`the interface has lost its address ${address}`))
      void this.#do(() => this.#reopen(isThere))
    }
  }

  /**
   * Runs `act` with `#busy` set.
   * @param act must never reject.
   */
  async #do(act: () => Promise<void>): Promise<void> {
    this.#busy = act()
    await this.#busy
    this.#busy = undefined
    if (this.#running) this.#handlers.rearmTimer()
  }

  async #reopen(isThere: boolean): Promise<void> {
    const socket = this.#socket
    this.#socket = undefined
    await socket?.close()
    if (isThere && this.#running) await this.#open()
  }

  async #open(): Promise<void> {
    const { multicastDns, clock } = this.#host
    const { uuid, inboxAddress } = this.#options
    const labels = ['_zre', '_dns-sd', hostOf(uuid).split('.', 1)[0] as string]
    const { address } = inboxAddress.chosen
    this.#listOtherInterfaces()
    const handlers: MulticastDnsHandlers = {
      receive: (packet, from) => this.#receive(packet, from),
      fail: (error) => {
        this.#isSuspect = true
        this.#note(error)
      },
    }

    try {
      this.#socket = await multicastDns.open({ address, port: this.#port, labels }, handlers)
    } catch (error) {
      this.#note(error)
      this.#checkAt = clock.now() + this.#retryMs
      this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MAX_MS)
      return
    }

    this.#openedCount++
    this.#isSuspect = false
    if (!this.#running) return

    // A socket that fails again and again is opened less and less often.
    const now = clock.now()
    this.#checkAt = now + Math.max(CHECK_MS, this.#retryMs)
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MAX_MS)
    this.#table.start(now)
    this.#perform()
  }

  #receive(packet: MdnsPacket, from: Address): void {
    if (this.#socket === undefined || !this.#running) return
    if (!this.#isNeighbour(from.address)) {
      this.#foreignCount++
      return
    }
    const now = this.#host.clock.now()
    this.#table.handlePacket(packet, from, now)
    this.#perform()
    this.#handlers.rearmTimer()
  }

  /** Whether a packet came from the link of this interface (mdns.md 7). */
  #isNeighbour(address: string): boolean {
    const { chosen } = this.#options.inboxAddress
    if (onNetwork(address, chosen)) return true
    if (!this.#socket?.isGroupOnly || chosen.loopback) return false
    return !this.#otherInterfaces.some((other) => onNetwork(address, other))
  }

  /**
   * Lists the other IPv4 interfaces to recognize their packets, because each socket receives those
   * of all interfaces.
   */
  #listOtherInterfaces(): void {
    const { address } = this.#options.inboxAddress.chosen
    const isOther = (found: NetworkInterface) =>
      found.family === 'IPv4' && found.address !== address
    try {
      this.#otherInterfaces = this.#host.interfaces().filter(isOther)
    } catch {
      // Keep the last list.
    }
  }

  #perform(): void {
    for (;;) {
      const effect = this.#table.pollEffect()
      if (effect === undefined) return
      if (effect.type === 'send') this.#socket?.send(effect.packet, effect.to)
      else if (effect.type === 'goodbye') this.#handlers.goodbye(effect.uuid)
      else if (effect.type === 'withheld') this.#handlers.withheld(textOf(effect))
      else this.#handlers.alive(effect.uuid, formatEndpoint(effect.address, effect.port))
    }
  }

  #note(error: unknown): void {
    this.#errorCount++
    this.#lastError = error instanceof Error ? error.message : String(error)
  }
}

function textOf({
  address,
  port,
  repeater,
  obstacle,
}: MdnsEffect & { readonly type: 'withheld' }): string {
  const endpoint = formatEndpoint(address, port)
  return `${repeater} repeats the multicast DNS of a node at ${endpoint}, which is not dialled because ${OBSTACLES[obstacle]}; if you know that node, name it (seeds, --connect) or use a gossip hub (gossipConnect, --gossip-connect)`
}
