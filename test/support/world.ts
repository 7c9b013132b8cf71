/**
 * One machine of the simulator, for tests of single parts of src/. Data takes no time on it, so
 * tests can name exact times. Its hosts record what passes, and inject what the test sets.
 */

import type { MdnsPacket } from '../../protocol/discovery/mdns.ts'
import { VirtualClock } from '../../sim/world/clock.ts'
import type { VirtualDatagramSocket } from '../../sim/world/datagrams.ts'
import { volumeOf } from '../../sim/world/disk/file-system.ts'
import { SimulatedDisk } from '../../sim/world/disk/simulated-disk.ts'
import { turn } from '../../sim/world/event-loop-turn.ts'
import { HistoryRecorder } from '../../sim/world/history.ts'
import { createHost } from '../../sim/world/host.ts'
import { resolveLink } from '../../sim/world/links.ts'
import { Process, SimulatedNetwork } from '../../sim/world/network.ts'
import { Random } from '../../sim/world/random.ts'
import { SimulatedNodeRecord } from '../../sim/world/simulated-node.ts'
import type {
  Address,
  DatagramHandlers,
  DatagramOptions,
  Host,
  MulticastDnsHandlers,
  NetworkInterface,
  Stream,
  StreamHandlers,
  Timer,
} from '../../src/host/host.ts'
import { chooseInterfaces } from '../../src/node/discovery/interfaces.ts'
import type { NodeAddresses } from '../../src/node/node-addresses.ts'
import { testCiphers } from './ciphers.ts'
import { WatchedStream } from './watched-stream.ts'

/** The date at the beginning of a simulation, in milliseconds since 1970. */
export const EPOCH = Date.UTC(2026, 0, 1)
/** The content of memory that was not written yet. */
const GARBAGE = 0xaa
/** A world that is still busy after this number of steps never becomes quiet. */
const STEPS_MAX = 1_000_000
const INSTANT = resolveLink({ latencyMs: 0, jitterMs: 0 })

export class World {
  /** All streams, in the order in which they were dialled or accepted. */
  readonly streams: WatchedStream[] = []
  /** All datagrams so far. */
  readonly datagrams: { readonly bytes: Uint8Array; readonly to: Address }[] = []
  /** All packets of multicast DNS so far. */
  readonly packets: MdnsPacket[] = []
  readonly surfaced: unknown[] = []
  /** Published messages, by channels with a subscriber. */
  readonly channels = new Map<string, unknown[]>()
  /** More addresses for lookups, by name. */
  readonly names = new Map<string, string[]>()
  /** What the hosts list. By default only loopback. */
  interfaces: readonly NetworkInterface[]
  /**
   * The errors of listing the interfaces, of opening a socket for multicast DNS, and of each write
   * to storage.
   */
  interfacesError: Error | undefined
  mdnsError: Error | undefined
  storageError: Error | undefined
  /** How far the wall clock is ahead of `now`. */
  wallAheadMs = 0
  pieceBytes: ((bytesMax: number) => number) | undefined
  readonly #clock = new VirtualClock()
  readonly #process: Process
  readonly #host: Host
  readonly #timers = new Map<Timer, number>()
  readonly #sockets = new Map<DatagramHandlers, DatagramOptions>()
  readonly #resolvers = new Set<MulticastDnsHandlers>()
  /** The options of the socket that sent the last datagram from a port. */
  readonly #senders = new Map<number, DatagramOptions>()
  #writeCount = 0

  constructor() {
    const clock = this.#clock
    const random = new Random(1)
    const history = new HistoryRecorder(clock)
    const options = { clock, history, random, link: INSTANT, routed: false, woke() {} }
    const network = new SimulatedNetwork({ ...options, wifi: undefined })
    const machine = network.machine('world', undefined)
    network.setPath(machine, machine, INSTANT)
    // Tests invent interfaces, so every address is one of this machine.
    machine.has = () => true
    this.#process = new Process(machine, network)
    this.#process.node = new SimulatedNodeRecord({ index: 0 }, this.#process, {})
    this.#host = createHost(this.#process, { random, surface: (e) => void this.surfaced.push(e) })
    this.interfaces = machine.interfaces.filter(({ loopback }) => loopback)
    // The clock of a machine cannot jump at the very beginning of a simulation.
    clock.advance(1_000)
    this.now = 0
  }

