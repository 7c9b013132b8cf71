// The UDP sockets for beacons: listeners at the beacon port, and a sender on each interface. They
// are reopened when the interfaces change, or when they have stopped receiving.

import { BEACON_MULTICAST } from '../../../protocol/discovery/beacon.ts'
import type { UsedInterface } from '../../../protocol/discovery/beacon-interfaces.ts'
import { NetworkError } from '../../errors.ts'
import type {
  Address,
  DatagramHandlers,
  DatagramSocket,
  Host,
  NetworkInterface,
} from '../../host/host.ts'
import type { ChosenInterface, InboxAddress } from '../node-addresses.ts'
import type { BeaconDiagnostics, SendFailure } from './beacon-diagnostics.ts'
import { failureCodeOf } from './failure-codes.ts'
import { isSame } from './interfaces.ts'

/** The callbacks from the sockets to their owner. */
export interface BeaconSocketHandlers {
  /** The beacon of this node for an inbox at this port. */
  encode(inboxPort: number): Uint8Array
  /** Senders are open on these interfaces, and on no others. */
  opened(used: readonly ChosenInterface[]): void
  /** A datagram arrived at the beacon port. Only an IPv6 listener knows its interface. */
  readonly receive: (bytes: Uint8Array, from: Address, at?: ChosenInterface) => void
  /** A datagram arrived at the socket of a sender. */
  receiveReply(bytes: Uint8Array, from: Address, at: ChosenInterface): void
}

/** The part of the diagnostics that is about sending. */
type SentBeacons = Pick<BeaconDiagnostics, 'to' | 'sent' | 'sendErrors' | 'lastError' | 'failures'>

/** Sends beacons on one interface. */
interface Sender extends InboxAddress {
  readonly socket: DatagramSocket
  /** Only for IPv6. All IPv4 interfaces share one listener. */
  readonly listener: DatagramSocket | undefined
  readonly beacon: Uint8Array
}

/** The sockets are reopened after this many of our own beacons have failed to loop back. */
const ECHOES_MISSED_MAX = 3
/** The same limit after a reopening. */
const ECHOES_MISSED_AGAIN_MAX = 60

/** The beacon sockets of one node. */
export class BeaconSockets {
  readonly #host: Host
  readonly #port: number
  readonly #handlers: BeaconSocketHandlers
  #inboxAddresses: readonly InboxAddress[] = []
  /** The listener for IPv4, and the multicast group that it has joined. */
  #listener: { readonly socket: DatagramSocket; readonly multicast: string | null } | undefined
  #senders: readonly Sender[] = []
  #isRunning = false
  /**
   * For each own address, how many more of our beacons may fail to loop back. If an interface is
   * recreated with the same address, the sockets stop receiving without an error.
   */
  readonly #echoCredits = new Map<string, number>()
  #sentCount = 0
  #errorCount = 0
  #lastError: string | null = null
  /** The last error when opening a sender. */
  #openError: NetworkError | undefined
  /** Failures to send, by the address of this node. */
  readonly #failures = new Map<string, Omit<SendFailure, 'msAgo'> & { readonly at: number }>()

  constructor(host: Host, port: number, handlers: BeaconSocketHandlers) {
    this.#host = host
    this.#port = port
    this.#handlers = handlers
  }

  /** True from the first openSenders() until close(). */
  get isRunning(): boolean {
    return this.#isRunning
  }

  /** Whether a socket is missing, or has stopped receiving. */
  get isPartial(): boolean {
    const lacksListener = this.#listener === undefined && this.#inboxAddresses.some(isIpv4)
    return lacksListener || this.#senders.length < this.#inboxAddresses.length || this.missesEchoes
  }

  /** Whether our own beacons have stopped looping back on an interface. */
  get missesEchoes(): boolean {
    return this.#inboxAddresses.some(
      ({ chosen }) => (this.#echoCredits.get(chosen.address) ?? 1) <= 0,
    )
  }

  // Opening and closing.

