// Answers the HTTP requests of browsers.

import type { IncomingMessage, ServerResponse } from 'node:http'
import {
  EVENTS_PATH,
  GOODBYE_PATH,
  POST_PATH,
  SERVER_HEADER,
  type TabPost,
} from '../shared/exchange.ts'
import { DOWNLOAD_PATH } from '../shared/operations.ts'
import { checkOrigin, checkToken, tokenOf } from './guard.ts'
import { APP_PATH, readPage } from './pages.ts'
import { type PostReader, SHORT_POST_BYTES } from './posts.ts'
import { Refusal } from './refusal.ts'
import type { Tabs } from './tabs.ts'

/** Only beats are written to a stream that is full. After so many it is closed, and its tabs go on in a new one. */
const UNREAD_BEATS_MAX = 120

const HEADERS: Readonly<Record<string, string>> = {
  'cache-control': 'no-store',
  'content-type': 'text/plain; charset=utf-8',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  [SERVER_HEADER]: 'yes',
}

/** What a server serves, and to whom. */
export interface Site {
  readonly tabs: Tabs
  readonly posts: PostReader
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
    if (path === EVENTS_PATH || path === POST_PATH) checkToken(tokenOf(request), site.token)
    if (method === 'POST' && (path === POST_PATH || path === GOODBYE_PATH)) {
      const post = await (path === POST_PATH
        ? site.posts.read(request)
        : readGoodbye(site, request))
      const count = site.tabs.handlePost(post)
      response.writeHead(200, HEADERS).end(String(count))
    } else if (method !== 'GET' && method !== 'HEAD')
      throw new Refusal(405, 'pages can only be read')
    else if (path === EVENTS_PATH) stream(site.tabs, response)
    else if (path.startsWith(`/${DOWNLOAD_PATH}`))
      await site.tabs.downloads.answer(path.slice(DOWNLOAD_PATH.length + 1), request, response)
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

/** Its token is in its body, so it is read before it is trusted. Browsers do not let other sites send its type. */
async function readGoodbye(site: Site, request: IncomingMessage): Promise<TabPost> {
  if (request.headers['content-type'] !== 'application/json') {
    throw new Refusal(415, 'a goodbye has the type application/json')
  }
  const post = await site.posts.read(request, SHORT_POST_BYTES)
  checkToken(post.token, site.token)
  return { ...post, isLast: true }
}

function stream(tabs: Tabs, response: ServerResponse): void {
  response.writeHead(200, {
    ...HEADERS,
    'content-type': 'text/event-stream',
    'x-accel-buffering': 'no',
  })
  let unreadCount = 0
  const isFull = (): boolean => response.writableNeedDrain || response.destroyed
  const remove = tabs.addStream((event) => {
    unreadCount = isFull() ? unreadCount + 1 : 0
    if (unreadCount > UNREAD_BEATS_MAX) response.destroy()
    else response.write(event)
  }, isFull)
  response.on('drain', () => tabs.handleDrain()).on('close', remove)
}
