// Servers and connections of sockets, over TCP and Unix sockets. None of them keeps the process
// alive.

import { createServer, isIP, type Server } from 'node:net'
import type { Address, Stream, StreamHandlers } from '../host.ts'
import type { ListenOptions, SocketServer, StreamAddress, StreamOptions } from '../socket-host.ts'
import { interfaces } from './addresses.ts'
import { SocketStream } from './socket-stream.ts'
import { Tcp, takeOver } from './tcp-streams.ts'
import { listenAtFile } from './unix-socket-files.ts'

/** The private method by which a server of Node.js listens without waiting for a lookup. */
type ListenNow = (address: string, port: number, family: number, backlog: number) => void

const PRIVILEGED_PORT_MAX = 1_023
/** False on Bun and Deno, where a server may not be listening yet when its `listen()` returns. */
const IS_NODE_JS = !('bun' in process.versions || 'deno' in process.versions)

/** See `SocketHost.listen()`. */
export function listen(
  at: StreamAddress,
  options: ListenOptions,
  accept: (stream: Stream) => StreamHandlers,
): SocketServer {
  const { backlog, keepaliveMs } = options
  // Connections start paused, so that nothing is read before they have handlers.
  const server = createServer({ pauseOnConnect: true, noDelay: true }, (accepted) => {
    const stream = new SocketStream()
    const socket = takeOver(accepted, stream) ?? accepted
    socket.unref()
    if (keepaliveMs !== undefined) socket.setKeepAlive(true, keepaliveMs)
    stream.attach(socket)
    stream.start(accept(stream))
  })
  server.unref()

  // Later errors are connections that broke before they were accepted. Their peers dial again.
  const listening = new Promise<void>((resolve, reject) => {
    server.once('listening', resolve).on('error', reject)
  })
  listening.catch(() => {})

  let removeFile: (() => void) | undefined
  if ('path' in at) removeFile = listenAtPath(server, at.path, options)
  else if (!options.isUrgent || !listenNow(server, at, backlog)) {
    server.listen({ host: at.address, port: at.port, backlog, exclusive: true })
  }

  return {
    listening,
    get port(): number {
      const bound = server.address()
      if (typeof bound === 'object' && bound !== null) return bound.port
      return 'port' in at ? at.port : 0
    },
    close(): void {
      removeFile?.()
      server.close()
    },
  }
}

/** See `SocketHost.connect()`. */
export function connect(
  to: StreamAddress,
  { keepaliveMs }: StreamOptions,
  handlers: StreamHandlers,
): Stream {
  const stream = new SocketStream('path' in to ? '' : to.address)
  const socket = new Tcp(stream, {})
  stream.attach(socket)
  stream.start(handlers)
  if (keepaliveMs !== undefined) socket.setKeepAlive(true, keepaliveMs)
  socket.connect('path' in to ? { path: systemPath(to.path) } : { host: to.address, port: to.port })
  socket.unref()
  return stream
}

/**
 * See `SocketHost.faultOfPath`. An old libuv pads an abstract name with zeros, which makes it
 * another name.
 */
export function faultOfPath(path: string): string | undefined {
  const isPadded = IS_NODE_JS && /^1\.4[0-7]\./.test(process.versions.uv)
  if (!isPadded || systemPath(path) === path) return undefined
  return 'Abstract names of ipc need Node.js 22 or later. Use the path of a file'
}

/** ZeroMQ writes the abstract names of Linux with `@`. */
function systemPath(path: string): string {
  return process.platform === 'linux' ? path.replace(/^@/, '\0') : path
}

/**
 * Listens on a Unix socket.
 * @returns a function that removes the socket's file, or undefined for an abstract socket.
 */
function listenAtPath(
  server: Server,
  path: string,
  { backlog, isUrgent }: ListenOptions,
): (() => void) | undefined {
  const listenAt = (at: string): void => void server.listen({ path: at, backlog, exclusive: true })
  const isFile = systemPath(path) === path
  const remove = isFile ? listenAtFile(server, path, listenAt) : void listenAt(systemPath(path))
  if (!isUrgent || server.listening || !IS_NODE_JS) return remove
  throw failure(isFile ? 'EACCES' : 'EADDRINUSE')
}

/**
 * Starts listening synchronously. On failure it infers the error code, because Node.js reports the
 * real error only later.
 * @returns false if this runtime cannot listen synchronously.
 */
function listenNow(server: Server, { address, port }: Address, backlog: number): boolean {
  const { _listen2 } = server as unknown as { _listen2?: ListenNow }
  if (!IS_NODE_JS || typeof _listen2 !== 'function') return false
  _listen2.call(server, address, port, isIP(address), backlog)
  if (server.listening) return true
  const isOurs =
    /^(0\.0\.0\.0$|::$|127\.)/.test(address) || interfaces().some((one) => one.address === address)
  if (!isOurs) throw failure('EADDRNOTAVAIL')
  if (port === 0) throw failure('EMFILE')
  const isForbidden = port <= PRIVILEGED_PORT_MAX && (process.getuid?.() ?? 0) !== 0
  throw failure(isForbidden ? 'EACCES' : 'EADDRINUSE')
}

function failure(code: string): Error {
  return Object.assign(new Error(code), { code })
}
