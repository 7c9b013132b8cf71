/** A network on loopback whose connections a test can break at any byte, and stall. */

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import type { Host, Streams } from 'lyre/sim'

/** From the dialling node to the inbox, or back. */
export type Direction = 'out' | 'back'

const DIRECTIONS = ['out', 'back'] as const

/** Where a connection breaks. */
export interface Cut {
  readonly direction: Direction
  /** How many bytes get through in that direction before it breaks. */
  readonly bytes: number
  /**
   * Whether both sides get a reset (RST). Otherwise they get everything that was forwarded, and an
   * end (FIN).
   */
  readonly resets: boolean
}

export interface NetworkHandlers {
  /** @returns where the next connection breaks; undefined if it never does. */
  plan(): Cut | undefined
  /** Called after a connection broke as planned. */
  broken?(connection: Connection): void
}

/** Forwards each connection between nodes of this process over its own sockets. */
export class BreakableNetwork {
  readonly connections = new Set<Connection>()
  readonly #handlers: NetworkHandlers
  readonly #servers: Server[] = []
  /** The forwarding port for each port of an inbox. */
  readonly #ports = new Map<number, number>()
  #isStalled = false

  constructor(handlers: NetworkHandlers) {
    this.#handlers = handlers
  }

  /** @returns the same host, whose connections go through this network. */
  host(host: Host): Host {
    const { streams } = host
    const listen: Streams['listen'] = async (at, accept) => {
      const server = await streams.listen(at, accept)
      this.#ports.set(server.port, await this.#forward(server.port))
      return server
    }
    const dial: Streams['connect'] = ({ address, port }, handlers) =>
      streams.connect({ address, port: this.#ports.get(port) ?? port }, handlers)
    return { ...host, streams: { listen, connect: dial } }
  }

  /** Stops forwarding, also for later connections. Neither side can see that. */
  stall(): void {
    this.#isStalled = true
    for (const connection of this.connections) connection.stall()
  }

  resume(): void {
    this.#isStalled = false
    for (const connection of this.connections) connection.resume()
  }

  async close(): Promise<void> {
    for (const connection of this.connections) connection.break(true)
    for (const server of this.#servers) {
      server.close()
      await once(server, 'close')
    }
  }

  async #forward(inboxPort: number): Promise<number> {
    const server = createServer({ noDelay: true }, (dialled) => {
      const inbox = connect({ host: '127.0.0.1', port: inboxPort, noDelay: true })
      const connection = new Connection({ dialled, inbox }, this.#handlers)
      this.connections.add(connection)
      if (this.#isStalled) connection.stall()
      inbox.once('close', () => this.connections.delete(connection))
    }).listen(0, '127.0.0.1')
    this.#servers.push(server)
    await once(server, 'listening')
    return (server.address() as AddressInfo).port
  }
}

/** A port without a listener, so the system refuses the connection. */
const CLOSED_PORT = 1

/** A host whose dials are all refused. */
export function withoutDials(host: Host): Host {
  const { listen, connect } = host.streams
  const refuse: Streams['connect'] = ({ address }, handlers) =>
    connect({ address, port: CLOSED_PORT }, handlers)
  return { ...host, streams: { listen, connect: refuse } }
}

/** A connection between two nodes, made of two TCP connections. */
export class Connection {
  readonly #sockets: { readonly dialled: Socket; readonly inbox: Socket }
  readonly #handlers: NetworkHandlers
  readonly #cut: Cut | undefined
  #leftBytes: number
  readonly #stalled = new Set<Direction>()
  #isBroken = false

  constructor(
    sockets: { readonly dialled: Socket; readonly inbox: Socket },
    handlers: NetworkHandlers,
  ) {
    this.#sockets = sockets
    this.#handlers = handlers
    this.#cut = handlers.plan()
    this.#leftBytes = this.#cut?.bytes ?? Number.POSITIVE_INFINITY
    this.#forward('out')
    this.#forward('back')
  }

  /** @param resets whether both sides get a reset (RST) at once. */
  break(resets: boolean): void {
    if (this.#isBroken) return
    this.#isBroken = true
    for (const socket of [this.#sockets.dialled, this.#sockets.inbox]) {
      if (resets) socket.resetAndDestroy()
      else socket.destroySoon()
    }
  }

  /** Stops forwarding in these directions. Neither side can see that. */
  stall(...directions: readonly Direction[]): void {
    for (const direction of directions.length > 0 ? directions : DIRECTIONS) {
      this.#stalled.add(direction)
      this.#from(direction).pause()
    }
  }

  /** Forwards again, beginning with the data that waited. */
  resume(): void {
    for (const direction of this.#stalled) {
      this.#stalled.delete(direction)
      this.#from(direction).resume()
    }
  }

  #from(direction: Direction): Socket {
    return direction === 'out' ? this.#sockets.dialled : this.#sockets.inbox
  }

  #forward(direction: Direction): void {
    const from = this.#from(direction)
    const to = this.#from(direction === 'out' ? 'back' : 'out')
    from.on('data', (bytes) => {
      if (this.#isBroken) return
      const isCounted = this.#cut?.direction === direction
      if (isCounted && bytes.length >= this.#leftBytes) {
        to.write(bytes.subarray(0, this.#leftBytes))
        this.break(this.#cut.resets)
        this.#handlers.broken?.(this)
        return
      }
      if (isCounted) this.#leftBytes -= bytes.length
      if (to.write(bytes)) return
      from.pause()
      to.once('drain', () => {
        if (!this.#stalled.has(direction)) from.resume()
      })
    })
    from.on('error', () => {})
    from.on('close', (hadError) => this.break(hadError))
  }
}
