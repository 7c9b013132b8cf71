// The class `Server` of node:net, which listens on the simulated network.

import { EventEmitter, once } from 'node:events'
import type { AddressInfo } from 'node:net'
import type { CallSite } from '../../../src/base/call-site.ts'
import { NetworkError } from '../../../src/errors.ts'
import type { EndHandlers } from '../../world/tcp-chunks.ts'
import type { TcpSocket } from '../../world/tcp-connections.ts'
import { Server } from '../../world/tcp-servers.ts'
import { REPLACE } from '../files/process-interface.ts'
import { deepTrace } from '../work/attempts.ts'
import { checkPort, nodeError, type SystemCode, systemError } from './errors.ts'
import { type NetProcess, placeOf, shownAddressOf } from './net-process.ts'
import type { NetSocket, SocketOptions } from './socket.ts'

const ANY_ADDRESS = /^(::|0\.0\.0\.0)$/
const IGNORED: EndHandlers = { open() {}, receive() {}, drain() {}, close() {} }

export interface ServerOptions extends SocketOptions {
  readonly pauseOnConnect?: boolean
}

export class NetServer extends EventEmitter {
  maxConnections: number | undefined
  readonly #process: NetProcess
  readonly #createSocket: (options: SocketOptions) => NetSocket
  readonly #options: ServerOptions
  readonly #sockets = new Set<NetSocket>()
  /** Undefined unless it listens. */
  #bound: { readonly listener: Server; readonly at: AddressInfo } | undefined

  /** @param args the options and the listener of `connection`. Both are optional. */
  constructor(
    process: NetProcess,
    createSocket: (options: SocketOptions) => NetSocket,
    args: readonly unknown[],
  ) {
    super()
    this.#process = process
    this.#createSocket = createSocket
    this.#options = typeof args[0] === 'object' ? { ...args[0], onread: undefined } : {}
    const listener = args.at(-1)
    if (typeof listener === 'function') this.on('connection', listener as () => void)
  }

  get listening(): boolean {
    return this.#bound !== undefined
  }

  address(): AddressInfo | null {
    return this.#bound === undefined ? null : { ...this.#bound.at }
  }

  listen(...args: unknown[]): this {
    const process: NetProcess = this.#process
    const place = placeOf(args)
    process.checkAlive()
    if (place.path) process.refuse(`listens at the Unix socket ${place.path}`, REPLACE)
    if (this.listening) {
      const message = 'Listen method has been called more than once without closing.'
      throw nodeError('ERR_SERVER_ALREADY_LISTEN', message)
    }

    const port = checkPort(place.port ?? 0)
    const listener = args.at(-1)
    if (typeof listener === 'function') this.once('listening', listener as () => void)
    const { signal } = place as { readonly signal?: AbortSignal }
    signal?.addEventListener('abort', () => this.close(), { once: true })

    const error = this.#bind(typeof place.host === 'string' && place.host ? place.host : '::', port)
    this.#soon(() => {
      if (error !== undefined) this.emit('error', error)
      else if (this.listening) this.emit('listening')
    })
    return this
  }

  close(callback?: (error?: Error) => void): this {
    const error = nodeError('ERR_SERVER_NOT_RUNNING', 'Server is not running.')
    const result = this.listening ? [] : [error]
    if (typeof callback === 'function') this.once('close', () => callback(...result))

    this.#bound?.listener.close()
    this.#bound = undefined
    this.#process.http.servers.noteClose(this)
    this.#emitCloseIfDone()
    return this
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.listening) await once(this.close(), 'close')
  }

  getConnections(callback: (error: null, count: number) => void): this {
    process.nextTick(callback, null, this.#sockets.size)
    return this
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }

  /** @returns the error, if the address or the port is not available. */
  #bind(host: string, port: number): Error | undefined {
    const { executionContext: owner, systemProcess, http } = this.#process
    const isAny = ANY_ADDRESS.test(host)
    const found = this.#process.findHost(host)
    const address = isAny ? host : (found?.shownAddress ?? host)
    owner.handlers.useSockets?.()

    try {
      const place = { address: isAny ? '0.0.0.0' : (found?.address ?? host), port }
      const site = deepTrace()
      const listener = new Server(systemProcess, place, (end) =>
        this.#accept(end as TcpSocket, at, site),
      )
      const at: AddressInfo = {
        address,
        family: address === '::' ? 'IPv6' : 'IPv4',
        port: listener.port,
      }
      this.#bound = { listener, at }
      http.servers.noteListen(this, { ...at, owner, givenPort: at.port, isPlainTcp: true })
      return undefined
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      return systemError('listen', Object(error.cause).code as SystemCode, { address, port })
    }
  }

  #accept(transport: TcpSocket, { family, port }: AddressInfo, site: CallSite): EndHandlers {
    this.#process.http.servers.noteRequest(this)
    if (this.#sockets.size >= (this.maxConnections ?? Number.POSITIVE_INFINITY)) {
      transport.destroy()
      this.#soon(() => this.emit('drop', { remoteAddress: transport.remoteAddress }))
      return IGNORED
    }

    // A server that listens on `::` sees the addresses of IPv4 in the form of IPv6.
    const prefix = family === 'IPv6' ? '::ffff:' : ''
    const shown = (address: string): string => prefix + shownAddressOf(this.#process, address)
    const endsOf = (remotePort: number) => ({
      local: { address: shown(transport.localAddress), family, port },
      remote: { address: shown(transport.remoteAddress), family, port: remotePort },
    })

    const socket = Object.assign(this.#createSocket(this.#options), { server: this })
    this.#sockets.add(socket)
    socket.once('close', () => {
      this.#sockets.delete(socket)
      this.#emitCloseIfDone()
    })
    this.#soon(() => this.emit('connection', socket))
    return socket.accept(transport, endsOf, this.#options.pauseOnConnect === true, site)
  }

  #emitCloseIfDone(): void {
    if (!this.listening && this.#sockets.size === 0) this.#soon(() => this.emit('close'))
  }

  #soon(act: () => void): void {
    const { executionContext: context } = this.#process
    context.clock.defer(() => context.enter(act))
  }
}
