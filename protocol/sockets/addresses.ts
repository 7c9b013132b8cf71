// Reads the addresses of sockets, such as `tcp://127.0.0.1:5555`.
// Spec: sockets.md 1.

import { canonicalIpv6 } from '../base/addresses.ts'
import { SocketError } from './errors.ts'

/**
 * The host of a TCP address is `*`, an IP address, or the name of a machine or of an interface.
 * Port 0 lets the system choose.
 */
export interface TcpAddress {
  readonly host: string
  readonly port: number
}

const NAME = /^(\*|\w[\w.-]*)$/

/** @throws SocketError unless the address has both parts (sockets.md 1.1). */
export function splitAddress(address: string): { transport: string; path: string } {
  const [, transport, path] = /^(.+?):\/\/(.+)$/s.exec(address) ?? []
  if (transport === undefined || path === undefined) throw new SocketError('EINVAL')
  return { transport, path }
}

/**
 * Reads what follows `tcp://`.
 * @throws SocketError (sockets.md 1.2 and 1.3).
 */
export function parseTcpAddress(path: string, use: 'bind' | 'connect'): TcpAddress {
  const [, bracketed, plain, digits] = /^(?:\[(.+)\]|(.+)):(\*|\d{1,5})$/.exec(path) ?? []
  const text = bracketed ?? plain ?? ''
  const host = NAME.test(text) ? text : canonicalIpv6(text)
  const port = digits === '*' ? 0 : Number(digits)
  const isWild = host === '*' || port === 0
  if (host === undefined || port > 0xffff || (isWild && use === 'connect')) {
    throw new SocketError('EINVAL')
  }
  return { host, port }
}

export function formatTcpAddress({ host, port }: TcpAddress): string {
  return host.includes(':') ? `tcp://[${host}]:${port}` : `tcp://${host}:${port}`
}
