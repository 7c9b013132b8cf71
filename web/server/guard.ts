// Decides which requests may pass. Other sites can make a browser send requests here, also under a name of their own.

import { createHash, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { isIPv6 } from 'node:net'
import { hostname } from 'node:os'
import { TOKEN_HEADER } from '../shared/exchange.ts'
import { Refusal } from './refusal.ts'

/** An address or a name as it stands in a URL. */
export function inUrl(address: string): string {
  const plain = address.replace(/^::ffff:(?=\d+\.)|%.*/g, '').toLowerCase()
  return isIPv6(plain) ? `[${plain}]` : plain
}

/** @param names more names of this server. @throws Refusal if the request is for another server, or comes from another site. */
export function checkOrigin({ headers, socket }: IncomingMessage, names: readonly string[]): void {
  const host = headers.host?.toLowerCase() ?? ''
  const own = [
    'localhost',
    '127.0.0.1',
    '::1',
    socket.localAddress ?? '',
    hostname(),
    `${hostname()}.local`,
  ]
  if (![...own, ...names].map(inUrl).includes(host.replace(/:\d+$/, ''))) {
    throw new Refusal(
      403,
      'this server has another name: use its address, or add this one to aliases (--alias)',
    )
  }
  if (![undefined, `http://${host}`, `https://${host}`].includes(headers.origin)) {
    throw new Refusal(403, 'only pages of this server may use it')
  }
}

/** The token in the headers of a request. */
export function tokenOf({ headers }: IncomingMessage): string | undefined {
  return headers[TOKEN_HEADER]?.toString() ?? headers.authorization?.replace(/^Bearer /, '')
}

/**
 * A request needs some token even if the server has none, because browsers do not let other sites set a header.
 * @throws Refusal without the token.
 */
export function checkToken(given: string | undefined, token: string | undefined): void {
  const hash = (text: string): Buffer => createHash('sha256').update(text).digest()
  if (given !== undefined && timingSafeEqual(hash(given), hash(token ?? given))) return
  throw new Refusal(
    401,
    'this link is incomplete or too old: open the whole link that the server shows, or scan its code',
  )
}
