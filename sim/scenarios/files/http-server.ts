// The servers of node:http in a program file, such as a health endpoint. They start and stop, but
// no request ever comes.

import type { RequestListener, Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { isLocalhost } from './dns.ts'
import type { Machine } from './process-interface.ts'

/** A listener, with or without options before it. */
type ServerArguments = [listener?: RequestListener]

/** The unchecked options of listen(). */
interface ListenOptions {
  readonly path?: string
  readonly port?: unknown
  readonly host?: unknown
}

/** The port of a server that asks for an ephemeral one. */
const ANY_PORT = 49_152

/** The members that replace those of the real module. */
export function idleServersOf(machine: Machine, real: typeof import('node:http')): object {
  const { executionContext: owner, serverWarnings } = machine

  class IdleServer extends real.Server {
    #address: AddressInfo | string | null = null

    constructor(...args: ServerArguments) {
      super(...args)
      // The built-in 'listening' listener would start a real timer.
      this.removeAllListeners('listening')
      Object.defineProperty(this, 'listening', { get: () => this.#address !== null })
    }

    override listen(...args: unknown[]): this {
      const options = optionsOf(args)
      this.#address = options.path ?? addressOf(options)
      if (typeof this.#address !== 'string') {
        serverWarnings.noteListen(this, { ...this.#address, owner, givenPort: options.port })
      }
      return this.#announce('listening', args.at(-1))
    }

    override address(): AddressInfo | string | null {
      return this.#address
    }

    override close(callback?: unknown): this {
      this.#address = null
      serverWarnings.noteClose(this)
      return this.#announce('close', callback)
    }

    #announce(event: string, callback: unknown): this {
      if (typeof callback === 'function') this.once(event, callback as () => void)
      setTimeout(() => this.emit(event))
      return this
    }
  }
  const createServer = (...args: ServerArguments): Server => new IdleServer(...args)
  // Some packages call the class without `new`.
  const apply = (_: unknown, __: unknown, args: []): Server => createServer(...args)
  return { Server: new Proxy(IdleServer, { apply }), createServer }
}

/** @param args those of listen(). */
function optionsOf([first, second]: readonly unknown[]): ListenOptions {
  if (typeof first === 'string' && Number.isNaN(Number(first))) return { path: first }
  if (typeof first === 'function') return {}
  return typeof first === 'object' ? Object(first) : { port: first, host: second }
}

function addressOf(given: ListenOptions): AddressInfo {
  const host: string = typeof given.host === 'string' ? given.host : '::'
  const address = isLocalhost(host) ? '127.0.0.1' : host
  const family = address.includes(':') ? 'IPv6' : 'IPv4'
  return { address, family, port: Number(given.port) || ANY_PORT }
}
