// Passes the request of a tab on, so that the server's checks apply as if it had come directly.

import {
  request as http,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http'
import { request as https } from 'node:https'
import { pipeline } from 'node:stream'
import { nameOf } from '../http/access-checks.ts'
import { inUrl, isLoopback } from '../http/addresses.ts'

/** These belong to one connection. With HTTPS, Vite speaks HTTP/2, whose own begin with a colon. */
const HOP_HEADER = /^(:.*|connection|keep-alive|transfer-encoding)$/
/** How long a silent server keeps a request that the browser has given up. */
const ABANDONED_MS = 5_000

/**
 * @returns the status of the answer.
 * @throws if there is none.
 */
export function forward(
  request: IncomingMessage,
  response: ServerResponse,
  target: URL,
): Promise<number> {
  return new Promise((resolve, reject) => {
    const send = target.protocol === 'https:' ? https : http
    const options = { method: request.method, headers: translateHeaders(request, target) }
    const upstream = send(target, options, (answer) => {
      const { statusCode = 502, headers } = answer
      response.writeHead(statusCode, withoutHopHeaders(headers))
      // Either side may break the event stream, and the tab then opens a new one.
      pipeline(answer, response, () => {})
      resolve(statusCode)
    })
    upstream.on('error', reject)
    request.on('error', (error) => upstream.destroy(error)).pipe(upstream)
    // A closing tab does not wait for the answer, but its goodbye still has to arrive.
    response.on('close', () => upstream.setTimeout(ABANDONED_MS, () => upstream.destroy()))
  })
}

/** Only Vite's own address becomes the server's. The server judges all other hosts and origins. */
export function translateHeaders(request: IncomingMessage, target: URL): IncomingHttpHeaders {
  const { localAddress = '', remoteAddress = '' } = request.socket
  const host = String(request.headers.host ?? request.headers[':authority'])
  const headers: IncomingHttpHeaders = { ...withoutHopHeaders(request.headers), host }
  if (isLoopback(nameOf(host)) || nameOf(host) === inUrl(localAddress)) {
    headers.host = target.host
    if (headers.origin?.replace(/^https?:\/\//, '') === host) headers.origin = target.origin
  }

  // A server without a token refuses this header, so `vite --host` does not open it to others.
  if (!isLoopback(remoteAddress) || request.httpVersion === '1.0')
    headers['x-forwarded-for'] = remoteAddress
  return headers
}

function withoutHopHeaders(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_HEADER.test(name)))
}
