// Answers requests for a part of a file (RFC 9110, section 14).

import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'

/** A file, or other bytes of a known length. */
export interface Content {
  readonly bytes: number
  /** Changes with the bytes. Without it, ranges are ignored. */
  readonly etag: string | undefined
  readonly headers: OutgoingHttpHeaders
}

/** The byte range to send as the body of the response. */
export interface Part {
  readonly start: number
  readonly length: number
}

/** Writes the head for the range that a request asks for, or for the whole content. */
export function writeRangeHead(
  { method, headers: asked }: IncomingMessage,
  response: ServerResponse,
  { bytes, etag, headers }: Content,
): Part {
  const { range: text = '', 'if-range': wanted = etag, 'if-match': needed = '*' } = asked
  const refuse = (status: number, more: OutgoingHttpHeaders = {}): Part => {
    response.writeHead(status, { ...more, 'content-length': 0 })
    return { start: 0, length: 0 }
  }

  // Check If-Match, which some download managers send when they resume, so that they never join
  // parts of two versions.
  if (!needed.split(',').some((tag) => ['*', etag].includes(tag.trim()))) return refuse(412)

  const isRanged = method === 'GET' && etag !== undefined && wanted === etag
  const range = isRanged ? readRange(text, bytes) : undefined
  if (range !== undefined && range.length <= 0)
    return refuse(416, { 'content-range': `bytes */${bytes}` })

  const { start, length } = range ?? { start: 0, length: bytes }
  response.writeHead(range ? 206 : 200, {
    ...headers,
    'content-length': length,
    ...(etag && { etag, 'accept-ranges': 'bytes' }),
    ...(range && { 'content-range': `bytes ${start}-${start + length - 1}/${bytes}` }),
  })
  return { start, length }
}

/**
 * @returns undefined for several ranges or an invalid one, which a server may answer with the whole
 *   content.
 */
function readRange(text: string, bytes: number): Part | undefined {
  const [, first, last] = /^bytes=[\s,]*(\d*)-(\d*)[\s,]*$/i.exec(text) ?? []
  if (first) {
    const start = Number(first)
    const end = last ? Number(last) : Number.POSITIVE_INFINITY
    return end < start ? undefined : { start, length: Math.min(end + 1, bytes) - start }
  }
  // Ignore a suffix range of an empty file: it means the whole file, but Content-Range cannot
  // express an empty range.
  if (!last || (bytes === 0 && Number(last) > 0)) return undefined
  const length = Math.min(Number(last), bytes)
  return { start: bytes - length, length }
}
