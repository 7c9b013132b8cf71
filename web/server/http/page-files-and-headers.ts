// The files of Lyre's own page, and the headers that say what a file is and may do.

import { createHash } from 'node:crypto'
import { extname } from 'node:path'
import { lookup } from 'mrmime'
import { FILES, RELOAD_GUARD } from '#built'
import { RELOAD_PARAMETER } from '../../shared/tab-protocol.ts'

/** The MIME types that the package mrmime lacks, as it omits all with `x-` or `vnd.`. */
const MORE_TYPES: ReadonlyMap<string, string> = new Map([
  ['.flac', 'audio/flac'],
  ['.ico', 'image/x-icon'],
  ['.m3u8', 'application/vnd.apple.mpegurl'],
  ['.m4v', 'video/mp4'],
  ['.mkv', 'video/x-matroska'],
])

const NEVER = "object-src 'none'; base-uri 'none'; form-action 'none'"

/**
 * The content security policies. `hashes` allows only the file's own inline scripts, not any in
 * markup from peers.
 */
const POLICIES = {
  lyre: (hashes: string): string =>
    `default-src 'self'; script-src 'self'${hashes}; style-src 'self'; img-src 'self' blob: data:; ${NEVER}`,
  // Frames and scripts from `data:` would let markup bring its own code.
  app: (hashes: string): string =>
    [
      "default-src 'self' blob: data:",
      `script-src 'self' 'wasm-unsafe-eval'${hashes}`,
      "style-src 'self' blob: data: 'unsafe-inline'",
      "worker-src 'self' blob:",
      "frame-src 'self'",
      NEVER,
    ].join('; '),
} as const

/** What has to stay in front of a script, or the browser would change to its quirks mode. */
const PROLOG = /^(?:\s|<!--.*?-->|<\?xml[^>]*>|<!doctype[^>]*>)*/is
const RELOAD_CACHING = { 'cache-control': 'private, max-age=60' }

/** The headers of a response. */
export type Headers = Readonly<Record<string, string>>

/** The whole content of a response. */
export interface Answer {
  readonly headers: Headers
  readonly body: Uint8Array | string
}

/** A file of Lyre's page, if there is one at this path. */
export function builtFile(
  path: string,
  frameOrigins: readonly string[],
  url: string | undefined,
): Answer | undefined {
  const name = path === '/' ? '/index.html' : path
  if (!Object.hasOwn(FILES, name)) return undefined
  const body = FILES[name] as string
  if (isHtml(name)) return htmlAnswer('lyre', body, frameOrigins, url)
  return { headers: headersOf('lyre', name, frameOrigins), body }
}

/**
 * A page that reloads itself fetches its document, and then opens it from the cache. That document
 * also gets the script that repeats a failed reload.
 * @param url is that of the request.
 */
export function htmlAnswer(
  owner: keyof typeof POLICIES,
  html: Uint8Array | string,
  frameOrigins: readonly string[],
  url = '',
): Answer {
  const isReload = new URLSearchParams(/\?.*/.exec(url)?.[0]).has(RELOAD_PARAMETER)
  const guard = (prolog: string): string => `${prolog}<script>${RELOAD_GUARD}</script>`
  const body = isReload ? String(html).replace(PROLOG, guard) : html
  const headers = headersOf(owner, 'index.html', frameOrigins, String(body))
  return { headers: { ...headers, ...(isReload && RELOAD_CACHING) }, body }
}

/** Whether a file needs htmlAnswer(). */
export function isHtml(name: string): boolean {
  return typeOf(name).startsWith('text/html')
}

/** Whether a file is a script, a style sheet or JSON, which only work in the right encoding. */
export function isSource(name: string): boolean {
  return /^text\/(javascript|css)|[/+]json$/.test(typeOf(name))
}

/**
 * The type and the policy of a file.
 * @param html the text of the file if it is HTML.
 */
export function headersOf(
  owner: keyof typeof POLICIES,
  name: string,
  frameOrigins: readonly string[],
  html = '',
): Headers {
  const blocks = html
    .replace(/\r\n?/g, '\n')
    .matchAll(/<!--.*?-->|<(script|style)\b[^>]*>(.*?)<\/\1/gis)
  const hashes = [...blocks]
    .filter(([, tag, text]) => tag?.toLowerCase() === 'script' && text !== '')
    .map(([, , text = '']) => ` 'sha256-${createHash('sha256').update(text).digest('base64')}'`)
  const ancestors = frameOrigins.join(' ') || "'none'"
  return {
    'content-type': typeOf(name),
    'content-security-policy': `${POLICIES[owner](hashes.join(''))}; frame-ancestors ${ancestors}`,
  }
}

function typeOf(name: string): string {
  const extension = extname(name).toLowerCase()
  const type = MORE_TYPES.get(extension) ?? lookup(extension)
  // The table of mrmime is a plain object, so it also has `constructor`.
  if (typeof type !== 'string') return 'application/octet-stream'
  return type.startsWith('text/') ? `${type}; charset=utf-8` : type
}
