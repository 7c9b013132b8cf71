// Discovery by UDP beacons. Each node broadcasts its uuid and the port of its inbox at an interval.
// This file reports the beacons of other nodes through wiring/discovery-methods.ts to
// Harmony.handleDiscovered(), which dials them.
// It connects two parts: BeaconSockets does the I/O, and BeaconMachine has the rules.
// Spec: beacon.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { encodeBeacon } from '../../../protocol/discovery/beacon.ts'
import { type BeaconEffect, BeaconMachine } from '../../../protocol/discovery/beacon-machine.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Address, Host, NetworkInterface } from '../../host/host.ts'
import type { ChosenInterface, NodeAddresses } from '../node-addresses.ts'
import type { Membership, OutsiderKind } from '../security/membership.ts'
import type { BeaconDiagnostics } from './beacon-diagnostics.ts'
import { BeaconSockets } from './beacon-sockets.ts'
import type { Discovery } from './discovery.ts'

/** The settings of the beacons. */
export interface BeaconOptions {
  readonly uuid: Uuid
  /** The UDP port. Nodes with another port are another network. */
  readonly port: number
  /** The longest time between two beacons. */
  readonly intervalMs: number
  /** The network key, if the node has one. */
  readonly membership: Membership
}

/** The callbacks for beacons of other nodes. Any program on the network can forge a beacon. */
export interface BeaconHandlers {
  /** A node announced its inbox at this endpoint. Called for each of its beacons. */
  alive(uuid: Uuid, endpoint: string): void
  /** A node announced that it leaves. */
  goodbye(uuid: Uuid): void
  /** A beacon has arrived on an interface that the node does not use: see heardAddresses(). */
  heardElsewhere?(): void
  /** A neighbour cannot talk with this node because of the network key. */
  outsider?(kind: OutsiderKind, address: string): void
  /** The node at this address scans the subnet: it sends its beacon to each address in turn. */
  scanned?(address: string): void
  /**
   * Whether a node is connected. If it is not, we reply to its beacon (see #replyIfUnconnected()).
   */
  readonly reachability?: Harmony['reachability']
  /** Asks the node to reset its timer, because pollTimeout() may have moved earlier. */
  rearmTimer?(): void
}

/** Sends and receives the beacons of one node. */
export class BeaconDiscovery implements Discovery {
  readonly #host: Host
  readonly #options: BeaconOptions
  readonly #handlers: BeaconHandlers
  readonly #machine: BeaconMachine
  readonly #sockets: BeaconSockets

