// Answers requests for a part of a file (RFC 9110, section 14).

import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import parseRange from 'range-parser'

/** The result of range-parser if all ranges are beyond the end. */
const UNSATISFIABLE = -1

/** A file, or other bytes of a known length. */
export interface Content {
  readonly bytes: number
  /** Changes with the bytes. Without it, ranges are ignored. */
  readonly etag: string | undefined
  readonly headers: OutgoingHttpHeaders
}

/** The bytes that follow a head. */
export interface Part {
  readonly start: number
  readonly length: number
}

/** Writes the head for the range that a request asks for, or for the whole content. */
export function writeRangeHead(
  asked: IncomingHttpHeaders,
  response: ServerResponse,
  { bytes, etag, headers }: Content,
): Part {
  const { range: text = '', 'if-range': wanted = etag } = asked
  const isRanged = etag !== undefined && wanted === etag && text.startsWith('bytes=')
  const ranges = isRanged ? parseRange(bytes, text, { combine: true }) : []
  if (ranges === UNSATISFIABLE) {
    response.writeHead(416, { 'content-range': `bytes */${bytes}`, 'content-length': 0 })
    return { start: 0, length: 0 }
  }
  // A server may answer several ranges, or an unreadable one, with the whole file.
  const range = Array.isArray(ranges) && ranges.length === 1 ? ranges[0] : undefined
  const { start, end } = range ?? { start: 0, end: bytes - 1 }
  const length = end + 1 - start
  response.writeHead(range ? 206 : 200, {
    ...headers,
    'content-length': length,
    ...(etag && { etag, 'accept-ranges': 'bytes' }),
    ...(range && { 'content-range': `bytes ${start}-${end}/${bytes}` }),
  })
  return { start, length }
}
