/**
 * A world in memory for tests of src/, with any number of hosts. The test sets the time and moves the
 * data. It is only as exact as these tests need. The suite in test/compliance/ defines what a real Host has to do.
 */

import { createHmac } from 'node:crypto'
import type { MdnsPacket } from '../../protocol/index.ts'
import type { Whereabouts } from '../../src/base/whereabouts.ts'
import { chooseInterfaces } from '../../src/discovery/interfaces.ts'
import { NetworkError, UsageError } from '../../src/errors.ts'
import type {
  Address,
  DatagramHandlers,
  Folder,
  Host,
  MulticastDnsHandlers,
  NetworkInterface,
  Stream,
  StreamHandlers,
  Timer,
} from '../../src/host.ts'
import { testCiphers } from './ciphers.ts'
import { concat } from './octets.ts'

const LOOPBACK: NetworkInterface = {
  name: 'lo',
  family: 'IPv4',
  address: '127.0.0.1',
  netmask: '255.0.0.0',
  loopback: true,
  broadcasts: true,
}

const NOTHING = new Uint8Array(0)
/** The date at the beginning of a world, in milliseconds since 1970. */
export const EPOCH = 1_700_000_000_000
/** The size of a read if the receiver offers no memory. */
const SHARED_BYTES = 65_536
/** The content of memory that was not written yet, or that is free again. */
const GARBAGE = 0xaa

class FakeTimer implements Timer {
  readonly callback: () => void
  at = Number.POSITIVE_INFINITY

  constructor(callback: () => void) {
    this.callback = callback
  }

  set(at: number): void {
    this.at = at
  }
}

export class FakeStream implements Stream {
  readonly localAddress = '127.0.0.1'
  readonly remoteAddress = '127.0.0.1'
  readonly #world: World
  handlers: StreamHandlers | undefined
  other: FakeStream | undefined
  /** The written chunks, one for each write. */
  readonly written: Uint8Array[] = []
  /** Data and events that wait while this side is paused. */
  #waiting: (Uint8Array | (() => void))[] = []
  #paused = false
  #over = false
  /** The memory for the next data, as the receiver offered it. */
  #room: Uint8Array | undefined
  /** If true, data stays here and end() waits, as with a process that is suspended. */
  stalled = false
  backlogBytes = 0

  constructor(world: World) {
    this.#world = world
  }

  write(...parts: readonly Uint8Array[]): boolean {
    if (this.#over) throw new Error('written after the end')
    const copy = concat(...parts)
    this.written.push(copy)
    if (this.stalled) {
      this.backlogBytes += copy.length
      return false
    }
    if (this.backlogBytes > 0 || !this.#world.takes()) {
      // Chunks are read when they leave, which reveals memory that was reused too early.
      this.backlogBytes += copy.length
      this.#world.do(() => this.#leave(concat(...parts)))
      return false
    }
    this.#world.do(() => this.other?.arrive(copy))
    return true
  }

  pause(): void {
    this.#paused = true
  }

  resume(): void {
    this.#paused = false
    this.#world.do(() => {
      while (!this.#paused && this.#waiting.length > 0) this.#come(this.#waiting.shift() ?? NOTHING)
    })
  }

  end(): void {
    if (this.stalled || this.#over) return
    this.#over = true
    this.#world.do(() => this.other?.arrive(() => this.other?.close('closed by the peer')))
    this.#world.do(() => this.close('closed by us'))
  }

  destroy(): void {
    this.#over = true
    this.#world.do(() => this.other?.close('closed by the peer'))
    this.#world.do(() => this.close('closed by us'))
  }

  close(reason: string, nobodyListens = false): void {
    const { handlers } = this
    this.handlers = undefined
    this.#over = true
    handlers?.close(reason, nobodyListens)
  }

  /** Delivers an event, or keeps it while this side is paused. */
  arrive(event: Uint8Array | (() => void)): void {
    if (this.#paused || this.#waiting.length > 0) this.#waiting.push(event)
    else this.#come(event)
  }

  /** Like a real host, it asks a receiver for memory long before data arrives. */
  #ask(): void {
    const room = this.#world.pieceBytes === undefined ? undefined : this.handlers?.room?.()
    if (room?.length === 0) throw new Error('a receiver has no room')
    this.#room = room
  }

  #come(event: Uint8Array | (() => void)): void {
    if (event instanceof Uint8Array) this.#read(event)
    else event()
  }

  #read(octets: Uint8Array): void {
    let rest = octets
    while (rest.length > 0 && !this.#paused && this.handlers !== undefined) {
      const room = this.#room
      const bytesMax = Math.min(rest.length, room?.length ?? SHARED_BYTES)
      const piece = rest.subarray(0, this.#world.pieceBytes?.(bytesMax) ?? rest.length)
      rest = rest.subarray(piece.length)
      if (room === undefined) {
        this.handlers.receive(piece.slice())
      } else {
        room.set(piece)
        this.handlers.filled?.(piece.length)
      }
      this.#ask()
    }
    if (rest.length > 0) this.#waiting.unshift(rest)
  }

