/** A web server, and requests to it whose headers a test chooses freely. */

import dns from 'node:dns'
import { once } from 'node:events'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Test } from 'tap'
import { serveWeb, type WebOptions } from '../../web/server/index.ts'
import { createNodes } from './nodes.ts'

export const TOKEN = 'x'.repeat(16)
/** The first post of a tab. */
export const POST = JSON.stringify({
  tab: 'a'.repeat(16),
  isNew: true,
  seen: 0,
  first: 1,
  commands: [],
})

/**
 * A spelling of loopback that the server takes for an address in a LAN. The test resolves it,
 * because not every system does.
 */
export function elsewhere(t: Test): string {
  const short = '127.1'
  const { lookup } = dns
  t.capture(dns, 'lookup', (host, ...rest) => lookup(host === short ? '127.0.0.1' : host, ...rest))
  return short
}

/** The node `host` with its server. */
export async function start(t: Test, options: WebOptions = {}) {
  const [{ lyre }] = await createNodes(t, ['host'])
  return { lyre, server: await serveWeb(lyre, { port: 0, ...options }) }
}

/** Sends a GET, or with a body a POST. */
export async function ask({ port }, path: string, headers = {}, body?: string) {
  const method = body === undefined ? 'GET' : 'POST'
  const [response] = await once(
    request({ host: '127.0.0.1', port, path, method, headers, agent: false }).end(body),
    'response',
  )
  return {
    status: response.statusCode,
    headers: response.headers,
    policy: response.headers['content-security-policy'],
    body: await text(response),
  }
}
