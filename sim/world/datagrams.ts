// UDP between machines. For speed, a broadcast is a single clock entry for all receivers with the
// same link settings. Large runs spend most of their time on delivering beacons, whose number grows
// with the square of the node count.

import { NetworkError } from '../../src/errors.ts'
import type {
  Address,
  DatagramHandlers,
  DatagramOptions,
  DatagramSocket,
} from '../../src/host/host.ts'
import type { ClockEntry } from './clock.ts'
import type { SimulatedNode } from './history.ts'
import type { Path, PathSettings } from './links.ts'
import type {
  NetworkCard,
  OpenSocket,
  Process,
  SentDatagram,
  SimulatedMachine,
  Subnet,
} from './network.ts'
import type { Packet, SharedChannel } from './wifi/shared-channel.ts'
import { fragmentCount, sendDatagram } from './wifi/udp.ts'

/** The longest datagram of UDP over IPv4. */
const DATAGRAM_BYTES_MAX = 65_507
/** The size of the receive buffer on Linux. It fills while the process does not read. */
const WAITING_BYTES_MAX = 212_992
/** The overhead of each datagram in that buffer. */
const WAITING_COST_BYTES = 576
/** A multicast group of IPv4: 224.0.0.0/4. */
const GROUP = /^2(2[4-9]|3\d)\./

/** A UDP socket of a process. */
export class VirtualDatagramSocket implements DatagramSocket, OpenSocket {
  readonly process: Process
  readonly address: string
  readonly port: number
  readonly shared: boolean
  /** The multicast group that it has joined on loopback. */
  readonly multicast: string | null
  readonly handlers: DatagramHandlers
  readonly #broadcasts: boolean
  #isOpen = true
  #waiting: SentDatagram[] = []
  #waitingBytes = 0

  /** @throws NetworkError if the address or port is not available. */
  constructor(process: Process, options: DatagramOptions, handlers: DatagramHandlers) {
    const { machine } = process
    const { address, shared } = options
    if (process.isFull()) throw portError(options, 'EMFILE')
    if (address !== '0.0.0.0' && !machine.has(address)) {
      throw portError(options, 'EADDRNOTAVAIL')
    }
    if (options.multicast != null && !GROUP.test(options.multicast))
      throw portError(options, 'EINVAL')
    const port =
      options.port === 0 ? machine.anyPort((free) => !machine.sockets.has(free)) : options.port
    const others = machine.sockets.get(port) ?? []
    if (others.some((other) => !shared || !other.shared)) throw portError(options, 'EADDRINUSE')
    this.process = process
    this.address = address
    this.port = port
    this.shared = shared
    this.multicast = options.multicast ?? null
    this.handlers = handlers
    this.#broadcasts = options.broadcast
    machine.sockets.set(port, [...others, this])
    process.sockets.add(this)
    for (const card of machine.cards) if (card.isUp) this.enter(card)
  }

  send(bytes: Uint8Array, to: Address): void {
    const { process } = this
    if (!this.#isOpen || process.state === 'crashed') return

    const { machine, network } = process
    const isBroadcast =
      to.address.endsWith('.255.255') ||
      machine.cards.some(({ subnet }) => subnet.broadcast === to.address)
    if (bytes.length > DATAGRAM_BYTES_MAX) {
      this.#fail(`EMSGSIZE: a datagram can have at most ${DATAGRAM_BYTES_MAX} bytes`)
    } else if (isBroadcast && !this.#broadcasts) {
      this.#fail('EACCES: open the socket with broadcast: true to send broadcasts')
    } else if (this.address !== '0.0.0.0' && !machine.has(this.address)) {
      this.#fail(`ENETUNREACH: this machine no longer has the address ${this.address}`)
    } else {
      const isMulticast = to.address === this.multicast
      const isLocal = isMulticast || to.address.startsWith('127.')
      const card = this.#cardTo(to.address)
      if (!card.isUp && !isLocal) {
        this.#fail(`ENETUNREACH: the cable of ${card.name} is unplugged`)
        return
      }

      const bound = this.address === '0.0.0.0' ? card.address : this.address
      const address = isLocal ? '127.0.0.1' : bound
      const from = { address, port: this.port }
      const flight = new DatagramInFlight(this, { bytes: bytes.slice(), from, to, card })
      network.history.datagram('sent', flight)

      if (isMulticast) flight.toItself()
      else if (!isBroadcast) flight.toOne()
      else if (isLocal) flight.toItself()
      else if (to.address === card.subnet.broadcast || to.address === '255.255.255.255') {
        flight.toAll()
      } else flight.drop(undefined, 'unreachable')
    }
  }

  async close(): Promise<void> {
    this.vanish()
    this.process.sockets.delete(this)
  }

  /** Closes the socket at once, without a promise. */
  vanish(): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    const { sockets } = this.process.machine
    const others = sockets.get(this.port)?.filter((other) => other !== this) ?? []
    if (others.length > 0) sockets.set(this.port, others)
    else sockets.delete(this.port)
    for (const card of this.process.machine.cards) if (card.isUp) this.leave(card)
  }

