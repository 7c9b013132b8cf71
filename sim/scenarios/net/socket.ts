// The class `Socket` of node:net, on a simulated connection. It has the states and the order of
// events of the real class, and test/sim/scenarios/net/ compares the two.

import type { AddressInfo } from 'node:net'
import { isIP, Socket as RealSocket } from 'node:net'
import { Duplex, type DuplexOptions } from 'node:stream'
import type { CallSite } from '../../../src/base/call-site.ts'
import type { EndHandlers } from '../../world/tcp-chunks.ts'
import { TcpSocket } from '../../world/tcp-connections.ts'
import type { RequestAttempt } from '../execution-context.ts'
import { REPLACE } from '../files/process-interface.ts'
import { noteOrigin } from '../stack-traces.ts'
import { deepTrace } from '../work/attempts.ts'
import type { Destination } from './addresses.ts'
import { BufferReader } from './buffer-reader.ts'
import { Connection } from './connection.ts'
import {
  checkPort,
  checkTimeout,
  checkTypeOfService,
  nodeError,
  type SystemCode,
  systemError,
} from './errors.ts'
import { type NetProcess, type PlaceOptions, placeOf, shownAddressOf } from './net-process.ts'

type Done = (error?: Error | null) => void

export interface SocketOptions extends DuplexOptions, PlaceOptions {
  readonly keepAlive?: boolean
  readonly keepAliveInitialDelay?: number
  readonly timeout?: number
  readonly fd?: unknown
  readonly onread?: unknown
}

/** Both ends of a connection. */
export interface Ends {
  readonly local: AddressInfo
  readonly remote: AddressInfo
}

interface Dial {
  readonly to: AddressInfo
  readonly destination: Destination
  readonly attempt: RequestAttempt
}

export class NetSocket extends Duplex {
  static {
    // Programs test for the methods that only newer versions of Node.js have.
    for (const name of ['getTypeOfService', 'setTypeOfService'])
      if (!(name in RealSocket.prototype)) Reflect.deleteProperty(NetSocket.prototype, name)
  }

  /** Resets the state of the stream. Streams have it for the real class. */
  declare _undestroy: () => void
  connecting = false
  bytesRead = 0
  timeout: number | undefined
  /** The server that has accepted it. */
  server: object | null = null
  readonly #process: NetProcess
  /** Undefined without the option `onread`. */
  readonly #reader: BufferReader | undefined
  /** Undefined before connect() and after the close. A socket may connect again then. */
  #connection: Connection | undefined
  /** The stack of its connect(), or of its server's listen(). */
  #site: CallSite = {}
  /** Undefined until it is connected. */
  #ends: Ends | undefined
  /** The running connect(), which a sweep counts like a request. */
  #dial: Dial | undefined
  /** The callback of the write that waits for room in the send buffer. */
  #blockedWrite: Done | undefined
  #hasPeerEnded = false
  /** An error after the end of the peer's data. No read is left, so the next write reports it. */
  #isBroken = false
  #mustReset = false
  #sentBytes = 0
  #keepAliveMs: number | undefined
  #typeOfService = 0
  /** 0 without a timeout. Unlike `timeout`, it ends when the socket closes. */
  #timeoutMs = 0
  /** How much of the blocked write was left when the timeout last looked. */
  #unsentBytes = 0
  #cancelTimeout = (): void => {}

  constructor(process: NetProcess, options: SocketOptions = {}) {
    const allowHalfOpen = Boolean(options.allowHalfOpen)
    super({ ...options, allowHalfOpen, emitClose: false, autoDestroy: true })
    this.#process = process
    if (options.fd !== undefined) process.refuse('uses the option fd of node:net', REPLACE)
    this.#reader = BufferReader.of(options.onread, this)
    this.setKeepAlive(options.keepAlive, options.keepAliveInitialDelay)
  }

  get pending(): boolean {
    return this.#connection === undefined || this.connecting
  }

