// fetch() for the server of a program. It uses node:http, because the client of the real fetch()
// has real timers.

import { type IncomingMessage, request as send } from 'node:http'
import { captureSite, withSite } from '../../../src/base/call-site.ts'
import { type ExecutionContext, outside } from '../execution-context.ts'
import { type Exchange, followRedirect } from './redirects.ts'
import { findRefusal } from './refused-urls.ts'
import { asFetchCause, responseOf } from './responses.ts'
import { type FetchArguments, type FetchCall, noteRequest } from './simulated-fetch.ts'
import { SimulatedSocket, socketError } from './socket.ts'

/** The limits of Node.js. */
const CONNECT_MS = 10_000
const IDLE_MS = 300_000
const REDIRECTS_MAX = 20
/** The headers that Node.js adds. */
const USUAL_HEADERS = {
  accept: '*/*',
  'accept-language': '*',
  'sec-fetch-mode': 'cors',
  'user-agent': 'node',
  'accept-encoding': 'gzip, deflate',
}

export type Dial = (socket: SimulatedSocket) => void

/** Where the URLs of a fetch() and of its redirects lead. */
export interface Routes {
  /** Undefined unless the URL leads to a program. */
  dialerOf(url: string): Dial | undefined
  /** Asks the option `fetch`. */
  fetchMock(args: FetchArguments): Promise<Response>
}

export async function fetchOverSocket(
  { context, called, attempt }: FetchCall,
  args: FetchArguments,
  routes: Routes,
): Promise<Response> {
  const site = captureSite(called)
  // Node.js loads these classes at their first use, which must not happen in a simulated process.
  outside(() => [Request, TransformStream])
  const request = new Request(...args)
  const { url, method } = request
  const signal = args[1]?.signal ?? request.signal
  noteRequest(context, called, method, url)

  const body = request.body ? Buffer.from(await request.arrayBuffer()) : undefined
  let next: Exchange = { url, method, headers: Object.fromEntries(request.headers), body, signal }
  try {
    for (let count = 0; count <= REDIRECTS_MAX; count++) {
      const blocked = findRefusal(next.url)
      if (blocked) throw blocked
      const dial = routes.dialerOf(next.url)
      if (dial === undefined) {
        const answer = routes.fetchMock([next.url, { ...next, body: next.body ?? null }])
        return answer.then(asRedirected)
      }

      const answer = await exchange(context, next, dial)
      const redirected = followRedirect(next, answer, request.redirect)
      if (redirected === undefined) {
        attempt.answer(Number(answer.statusCode))
        const response = responseOf(answer, next, url)
        return count > 0 ? asRedirected(response) : response
      }
      answer.resume()
      next = redirected
    }
    throw new Error('redirect count exceeded')
  } catch (cause) {
    const error = signal.aborted
      ? signal.reason
      : withSite(new TypeError('fetch failed', { cause: asFetchCause(cause) }), site)
    attempt.fail(error)
    throw error
  }
}

function asRedirected(response: Response): Response {
  return Object.defineProperty(response, 'redirected', { value: true })
}

function exchange(
  context: ExecutionContext,
  { url, body, ...options }: Exchange,
  dial: Dial,
): Promise<IncomingMessage> {
  options.signal.throwIfAborted()
  const socket = new SimulatedSocket(context)
  socket.setTimeout(CONNECT_MS, () =>
    socket.destroy(socketError(socket.connecting ? 'connect' : 'read', 'ETIMEDOUT')),
  )
  socket.once('connect', () => socket.setTimeout(IDLE_MS))
  dial(socket)

  return new Promise((resolve, reject) => {
    const headers = {
      ...USUAL_HEADERS,
      ...options.headers,
      ...(body && { 'content-length': body.length }),
    }
    const request = send(url, { ...options, headers, createConnection: () => socket }, (answer) => {
      if (Number(answer.statusCode) >= 500) context.handlers.errors.handleRefusal(context)
      resolve(answer)
    })
    request.on('error', reject).end(body)
  })
}