  constructor(host: Host, options: BeaconOptions, handlers: BeaconHandlers) {
    this.#host = host
    this.#options = options
    this.#handlers = handlers
    this.#machine = new BeaconMachine({
      ...options,
      isUnreached: (uuid) => handlers.reachability?.(uuid) === 'unreached',
    })
    this.#sockets = new BeaconSockets(host, options.port, {
      encode: this.encode.bind(this),
      opened: (used) => {
        this.#machine.setUsed(used)
        this.#announce()
      },
      receive: this.receive.bind(this),
      receiveReply: this.#receiveReply.bind(this),
    })
  }

  // Starting and stopping.

  /**
   * Opens the sockets and sends a beacon at once. Call it again when the interfaces change.
   * @throws NetworkError if the port cannot be opened at the first call. If only sending fails on
   *   an interface, diagnostics() reports that.
   */
  async start({ inboxAddresses, unused = [] }: NodeAddresses): Promise<void> {
    const isFirst = !this.#sockets.isRunning
    // A `quiet` address has an inbox, but another address of its interface sends the beacons.
    const announced = inboxAddresses.filter(({ chosen }) => chosen.quiet === undefined)
    this.#sockets.setInboxAddresses(announced)
    this.#machine.setChosen(announced.map(({ chosen }) => chosen))

    await this.overhear(unused)
    // If our own beacons no longer come back to us, the sockets may be dead.
    if (this.#sockets.missesEchoes) await this.#sockets.reopen()
    else await this.#sockets.openSenders()
    if (isFirst) this.#sockets.checkOpen()
  }

  /** Listens for beacons, also on these interfaces, although the node does not use them. */
  async overhear(unused: readonly NetworkInterface[]): Promise<void> {
    const ipv4 = unused.filter(({ family }) => family === 'IPv4')
    this.#machine.setUnused(ipv4)
    await this.#sockets.listen(ipv4)
    this.#machine.clearCache()
  }

  /** Opens new sockets, because the old ones may have lost their multicast groups. */
  renew(): Promise<void> {
    return this.#sockets.reopen()
  }

  /** Says goodbye, which is a beacon with port 0, and closes the sockets. */
  stop(): Promise<void> {
    this.#machine.stop()
    return this.#sockets.close(this.encode(0))
  }

  // Sending.

  /** The beacon of this node for an inbox at this port. */
  encode(inboxPort: number): Uint8Array {
    const { uuid, membership } = this.#options
    return encodeBeacon({ uuid, port: inboxPort, publicKey: membership.publicKeyBytes })
  }

  /** When to call handleTimeout(). */
  pollTimeout(): number {
    return this.#machine.pollTimeout()
  }

  /** Sends the beacon and the replies that are due. */
  handleTimeout(now: number): void {
    if (this.#machine.isBeaconDue(now)) this.#announce()
    this.#machine.handleTimeout(now)
    if (this.#machine.pendingEffects.length > 0) this.#drain()
  }

  /** Sends our beacon on all interfaces, and schedules the next one. */
  #announce(): void {
    this.#sockets.broadcast()
    const random = (this.#host.random(1)[0] ?? 0) / 0xff
    this.#machine.handleSent(random, this.#host.clock.now())
  }

  // Receiving.

  /**
   * Reads a datagram at the beacon port. Kinds without a case below are only counted.
   * @param at the interface on which it arrived, if that is known.
   */
  receive(bytes: Uint8Array, from: Address, at?: ChosenInterface): void {
    const now = this.#host.clock.now()
    const { kind, uuid, endpoint, counter } = this.#machine.handleDatagram(bytes, from, now, at)
    if (this.#machine.pendingEffects.length > 0) this.#drain()
    if (uuid === null) return

    switch (kind) {
      case 'alive':
        this.#handlers.alive(uuid, endpoint)
        if (!counter.isLocal) this.#replyIfUnconnected(uuid, from, now)
        break
      case 'goodbye':
        this.#handlers.goodbye(uuid)
        break
      case 'own':
        this.#sockets.handleEcho(from.address)
        break
      // The beacon of an unencrypted node in our sealed network.
      case 'open':
        this.#handlers.outsider?.('open', from.address)
        break
      case 'secure': {
        const { isSealed } = this.#options.membership
        this.#handlers.outsider?.(isSealed ? 'other-key' : 'sealed', from.address)
        break
      }
    }
  }

  /**
   * A firewall may keep our broadcasts from a node, and still let replies to its own datagrams
   * through. So a node that is not connected gets our beacon as a direct reply, and can dial us.
   */
  #replyIfUnconnected(uuid: Uuid, { address, port }: Address, now: number): void {
    if (this.#handlers.reachability?.(uuid) === 'connected') return
    if (this.#machine.handleUnconnected({ uuid, address, port }, now)) this.#handlers.rearmTimer?.()
  }

  /** Reads such a reply to one of our own beacons. */
  #receiveReply(bytes: Uint8Array, from: Address, at: ChosenInterface): void {
    const neighbour = this.#machine.handleReply(bytes, from, this.#host.clock.now(), at)
    if (this.#machine.pendingEffects.length > 0) this.#drain()
    if (neighbour?.uuid) this.#handlers.alive(neighbour.uuid, neighbour.endpoint)
  }

  handleEnter(uuid: Uuid): void {
    this.#machine.handleEnter(uuid)
  }

  // The effects of the machine.

  #drain(): void {
    for (let effect = this.#machine.pollEffect(); effect; effect = this.#machine.pollEffect()) {
      this.#perform(effect)
    }
  }

  #perform(effect: BeaconEffect): void {
    switch (effect.type) {
      case 'broadcast':
        this.#sockets.broadcast(effect.on)
        break
      case 'reply':
        this.#sockets.reply(effect.on, effect.to, effect.isFromBeaconPort)
        break
      case 'scanned':
        this.#handlers.scanned?.(effect.by.address)
        this.#sockets.answerScan(effect.beacons, effect.by)
        break
      case 'heard-elsewhere':
        this.#handlers.heardElsewhere?.()
        break
    }
  }

  // Queries.

  /** Whether a socket is missing on one of the interfaces, or has stopped receiving. */
  get isPartial(): boolean {
    return this.#sockets.isPartial
  }

  /**
   * Addresses of this machine that the node should use, because a neighbour is heard only there.
   */
  heardAddresses(): readonly string[] {
    return this.#machine.heardAddresses(this.#host.clock.now())
  }

  diagnostics(): BeaconDiagnostics {
    const { port, intervalMs } = this.#options
    const now = this.#host.clock.now()
    return {
      port,
      intervalMs,
      ...this.#sockets.diagnostics(now),
      ...this.#machine.diagnostics(now),
    }
  }
}