  get readyState(): 'opening' | 'open' | 'readOnly' | 'writeOnly' | 'closed' {
    if (this.connecting) return 'opening'
    if (this.readable) return this.writable ? 'open' : 'readOnly'
    return this.writable ? 'writeOnly' : 'closed'
  }

  get bytesWritten(): number {
    return this.#sentBytes + this.writableLength
  }

  get bufferSize(): number {
    return this.writableLength
  }

  get remoteAddress(): string | undefined {
    return this.#ends?.remote.address
  }

  get remotePort(): number | undefined {
    return this.#ends?.remote.port
  }

  get remoteFamily(): string | undefined {
    return this.#ends?.remote.family
  }

  get localAddress(): string | undefined {
    return this.#ends?.local.address
  }

  get localPort(): number | undefined {
    return this.#ends?.local.port
  }

  get localFamily(): string | undefined {
    return this.#ends?.local.family
  }

  address(): Partial<AddressInfo> {
    return { ...this.#ends?.local }
  }

  // Connecting.

  connect(...args: unknown[]): this {
    const { to, host, destination } = this.#findTarget(placeOf(args))
    const listener = args.at(-1)
    if (typeof listener === 'function') this.once('connect', listener as () => void)
    if (this.#connection !== undefined) {
      const code = this.connecting ? 'EALREADY' : 'EISCONN'
      this.#soon(() => this.destroy(systemError('connect', code, to)))
      return this
    }

    const { executionContext: context, systemProcess, http } = this.#process
    const target = `${host}:${to.port}`
    const attempt = context.handlers.work.beginConnection(context, target)
    attempt.goTo(
      http.servers.describeTarget(destination.machine.name, to.port, destination.isLocal),
    )
    context.handlers.useSockets?.()
    context.handlers.note(context, () => `connects to ${target}`)

    // The socket may have been connected before.
    this._undestroy()
    this.connecting = true
    this.#ends = undefined
    this.#site = deepTrace()
    this.#dial = { to, destination, attempt }
    const transport = TcpSocket.dial(systemProcess, { address: destination.address, port: to.port })
    const connection = this.#attach(transport, () => {
      const port = connection.ephemeralPort
      const address = shownAddressOf(this.#process, transport.localAddress)
      this.#open({ local: { ...to, address, port }, remote: to })
    })
    transport.setHandlers(connection.transportHandlers)
    if (!destination.isLocal) connection.watchTarget(destination.machine)

    if (!isIP(host)) this.#soon(() => this.emit('lookup', null, to.address, 4, host))
    this.#restartTimeout()
    return this
  }

  /**
   * Makes it the server's side of a connection.
   * @param endsOf gets the port of the client.
   * @param site that of listen().
   */
  accept(
    transport: TcpSocket,
    endsOf: (port: number) => Ends,
    isPaused: boolean,
    site: CallSite,
  ): EndHandlers {
    this.#site = site
    const connection = this.#attach(transport, () => {})
    connection.accept()
    connection.setKeepAlive(this.#keepAliveMs)
    this.#ends = endsOf(connection.ephemeralPort)
    if (isPaused) {
      connection.pause()
      this.pause()
    }
    return connection.transportHandlers
  }

  #findTarget({ path, port: digits, host: given }: PlaceOptions): {
    readonly to: AddressInfo
    readonly host: string
    readonly destination: Destination
  } {
    const process: NetProcess = this.#process
    process.checkAlive()
    if (path) process.refuse(`connects to the Unix socket ${path}`, REPLACE)
    if (digits === undefined) {
      const message = 'The "options" or "port" or "path" argument must be specified'
      throw nodeError('ERR_MISSING_ARGS', message, TypeError)
    }

    const port = checkPort(digits)
    const host = typeof given === 'string' && given !== '' ? given : 'localhost'
    const destination = process.findHost(host)
    if (destination === undefined) {
      const advice = `Add a stand-in to a scenario: program('NAME', FILE, { address: '${host}' })`
      process.refuse(`connects to the outside host ${host}:${port}`, `${advice}. Or: ${REPLACE}`)
    }
    return { to: { address: destination.shownAddress, family: 'IPv4', port }, host, destination }
  }