  /** Receives the broadcasts of a card's subnet from now on. */
  enter({ subnet: { listeners } }: NetworkCard): void {
    listeners.set(this.port, [...(listeners.get(this.port) ?? []), this])
  }

  /** Stops receiving the broadcasts of a card's subnet. */
  leave({ subnet: { listeners } }: NetworkCard): void {
    const others = listeners.get(this.port)?.filter((other) => other !== this) ?? []
    if (others.length > 0) listeners.set(this.port, others)
    else listeners.delete(this.port)
  }

  receive(datagram: SentDatagram): void {
    const { process } = this
    const { network } = process
    if (!this.#isOpen) return
    if (process.machine.isSuspended) {
      network.history.datagram('dropped', datagram, process.node, 'asleep')
      return
    }
    if (process.state === 'asleep') {
      const bytes = datagram.bytes.length + WAITING_COST_BYTES
      if (this.#waitingBytes + bytes > WAITING_BYTES_MAX) {
        network.history.datagram('dropped', datagram, process.node, 'asleep')
        return
      }
      this.#waitingBytes += bytes
      this.#waiting.push(datagram)
      return
    }
    network.history.datagram('delivered', datagram, process.node)
    // Copy the bytes for a test's bare host, which may modify them. Nodes only read them.
    const isBare = process.awaited === 'all'
    this.handlers.receive(isBare ? datagram.bytes.slice() : datagram.bytes, datagram.from)
    if (isBare) network.woke()
  }

  /** Reads what arrived while the process was paused. */
  wake(): void {
    const waiting = this.#waiting
    this.#waiting = []
    this.#waitingBytes = 0
    for (const datagram of waiting) this.receive(datagram)
  }

  /** Chooses the network card through which to send to an address. */
  #cardTo(address: string): NetworkCard {
    const { machine, network } = this.process
    const [first] = machine.cards
    if (machine.cards.length === 1) return first
    if (address === '255.255.255.255') {
      return machine.cards.find((card) => card.address === this.address) ?? first
    }
    const wide = machine.cards.find(({ subnet }) => subnet.broadcast === address)
    return wide ?? network.cardTo(machine, network.cardAt(address))
  }

  #fail(reason: string): void {
    const { clock } = this.process.network
    const fail = () => this.handlers.fail(new NetworkError(reason))
    clock.after(0, () => this.process.run(fail))
  }
}

/** A datagram on its way. */
class DatagramInFlight implements ClockEntry {
  at = Number.POSITIVE_INFINITY
  queuedAt = Number.POSITIVE_INFINITY
  readonly socket: VirtualDatagramSocket
  readonly datagram: number
  readonly sender: SimulatedNode
  readonly from: Address
  readonly to: Address
  readonly bytes: Uint8Array
  readonly #machine: SimulatedMachine
  readonly card: NetworkCard
  /** The subnet of the card when the datagram was sent, because the card may have moved. */
  readonly #subnet: Subnet
  /**
   * Only for broadcasts: the receivers are all machines on the subnet whose link has these
   * settings.
   */
  #link: PathSettings | undefined
  /** For all other datagrams: the only machine that receives it. */
  #receiver: SimulatedMachine | undefined

