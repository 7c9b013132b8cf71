// TCP servers of processes. A server checks its address and port, and keeps connections that its
// process has not accepted yet.

import { NetworkError } from '../../src/errors.ts'
import type { Address, Stream } from '../../src/host/host.ts'
import type { OpenConnection, OpenServer, Process, SimulatedMachine } from './network.ts'
import type { EndHandlers } from './tcp-chunks.ts'

/** The listen backlog: how many connections may wait for a paused process. */
const BACKLOG_MAX = 1_024

/** A TCP server of a process. */
export class Server implements OpenServer {
  readonly process: Process
  readonly address: string
  readonly port: number
  readonly accept: (connection: Stream) => EndHandlers
  /** Connections that arrived while the process was paused. */
  readonly waiting = new Set<OpenConnection>()

  /** @throws NetworkError if the address or port is not available. */
  constructor(
    process: Process,
    { address, port }: Address,
    accept: (connection: Stream) => EndHandlers,
  ) {
    const { machine } = process
    const isTaken = (wanted: number) => {
      for (const server of machine.servers) {
        const isSame = server.address === address || [server.address, address].includes('0.0.0.0')
        if (server.port === wanted && isSame) return true
      }
      return false
    }
    if (process.isFull()) throw portError(address, port, 'EMFILE')
    if (address !== '0.0.0.0' && !machine.has(address))
      throw portError(address, port, 'EADDRNOTAVAIL')
    if (port !== 0 && isTaken(port)) throw portError(address, port, 'EADDRINUSE')
    this.process = process
    this.address = address
    this.port = port === 0 ? machine.anyPort((free) => !isTaken(free)) : port
    this.accept = accept
    machine.servers.add(this)
    process.servers.add(this)
  }

  /** Closes the server. Connections that it has not accepted are reset. */
  close(): void {
    this.vanish()
    for (const connection of this.waiting) connection.deny()
    this.waiting.clear()
  }

  /** Removes the server, because its process has ended. */
  vanish(): void {
    this.process.machine.servers.delete(this)
    this.process.servers.delete(this)
  }
}

/** Finds the server that listens on an address. If several do, the last one wins. */
export function serverAt(
  { servers }: SimulatedMachine,
  { address, port }: Address,
): OpenServer | undefined {
  let found: OpenServer | undefined
  for (const server of servers) {
    const isHere = server.address === '0.0.0.0' || server.address === address
    if (server.port === port && isHere) found = server
  }
  return found
}

/**
 * Whether the listen backlog of a port is full, so that the OS ignores further connection attempts.
 */
export function isBacklogFull({ servers }: SimulatedMachine, at: number): boolean {
  for (const { port, waiting } of servers) {
    if (port === at && waiting.size >= BACKLOG_MAX) return true
  }
  return false
}

function portError(address: string, port: number, code: string): NetworkError {
  const cause = Object.assign(new Error(code), { code })
  return new NetworkError(`cannot listen at TCP port ${port} of ${address}: ${code}`, {
    cause,
    resource: { type: 'tcp-port', address, port },
  })
}
