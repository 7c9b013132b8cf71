// The machines of a simulation, their subnets, and partitions. datagrams.ts and tcp-connections.ts
// carry data between them.

import { isNear } from '../../protocol/base/addresses.ts'
import { NetworkError, UsageError } from '../../src/errors.ts'
import type { NetworkInterface, Stream } from '../../src/host/host.ts'
import type { VirtualClock } from './clock.ts'
import type { Sandbox } from './disk/sandbox.ts'
import type { DatagramRecord, HistoryRecorder, SimulatedNode } from './history.ts'
import { LOOPBACK, Path, type PathSettings } from './links.ts'
import {
  MACHINE_DEFAULTS,
  MachineClock,
  type MachineSettings,
} from './machine-settings-and-clock.ts'
import type { Random } from './random.ts'
import { Slab } from './slab-allocator.ts'
import type { EndHandlers } from './tcp-chunks.ts'
import type { WifiSettings } from './wifi/settings.ts'
import { SharedChannel } from './wifi/shared-channel.ts'

/** The range of ports that the system chooses itself. */
const PORT_MIN = 32_768
const PORT_MAX = 60_999
const MACHINES_MAX = 65_000
const SUBNETS_MAX = 250
const TIMERS_MAX = 64
const CARDS_MAX = 8
const ORDINARY = { family: 'IPv4', broadcasts: true } as const

/** A subnet, 10.N.0.0/16. Its machines receive each other's broadcasts. */
export interface Subnet {
  readonly name: string
  readonly index: number
  /** The prefix length, if the subnet is smaller than a /16. */
  bits?: number
  broadcast: string
  /**
   * Sockets by UDP port. The lists are copy-on-write, so they are safe to iterate while sockets
   * open and close.
   */
  readonly listeners: Map<number, readonly OpenSocket[]>
  hostCount: number
  /** Whether its switch works. Without it, nothing gets from one machine to another. */
  isUp: boolean
  /** Its access point. Undefined without WiFi. */
  readonly channel: SharedChannel | undefined
}

/** How many addresses a subnet has, including the network and broadcast addresses. */
function sizeOf({ bits = 16 }: Subnet): number {
  return 2 ** (32 - bits)
}

function lowBytesOf(number: number): string {
  return `${number >> 8}.${number & 0xff}`
}

/** A network card: it connects a machine to a subnet. */
export class NetworkCard {
  readonly name: string
  subnet: Subnet
  address: string
  /**
   * Whether its cable is plugged in. An unplugged card keeps its address, but is not among the
   * interfaces.
   */
  isUp = true

  constructor(name: string, subnet: Subnet, address: string) {
    this.name = name
    this.subnet = subnet
    this.address = address
  }

  /** Whether data can pass. */
  get connected(): boolean {
    return this.isUp && this.subnet.isUp
  }
}

/** A computer with one IPv4 address on each of its subnets. Its processes share its ports. */
export class SimulatedMachine {
  readonly index: number
  readonly name: string
  readonly random: Random
  readonly processes = new Set<Process>()
  readonly sockets = new Map<number, readonly OpenSocket[]>()
  readonly servers = new Set<OpenServer>()
  /** Paths to other machines by their index. A path is created when it is first used. */
  readonly paths: (Path | undefined)[] = []
  readonly clock: MachineClock
  settings: MachineSettings = MACHINE_DEFAULTS
  /**
   * The wake-up interval of WiFi power saving, in microseconds. Datagrams from other machines
   * arrive only at multiples of it.
   */
  powerSaveUs = 0
  /** Whether it has power. */
  isOn = false
  /** Whether the whole machine sleeps. Then it receives nothing, and its clock stands still. */
  isSuspended = false
  /** One card for each subnet. `address` and `subnet` belong to the first one. */
  readonly cards: readonly [NetworkCard, ...NetworkCard[]]
  #port = PORT_MIN - 1
  #sleptAtMs = 0

