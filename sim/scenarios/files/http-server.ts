// The servers of node:http in a program file. They listen on the simulated network.

import {
  type IncomingMessage,
  Server as RealServer,
  type RequestListener,
  type ServerResponse,
} from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Stream, StreamHandlers, StreamServer } from '../../../src/host/host.ts'
import { LOOPBACK } from '../http/program-servers.ts'
import { SimulatedSocket } from '../http/socket.ts'
import { type PlaceOptions, placeOf } from '../net/net-process.ts'
import { isLocalhost } from './dns.ts'
import type { Machine } from './process-interface.ts'

/** A listener, with or without options before it. */
type ServerArguments = [listener?: RequestListener]

/** The port of a server that asks for an ephemeral one. */
const ANY_PORT = 49_152
const EPHEMERAL_PORT_COUNT = 16_384

/** The members that replace those of the real module. */
export function serversOf(machine: Machine): object {
  class Server extends SimulatedServer {
    constructor(...args: ServerArguments) {
      super(machine, args)
    }
  }
  const createServer = (...args: ServerArguments): RealServer => new Server(...args)
  // Some packages call the class without `new`.
  const apply = (_: unknown, __: unknown, args: []): RealServer => createServer(...args)
  return { Server: new Proxy(Server, { apply }), createServer }
}

class SimulatedServer extends RealServer {
  readonly #machine: Machine
  readonly #sockets = new Set<SimulatedSocket>()
  #address: AddressInfo | string | null = null
  #listener: Promise<StreamServer | undefined> | undefined
  #acceptedCount = 0

  constructor(machine: Machine, args: ServerArguments) {
    super(...args)
    this.#machine = machine
    // The built-in 'listening' listener would start a real timer.
    this.removeAllListeners('listening')
    // A server of WebSockets uses sockets even before its first client comes.
    this.on('newListener', (event) => {
      if (event === 'upgrade') machine.executionContext.handlers.useSockets?.()
    })
    Object.defineProperty(this, 'listening', { get: () => this.#address !== null })
  }

  override listen(...args: unknown[]): this {
    const { executionContext: owner, http, host } = this.#machine
    const options = placeOf(args)
    this.#address = options.path ?? addressOf(options)
    if (typeof this.#address !== 'string') {
      http.servers.noteListen(this, { ...this.#address, owner, givenPort: options.port })
      const { address, port } = this.#address
      const at = { address: LOOPBACK.test(address) ? '127.0.0.1' : '0.0.0.0', port }
      // noteListen() has warned of a port that is taken.
      const own = this.#address
      const listen = () => host.streams.listen(at, (stream) => this.#accept(stream, own))
      this.#listener = Promise.resolve(this.#listener)
        .then(listen)
        .catch(() => undefined)
    }
    return this.#announce('listening', args.at(-1))
  }

  override emit(event: string, ...args: unknown[]): boolean {
    if (event === 'request') this.#watch(args[0] as IncomingMessage, args[1] as ServerResponse)
    if (event === 'upgrade') this.#noteUpgrade(args[1])
    return super.emit(event, ...args)
  }

  override address(): AddressInfo | string | null {
    return this.#address
  }

  override close(callback?: unknown): this {
    this.#address = null
    this.#machine.http.servers.noteClose(this)
    this.#listener = this.#listener?.then((listener) => void listener?.close())
    const closings = [...this.#sockets].map(
      (socket) => new Promise((resolve) => socket.once('close', resolve)),
    )
    void Promise.all(closings).then(() => this.#announce('close', callback))
    return this
  }

  override closeAllConnections(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  #accept(stream: Stream, { family, port }: AddressInfo): StreamHandlers {
    const socket = new SimulatedSocket(this.#machine.executionContext)
    socket.remoteFamily = family === 'IPv6' ? family : 'IPv4'
    socket.localPort = port
    socket.remotePort = ANY_PORT + (this.#acceptedCount++ % EPHEMERAL_PORT_COUNT)
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
    socket.once('connect', () => this.emit('connection', socket))
    socket.attach(stream)
    socket.handlers.open()
    return socket.handlers
  }

  #watch(request: IncomingMessage, response: ServerResponse): void {
    const { executionContext, http, mayCompress } = this.#machine
    // A middleware such as `compression` then answers without its streams.
    if (mayCompress) delete request.headers['accept-encoding']
    http.servers.noteRequest(this)
    // Node.js takes this header from the real clock.
    response.sendDate = false

    const { errors, work } = executionContext.handlers
    const route = `${request.method} ${request.url?.replace(/\?.*/, '')}`
    const noteStatus = errors.watchRequest(executionContext, route)
    const end = (): void => {
      response.off('finish', end).off('close', end)
      const status = response.headersSent ? response.statusCode : 0
      noteStatus(status)
      if (!response.writableEnded) errors.handleRefusal(executionContext)
      if (status > 0 && status < 400) work.noteDone(executionContext, 'requests')
    }
    response.on('finish', end).on('close', end)
  }

  #noteUpgrade(socket: unknown): void {
    const { executionContext, http } = this.#machine
    http.servers.noteRequest(this)
    executionContext.handlers.work.noteDone(executionContext, 'requests')
    if (socket instanceof SimulatedSocket) socket.noteUpgrade()
  }

  #announce(event: string, callback: unknown): this {
    if (typeof callback === 'function') this.once(event, callback as () => void)
    setTimeout(() => this.emit(event))
    return this
  }
}

function addressOf(given: PlaceOptions): AddressInfo {
  const host: string = typeof given.host === 'string' ? given.host : '::'
  const address = isLocalhost(host) ? '127.0.0.1' : host
  const family = address.includes(':') ? 'IPv6' : 'IPv4'
  return { address, family, port: Number(given.port) || ANY_PORT }
}
