// One TCP connection of node:net, as the kernel and libuv handle it: it turns the events of the
// simulated network into steps of the program, with the error codes of Linux.

import { CLOSED_BY_PEER } from '../../../src/host/close-reasons.ts'
import type { SimulatedMachine } from '../../world/network.ts'
import type { Random } from '../../world/random.ts'
import type { EndHandlers } from '../../world/tcp-chunks.ts'
import type { TcpSocket } from '../../world/tcp-connections.ts'
import { SEGMENT_BYTES } from '../../world/wifi/tcp.ts'
import type { ExecutionContext } from '../execution-context.ts'
import type { SystemCode } from './errors.ts'

/** libuv reads at most this much at once. */
const READ_BYTES = 65_536
/**
 * How likely a process reads between two packets of one write. It keeps its chance while it runs,
 * because a fast reader on a slow link gets no long message in one piece at all.
 */
const SPLIT_CHANCES = [0.1, 0.5, 1]
/** ARP gives up after three requests, which are a second apart. */
const ARP_MS = 3_000
/** The keep-alive of Linux begins after two hours, and Node.js then sends ten probes. */
const KEEP_ALIVE_MS = 7_200_000
const PROBE_INTERVAL_MS = 1_000
const PROBES_MAX = 10
const EPHEMERAL_PORT_MIN = 32_768
const EPHEMERAL_PORT_COUNT = 28_232

/** The callbacks of a connection. Each runs as a step of its process. */
export interface ConnectionHandlers {
  open(): void
  /** @returns whether the socket wants more. */
  data(chunk: Buffer): boolean
  /** The other side sends no more. */
  end(): void
  drain(): void
  fail(code: SystemCode): void
}

export class Connection {
  /** The callbacks for the simulated network. */
  readonly transportHandlers: EndHandlers = {
    open: () => this.#soon(() => this.#open()),
    receive: (bytes) => this.#receive(bytes as Uint8Array),
    drain: () => this.#soon(() => this.#handlers.drain()),
    end: () => this.#soon(() => this.#handlers.end()),
    close: (reason) => this.#soon(() => this.#handleClose(reason)),
  }
  readonly #context: ExecutionContext
  readonly #transport: TcpSocket
  readonly #handlers: ConnectionHandlers
  readonly #random: Random
  /** 0 within one machine, which has no small packets. */
  readonly #splitChance: number
  #isOpen = false
  #isClosed = false
  /** The reads that wait for their steps. A program gets the parts of each as one chunk. */
  readonly #reads: Uint8Array[][] = []
  #arrivedBytes = 0
  /** Undefined without keep-alive. */
  #idleMs: number | undefined
  /** Cancels the timer of ARP or, once the connection is open, that of keep-alive. */
  #cancelTimer = (): void => {}

  constructor(context: ExecutionContext, transport: TcpSocket, handlers: ConnectionHandlers) {
    this.#context = context
    this.#transport = transport
    this.#handlers = handlers

    const { from, to } = transport.path
    const random = context.random.fork('reads')
    this.#splitChance = from === to ? 0 : random.pick(SPLIT_CHANCES)
    this.#random = random.fork(`connection ${transport.connection}`)
  }

  /** The port of the side that has dialled. Both sides derive it from the connection's number. */
  get ephemeralPort(): number {
    return EPHEMERAL_PORT_MIN + (this.#transport.connection % EPHEMERAL_PORT_COUNT)
  }

  /** How much of its writes the system has yet to send. */
  get unsentBytes(): number {
    return this.#transport.backlogBytes
  }

  /** A dial to a machine without power or cable fails long before TCP would give up. */
  watchTarget(machine: SimulatedMachine): void {
    this.#after(ARP_MS, () => {
      if (machine.up && machine.cards[0].connected) this.watchTarget(machine)
      else this.#handlers.fail('EHOSTUNREACH')
    })
  }

  /** An accepted connection is open at once. */
  accept(): void {
    this.#isOpen = true
  }

  /** @returns whether the system has taken all. If not, `drain` follows. */
  write(bytes: Uint8Array): boolean {
    return this.#transport.write(bytes)
  }

  pause(): void {
    this.#transport.pause()
  }

  resume(): void {
    this.#transport.resume()
  }

  end(): void {
    this.#transport.end()
  }

  /** No handler is called afterwards. Linux resets a connection that is closed with unread data. */
  close(mustReset: boolean): void {
    this.#isClosed = true
    this.#cancelTimer()
    if (this.#isOpen && (mustReset || this.#transport.hasUnread)) this.#transport.deny()
    else this.#transport.destroy()
  }

  /** @param idleMs 0 for the default of the system, and undefined for no keep-alive. */
  setKeepAlive(idleMs: number | undefined): void {
    this.#idleMs = idleMs === 0 ? KEEP_ALIVE_MS : idleMs
    if (this.#isOpen) this.#restartKeepAlive()
  }

  #open(): void {
    this.#isOpen = true
    this.#restartKeepAlive()
    this.#handlers.open()
  }

  #receive(bytes: Uint8Array): void {
    for (let start = 0; start < bytes.length; start += SEGMENT_BYTES) {
      const isSplit = start > 0 && this.#random.chance(this.#splitChance)
      if (isSplit || this.#reads.length === 0) {
        this.#reads.push([])
        this.#soon(() => this.#deliver())
      }
      this.#reads.at(-1)?.push(bytes.subarray(start, start + SEGMENT_BYTES))
    }

    this.#arrivedBytes += bytes.length
    if (this.#arrivedBytes >= READ_BYTES) this.pause()
  }

  #deliver(): void {
    const chunk = Buffer.concat(this.#reads.shift() ?? [])
    this.#arrivedBytes -= chunk.length
    this.#restartKeepAlive()

    let wantsMore = true
    for (let start = 0; start < chunk.length && !this.#isClosed; start += READ_BYTES)
      wantsMore = this.#handlers.data(chunk.subarray(start, start + READ_BYTES))
    if (wantsMore) this.resume()
    else this.pause()
  }

  /** @param reason as tcp-connections.ts words it. */
  #handleClose(reason: string): void {
    this.#cancelTimer()
    const code = /ECONNREFUSED|ETIMEDOUT|EMFILE/.exec(reason)?.[0] as SystemCode | undefined
    if (reason === CLOSED_BY_PEER) this.#handlers.end()
    else this.#handlers.fail(code ?? 'ECONNRESET')
  }

  #restartKeepAlive(): void {
    this.#cancelTimer()
    if (this.#idleMs !== undefined) this.#after(this.#idleMs, () => this.#probe(0))
  }

  #probe(lostCount: number): void {
    const answer = this.#transport.probe()
    if (answer === 'alive') this.#restartKeepAlive()
    else if (answer === 'reset') this.#handlers.fail('ECONNRESET')
    else if (lostCount === PROBES_MAX) this.#handlers.fail('ETIMEDOUT')
    else this.#after(PROBE_INTERVAL_MS, () => this.#probe(lostCount + 1))
  }

  #after(ms: number, act: () => void): void {
    this.#cancelTimer = this.#context.clock.schedule(ms, () => this.#context.enter(act))
  }

  #soon(act: () => void): void {
    this.#context.clock.defer(() => {
      if (!this.#isClosed) this.#context.enter(act)
    })
  }
}