  /** Sets the interfaces on which listen() and openSenders() open sockets. */
  setInboxAddresses(inboxAddresses: readonly InboxAddress[]): void {
    this.#inboxAddresses = inboxAddresses
  }

  /**
   * Opens, replaces or closes the one listener for IPv4.
   * @param unused further interfaces whose beacons it should receive.
   */
  async listen(unused: readonly NetworkInterface[]): Promise<void> {
    const used = this.#inboxAddresses.filter(isIpv4).map(({ chosen }) => chosen)
    const canBroadcast = [...used, ...unused].every(({ broadcasts }) => broadcasts)
    const multicast = canBroadcast ? null : BEACON_MULTICAST
    const before = this.#listener
    if (used.length > 0) {
      if (before?.multicast !== multicast) await this.#openListener(multicast)
      return
    }
    this.#listener = undefined
    await before?.socket.close()
  }

  /**
   * Opens a sender at each place, and closes the others.
   * @param reusable existing senders that may stay open.
   */
  async openSenders(reusable = this.#senders): Promise<void> {
    const opened = await Promise.all(
      this.#inboxAddresses.map((inboxAddress) => this.#openSender(inboxAddress, reusable)),
    )
    const old = this.#senders.filter((sender) => !opened.includes(sender))
    this.#senders = opened.filter((sender) => sender !== undefined)
    this.#isRunning = true

    const addresses = this.#inboxAddresses.map(({ chosen }) => chosen.address)
    for (const byAddress of [this.#failures, this.#echoCredits]) {
      for (const address of byAddress.keys()) {
        if (!addresses.includes(address)) byAddress.delete(address)
      }
    }

    this.#handlers.opened(this.#senders.map(({ chosen }) => chosen))
    await Promise.all(old.flatMap(({ socket, listener }) => [socket.close(), listener?.close()]))
  }

  /** @throws NetworkError if opening has failed, and not a single socket is open. */
  checkOpen(): void {
    const hasSocket = this.#listener !== undefined || this.#senders.length > 0
    if (!hasSocket && this.#openError !== undefined) throw this.#openError
  }

  /** Replaces all sockets. */
  async reopen(): Promise<void> {
    if (this.#inboxAddresses.length === 0) return
    for (const address of this.#echoCredits.keys()) {
      this.#echoCredits.set(address, ECHOES_MISSED_AGAIN_MAX)
    }
    if (this.#listener !== undefined) await this.#openListener(this.#listener.multicast)
    await this.openSenders([])
  }

  /** Sends a last beacon on each interface, and closes all sockets. */
  async close(goodbye: Uint8Array): Promise<void> {
    this.#isRunning = false
    for (const sender of this.#senders) this.#transmit({ ...sender, beacon: goodbye })

    const sockets = this.#senders.flatMap(({ socket, listener }) => [socket, listener])
    sockets.push(this.#listener?.socket)
    this.#senders = []
    this.#inboxAddresses = []
    this.#listener = undefined
    await Promise.all(sockets.map((socket) => socket?.close()))
  }

  /** Opens a new listener. If that fails while the node runs, it keeps the old one. */
  async #openListener(multicast: string | null): Promise<void> {
    const before = this.#listener
    try {
      const socket = await this.#host.datagrams.open(
        { address: '0.0.0.0', port: this.#port, shared: true, broadcast: false, multicast },
        this.#listenerHandlers(undefined),
      )
      this.#listener = { socket, multicast }
    } catch (error) {
      // Only an unused interface needs the multicast group, so listen without it.
      if (multicast !== null && this.#inboxAddresses.every(({ chosen }) => chosen.broadcasts)) {
        await this.#openListener(null)
        return
      }
      if (!this.#isRunning || !(error instanceof NetworkError)) throw error
      this.#countError(error)
      return
    }
    await before?.socket.close()
  }

  /** @param at the interface of the listener, if it has only one. */
  #listenerHandlers(at: ChosenInterface | undefined): DatagramHandlers {
    const { receive } = this.#handlers
    return {
      receive: at === undefined ? receive : (bytes, from) => receive(bytes, from, at),
      fail: (error) => this.#countError(error),
    }
  }

  async #openSender(
    { chosen, inboxPort }: InboxAddress,
    reusable: readonly Sender[],
  ): Promise<Sender | undefined> {
    const isAtPlace = (sender: Sender) =>
      isSame(sender.chosen, chosen) && sender.inboxPort === inboxPort
    const same = reusable.find(isAtPlace)
    if (same !== undefined) return same

    const { address, family, broadcasts, beaconsTo } = chosen
    const { datagrams } = this.#host
    const broadcast = family === 'IPv4' && broadcasts
    const multicast = broadcast ? null : beaconsTo
    const port = this.#port

    let listener: DatagramSocket | undefined
    try {
      if (family === 'IPv6') {
        const options = { address: '::', port, shared: true, broadcast: false, multicast }
        listener = await datagrams.open(options, this.#listenerHandlers(chosen))
      }

      // The listener is bound to all addresses, so sending from this one needs a socket of its own.
      const socket = await datagrams.open(
        { address, port: 0, shared: false, broadcast, multicast },
        {
          receive: (bytes, from) => this.#handlers.receiveReply(bytes, from, chosen),
          fail: (error) => this.#countError(error, chosen),
        },
      )
      return { socket, listener, chosen, inboxPort, beacon: this.#handlers.encode(inboxPort) }
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      await listener?.close()
      this.#openError = error
      this.#countError(error, chosen)
      // An old sender may still work.
      return this.#senders.find(isAtPlace)
    }
  }

  // Sending.

  /** Sends our beacon to all nodes on one interface, or on all. */
  broadcast(on?: UsedInterface): void {
    for (const sender of this.#senders) {
      if (on === undefined || sender.chosen === on) this.#transmit(sender)
    }
  }

  /** Sends our beacon for an interface to one node. */
  reply(on: UsedInterface, to: Address, isFromBeaconPort: boolean): void {
    const sender = this.#senders.find(({ chosen }) => chosen === on)
    if (sender === undefined) return
    const { socket } = isFromBeaconPort ? (this.#listener ?? sender) : sender
    socket.send(sender.beacon, to)
  }

  /** A firewall lets the answer to a scan in only if it comes from the port that was scanned. */
  answerScan(beacons: readonly Uint8Array[], to: Address): void {
    for (const beacon of beacons) this.#listener?.socket.send(beacon, to)
  }

  #transmit({ socket, beacon, chosen }: Sender): void {
    this.#sentCount++
    const credit = this.#echoCredits.get(chosen.address)
    if (credit !== undefined) this.#echoCredits.set(chosen.address, credit - 1)
    socket.send(beacon, { address: chosen.beaconsTo, port: this.#port })
  }

  // Health.

  /** Our own beacon from this address has looped back, so the sockets there work. */
  handleEcho(address: string): void {
    this.#echoCredits.set(address, ECHOES_MISSED_MAX + 1)
  }

  diagnostics(now: number): SentBeacons {
    return {
      to: this.#senders.map(({ chosen }) => chosen.beaconsTo),
      sent: this.#sentCount,
      sendErrors: this.#errorCount,
      lastError: this.#lastError,
      failures: [...this.#failures.values()].map(({ at, ...failure }) => {
        return { ...failure, msAgo: Math.round(now - at) }
      }),
    }
  }

  #countError(error: Error, chosen?: ChosenInterface): void {
    this.#errorCount++
    this.#lastError = error.message
    if (chosen === undefined) return

    const { name, address, beaconsTo: to } = chosen
    const count = (this.#failures.get(address)?.count ?? 0) + 1
    const at = this.#host.clock.now()
    const code = failureCodeOf(error)
    this.#failures.set(address, { name, address, to, count, error: error.message, code, at })
  }
}

function isIpv4({ chosen }: InboxAddress): boolean {
  return chosen.family === 'IPv4'
}
