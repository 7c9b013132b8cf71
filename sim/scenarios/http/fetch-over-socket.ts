// fetch() for the server of a program. It uses node:http, because the client of the real fetch()
// has real timers.

import { type IncomingMessage, request as send } from 'node:http'
import { Readable } from 'node:stream'
import { captureSite, withSite } from '../../../src/base/call-site.ts'
import { type ExecutionContext, outside } from '../execution-context.ts'
import { type FetchArguments, noteRequest } from './simulated-fetch.ts'
import { SimulatedSocket, socketError } from './socket.ts'

/** The limits of Node.js. */
const CONNECT_MS = 10_000
const IDLE_MS = 300_000
const REDIRECTS_MAX = 20
const REDIRECTS = [301, 302, 303, 307, 308]
const WITHOUT_BODY = [204, 205, 304]

interface Exchange {
  readonly url: string
  readonly method: string
  readonly headers: Record<string, string>
  readonly body: Buffer | undefined
  readonly signal: AbortSignal
}

/** @param called the function that the program has called. */
export async function fetchOverSocket(
  context: ExecutionContext,
  called: unknown,
  args: FetchArguments,
  dial: (socket: SimulatedSocket) => void,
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
    for (let count = 0; ; count++) {
      const answer = await exchange(context, next, dial)
      const redirected =
        request.redirect === 'follow' && count < REDIRECTS_MAX && redirectOf(next, answer)
      if (!redirected) return responseOf(answer, next)
      answer.resume()
      next = redirected
    }
  } catch (cause) {
    signal.throwIfAborted()
    throw withSite(new TypeError('fetch failed', { cause }), site)
  }
}

export function headersOf({ headersDistinct }: IncomingMessage): [string, string][] {
  return Object.entries(headersDistinct).flatMap(([name, values = []]) =>
    values.map((value): [string, string] => [name, value]),
  )
}

function exchange(
  context: ExecutionContext,
  { url, body, ...options }: Exchange,
  dial: (socket: SimulatedSocket) => void,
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
      accept: '*/*',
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

/** Only a redirect within the same server is followed. */
function redirectOf(
  sent: Exchange,
  { statusCode = 0, headers }: IncomingMessage,
): Exchange | undefined {
  if (!REDIRECTS.includes(statusCode) || headers.location === undefined) return undefined
  const { href: url, origin } = new URL(headers.location, sent.url)
  if (origin !== new URL(sent.url).origin) return undefined
  return statusCode >= 307 ? { ...sent, url } : { ...sent, url, method: 'GET', body: undefined }
}

function responseOf(answer: IncomingMessage, { url, signal }: Exchange): Response {
  const { statusCode: status = 0, statusMessage: statusText = '' } = answer
  const body = Readable.toWeb(answer).pipeThrough(new TransformStream(), { signal })
  const response = new Response(WITHOUT_BODY.includes(status) ? null : body, {
    status,
    statusText,
    headers: headersOf(answer),
  })
  return Object.defineProperty(response, 'url', { value: url })
}
