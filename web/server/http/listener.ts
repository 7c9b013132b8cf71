// Listens at a port, with HTTP or HTTPS.

import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import type { Socket } from 'node:net'
import { NetworkError } from '../../../src/errors.ts'
import type { Certificate } from './certificate.ts'

export const DEFAULT_PORT = 5680
const CONNECTIONS_MAX = 2_048
/** The first byte of a client that speaks TLS. */
const TLS_HANDSHAKE = 0x16
/** A connection that sends nothing for this time is closed. Node.js waits as long for headers. */
const FIRST_BYTE_MS = 60_000

/** A server that listens. */
export interface Listener {
  readonly server: Server
  /** Also ends all connections. */
  close(): void
}

/**
 * @param port if undefined: the default port, or any free port if that is taken.
 * @throws NetworkError if the address is not available.
 */
export async function listen(
  host: string,
  port: number | undefined,
  certificate: Certificate | undefined,
): Promise<Listener> {
  const server = certificate === undefined ? createServer() : createTlsServer(certificate)
  server.maxConnections = CONNECTIONS_MAX
  try {
    await once(server.listen({ host, port: port ?? DEFAULT_PORT }), 'listening')
  } catch (cause) {
    if (port === undefined && (cause as NodeJS.ErrnoException).code === 'EADDRINUSE')
      return listen(host, 0, certificate)
    throw new NetworkError(
      `the page cannot be served at ${host}:${port ?? DEFAULT_PORT}: choose another address or port`,
      { cause },
    )
  }

  // closeAllConnections() would miss those that have not finished their handshake.
  const sockets = new Set<Socket>()
  server.on('connection', (socket) => sockets.add(socket.on('close', () => sockets.delete(socket))))
  // If a connection cannot be accepted, its browser tries again.
  server.on('error', () => {})

  return {
    server,
    close() {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}

/**
 * Creates an HTTPS server that also accepts plain HTTP, so that people who type the address without
 * `https://` can be redirected.
 */
function createTlsServer(certificate: Certificate): Server {
  const server = createSecureServer(certificate.pem)
  const handshakes = server.listeners('connection')
  const begin = async (socket: Socket): Promise<void> => {
    const bytes: Buffer | null = socket.read()
    if (bytes === null) return void socket.destroy()
    socket.unshift(bytes)
    if (bytes[0] !== TLS_HANDSHAKE) return void server.emit('secureConnection', socket)
    if (await certificate.renew()) server.setSecureContext(certificate.pem)
    if (!socket.destroyed) for (const handshake of handshakes) handshake.call(server, socket)
  }
  return server.removeAllListeners('connection').on('connection', (socket: Socket) => {
    const end = (): void => void socket.destroy()
    socket.on('error', end).setTimeout(FIRST_BYTE_MS, end)
    socket.once('readable', () => void begin(socket.setTimeout(0)).catch(end))
  })
}
