// A socket for the HTTP code of Node.js, over a simulated connection or in memory.

import type { AddressInfo } from 'node:net'
import { Duplex } from 'node:stream'
import type { Stream, StreamHandlers } from '../../../src/host/host.ts'
import type { ExecutionContext } from '../execution-context.ts'
import { checkTimeout } from '../net/errors.ts'

type Transport = Pick<Stream, 'write' | 'end' | 'destroy' | 'remoteAddress' | 'localAddress'>

export function socketError(call: string, code: string): Error {
  return Object.assign(new Error(`${call} ${code}`), { code, syscall: call })
}

export class SimulatedSocket extends Duplex {
  connecting = true
  remotePort: number | undefined
  localPort: number | undefined
  /** A server that listens on `::` sees the addresses of IPv4 in the form of IPv6. */
  remoteFamily: 'IPv4' | 'IPv6' = 'IPv4'
  readonly #context: ExecutionContext
  #transport: Transport | undefined
  #isUpgraded = false
  #timeoutMs = 0
  #cancelTimeout = (): void => {}

  /** The callbacks for its connection. Each runs as a step of the process that owns the socket. */
  readonly handlers: StreamHandlers = {
    open: () => this.#soon(() => this.#open()),
    receive: (bytes) => {
      const chunk = Buffer.from(bytes)
      this.#soon(() => {
        if (this.#isUpgraded) this.#context.handlers.work.noteDone(this.#context, 'messages')
        this.push(chunk)
      })
    },
    drain() {},
    close: (_, nobodyListens) =>
      this.#soon(() => {
        if (!this.connecting) this.#handleEnd()
        else this.destroy(socketError('connect', nobodyListens ? 'ECONNREFUSED' : 'EHOSTUNREACH'))
      }),
  }

  constructor(context: ExecutionContext) {
    super({ allowHalfOpen: false })
    this.#context = context
  }

  get remoteAddress(): string | undefined {
    return this.#inFamily(this.#transport?.remoteAddress)
  }

  get localAddress(): string | undefined {
    return this.#inFamily(this.#transport?.localAddress)
  }

  address(): Partial<Record<keyof AddressInfo, unknown>> {
    return { address: this.localAddress, family: this.remoteFamily, port: this.localPort }
  }

  attach(transport: Transport): void {
    this.#transport = transport
  }

  /** It has left HTTP, so its data counts as messages, like that of node:net. */
  noteUpgrade(): void {
    this.#isUpgraded = true
  }

  /** Connects it in memory to a new socket of the same process. */
  createPeer(): SimulatedSocket {
    const peer = new SimulatedSocket(this.#context)
    for (const [from, { handlers }] of [
      [this, peer],
      [peer, this],
    ] as const) {
      const end = (): void => handlers.close('')
      const write = (bytes: Uint8Array): boolean => {
        handlers.receive(bytes)
        return true
      }
      from.attach({ write, end, destroy: end, remoteAddress: '', localAddress: '' })
      handlers.open()
    }
    return peer
  }

  setTimeout(ms: number, listener?: () => void): this {
    this.#timeoutMs = checkTimeout(ms, listener)
    if (listener) this[ms > 0 ? 'once' : 'off']('timeout', listener)
    this.#restartTimeout()
    return this
  }

  setNoDelay(): this {
    return this
  }

  setKeepAlive(): this {
    return this
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }

  override _read(): void {}

  override _write(chunk: Buffer, _: string, done: () => void): void {
    this.#whenOpen(() => {
      if (chunk.length > 0) this.#transport?.write(new Uint8Array(chunk))
      this.#restartTimeout()
      done()
    })
  }

  override _final(done: () => void): void {
    this.#whenOpen(() => {
      this.#transport?.end()
      done()
    })
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#cancelTimeout()
    if (error && this.connecting) this.#context.handlers.errors.handleRefusal(this.#context)
    if (!this.writableFinished && !this.#context.isOver) this.#transport?.destroy()
    done(error)
  }

  #inFamily(address: string | undefined): string | undefined {
    return address && this.remoteFamily === 'IPv6' ? `::ffff:${address}` : address
  }

  #open(): void {
    this.connecting = false
    this.emit('connect')
  }

  #handleEnd(): void {
    const context = this.#context
    if (this.#isUpgraded && !this.writableEnded) context.handlers.errors.handlePeerEnd(context)
    this.push(null)
  }

  #whenOpen(act: () => void): void {
    if (this.connecting) this.once('connect', act)
    else if (!this.#context.isOver) act()
  }

  #restartTimeout(): void {
    this.#cancelTimeout()
    if (this.#timeoutMs === 0 || this.destroyed) return
    const context = this.#context
    this.#cancelTimeout = context.clock.schedule(this.#timeoutMs, () =>
      context.enter(() => this.emit('timeout')),
    )
  }

  #soon(act: () => void): void {
    this.#context.clock.defer(() => {
      if (this.destroyed) return
      this.#restartTimeout()
      this.#context.enter(act)
    })
  }
}
