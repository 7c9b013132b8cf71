// The files of Lyre's own page, and the headers that say what a file is and may do.

import { createHash } from 'node:crypto'
import { extname } from 'node:path'
import { lookup } from 'mrmime'
import { FILES } from '#built'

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

/** The headers of a response. */
export type Headers = Readonly<Record<string, string>>

/** A file of Lyre's page with its headers, if there is one at this path. */
export function builtFile(
  path: string,
  frameOrigins: readonly string[],
): { headers: Headers; body: string } | undefined {
  const name = path === '/' ? '/index.html' : path
  if (!Object.hasOwn(FILES, name)) return undefined
  const body = FILES[name] as string
  return { headers: headersOf('lyre', name, frameOrigins, isHtml(name) ? body : ''), body }
}

/** Whether headersOf() needs the text of a file. */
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