  constructor(
    identity: { readonly index: number; readonly name: string },
    cards: readonly [NetworkCard, ...NetworkCard[]],
    random: Random,
    clock: MachineClock,
  ) {
    this.clock = clock
    this.index = identity.index
    this.name = identity.name
    this.cards = cards
    this.random = random
  }

  get address(): string {
    return this.cards[0].address
  }

  get subnet(): Subnet {
    return this.cards[0].subnet
  }

  /** Whether the machine answers. Even without a process, it refuses connections. */
  get up(): boolean {
    return this.isOn && !this.isSuspended
  }

  get interfaces(): NetworkInterface[] {
    const list: NetworkInterface[] = [
      { name: 'lo', address: '127.0.0.1', netmask: '255.0.0.0', loopback: true, ...ORDINARY },
    ]
    for (const { name, address, isUp, subnet } of this.cards) {
      const netmask = `255.255.${lowBytesOf(65_536 - sizeOf(subnet))}`
      if (isUp) list.push({ name, address, netmask, loopback: false, ...ORDINARY })
    }
    return list
  }

  /** It stands still during a sleep, in which a test can still call the machine's nodes. */
  monotonicMs(nowUs: number): number {
    return this.isSuspended ? this.#sleptAtMs : this.clock.ms(nowUs)
  }

  /** Puts the whole machine to sleep. */
  suspend(nowUs: number): void {
    this.isSuspended = true
    this.#sleptAtMs = this.clock.ms(nowUs)
  }

