// What the sockets and servers of node:net need of their process, and the arguments that they
// share.

import type { Process } from '../../world/network.ts'
import type { ExecutionContext } from '../execution-context.ts'
import type { ProgramServers } from '../http/program-servers.ts'
import type { Destination } from './addresses.ts'

export interface NetProcess {
  readonly executionContext: ExecutionContext
  /** The process as the simulated network sees it. */
  readonly systemProcess: Process
  readonly http: { readonly servers: ProgramServers }
  /** Undefined if the host is outside the run. */
  findHost(host: string): Destination | undefined
  /** See `Machine.refuse()`. */
  refuse(what: string, advice: string): never
  /** See `Machine.checkAlive()`. */
  checkAlive(): void
}

/** The unchecked options of listen() or connect(). */
export interface PlaceOptions {
  readonly path?: string
  readonly port?: unknown
  readonly host?: unknown
}

/** An address of the simulated network, as a program sees it. */
export function shownAddressOf(process: NetProcess, address: string): string {
  return process.findHost(address)?.shownAddress ?? address
}

/** @param args those of listen() or connect(). */
export function placeOf([first, second]: readonly unknown[]): PlaceOptions {
  if (typeof first === 'string' && Number.isNaN(Number(first))) return { path: first }
  if (typeof first === 'function') return {}
  return typeof first === 'object' ? Object(first) : { port: first, host: second }
}
