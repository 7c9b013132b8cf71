// Chooses the ports of inboxes. Peers, firewalls and C Zyre remember ports, so a node keeps its own
// as long as they are free.

import { NetworkError } from '../../errors.ts'

/** The inclusive range of ports to try for an inbox. 0 lets the host choose. */
export interface PortRange {
  readonly from: number
  readonly to: number
}

/** The most addresses whose port is remembered. */
const ADDRESSES_MAX = 32

/** The ports at which a node has had its inboxes. */
export class InboxPorts {
  readonly #byAddress = new Map<string, number>()

  /**
   * Opens an inbox at the port that it had at this address before, or at the node's first port, or
   * else at a free port.
   * @throws the error of `open`. If it means that the port is taken, the next port is tried first.
   */
  async listen<Server extends { readonly port: number }>(
    address: string,
    range: PortRange,
    open: (port: number) => Server | Promise<Server>,
  ): Promise<Server> {
    const [first = 0] = this.#byAddress.values()
    const wanted = [this.#byAddress.get(address) ?? first, first].filter((port) => port > 0)
    const server = await listenAt(range, [...new Set(wanted)], open)
    // Evict the oldest entry, but keep the node's first port.
    if (!this.#byAddress.has(address) && this.#byAddress.size >= ADDRESSES_MAX) {
      const [, oldest] = this.#byAddress.keys()
      this.#byAddress.delete(oldest as string)
    }
    this.#byAddress.set(address, server.port)
    return server
  }
}

async function listenAt<Server>(
  { from, to }: PortRange,
  wanted: readonly number[],
  open: (port: number) => Server | Promise<Server>,
): Promise<Server> {
  const ports = wanted.filter((port) => to === 0 || (port >= from && port <= to))
  for (let port = from; port < to; port++) if (!ports.includes(port)) ports.push(port)
  for (const port of ports) {
    try {
      return await open(port)
    } catch (error) {
      if (!isPortTaken(error)) throw error
    }
  }
  return open(to)
}

/**
 * Whether another port may be free. Windows answers EACCES for ports that it reserves, for example
 * for Hyper-V.
 */
function isPortTaken(error: unknown): boolean {
  const cause = error instanceof NetworkError ? error.cause : undefined
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined
  return code === 'EADDRINUSE' || code === 'EACCES'
}
