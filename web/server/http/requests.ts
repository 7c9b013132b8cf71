// Answers the HTTP requests of browsers.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { TLSSocket } from 'node:tls'
import { DOWNLOAD_PATH } from '../../shared/operations.ts'
import {
  APP_VERSION_PATH,
  EVENTS_PATH,
  GOODBYE_PATH,
  POST_PATH,
  SERVED_VERSIONS,
  SERVER_HEADER,
  type TabPost,
  VERSION_PATH,
} from '../../shared/tab-protocol.ts'
import { HttpError } from '../http-error.ts'
import type { EncodedEvent } from '../tabs/tab-send-queue.ts'
import type { Tabs } from '../tabs/tabs.ts'
import { checkDirect, checkHost, checkOrigin, checkToken, tokenOf } from './access-checks.ts'
import type { Addresses } from './addresses.ts'
import { APP_PATH, serveAppFile, UNKNOWN_PATH } from './app-files.ts'
import { builtFile, type Headers } from './page-files-and-headers.ts'
import type { PageVersions } from './page-versions.ts'
import { type PostReader, SHORT_POST_BYTES } from './post-reader.ts'
import type { SecretFiles } from './secret-files.ts'

/**
 * Only heartbeats are written to a full stream. After this many it is closed, and its tabs continue
 * on a new one.
 */
const UNREAD_BEATS_MAX = 120

/** Matches the paths that this server serves. */
const OWN_PATH = /^\/($|index\.html$|lyre\.js$|lyre\/|app(\/|$))/
/**
 * Exempt from the origin check, so that the page can show why its origin is refused. Without CORS
 * headers, other sites cannot use it.
 */
const PAGE_SCRIPT = '/lyre/page.js'
const TAB_PATHS: readonly string[] = [EVENTS_PATH, POST_PATH, GOODBYE_PATH]

/** Each response has these, unless it sets others. */
const HEADERS: Headers = {
  'cache-control': 'no-store',
  'content-type': 'text/plain; charset=utf-8',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  [SERVER_HEADER]: SERVED_VERSIONS,
}

/** What a server serves, and to whom. */
export interface Site {
  readonly tabs: Tabs
  readonly posts: PostReader
  readonly versions: PageVersions
  readonly token: string | undefined
  readonly addresses: Addresses
  readonly app: string | undefined
  readonly frameOrigins: readonly string[]
  readonly secrets: SecretFiles
}

/** Answers one request. It never rejects. */
export async function answer(
  site: Site,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value)
  try {
    checkHost(request, site.addresses)
    const { method, url = '', headers, socket } = request
    const path = pathOf(site, url)
    if (path !== PAGE_SCRIPT) checkOrigin(request, site.addresses)
    if (site.addresses.isSecure && !(socket instanceof TLSSocket)) {
      response.writeHead(307, { location: `https://${headers.host}${url}`, connection: 'close' })
      response.end('this port has HTTPS: use https:// in place of http://')
    } else if (TAB_PATHS.includes(path)) await answerTab(site, path, request, response)
    else if (method === 'GET' || method === 'HEAD') await answerFile(site, path, request, response)
    else throw new HttpError(405, 'pages can only be read')
  } catch (error) {
    const { status, message } =
      error instanceof HttpError ? error : new HttpError(400, 'this request cannot be read')
    if (response.headersSent) response.destroy()
    else response.writeHead(status).end(message)
  }
}

/**
 * The request path without the prefix that a reverse proxy may have left on it, which can be just
 * an extra slash.
 */
function pathOf({ addresses, app }: Site, url: string): string {
  const path = url.replace(/\?.*/, '').replace(/^\/+/, '/')
  if (app !== undefined && path.startsWith(APP_PATH)) return path
  const below = addresses.roots
    .filter(({ pathname }) => `${path}/`.startsWith(pathname))
    .map(({ pathname }) => `/${path.slice(pathname.length)}`)
  return below.findLast((rest) => rest !== path && OWN_PATH.test(rest)) ?? path
}

async function answerTab(
  site: Site,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (site.token === undefined) checkDirect(request)
  if (path !== GOODBYE_PATH) checkToken(tokenOf(request), site.token)
  const method = path === EVENTS_PATH ? 'GET' : 'POST'
  if (request.method !== method) throw new HttpError(405, `this path needs ${method}`)

  // A site that forwards to us, as Next.js does, cannot shut down until its connections have ended.
  const { host, 'x-forwarded-host': siteHost = host } = request.headers
  const isForwarded = siteHost !== host
  if (isForwarded) response.setHeader('connection', 'close')

  if (path === EVENTS_PATH) return stream(site.tabs, response, isForwarded)
  const post = await (path === POST_PATH ? site.posts.read(request) : readGoodbye(site, request))
  response.end(String(site.tabs.handlePost(post)))
}

async function answerFile(
  { tabs, app, frameOrigins, secrets, versions }: Site,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const built = builtFile(path, frameOrigins, request.url)
  if (built !== undefined) response.writeHead(200, built.headers).end(built.body)
  else if (path === VERSION_PATH) response.end(versions.ofDashboard())
  else if (path === APP_VERSION_PATH) response.end(await versions.ofApp())
  else if (path.startsWith(`/${DOWNLOAD_PATH}`))
    await tabs.downloads.answer(path.slice(DOWNLOAD_PATH.length + 1), request, response)
  else if (app !== undefined)
    await serveAppFile({ app, frameOrigins, secrets }, path, request, response)
  else throw new HttpError(404, UNKNOWN_PATH)
}

/**
 * Reads the last post of a closing tab. Its token is in the body, so it is read before
 * authentication. The JSON content type keeps other sites out.
 */
async function readGoodbye(site: Site, request: IncomingMessage): Promise<TabPost> {
  if (request.headers['content-type'] !== 'application/json') {
    throw new HttpError(415, 'a goodbye has the type application/json')
  }
  const post = await site.posts.read(request, SHORT_POST_BYTES)
  checkToken(post.token, site.token)
  return { ...post, isLast: true }
}

function stream(tabs: Tabs, response: ServerResponse, endsIfUnused: boolean): void {
  response.writeHead(200, {
    // Proxies must neither buffer nor compress the events.
    'cache-control': 'no-store, no-transform',
    'content-type': 'text/event-stream',
    'x-accel-buffering': 'no',
  })
  let unreadCount = 0
  const isFull = (): boolean =>
    response.writableNeedDrain || response.writableEnded || response.destroyed
  const write = (event: EncodedEvent): void => {
    unreadCount = isFull() ? unreadCount + 1 : 0
    if (unreadCount > UNREAD_BEATS_MAX) response.destroy()
    else if (!response.writableEnded) response.write(event)
  }
  const remove = tabs.addStream(write, isFull, () => endsIfUnused && response.end())
  response.on('drain', () => tabs.handleDrain()).on('close', remove)
}