  constructor(
    socket: VirtualDatagramSocket,
    about: {
      readonly bytes: Uint8Array
      readonly from: Address
      readonly to: Address
      readonly card: NetworkCard
    },
    datagram?: number,
  ) {
    this.socket = socket
    this.datagram = datagram ?? ++socket.process.network.datagramCount
    this.sender = socket.process.node
    this.from = about.from
    this.to = about.to
    this.bytes = about.bytes
    this.#machine = socket.process.machine
    this.card = about.card
    this.#subnet = about.card.subnet
  }

  toOne(): void {
    const { network } = this.socket.process
    const receiver = network.machineAt(this.to.address, this.#machine)
    const { channel } = this.#subnet
    this.#receiver = receiver
    if (channel === undefined || receiver === this.#machine) this.#travelToOne()
    else {
      const to = receiver && network.cardAt(this.to.address)?.subnet.channel?.stationOf(receiver)
      this.#cross(channel, to, () => this.#travelToOne())
    }
  }

  #travelToOne(): void {
    const { network } = this.socket.process
    if (this.#receiver === undefined) this.drop(undefined, 'unreachable')
    else this.#schedule(network.path(this.#machine, this.#receiver).delayUs())
  }

  /** Sends the datagram over WiFi, and then calls `travel` for the rest of its way. */
  #cross(channel: SharedChannel, to: Packet['to'], travel: () => void): void {
    sendDatagram(this, { from: channel.stationOf(this.#machine), to }, (reason) => {
      if (reason === undefined) travel()
      else this.drop(undefined, reason)
    })
  }

  /** Sends a broadcast or a multicast on loopback. */
  toItself(): void {
    this.#receiver = this.#machine
    this.#schedule(this.socket.process.network.path(this.#machine, this.#machine).delayUs())
  }

  /** Sends a broadcast. On WiFi, the sender's own machine gets it by loopback. */
  toAll(): void {
    const { channel } = this.#subnet
    if (channel === undefined) {
      this.#travelToAll()
      return
    }
    if (this.#machine.sockets.has(this.to.port)) {
      new DatagramInFlight(this.socket, this, this.datagram).toItself()
    }
    this.#cross(channel, 'all', () => this.#travelToAll())
  }

  /**
   * Sends one copy of a broadcast per distinct link setting, because receivers with the same
   * settings get it at the same time.
   */
  #travelToAll(): void {
    const { network } = this.socket.process
    const links = new Set([network.link])
    const listeners = this.#subnet.listeners.get(this.to.port) ?? []
    if (network.mixed) {
      for (const { process } of listeners) {
        if (process.machine !== this.#machine) links.add(this.#linkTo(process.machine))
      }
    }
    for (const link of links) {
      const flight =
        links.size === 1 ? this : new DatagramInFlight(this.socket, this, this.datagram)
      flight.#link = link
      const { jitterUs } = link
      const jitter = jitterUs === 0 ? 0 : this.#machine.random.exponential(jitterUs)
      flight.#schedule(link.latencyUs + jitter)
    }
  }

  drop(receiver: SimulatedNode | undefined, reason: string): void {
    this.socket.process.network.history.datagram('dropped', this, receiver, reason)
  }

  run(): void {
    const { port, address } = this.to
    const isOurs = this.#receiver === this.#machine
    const far = isOurs ? undefined : this.socket.process.network.cardAt(address)
    if (!isOurs && (!this.#subnet.isUp || far?.connected === false)) {
      this.drop(undefined, 'no cable')
      return
    }

    if (this.#receiver !== undefined) {
      // A unicast datagram goes only to the socket that was bound last.
      const isMulticast = address === this.socket.multicast
      const sockets = this.#receiver.sockets.get(port) ?? []
      const receivers = sockets.filter((socket) =>
        isMulticast
          ? socket.multicast === address
          : socket.address === '0.0.0.0' || socket.address === address,
      )
      const isBroadcast = address.endsWith('.255.255') || address === this.#subnet.broadcast
      const all = isMulticast || isBroadcast ? receivers : receivers.slice(-1)
      if (all.length === 0) this.drop(undefined, 'nobody listens')
      for (const socket of all) this.#arrive(socket)
      return
    }

    const { network } = this.socket.process
    for (const socket of this.#subnet.listeners.get(port) ?? []) {
      const { machine } = socket.process
      if (socket.address !== '0.0.0.0') continue
      const isOurs = !network.mixed || machine === this.#machine
      if (isOurs ? this.#link !== network.link : this.#linkTo(machine) !== this.#link) continue
      this.#arrive(socket)
    }
  }

  #linkTo(machine: SimulatedMachine): PathSettings {
    return this.socket.process.network.path(this.#machine, machine).link
  }

  #schedule(delayUs: number): void {
    const { clock } = this.socket.process.network
    clock.set(this, clock.nowUs + delayUs)
  }

  /**
   * Handles the arrival at a socket. If the receiver's radio is in power saving, delivery waits
   * until the radio wakes up.
   */
  #arrive(socket: OpenSocket): void {
    const { network, machine } = socket.process
    if (this.#subnet.channel !== undefined) {
      if (this.#link === undefined || this.#isHeard(this.#subnet.channel, socket))
        this.#reach(socket)
      return
    }
    if (machine.powerSaveUs === 0 || machine === this.#machine) {
      this.#reach(socket)
      return
    }
    const waitUs = machine.powerSaveUs - (network.clock.nowUs % machine.powerSaveUs)
    network.clock.after(waitUs, () => this.#reach(socket))
  }

  /** Whether a station receives a broadcast that the access point sends. */
  #isHeard(channel: SharedChannel, { process }: OpenSocket): boolean {
    if (process.machine === this.#machine) return false
    for (let count = fragmentCount(this); count > 0; count--) {
      if (!channel.losesBroadcast()) continue
      this.drop(process.node, 'loss')
      return false
    }
    return true
  }

  /** Delivers the datagram, unless a partition or a link fault drops it. */
  #reach(socket: OpenSocket): void {
    const { network, machine, node } = socket.process
    if (machine === this.#machine || (network.harmless && !network.isPartitioned)) {
      socket.receive(this)
      return
    }
    if (network.isBlocked(this.#machine.index, machine.index)) {
      this.drop(node, 'partition')
      return
    }
    if (network.harmless) {
      socket.receive(this)
      return
    }
    this.#applyLinkFaults(socket, network.path(this.#machine, machine))
  }

  /** Applies the faults of a link. */
  #applyLinkFaults(socket: OpenSocket, path: Path): void {
    const { network, node } = socket.process
    if (this.#link !== undefined && !path.link.broadcast) {
      this.drop(node, 'broadcast')
      return
    }

    const { faults } = path
    const doubles = faults.doubles()
    const loses = faults.loses(network.clock.nowUs)
    const lateUs = faults.lateUs()
    const damaged = faults.damage(this.bytes)
    if (loses !== undefined) {
      this.drop(node, loses)
      return
    }

    let flight: DatagramInFlight = this
    if (damaged !== undefined) {
      const { from, to, card } = this
      flight = new DatagramInFlight(this.socket, { bytes: damaged, from, to, card }, this.datagram)
      network.history.damaged(damaged)
    }

    if (lateUs > 0) flight.#later(socket, lateUs)
    else socket.receive(flight)
    if (doubles) flight.#later(socket, 1 + path.delayUs())
  }

  /** Delivers the datagram to one socket after a delay. */
  #later(socket: OpenSocket, delayUs: number): void {
    const { network, machine, node } = socket.process
    network.clock.after(delayUs, () => {
      if (!network.isBlocked(this.#machine.index, machine.index)) socket.receive(this)
      else this.drop(node, 'partition')
    })
  }
}

function portError({ address, port }: Address, code: string): NetworkError {
  const cause = Object.assign(new Error(code), { code })
  return new NetworkError(`cannot open UDP port ${port} at ${address}: ${code}`, {
    cause,
    resource: { type: 'udp-port', address, port },
  })
}