  /**
   * Wakes the machine.
   * @returns whether it was asleep.
   */
  resume(nowUs: number): boolean {
    if (!this.isSuspended) return false
    this.isSuspended = false
    this.clock.standStill(this.#sleptAtMs, nowUs)
    return true
  }

  /** Changes its settings. */
  set(settings: MachineSettings, nowUs: number): void {
    if (settings.driftPpm !== this.settings.driftPpm) this.clock.drift(settings.driftPpm, nowUs)
    this.settings = settings
    this.powerSaveUs = Math.round(settings.powerSaveMs * 1_000)
  }

  /** Whether the machine has this address. */
  has(address: string): boolean {
    return this.cards.some((card) => card.address === address) || address.startsWith('127.')
  }

  /**
   * Finds a port for which `isFree` is true.
   * @throws NetworkError if there is none.
   */
  anyPort(isFree: (port: number) => boolean): number {
    for (let count = PORT_MIN; count <= PORT_MAX; count++) {
      this.#port = this.#port === PORT_MAX ? PORT_MIN : this.#port + 1
      if (isFree(this.#port)) return this.#port
    }
    throw new NetworkError(`all ports of machine ${this.name} are in use`)
  }
}

/** The program that runs in a process beside its node. */
export interface Application {
  /** Runs a callback from the simulated world in the context of the application. */
  enter(callback: () => void): void
  /** Gets an error that a handler threw. */
  fail(error: unknown): void
}

/** The process of a node. It can be paused and crash. */
export class Process {
  readonly machine: SimulatedMachine
  readonly network: SimulatedNetwork
  /** The node in the history. The creator of the process sets it before anything happens. */
  node!: SimulatedNode
  state: SimulatedNode['state'] = 'running'
  readonly ends = new Set<OpenConnection>()
  readonly sockets = new Set<OpenSocket>()
  readonly servers = new Set<OpenServer>()
  /** Its timers. Timers that are not set are removed when the list grows. */
  timers: { readonly at: number }[] = []
  /**
   * What an application may be waiting for. `all`: any data, on a bare host. `end`: the end of
   * connections and timers, while a node stops.
   */
  awaited: 'all' | 'end' | 'nothing' = 'nothing'
  /** The program that runs beside the node. Only scenarios set it, before the node starts. */
  application: Application | undefined
  /** Only the programs of a project have one. */
  sandbox: Sandbox | undefined
  #timersMax = TIMERS_MAX
  /** Callbacks queued while it is paused, in order. */
  #missed: (() => void)[] = []

  constructor(machine: SimulatedMachine, network: SimulatedNetwork) {
    this.machine = machine
    this.network = network
    machine.isOn = true
    machine.processes.add(this)
  }

  /** The time of its machine's clock in milliseconds. */
  get now(): number {
    return this.machine.monotonicMs(this.network.clock.nowUs)
  }

  /**
   * Whether the process has reached its descriptor limit. Connections that it has not accepted yet
   * do not count.
   * @param besides how many open sockets to ignore.
   */
  isFull(besides = 0): boolean {
    const { descriptorsMax } = this.machine.settings
    if (descriptorsMax === Number.POSITIVE_INFINITY) return false
    let count = this.sockets.size + this.servers.size + this.ends.size - besides
    for (const { waiting } of this.servers) count -= waiting.size
    return count >= descriptorsMax
  }

  /** Calls a function now, or when the process continues. Never, if it has crashed. */
  run(act: () => void): void {
    if (this.state === 'asleep') this.#missed.push(act)
    else if (this.state === 'running') {
      if (this.application === undefined) act()
      else this.application.enter(act)
      if (this.awaited !== 'nothing') this.network.woke()
    }
  }

  addTimer(timer: { readonly at: number }): void {
    if (this.timers.length >= this.#timersMax) {
      this.timers = this.timers.filter(({ at }) => at !== Number.POSITIVE_INFINITY)
      this.#timersMax = Math.max(TIMERS_MAX, 2 * this.timers.length)
    }
    this.timers.push(timer)
  }

  /**
   * Call this after data was delivered to the process, because its application may be waiting for
   * it.
   */
  touch(): void {
    if (this.awaited === 'all') this.network.woke()
  }

  /**
   * Continues a paused process: first with the calls that it missed, then with the data that
   * arrived.
   */
  wake(): void {
    this.state = 'running'
    const missed = this.#missed
    this.#missed = []
    for (const act of missed) this.run(act)
    for (const socket of this.sockets) socket.wake()
    for (const end of this.ends) end.wake()
    this.touch()
  }

  /**
   * Ends the process without closing its connections. If its machine still runs, the OS answers
   * further data with a reset.
   */
  vanish(): void {
    this.state = 'crashed'
    this.machine.processes.delete(this)
    this.#missed = []
    for (const socket of this.sockets) socket.vanish()
    for (const server of this.servers) server.vanish()
    for (const end of this.ends) end.vanish()
    this.ends.clear()
  }
}

/** A datagram that was sent. */
export type SentDatagram = Omit<DatagramRecord, 'at' | 'type' | 'receiver' | 'reason'>

/** A UDP socket of a process, which datagrams.ts implements. */
export interface OpenSocket {
  readonly process: Process
  readonly address: string
  readonly shared: boolean
  readonly multicast: string | null
  receive(datagram: SentDatagram): void
  enter(card: NetworkCard): void
  leave(card: NetworkCard): void
  wake(): void
  vanish(): void
}

/** A TCP server of a process, which tcp-servers.ts implements. */
export interface OpenServer {
  readonly process: Process
  readonly address: string
  readonly port: number
  readonly waiting: Set<OpenConnection>
  accept(connection: Stream): EndHandlers
  vanish(): void
}

/** A process's side of a TCP connection, which tcp-connections.ts implements. */
export interface OpenConnection {
  /** The indexes of both machines. */
  readonly path: { readonly from: number; readonly to: number }
  usesCard(card: NetworkCard): boolean
  blackhole(): void
  retry(): void
  reset(afterBytes?: number): void
  deny(): void
  destroy(): void
  wake(): void
  vanish(): void
}

/** A partition of the network. */
export interface NetworkPartition {
  /** The side of each machine, by its index. */
  readonly sides: ReadonlyMap<number, number>
  /** The side of all other machines. Undefined: they reach all machines. */
  readonly rest: number | undefined
  /** Whether only data from an earlier side to a later one is lost. */
  readonly oneWay: boolean
}

/** All machines, and the paths between them. */
export class SimulatedNetwork {
  readonly clock: VirtualClock
  readonly history: HistoryRecorder
  /** Called when an application that awaits something may continue. */
  readonly woke: () => void
  readonly machines: SimulatedMachine[] = []
  readonly slab = new Slab()
  readonly subnets = new Map<string, Subnet>()
  /** The settings of the access point of each subnet. Undefined if machines have cables. */
  readonly wifi: WifiSettings | undefined
  /** Whether all datagrams arrive, so that paths need not be checked. */
  harmless: boolean
  /** Whether some paths between machines have settings of their own. */
  mixed = false
  connectionCount = 0
  datagramCount = 0
  readonly #random: Random
  readonly #routed: boolean
  readonly #startMs: number | undefined
  readonly #byName = new Map<string, SimulatedMachine>()
  readonly #byAddress = new Map<
    string,
    { readonly machine: SimulatedMachine; readonly card: NetworkCard }
  >()
  readonly #blocked = new Set<OpenConnection>()
  readonly #fork = (path: Path, concern: string): Random => {
    const from = this.machines[path.from]
    const to = this.machines[path.to]
    return this.#random.fork(`${concern} from ${from?.name} to ${to?.name}`)
  }
  #link: PathSettings
  #partitions: NetworkPartition[] = []

  constructor(options: {
    readonly clock: VirtualClock
    readonly history: HistoryRecorder
    readonly random: Random
    readonly link: PathSettings
    readonly routed: boolean
    readonly startMs?: number | undefined
    readonly wifi: WifiSettings | undefined
    readonly woke: () => void
  }) {
    this.clock = options.clock
    this.history = options.history
    this.woke = options.woke
    this.wifi = options.wifi
    this.#random = options.random
    this.#routed = options.routed
    this.#startMs = options.startMs
    this.#link = options.link
    this.harmless = options.link.harmless
  }

  /** Finds a machine by name. */
  known(name: string): SimulatedMachine | undefined {
    return this.#byName.get(name)
  }

  /**
   * Finds a machine by name, or creates it with a card on each subnet.
   * @throws UsageError if it exists on other subnets.
   */
  machine(
    name: string | undefined,
    subnets: string | readonly string[] | undefined,
  ): SimulatedMachine {
    const known = name === undefined ? undefined : this.#byName.get(name)
    const wanted = typeof subnets === 'string' ? [subnets] : (subnets ?? ['lan'])
    if (known !== undefined) {
      const there = known.cards.map(({ subnet }) => subnet.name).join(' and ')
      if (subnets === undefined || there === wanted.join(' and ')) return known
      throw new UsageError(`machine ${name} is on subnet ${there}, not ${wanted.join(' and ')}`)
    }

    const isListed = Array.isArray(wanted) && wanted.every((subnet) => typeof subnet === 'string')
    const isSound = isListed && new Set(wanted).size === wanted.length
    if (!isSound || wanted.length === 0 || wanted.length > CARDS_MAX) {
      throw new UsageError(`subnet has to be a name, or 1 to ${CARDS_MAX} different ones`)
    }
    if (this.machines.length >= MACHINES_MAX) {
      throw new UsageError(`a simulation can have at most ${MACHINES_MAX} machines`)
    }

    const cards = wanted.map((subnetName, number) => {
      const subnet = this.#subnet(subnetName)
      return new NetworkCard(`eth${number}`, subnet, this.#freeAddress(subnet))
    })

    const index = this.machines.length
    const unnamed = name ?? `machine-${index + 1}`
    const random = this.#random.fork(`machine ${unnamed}`)
    const machine = new SimulatedMachine(
      { index, name: unnamed },
      cards as [NetworkCard, ...NetworkCard[]],
      random,
      new MachineClock(this.#startMs),
    )

    this.machines.push(machine)
    this.#byName.set(unnamed, machine)
    for (const card of cards) this.#byAddress.set(card.address, { machine, card })
    return machine
  }

  /** Finds the machine with an address. Undefined if there is none, or no route to it. */
  machineAt(address: string, from: SimulatedMachine): SimulatedMachine | undefined {
    if (from.has(address)) return from
    const found = this.#byAddress.get(address)
    if (found === undefined) return undefined
    const { machine, card } = found
    if (this.#routed) return machine
    return from.cards.some(({ subnet }) => subnet === card.subnet) ? machine : undefined
  }

  /** Finds the card with an address. */
  cardAt(address: string): NetworkCard | undefined {
    return this.#byAddress.get(address)?.card
  }

  /**
   * Chooses the card for data to another machine: one on the same subnet, or any if there are
   * routers.
   */
  cardTo({ cards }: SimulatedMachine, far: NetworkCard | undefined): NetworkCard {
    const [first] = cards
    if (cards.length === 1) return first
    const near = cards.filter(({ subnet }) => subnet === far?.subnet)
    const any = this.#routed ? [...near, ...cards] : near
    return any.find(({ isUp }) => isUp) ?? near[0] ?? first
  }

  /**
   * Changes the address of a card.
   * @throws UsageError if the address is on no subnet, or in use.
   */
  move(machine: SimulatedMachine, card: NetworkCard, address: string): void {
    const subnet = [...this.subnets.values()].find(({ index, bits = 16 }) =>
      isNear(address, `10.${index}.0.0`, bits),
    )
    if (subnet === undefined || !/^10\.\d{1,3}\.\d{1,3}\.\d{1,3}$/.test(address)) {
      const names = [...this.subnets.values()]
        .map(({ index, bits = 16 }) => `10.${index}.0.0/${bits}`)
        .join(', ')
      throw new UsageError(`the address ${address} is on no subnet; there are ${names}`)
    }
    if (this.#byAddress.has(address)) throw new UsageError(`the address ${address} is in use`)
    for (const process of machine.processes) {
      for (const end of process.ends) if (end.usesCard(card)) end.blackhole()
      if (card.isUp) for (const socket of process.sockets) socket.leave(card)
    }
    this.#byAddress.delete(card.address)
    card.address = address
    card.subnet = subnet
    this.#byAddress.set(address, { machine, card })
    if (!card.isUp) return
    for (const process of machine.processes) {
      for (const socket of process.sockets) socket.enter(card)
    }
  }

  /**
   * Unplugs the cable of a card, or plugs it in.
   * @returns whether that changed anything.
   */
  plug(machine: SimulatedMachine, card: NetworkCard, isUp: boolean): boolean {
    if (card.isUp === isUp) return false
    for (const process of machine.processes) {
      for (const socket of process.sockets) {
        if (isUp) socket.enter(card)
        else socket.leave(card)
      }
    }
    card.isUp = isUp
    this.retry()
    return true
  }

  /**
   * Creates a subnet with a prefix of this length.
   * @throws UsageError if it exists.
   */
  createSubnet(name: string, bits: number): void {
    if (this.subnets.has(name)) {
      throw new UsageError(`the subnet ${name} exists already: create it before its first node`)
    }
    const subnet = this.#subnet(name)
    subnet.bits = bits
    subnet.broadcast = `10.${subnet.index}.${lowBytesOf(sizeOf(subnet) - 1)}`
  }

  /** Turns the switch of a subnet on or off. */
  switch(subnet: Subnet, isUp: boolean): void {
    subnet.isUp = isUp
    this.retry()
  }

  /** Chooses an unused address on a subnet, which is created if needed. */
  freeAddress(subnetName: string): string {
    return this.#freeAddress(this.#subnet(subnetName))
  }

  path(from: SimulatedMachine, to: SimulatedMachine): Path {
    const known = from.paths[to.index]
    if (known !== undefined) return known
    const link = from === to ? LOOPBACK : this.#link
    const path = new Path({ from: from.index, to: to.index }, link, this.#fork)
    from.paths[to.index] = path
    return path
  }

  /** Changes the settings of all paths that have none of their own. */
  setLink(link: PathSettings): void {
    const before = this.#link
    this.#link = link
    for (const path of this.#allPaths()) if (path.link === before) path.link = link
    this.#updateLinkFlags()
    this.retry()
  }

  /** Gives a path its own settings. Undefined removes them. */
  setPath(from: SimulatedMachine, to: SimulatedMachine, link: PathSettings | undefined): void {
    this.path(from, to).link = link ?? this.#link
    this.#updateLinkFlags()
    this.retry()
  }

  /** The settings of all paths that have none of their own. */
  get link(): PathSettings {
    return this.#link
  }

  /** Whether no data can get from one machine to another at present. */
  isBlocked(from: number, to: number): boolean {
    if (from === to) return false
    for (const { sides, rest, oneWay } of this.#partitions) {
      const one = sides.get(from) ?? rest
      const other = sides.get(to) ?? rest
      if (one === undefined || other === undefined || one === other) continue
      if (!oneWay || one < other) return true
    }
    return (
      !(this.machines[to] as SimulatedMachine).up ||
      (this.machines[from] as SimulatedMachine).isSuspended
    )
  }

  /** Whether there is any partition. */
  get isPartitioned(): boolean {
    return this.#partitions.length > 0
  }

  addPartition(partition: NetworkPartition): void {
    this.#partitions.push(partition)
  }

  /**
   * Ends one partition.
   * @returns false if it had ended before.
   */
  removePartition(partition: NetworkPartition): boolean {
    const others = this.#partitions.filter((other) => other !== partition)
    if (others.length === this.#partitions.length) return false
    this.#partitions = others
    this.retry()
    return true
  }

  /** Ends all partitions. TCP continues with its next attempt. */
  heal(): void {
    this.#partitions = []
    this.retry()
  }

  /** Registers a connection that cannot send its ACK at present, so that retry() tries again. */
  block(end: OpenConnection): void {
    this.#blocked.add(end)
  }

  unblock(end: OpenConnection): void {
    this.#blocked.delete(end)
  }

  /** Lets blocked connections try again. Call it when a fault may have ended. */
  retry(): void {
    for (const end of [...this.#blocked]) end.retry()
  }

  #subnet(name: string): Subnet {
    const known = this.subnets.get(name)
    if (known !== undefined) return known
    const index = this.subnets.size
    if (index >= SUBNETS_MAX) {
      throw new UsageError(`a simulation can have at most ${SUBNETS_MAX} subnets`)
    }
    const broadcast = `10.${index}.255.255`
    const listeners = new Map()
    const hasSleeper = () =>
      this.machines.some(
        ({ powerSaveUs, up, cards }) =>
          powerSaveUs > 0 && up && cards.some((card) => card.isUp && card.subnet === subnet),
      )
    const random = this.#random.fork(`air of ${name}`)
    const channel =
      this.wifi && new SharedChannel(this.wifi, { clock: this.clock, random, hasSleeper })
    const subnet: Subnet = { name, index, broadcast, listeners, hostCount: 0, isUp: true, channel }
    this.subnets.set(name, subnet)
    return subnet
  }

  #freeAddress(subnet: Subnet): string {
    for (;;) {
      const host = ++subnet.hostCount
      if (host >= sizeOf(subnet) - 1) {
        throw new UsageError(`the subnet ${subnet.name} has no free address`)
      }
      const address = `10.${subnet.index}.${lowBytesOf(host)}`
      if (!this.#byAddress.has(address)) return address
    }
  }

  *#allPaths(): Iterable<Path> {
    for (const { paths } of this.machines) {
      for (const path of paths) if (path !== undefined) yield path
    }
  }

  /** Updates `mixed` and `harmless`. */
  #updateLinkFlags(): void {
    this.mixed = false
    this.harmless = this.#link.harmless
    for (const { link, from, to } of this.#allPaths()) {
      if (link === this.#link || from === to) continue
      this.mixed = true
      if (!link.harmless) this.harmless = false
    }
  }
}
