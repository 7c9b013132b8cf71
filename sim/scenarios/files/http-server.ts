// The servers of node:http in a program file, such as a health endpoint. They start and stop, but
// no request ever comes.

import type { RequestListener, Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { isLocalhost } from './dns.ts'

/** A listener, with or without options before it. */
type ServerArguments = [listener?: RequestListener]

/** The port of a server that asks for an ephemeral one. */
const ANY_PORT = 49_152

/** The members that replace those of the real module. */
export function idleServersOf(real: typeof import('node:http')): object {
  class IdleServer extends real.Server {
    #address: AddressInfo | string | null = null

    constructor(...args: ServerArguments) {
      super(...args)
      // The built-in 'listening' listener would start a real timer.
      this.removeAllListeners('listening')
      Object.defineProperty(this, 'listening', { get: () => this.#address !== null })
    }

    override listen(...args: unknown[]): this {
      this.#address = addressOf(args)
      return this.#announce('listening', args.at(-1))
    }

    override address(): AddressInfo | string | null {
      return this.#address
    }

    override close(callback?: unknown): this {
      this.#address = null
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
function addressOf([first, second]: readonly unknown[]): AddressInfo | string {
  if (typeof first === 'string' && Number.isNaN(Number(first))) return first
  const given = typeof first === 'object' ? Object(first) : { port: first, host: second }
  const host: string = typeof given.host === 'string' ? given.host : '::'
  const address = isLocalhost(host) ? '127.0.0.1' : host
  const family = address.includes(':') ? 'IPv6' : 'IPv4'
  return given.path ?? { address, family, port: Number(given.port) || ANY_PORT }
}