  #leave(octets: Uint8Array): void {
    this.other?.arrive(octets)
    this.backlogBytes -= octets.length
    if (this.backlogBytes === 0) this.handlers?.drain()
  }
}

interface Listening extends Address {
  readonly multicast: string | null
  readonly handlers: DatagramHandlers
}

/** State that all hosts of a test share. */
export class World {
  now = 0
  /** How far the wall clock is ahead of `now`. */
  wallAheadMs = 0
  /** All streams in the order of their connections: the dialling side, then the accepting one. */
  readonly streams: FakeStream[] = []
  /** All datagrams so far. */
  readonly datagrams: { readonly bytes: Uint8Array; readonly to: Address }[] = []
  /** All packets of multicast DNS so far, with their recipient if they were unicast. */
  readonly packets: { readonly packet: MdnsPacket; readonly to: Address | undefined }[] = []
  readonly surfaced: unknown[] = []
  /** Published messages, by channels with a subscriber. */
  readonly channels = new Map<string, unknown[]>()
  /** The error of opening a socket for multicast DNS. */
  mdnsError: Error | undefined
  /** Addresses of hosts, by name. */
  readonly names = new Map([['localhost', ['127.0.0.1']]])
  /** Texts by folder and name, and the folders that are claimed. */
  readonly files = new Map<string, string>()
  readonly claimed = new Set<string>()
  /** The error of each write to storage. */
  storageError: Error | undefined
  /** TCP ports that are taken. */
  readonly taken = new Set<number>()
  interfaces: readonly NetworkInterface[] = [LOOPBACK]
  /** The error of listing the interfaces. */
  interfacesError: Error | undefined
  /** If true, data is written into memory of its receivers, in pieces from one byte to everything. */
  pieceBytes: ((bytesMax: number) => number) | undefined
  readonly #servers = new Map<number, (stream: Stream) => StreamHandlers>()
  readonly #sockets = new Set<Listening>()
  readonly #resolvers = new Set<MulticastDnsHandlers>()
  readonly #timers = new Set<FakeTimer>()
  #tasks: (() => void)[] = []
  #deferred: (() => void)[] = []
  #port = 40_000
  #random = 0
  #writeCount = 0

  /** Whether written data leaves at once: in two of three cases. */
  takes(): boolean {
    return ++this.#writeCount % 3 > 0
  }

  do(task: () => void): void {
    this.#tasks.push(task)
  }

  /** Runs everything that is ready, without advancing time. */
  async settle(): Promise<void> {
    for (let quiet = 0; quiet < 3; quiet++) {
      while (this.#tasks.length > 0 || this.#deferred.length > 0) {
        quiet = 0
        this.step()
      }
      await new Promise((resolve) => setImmediate(resolve))
    }
  }

  /** One turn of the event loop: everything that is ready, then the deferred functions. */
  step(): void {
    for (const queue of ['tasks', 'deferred'] as const) {
      const due = queue === 'tasks' ? this.#tasks : this.#deferred
      if (queue === 'tasks') this.#tasks = []
      else this.#deferred = []
      for (const task of due) task()
    }
  }

