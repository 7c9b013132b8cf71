// Serves the routes of a built page under `vite preview`.

import { readFileSync } from 'node:fs'
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { resolve } from 'node:path'
import { rebase } from '../http/rebase.ts'

/** What a preview needs of Vite's configuration. */
export interface PreviewConfig {
  readonly root: string
  readonly build: { readonly outDir: string }
  readonly preview: { readonly headers?: OutgoingHttpHeaders }
}

/** Runs after Vite has chosen `index.html` for a route, from which relative URLs would fail. */
export function serveNestedRoute(
  { root, build, preview }: PreviewConfig,
  { url, originalUrl = '/' }: IncomingMessage & { readonly originalUrl?: string },
  response: ServerResponse,
  next: () => void,
): void {
  const depth = originalUrl.replace(/\?.*/, '').split('/').length - 2
  if (url === '/index.html' && depth > 0) {
    const html = rebase(readFileSync(resolve(root, build.outDir, 'index.html')), depth)
    response.writeHead(200, { 'content-type': 'text/html', ...preview.headers }).end(html)
  } else next()
}
