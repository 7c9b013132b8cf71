// The host of a simulated node. Everything except time belongs to a process, which can be paused or
// crash.

import { bytesToUuid } from '../../protocol/base/bytes.ts'
import { NetworkError } from '../../src/errors.ts'
import { createDisk } from '../../src/host/disk/disk.ts'
import { createStorage } from '../../src/host/disk/storage.ts'
import type {
  Clock,
  CompleteHost,
  Host,
  Stream,
  StreamHandlers,
  Timer,
} from '../../src/host/host.ts'
import { createAsyncStore } from './async-store.ts'
import { createCiphers, mix } from './ciphers.ts'
import { ClockTimer, type VirtualClock } from './clock.ts'
import { VirtualDatagramSocket } from './datagrams.ts'
import { createFileSystem } from './disk/file-system.ts'
import { afterPromises } from './event-loop-turn.ts'
import { VirtualMulticastDnsSocket } from './mdns.ts'
import type { Process, SimulatedMachine } from './network.ts'
import type { Random } from './random.ts'
import type { EndHandlers } from './tcp-chunks.ts'
import { TcpSocket } from './tcp-connections.ts'
import { Server } from './tcp-servers.ts'

/**
 * Creates the host of a process.
 * @param random the random numbers of its node.
 * @param surface receives errors that handlers of the application throw.
 */
export function createHost(
  process: Process,
  { random, surface }: { readonly random: Random; readonly surface: (error: unknown) => void },
): CompleteHost {
  const files = createFileSystem(process)
  return {
    clock: createClock(process),
    createAsyncStore,
    datagrams: {
      open: async (options, handlers) => new VirtualDatagramSocket(process, options, handlers),
    },
    streams: {
      async listen(at, accept) {
        const server = new Server(process, at, accept as (end: Stream) => EndHandlers)
        if (process.awaited !== 'all') process.awaited = 'nothing'
        return {
          port: server.port,
          close() {
            // The node is stopping. Wake the loop after each callback, because stop() waits until
            // its connections are closed.
            if (process.awaited !== 'all') process.awaited = 'end'
            server.close()
          },
        }
      },
      connect: (to, handlers: StreamHandlers) =>
        TcpSocket.dial(process, to).setHandlers(handlers as EndHandlers),
    },
    multicastDns: {
      async open(options, handlers) {
        // Wakes the loop, because the application may be awaiting this socket.
        process.network.woke()
        return new VirtualMulticastDnsSocket(process, options, handlers)
      },
    },
    disk: createDisk(files),
    storage: createStorage(files),
    channels: NO_CHANNELS,
    resolve: (name) =>
      new Promise((found, failed) => {
        process.network.clock.defer(() =>
          process.run(() => {
            process.network.woke()
            const address = addressOf(process, name)
            if (address !== undefined) found([address])
            else failed(new NetworkError(`cannot look up ${name}: no machine has that name`))
          }),
        )
      }),
    interfaces: () => process.machine.interfaces,
    allocate: (bytes) => new Uint8Array(bytes),
    random: (count) => random.bytes(count),
    prove: mix,
    async ciphers() {
      // Wakes the loop, because the application may be awaiting this promise.
      process.network.woke()
      return createCiphers((count) => random.bytes(count), process.network.slab)
    },
    surface,
  }
}

/**
 * Diagnostics channels without subscribers, because code outside the simulation must not influence
 * a run.
 */
const NO_CHANNELS: Host['channels'] = { hasSubscribers: () => false, publish() {} }

/** Looks up the name of a machine. */
function addressOf({ network }: Process, name: string): string | undefined {
  if (name === 'localhost') return '127.0.0.1'
  return network.machines.find((machine) => machine.name === name)?.address
}

function createClock(process: Process): Required<Clock> {
  const { clock } = process.network
  const { machine } = process
  const boot = machine.clock.boot(clock.nowUs)
  const defer = (callback: () => void) => clock.defer(() => process.run(callback))
  return {
    now: () => process.now,
    wall: () => process.machine.clock.wallMs(clock.nowUs),
    uptime: () => machine.clock.uptimeMs(clock.nowUs),
    bootId: () => bytesToUuid(machine.random.fork(`boot ${boot}`).bytes(16)),
    timer: (callback) => new VirtualTimer(process, clock, callback),
    defer,
    afterPromises,
    // Virtual time does not pass during a turn of the event loop, so waiting for a larger batch
    // gains nothing.
    gather: defer,
  }
}

class VirtualTimer implements Timer {
  readonly #clock: VirtualClock
  readonly #machine: SimulatedMachine
  readonly #timer = new ClockTimer(ignore)
  readonly #fire: () => void
  #at = Number.POSITIVE_INFINITY
  #stopCount = 0

  constructor(process: Process, clock: VirtualClock, callback: () => void) {
    this.#clock = clock
    this.#machine = process.machine
    this.#fire = () =>
      process.run(() => {
        // After a pause, an earlier queued callback may have cancelled this timer.
        if (this.#at === Number.POSITIVE_INFINITY) return
        const { stopCount } = process.machine.clock
        // Rearm the timer if it fired early, which happens because the machine's clock stands still
        // during sleep.
        if (stopCount > this.#stopCount && process.now < this.#at) this.set(this.#at)
        else callback()
      })
    process.addTimer(this.#timer)
  }

  set(at: number): void {
    this.#at = at
    this.#stopCount = this.#machine.clock.stopCount
    // The clock keeps a cancelled entry until its former time, and would keep a stopped node with
    // it.
    this.#timer.run = at === Number.POSITIVE_INFINITY ? ignore : this.#fire
    this.#clock.set(this.#timer, this.#machine.clock.us(at))
  }
}

function ignore(): void {}