  /** Advances time, timer by timer. */
  async advance(ms: number): Promise<void> {
    const end = this.now + ms
    await this.settle()
    for (;;) {
      const at = Math.min(...[...this.#timers].map((timer) => timer.at))
      if (!(at <= end)) break
      this.now = Math.max(this.now, at)
      this.#ring()
      await this.settle()
    }
    this.now = end
  }

  /** The process does not run for this time. Then timers fire first, as in Node.js, and data is read after them. */
  async standStill(ms: number): Promise<void> {
    this.now += ms
    this.#ring()
    await this.settle()
  }

  #ring(): void {
    for (const timer of this.#timers) {
      if (timer.at > this.now) continue
      timer.at = Number.POSITIVE_INFINITY
      timer.callback()
    }
  }

  /** The time of the next timer. */
  get nextAt(): number {
    return Math.min(...[...this.#timers].map(({ at }) => at))
  }

  /** Delivers a datagram to all sockets at its port, or to the members of its multicast group. */
  broadcast(
    bytes: Uint8Array,
    to: { readonly port: number; readonly address?: string },
    from: Address,
  ): void {
    const { address: there = '' } = to
    const group = /^(239\.|ff02:)/.test(there) ? there : undefined
    for (const { address, port, multicast, handlers } of this.#sockets) {
      const hears = group === undefined ? address !== '::' : multicast === group
      if (port !== to.port || !hears) continue
      handlers.receive(bytes.slice(), from)
    }
  }

  /** Delivers a packet to all sockets for multicast DNS. */
  multicast(packet: MdnsPacket, from: Address): void {
    for (const { receive } of [...this.#resolvers]) receive(structuredClone(packet), from)
  }

  /** From now on, packets of multicast DNS are lost. */
  silence(): void {
    this.#resolvers.clear()
  }

  /** Reports this error on every socket for multicast DNS. */
  troubleMdns(error: Error): void {
    for (const { fail } of [...this.#resolvers]) fail(error)
  }

  host(): Host {
    return {
      clock: {
        now: () => this.now,
        wall: () => EPOCH + Math.floor(this.now + this.wallAheadMs),
        timer: (callback) => {
          const timer = new FakeTimer(callback)
          this.#timers.add(timer)
          return timer
        },
        defer: (callback) => void this.#deferred.push(callback),
        gather: (callback) => void this.#deferred.push(callback),
      },
      datagrams: {
        open: async ({ address, port, multicast = null }, handlers) => {
          const socket = { address, port, multicast, handlers }
          this.#sockets.add(socket)
          return {
            send: (bytes, to) => {
              this.datagrams.push({ bytes, to })
              this.do(() => this.broadcast(bytes, to, { address, port }))
            },
            close: async () => void this.#sockets.delete(socket),
          }
        },
      },
      multicastDns: {
        open: async (from, handlers) => {
          if (this.mdnsError !== undefined) throw this.mdnsError
          this.#resolvers.add(handlers)
          return {
            send: (packet, to) => {
              this.packets.push({ packet, to })
              if (to === undefined) this.do(() => this.multicast(packet, from))
            },
            close: async () => void this.#resolvers.delete(handlers),
          }
        },
      },
      streams: {
        listen: async ({ port }, accept) => this.#listen(port, accept),
        connect: ({ port }, handlers) => this.#connect(port, handlers),
      },
      channels: {
        hasSubscribers: (name) => this.channels.has(name),
        publish: (name, message) => void this.channels.get(name)?.push(message),
      },
      storage: { folder: (path) => this.#folder(path), date: () => 1_000_000 + this.now },
      resolve: async (name) => {
        const addresses = this.names.get(name)
        if (addresses === undefined) throw new NetworkError(`cannot look up ${name}`)
        return addresses
      },
      interfaces: () => {
        if (this.interfacesError !== undefined) throw this.interfacesError
        return this.interfaces
      },
      allocate: (bytes) => new Uint8Array(bytes).fill(GARBAGE),
      random: (count) => Uint8Array.from({ length: count }, () => ++this.#random % 256),
      prove: (key, data) => new Uint8Array(createHmac('sha256', key).update(data).digest()),
      ciphers: async () => testCiphers,
      surface: (error) => void this.surfaced.push(error),
    }
  }

  #folder(path: string): Folder {
    return {
      read: (name) => this.files.get(`${path}/${name}`),
      writtenAt: (name) => (this.files.has(`${path}/${name}`) ? 0 : undefined),
      write: (name, text) => {
        if (this.storageError !== undefined) throw this.storageError
        this.files.set(`${path}/${name}`, text)
      },
      claim: () => {
        if (this.claimed.has(path)) throw new UsageError(`${path} is in use`)
        this.claimed.add(path)
        return () => void this.claimed.delete(path)
      },
    }
  }

  #listen(wanted: number, accept: (stream: Stream) => StreamHandlers) {
    const port = wanted === 0 ? ++this.#port : wanted
    if (this.taken.has(port) || this.#servers.has(port)) {
      const cause = Object.assign(new Error('taken'), { code: 'EADDRINUSE' })
      throw new NetworkError(`cannot listen at ${port}`, { cause })
    }
    this.#servers.set(port, accept)
    return { port, close: () => void this.#servers.delete(port) }
  }

  #connect(port: number, handlers: StreamHandlers): Stream {
    const [dialled, accepted] = [new FakeStream(this), new FakeStream(this)]
    dialled.handlers = handlers
    this.streams.push(dialled, accepted)
    this.do(() => {
      const accept = this.#servers.get(port)
      if (accept === undefined) {
        dialled.close('nobody listens', true)
        return
      }
      dialled.other = accepted
      accepted.other = dialled
      accepted.handlers = accept(accepted)
      dialled.handlers?.open()
    })
    return dialled
  }
}

/** The addresses of a node in this world: all interfaces, with IPv6, or one advertised address. */
export function whereabouts(
  { interfaces }: Pick<World, 'interfaces'>,
  inboxPort: number,
  endpoint = `tcp://127.0.0.1:${inboxPort}`,
): Whereabouts {
  const { chosen } = chooseInterfaces(interfaces, [], { ipv6: true })
  return { endpoint, places: chosen.map((chosen) => ({ chosen, inboxPort })) }
}
