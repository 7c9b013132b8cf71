// The request with which fetch() follows a redirect.

import type { IncomingMessage } from 'node:http'

const REDIRECTS = [301, 302, 303, 307, 308]
const OF_BODY = /^content-(encoding|language|location|type|length)$/
const OF_ORIGIN = /^(authorization|proxy-authorization|cookie|host)$/

/** One request of a fetch(). */
export interface Exchange {
  readonly url: string
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer | undefined
  readonly signal: AbortSignal
}

/**
 * @returns undefined if the answer is the result of the fetch().
 * @throws Error with the cause, if the fetch() fails.
 */
export function followRedirect(
  sent: Exchange,
  { statusCode: status = 0, headers: { location } }: IncomingMessage,
  mode: Request['redirect'],
): Exchange | undefined {
  if (!REDIRECTS.includes(status) || mode === 'manual') return undefined
  if (mode === 'error') throw new Error('unexpected redirect')
  if (location === undefined) return undefined
  const { href: url, origin, protocol } = new URL(location, sent.url)
  if (!/^https?:$/.test(protocol)) throw new Error('URL scheme must be a HTTP(S) scheme')

  const becomesGet =
    status === 303 ? !/^(GET|HEAD)$/.test(sent.method) : status < 303 && sent.method === 'POST'
  const isElsewhere = origin !== new URL(sent.url).origin
  const kept = Object.entries(sent.headers).filter(
    ([name]) => !(becomesGet && OF_BODY.test(name)) && !(isElsewhere && OF_ORIGIN.test(name)),
  )
  const next = { ...sent, url, headers: Object.fromEntries(kept) }
  return becomesGet ? { ...next, method: 'GET', body: undefined } : next
}
