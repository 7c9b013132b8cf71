// Answers the HTTP requests of browsers.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { checkOrigin, checkToken } from './guard.ts'
import { APP_PATH, readPage } from './pages.ts'
import { Refusal } from './refusal.ts'
import { EVENTS_PATH, POST_LENGTH_MAX, POST_PATH, type TabPost } from './shared/exchange.ts'
import type { Tabs } from './tabs.ts'

/** A stream with more unsent bytes is closed. Its tabs go on in a new one. */
const BACKLOG_BYTES_MAX = 134_217_728
const TAB_ID = /^\w{16,64}$/

const HEADERS: Readonly<Record<string, string>> = {
  'cache-control': 'no-store',
  'content-type': 'text/plain; charset=utf-8',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
}

/** What a server serves, and to whom. */
export interface Site {
  readonly tabs: Tabs
  readonly token: string | undefined
  readonly names: readonly string[]
  readonly app: string | undefined
}

/** Answers one request. It never rejects. */
export async function answer(
  site: Site,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    checkOrigin(request, site.names)
    const { method, url = '' } = request
    const path = url.replace(/\?.*/, '')
    if (path === EVENTS_PATH || path === POST_PATH) checkToken(request, site.token)
    if (method === 'POST' && path === POST_PATH) {
      const count = site.tabs.handlePost(await readPost(request))
      response.writeHead(200, HEADERS).end(String(count))
    } else if (method !== 'GET' && method !== 'HEAD')
      throw new Refusal(405, 'pages can only be read')
    else if (path === EVENTS_PATH) stream(site.tabs, response)
    else if (`${path}/` === APP_PATH) response.writeHead(307, { location: APP_PATH }).end()
    else {
      const { headers, body } = await readPage(path, site.app)
      response.writeHead(200, { ...HEADERS, ...headers }).end(body)
    }
  } catch (error) {
    const { status, message } =
      error instanceof Refusal ? error : new Refusal(400, 'this request cannot be read')
    response.writeHead(status, HEADERS).end(message)
  }
}

function stream(tabs: Tabs, response: ServerResponse): void {
  response.writeHead(200, {
    ...HEADERS,
    'content-type': 'text/event-stream',
    'x-accel-buffering': 'no',
  })
  const remove = tabs.addStream((text) => {
    if (response.writableLength > BACKLOG_BYTES_MAX) response.destroy()
    else response.write(text)
  })
  response.on('close', remove)
}

async function readPost(request: IncomingMessage): Promise<TabPost> {
  let body = ''
  for await (const text of request.setEncoding('utf8')) {
    body += text
    if (body.length > 2 * POST_LENGTH_MAX) throw new Refusal(413, 'this post is too large')
  }
  const post: TabPost = JSON.parse(body)
  const { tab, seen, first, commands } = post
  const isNumbered = Number.isInteger(seen) && Number.isInteger(first)
  if (typeof tab === 'string' && TAB_ID.test(tab) && isNumbered && Array.isArray(commands))
    return post
  throw new Refusal(400, 'this is no post of a tab')
}
