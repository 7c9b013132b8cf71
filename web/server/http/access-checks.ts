// Access checks for requests: the token, and the Host and Origin headers against DNS rebinding and
// cross-site requests.

import { createHash, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { TOKEN_HEADER } from '../../shared/tab-protocol.ts'
import { HttpError } from '../http-error.ts'
import { type Addresses, inUrl } from './addresses.ts'

/** Headers that show that a request came through a proxy. */
const PROXY_HEADERS = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip']
const PROXY_ADVICE =
  'give the server the URL of this page in aliases (--alias URL), and open the link that it then shows'

/** @throws HttpError if the request is for another server. */
export function checkHost({ headers, socket }: IncomingMessage, addresses: Addresses): void {
  const name = nameOf(headers.host?.toLowerCase() ?? '')
  if (![inUrl(socket.localAddress ?? ''), ...addresses.names].includes(name)) {
    throw new HttpError(
      403,
      `this server does not have the name ${name}: use its address, or add the name to aliases (--alias)`,
    )
  }
}

/** @throws HttpError if the request comes from another site. */
export function checkOrigin({ headers }: IncomingMessage, addresses: Addresses): void {
  const host = headers.host?.toLowerCase() ?? ''
  if (headers.origin !== undefined && !isOwnOrigin(headers.origin, host, addresses))
    throw new HttpError(
      403,
      `only pages of this server may use it. Behind a proxy, ${PROXY_ADVICE}`,
    )
}

function isOwnOrigin(origin: string, host: string, { roots, aliasNames }: Addresses): boolean {
  const authority = /^https?:\/\/(.+)/.exec(origin)?.[1] ?? 'null:'
  if (authority === host || roots.some((root) => root.origin === origin)) return true
  // Match aliases without the port, because a proxy may replace `Host` or drop its port. If `Host`
  // has the alias with another port, refuse.
  const name = nameOf(authority)
  return aliasNames.includes(name) && !host.startsWith(`${name}:`)
}

export function nameOf(authority: string): string {
  return authority.replace(/:\d+$/, '')
}

/**
 * A server without a token is for this machine alone, and a proxy would let everybody in. With its
 * defaults, nginx adds no header, but speaks HTTP/1.0, which no browser does.
 * @throws HttpError if the request has passed a proxy.
 */
export function checkDirect({ headers, httpVersion }: IncomingMessage): void {
  if (httpVersion === '1.0' || PROXY_HEADERS.some((name) => name in headers))
    throw new HttpError(403, `this server has no token, so it refuses proxies: ${PROXY_ADVICE}`)
}

/** The token in the headers of a request. */
export function tokenOf({ headers }: IncomingMessage): string | undefined {
  return headers[TOKEN_HEADER]?.toString() ?? headers.authorization?.replace(/^Bearer /, '')
}

/**
 * A request needs some token even if the server has none, because browsers do not let other sites
 * set a header.
 * @throws HttpError without the token.
 */
export function checkToken(given: string | undefined, token: string | undefined): void {
  const hash = (text: string): Buffer => createHash('sha256').update(text).digest()
  if (given !== undefined && timingSafeEqual(hash(given), hash(token ?? given))) return
  throw new HttpError(
    401,
    'this link is incomplete or too old: open the whole link that the server shows, or scan its code',
  )
}
