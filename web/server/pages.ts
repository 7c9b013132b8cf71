// The files that a server hands out: its own page, and the pages of the user below /app/.

import { createHash } from 'node:crypto'
import { readFile, realpath, stat } from 'node:fs/promises'
import { extname, join, sep } from 'node:path'
import { FILES } from '#built'
import { UsageError } from '../../src/index.ts'
import { Refusal } from './refusal.ts'

/** Where the pages of the user are. */
export const APP_PATH = '/app/'

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.htm': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.mjs': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
  '.json': 'application/json',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.jpg': 'image/jpeg',
  '.jpeg': 'image/jpeg',
  '.gif': 'image/gif',
  '.webp': 'image/webp',
  '.ico': 'image/x-icon',
  '.woff2': 'font/woff2',
}

/** A file with its headers. */
export interface PageFile {
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | Buffer
}

/** Finds the page or the folder of the user. @returns its path without links. @throws UsageError if there is no page. */
export async function findApp(path: string): Promise<string> {
  try {
    const app = await realpath(path)
    await stat(await fileOf(app, ''))
    return app
  } catch {
    throw new UsageError(
      `there is no page at ${path}: name an HTML file, or a folder with an index.html`,
    )
  }
}

/** @param app a result of findApp(). @throws Refusal if there is no such file. */
export async function readPage(path: string, app: string | undefined): Promise<PageFile> {
  const own = path === '/' ? '/index.html' : path
  if (Object.hasOwn(FILES, own)) return withHeaders(own, FILES[own] as string)
  try {
    if (app !== undefined && path.startsWith(APP_PATH)) {
      const file = await fileOf(app, decodeURIComponent(path.slice(APP_PATH.length)))
      return withHeaders(file, await readFile(file))
    }
  } catch {
    // Strangers learn nothing about the disk.
  }
  throw new Refusal(404, 'there is no such page')
}

async function fileOf(app: string, name: string): Promise<string> {
  if (name === '' && (await stat(app)).isFile()) return app
  const file = await realpath(join(app, name.replace(/(^|\/)$/, '$1index.html')))
  if (file.startsWith(app + sep) && !file.includes(`${sep}.`, app.length)) return file
  throw new Error('the file is hidden, or outside the folder')
}

/** Scripts and styles that stand in a file itself are allowed by their hashes. Markup from peers has other ones. */
function withHeaders(name: string, body: string | Buffer): PageFile {
  const type = TYPES[extname(name).toLowerCase()] ?? 'application/octet-stream'
  const html = type.startsWith('text/html') ? String(body).replace(/\r\n?/g, '\n') : ''
  const blocks = [...html.matchAll(/<!--.*?-->|<(script|style)\b[^>]*>(.*?)<\/\1/gis)]
  const sources = (tag: string): string =>
    blocks
      .filter(([, found, text]) => found?.toLowerCase() === tag && text !== '')
      .map(([, , text = '']) => ` 'sha256-${createHash('sha256').update(text).digest('base64')}'`)
      .join('')
  const policy = [
    "default-src 'self'",
    `script-src 'self'${sources('script')}`,
    `style-src 'self'${sources('style')}`,
    "img-src 'self' blob: data:",
    "object-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  ]
  return { headers: { 'content-type': type, 'content-security-policy': policy.join('; ') }, body }
}