  get now(): number {
    return this.#process.now
  }

  /**
   * The clocks jump, as for a process that did not run. Timers that it missed fire in the next
   * advance().
   */
  set now(ms: number) {
    const { clock } = this.#process.machine
    clock.wrongMs += ms - this.now
    clock.standStill(ms, this.#clock.nowUs)
  }

  /** The time of the next timer. */
  get nextAt(): number {
    return Math.min(...this.#timers.values())
  }

  get disk(): SimulatedDisk {
    return new SimulatedDisk(volumeOf(this.#process.machine, this.#process.network), () => {})
  }

  /** Whether a write has to wait for a turn: in one of three cases. */
  isLate(): boolean {
    return ++this.#writeCount % 3 === 0
  }

  /** Calls a function at once after the current step. */
  defer(task: () => void): void {
    this.#clock.after(0, task)
  }

  /** Calls a function after the deferred ones, so that these can first reuse their memory. */
  later(task: () => void): void {
    this.#clock.defer(task)
  }

  /** One turn of the event loop: everything that is ready, then the deferred functions. */
  step(): void {
    const clock = this.#clock
    const stepsUntil = (schedule: (mark: () => void) => void) => {
      let count = 0
      let isReached = false
      schedule(() => (isReached = true))
      for (; !isReached; count++) clock.step()
      return count
    }
    while (stepsUntil((mark) => clock.after(0, mark)) > 1);
    stepsUntil((mark) => clock.defer(mark))
  }

  /** Runs everything that is ready, without time and without promises. */
  run(): void {
    for (let steps = 0; this.#clock.nextUs <= this.#clock.nowUs; steps++) {
      if (steps > STEPS_MAX) throw new Error('the world does not come to rest')
      this.#clock.step()
    }
  }

  /** Runs everything that is ready, without advancing time. */
  async settle(): Promise<void> {
    do {
      this.run()
      await turn()
    } while (this.#clock.nextUs <= this.#clock.nowUs)
  }

  /** Advances time, timer by timer. */
  async advance(ms: number): Promise<void> {
    const endAt = this.now + ms
    do await this.settle()
    while (this.ring(endAt))
  }

  /**
   * Goes on to the next timer, and fires it.
   * @returns false if there is none until `endAt`, which is then the time.
   */
  ring(endAt: number): boolean {
    // The simulator does not know of jumps, so it gets the times again.
    for (const [timer, at] of this.#timers) timer.set(at)
    const clock = this.#clock
    const { stepCount } = this.#clock
    const endUs = this.#process.machine.clock.us(endAt)
    while (clock.stepCount === stepCount && clock.nextUs <= endUs) clock.step()
    if (clock.stepCount === stepCount) clock.advance(endUs)
    return clock.stepCount > stepCount
  }

  /** Lets another program listen at a TCP port. */
  async take(port: number): Promise<void> {
    const deaf = { open() {}, receive() {}, drain() {}, close() {} }
    await this.#host.streams.listen({ address: '0.0.0.0', port }, () => deaf)
  }

  /**
   * Injects a datagram into all sockets at its port, or into the members of its multicast group.
   */
  broadcast(bytes: Uint8Array, to: { port: number; address?: string }, from: Address): void {
    for (const [handlers, options] of this.#sockets) {
      if (options.port !== to.port || !hears(options, to.address)) continue
      handlers.receive(bytes.slice(), from)
    }
  }

  /** Injects a packet into all sockets for multicast DNS. */
  multicast(packet: MdnsPacket, from: Address): void {
    for (const { receive } of [...this.#resolvers]) receive(structuredClone(packet), from)
  }

  /** From now on, the open sockets for multicast DNS receive nothing. */
  silence(): void {
    this.#resolvers.clear()
  }

  /** Reports this error on every socket for multicast DNS. */
  troubleMdns(error: Error): void {
    for (const { fail } of [...this.#resolvers]) fail(error)
  }

  host(): Host {
    const host = this.#host
    const { clock, streams, storage } = host

    return {
      ...host,
      clock: {
        ...clock,
        wall: () => clock.wall() + this.wallAheadMs,
        timer: (callback) => this.#timer(callback),
      },
      datagrams: { open: (options, handlers) => this.#openSocket(options, handlers) },
      multicastDns: { open: (options, handlers) => this.#openMdns(options, handlers) },
      streams: {
        listen: (at, accept) =>
          streams.listen(at, (simulated) => this.#watch(() => simulated, accept).handlers),
        connect: (to, owner) => {
          const dial = (handlers: StreamHandlers) => streams.connect(to, handlers)
          return this.#watch(dial, () => owner)
        },
      },
      channels: {
        hasSubscribers: (name) => this.channels.has(name),
        publish: (name, message) => void this.channels.get(name)?.push(message),
      },
      storage: {
        ...storage,
        folder: (path) => {
          const folder = storage.folder(path)
          return {
            ...folder,
            write: (...all) => raise(this.storageError) ?? folder.write(...all),
            writeSoon: async (...all) => raise(this.storageError) ?? folder.writeSoon?.(...all),
          }
        },
      },
      resolve: async (name) => this.names.get(name) ?? host.resolve(name),
      interfaces: () => raise(this.interfacesError) ?? this.interfaces,
      allocate: (bytes) => host.allocate(bytes).fill(GARBAGE),
      ciphers: async () => testCiphers,
    }
  }

  #timer(callback: () => void): Timer {
    const timer = this.#host.clock.timer(() => {
      this.#timers.delete(timer)
      callback()
    })
    return {
      set: (at) => {
        this.#timers.set(timer, at)
        timer.set(at)
      },
    }
  }

  #watch(
    simulated: (handlers: StreamHandlers) => Stream,
    owner: (stream: Stream) => StreamHandlers,
  ): WatchedStream {
    const stream = new WatchedStream(this, simulated)
    this.streams.push(stream)
    stream.owner = owner(stream)
    return stream
  }

  /**
   * The simulator has neither IPv6 nor the invented networks, so datagrams are broadcasts on
   * loopback, with translated addresses.
   */
  async #openSocket(options: DatagramOptions, handlers: DatagramHandlers) {
    const receive = (bytes: Uint8Array, { port }: Address) => {
      const { address, multicast } = this.#senders.get(port) as DatagramOptions
      if (hears(options, multicast ?? undefined)) handlers.receive(bytes, { address, port })
    }
    const translated = { ...options, address: '0.0.0.0', broadcast: true, multicast: null }
    const socket = await this.#host.datagrams.open(translated, { ...handlers, receive })
    this.#sockets.set(handlers, options)
    return {
      send: (bytes: Uint8Array, to: Address) => {
        this.datagrams.push({ bytes, to })
        this.#senders.set((socket as VirtualDatagramSocket).port, options)
        socket.send(bytes, { address: '127.255.255.255', port: to.port })
      },
      close: () => {
        this.#sockets.delete(handlers)
        return socket.close()
      },
    }
  }

  async #openMdns(
    options: Address & { labels: readonly string[] },
    handlers: MulticastDnsHandlers,
  ) {
    raise(this.mdnsError)
    const socket = await this.#host.multicastDns.open(options, {
      ...handlers,
      receive: (packet, from) => this.#resolvers.has(handlers) && handlers.receive(packet, from),
    })
    this.#resolvers.add(handlers)
    return {
      send: (packet: MdnsPacket, to?: Address) => {
        this.packets.push(packet)
        socket.send(packet, to)
      },
      close: () => {
        this.#resolvers.delete(handlers)
        return socket.close()
      },
    }
  }
}

/**
 * Whether a socket gets the datagrams for a multicast group. Without a group, they are broadcasts.
 */
function hears({ address, multicast }: DatagramOptions, group: string | undefined): boolean {
  return group === undefined ? address !== '::' : multicast === group
}

function raise(error: Error | undefined): undefined {
  if (error !== undefined) throw error
}

/** The addresses of a node in this world: all interfaces, with IPv6, or one advertised address. */
export function whereabouts(
  { interfaces }: Pick<World, 'interfaces'>,
  inboxPort: number,
  endpoint = `tcp://127.0.0.1:${inboxPort}`,
): NodeAddresses {
  const { chosen } = chooseInterfaces(interfaces, [], { ipv6: true })
  return { endpoint, inboxAddresses: chosen.map((chosen) => ({ chosen, inboxPort })) }
}
