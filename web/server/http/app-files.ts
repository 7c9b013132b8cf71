// Serves the pages of the user from the disk.

import type { Stats } from 'node:fs'
import { type FileHandle, open, realpath, stat } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { extname, join, resolve, sep } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { decodeLeniently } from '../../../src/base/text-encoding.ts'
import { UsageError } from '../../../src/index.ts'
import { HttpError } from '../http-error.ts'
import { writeRangeHead } from '../range-requests.ts'
import { headersOf, htmlAnswer, isHtml, isSource } from './page-files-and-headers.ts'
import { rebase } from './rebase.ts'
import type { SecretFiles } from './secret-files.ts'

/** Where the pages of the user are. */
export const APP_PATH = '/app/'
export const UNKNOWN_PATH =
  'there is no such page. Below the path of a proxy, give the server its URL in aliases (--alias URL)'
const OUTSIDE_APP =
  'there is no such page: your pages are below /app/, so a router needs that as its base. Only if a proxy has added a path, give the server its URL in aliases (--alias URL)'
/**
 * Larger scripts and JSON files are streamed without conversion to UTF-8, because they come from
 * tools that write UTF-8 anyway.
 */
const SOURCE_BYTES_MAX = 4_194_304

/**
 * Finds the page or the folder of the user.
 * @returns its absolute path.
 * @throws UsageError if there is no page.
 */
export async function findApp(path: string): Promise<string> {
  try {
    const app = resolve(path)
    await stat(await fileOf(app, ''))
    return app
  } catch {
    throw new UsageError(
      `there is no page at ${path}: name an HTML file, or a folder with an index.html`,
    )
  }
}

/** @throws UsageError if the page itself would never be served. */
export async function checkIndex(app: string, secrets: SecretFiles): Promise<void> {
  const reason = await secrets.reasonOf(await fileOf(app, ''))
  if (reason === undefined) return
  throw new UsageError(
    `the page at ${app} cannot be served, because ${reason}: give the page a folder of its own`,
  )
}

/** The pages of the user, and how they are served. */
interface App {
  /** A result of findApp(). */
  readonly app: string
  readonly frameOrigins: readonly string[]
  readonly secrets: SecretFiles
}

/**
 * Answers a request for a file of the user.
 * @param path may lack `APP_PATH`, because the templates of bundlers use URLs such as `/icon.svg`.
 * @throws HttpError if there is no such file.
 */
export async function serveAppFile(
  site: App,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { frameOrigins } = site
  const isInApp = `${path}/`.startsWith(APP_PATH)
  const found = await openFile(site, isInApp ? path : APP_PATH + path.slice(1))
    .catch((error) => (isRoute(path, request) ? openIndex(site, path) : Promise.reject(error)))
    .catch(() => {
      // Every failure becomes the same 404, so that clients learn nothing about the file system.
      throw new HttpError(404, isInApp ? 'there is no such page' : OUTSIDE_APP)
    })

  if (found === 'folder') {
    // Redirect to a relative location, so that it also works behind a proxy that adds a path
    // prefix.
    const query = /\?.*/.exec(request.url ?? '')?.[0] ?? ''
    response.writeHead(307, { location: `.${path.slice(path.lastIndexOf('/'))}/${query}` }).end()
    return
  }

  try {
    if (!isHtml(found.name)) return await streamFile(found, frameOrigins, request, response)
    const html = rebase(toUtf8(await found.handle.readFile()), found.depth)
    const { headers, body } = htmlAnswer('app', html, frameOrigins, request.url)
    response.writeHead(200, headers).end(body)
  } finally {
    await found.handle.close()
  }
}

interface OpenFile {
  readonly name: string
  readonly handle: FileHandle
  readonly stats: Stats
  /** How many folders the requested path lies below the file. */
  readonly depth?: number
}

/** Whether a browser navigates to a path that the router of the page may know. */
function isRoute(path: string, { headers: { accept = '' } }: IncomingMessage): boolean {
  return path.startsWith(APP_PATH) && extname(path) === '' && accept.includes('text/html')
}

async function openIndex({ app, secrets }: App, route: string): Promise<OpenFile> {
  const name = await fileOf(app, '')
  await checkIndex(app, secrets)
  const depth = route.slice(APP_PATH.length).split('/').length - 1
  return { name, depth, stats: await stat(name), handle: await open(name) }
}

/**
 * @returns `folder` if the path lacks its last slash.
 * @throws if there is nothing to serve.
 */
async function openFile({ app, secrets }: App, path: string): Promise<OpenFile | 'folder'> {
  if (`${path}/` === APP_PATH) return 'folder'
  const wanted = decodeURIComponent(path.slice(APP_PATH.length))
  const name = await fileOf(app, wanted)
  const stats = await stat(name)
  const isIndex = wanted === '' || wanted.endsWith('/')
  const reason = await secrets.reasonOf(isIndex ? name : join(app, wanted))
  if (reason !== undefined) throw new Error(reason)
  if (stats.isFile()) return { name, stats, handle: await open(name) }
  await fileOf(app, `${wanted}/`)
  return 'folder'
}

async function fileOf(given: string, name: string): Promise<string> {
  // Resolved for each request, because an update may point a symlink to another version while the
  // server runs.
  const app = await realpath(given)
  if (name === '' && (await stat(app)).isFile()) return app
  const file = await realpath(join(app, name.replace(/(^|\/)$/, '$1index.html')))
  if (file.startsWith(app + sep) && !file.includes(`${sep}.`, app.length)) return file
  throw new Error('the file is hidden, or outside the folder')
}

/** Browsers take modules and JSON only as UTF-8. */
function toUtf8(bytes: Buffer): Buffer {
  return Buffer.from(decodeLeniently(bytes))
}

/** Sends a file with an ETag. Browsers may cache it, but must revalidate it on each use. */
async function streamFile(
  { name, handle, stats: { size, mtimeMs, ctimeMs } }: OpenFile,
  frameOrigins: readonly string[],
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const etag = `"${size}-${mtimeMs}-${ctimeMs}"`
  const own = { ...headersOf('app', name, frameOrigins), etag, 'cache-control': 'no-cache' }
  const known = request.headers['if-none-match']
  // A proxy that compresses puts W/ before the tag.
  if (known === '*' || known?.includes(etag)) return void response.writeHead(304, own).end()
  const isHeld = isSource(name) && size <= SOURCE_BYTES_MAX
  const source = isHeld ? toUtf8(await handle.readFile()) : undefined
  const content = { bytes: source?.length ?? size, etag, headers: own }
  const { start, length } = writeRangeHead(request, response, content)
  if (request.method === 'HEAD' || length === 0) response.end()
  else if (source !== undefined) response.end(source.subarray(start, start + length))
  else await pipeline(handle.createReadStream({ start, end: start + length - 1 }), response)
}