  #attach(transport: TcpSocket, open: () => void): Connection {
    const { executionContext: context } = this.#process
    this.bytesRead = 0
    this.#sentBytes = 0
    this.#hasPeerEnded = false
    this.#isBroken = false
    this.#mustReset = false

    this.#connection = new Connection(context, transport, {
      open,
      data: (chunk) => {
        this.bytesRead += chunk.length
        this.#restartTimeout()
        context.handlers.work.noteDone(context, 'messages')
        return this.#reader?.push(chunk) ?? this.push(chunk)
      },
      end: () => this.#handleEnd(),
      drain: () => this.#unblock(),
      fail: (code) => this.#handleFailure(code),
    })
    this.#connection.setKeepAlive(this.#keepAliveMs)
    return this.#connection
  }

  #open(ends: Ends): void {
    this.connecting = false
    this.#ends = ends
    this.#dial?.attempt.succeed()
    this.#dial = undefined
    this.#restartTimeout()
    this.emit('connect')
    this.emit('ready')
  }

  // Reading and writing.

  override _read(): void {
    if (this.#reader === undefined) this.#connection?.resume()
  }

  override pause(): this {
    if (!this.connecting) this.#reader?.pause()
    return super.pause()
  }

  override resume(): this {
    const reader = this.#reader
    if (reader !== undefined) {
      reader.resume()
      this.#soon(() => reader.flush() && this.#connection?.resume())
    }
    return super.resume()
  }

  /**
   * Node.js has its own error for a write after the peer has ended a socket that is not half-open.
   */
  override write(chunk: unknown, ...rest: unknown[]): boolean {
    if (this.allowHalfOpen || !this.readableEnded || !this.writableEnded)
      return Reflect.apply(Duplex.prototype.write, this, [chunk, ...rest])

    const error = nodeError('EPIPE', 'This socket has been ended by the other party')
    const callback = rest.at(-1)
    if (typeof callback === 'function') process.nextTick(callback, error)
    this.destroy(error)
    return false
  }

  override _write(chunk: Buffer, _: string, done: Done): void {
    this.#whenOpen(done, () => this.#send(chunk, done))
  }

  override _writev(writes: readonly { readonly chunk: Buffer }[], done: Done): void {
    this._write(Buffer.concat(writes.map(({ chunk }) => chunk)), 'buffer', done)
  }

  override _final(done: Done): void {
    this.#whenOpen(
      () => {},
      () => {
        this.#connection?.end()
        done()
      },
    )
  }

  #send(chunk: Buffer, done: Done): void {
    const connection = this.#connection
    if (connection === undefined || this.#isBroken) {
      done(connection === undefined ? closedError() : systemError('write', 'EPIPE'))
      return
    }

    this.#restartTimeout()
    this.#unsentBytes = chunk.length
    this.#blockedWrite = (error) => {
      this.#sentBytes += chunk.length
      done(error)
    }
    if (connection.write(chunk)) this.#unblock()
  }

  #unblock(error?: Error): void {
    const done = this.#blockedWrite
    this.#blockedWrite = undefined
    this.#restartTimeout()
    done?.(error)
  }

  #whenOpen(fail: Done, act: () => void): void {
    if (!this.connecting) {
      act()
      return
    }

    const message = 'Socket closed before the connection was established'
    const open = (): void => {
      this.off('close', cancel)
      act()
    }
    const cancel = (): void => {
      this.off('connect', open)
      fail(nodeError('ERR_SOCKET_CLOSED_BEFORE_CONNECTION', message))
    }
    this.once('connect', open).prependOnceListener('close', cancel)
  }

  // Closing.

  destroySoon(): void {
    if (this.writable) this.end()
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy())
  }

  resetAndDestroy(): this {
    if (this.#connection === undefined) return this.destroy(closedError())
    this.#mustReset = true
    return this.connecting ? this.once('connect', () => this.destroy()) : this.destroy()
  }

  override _destroy(error: Error | null, done: Done): void {
    if (error && 'syscall' in error) this.#noteSystemError(error)
    noteOrigin(error, this.#site)
    this.#dial?.attempt.fail(error ?? new Error('it was closed before it had connected'))
    this.#dial = undefined

    this.connecting = false
    this.#connection?.close(this.#mustReset)
    this.#connection = undefined
    this.#reader?.clear()
    this.#timeoutMs = 0
    this.#unblock(error ?? systemError('write', 'ECANCELED'))

    done(error)
    this.#soon(() => this.emit('close', Boolean(error)))
  }

  #noteSystemError({ code }: Error & { readonly code?: unknown }): void {
    const { executionContext: context, http } = this.#process
    if (this.#dial === undefined || code !== 'ECONNREFUSED') {
      context.handlers.errors.handleRefusal(context)
      return
    }

    const { port } = this.#dial.to
    const { machine, isLocal } = this.#dial.destination
    context.handlers.errors.handleClosedPort(context, `${machine.name}:${port}`, () => {
      const { hasServer, obstacle } = http.servers.describeTarget(machine.name, port, isLocal)
      return hasServer && obstacle === undefined
    })
  }

  #handleEnd(): void {
    if (this.#hasPeerEnded) return
    const { executionContext: context } = this.#process
    this.#hasPeerEnded = true
    if (!this.writableEnded) context.handlers.errors.handlePeerEnd(context)

    const end = (): void => {
      this.push(null)
      this.read(0)
    }
    if (this.#reader === undefined) end()
    else this.#reader.afterData(end)
  }

  #handleFailure(code: SystemCode): void {
    if (this.#dial !== undefined) {
      const { address, port } = this.#dial.to
      this.destroy(systemError('connect', code, { address, port }))
    } else if (this.#blockedWrite !== undefined) {
      this.destroy(systemError('write', this.#hasPeerEnded ? 'EPIPE' : code))
    } else if (this.#hasPeerEnded) this.#isBroken = true
    else this.destroy(systemError('read', code))
  }

  // Timers and options.

  setTimeout(ms: number, listener?: () => void): this {
    if (this.destroyed) return this
    this.#timeoutMs = checkTimeout(ms, listener)
    if (listener) this[ms > 0 ? 'once' : 'off']('timeout', listener)
    this.timeout = ms
    this.#restartTimeout()
    return this
  }

  /** Node.js gives the system whole seconds. */
  setKeepAlive(isOn = false, idleMs = 0): this {
    this.#keepAliveMs = isOn ? Math.trunc(idleMs / 1_000) * 1_000 : undefined
    this.#connection?.setKeepAlive(this.#keepAliveMs)
    return this
  }

  /** The simulated network treats all types alike. */
  setTypeOfService(type: number): this {
    this.#typeOfService = checkTypeOfService(type)
    return this
  }

  getTypeOfService(): number {
    return this.#typeOfService
  }

  setNoDelay(): this {
    return this
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }

  #restartTimeout(): void {
    const { executionContext: context } = this.#process
    this.#cancelTimeout()
    if (this.#timeoutMs === 0) return
    this.#cancelTimeout = context.clock.schedule(this.#timeoutMs, () =>
      context.enter(() => this.#handleTimeout()),
    )
  }

  /** A socket is not idle while a long write makes progress. */
  #handleTimeout(): void {
    const before = this.#unsentBytes
    this.#unsentBytes = this.#connection?.unsentBytes ?? 0
    if (this.#blockedWrite !== undefined && this.#unsentBytes < before) this.#restartTimeout()
    else this.emit('timeout')
  }

  #soon(act: () => void): void {
    const { executionContext: context } = this.#process
    context.clock.defer(() => context.enter(act))
  }
}

function closedError(): Error {
  return nodeError('ERR_SOCKET_CLOSED', 'Socket is closed')
}
