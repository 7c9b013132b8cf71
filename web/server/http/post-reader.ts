// Reads the posts of tabs, and checks them before anything is parsed or run.

import type { IncomingMessage } from 'node:http'
import { JSON_BYTES_MAX, jsonExcess, measureJson } from '../../../protocol/base/json-size.ts'
import { GrowingBytes } from '../../../src/json-lines/growing-bytes.ts'
import { POST_BYTES_MAX, type TabPost } from '../../shared/tab-protocol.ts'
import { HttpError } from '../http-error.ts'

/** Above this total size of posts being read, long ones are refused with 503. */
const UNREAD_BYTES_MAX = 67_108_864
/** Posts up to this size are always accepted, because each is also a heartbeat. */
export const SHORT_POST_BYTES = 65_536
const TAB_ID = /^\w{16,64}$/

/** The posts of one server. */
export class PostReader {
  #unreadBytes = 0

  /** @throws HttpError, or SyntaxError if it is no JSON. */
  async read(request: IncomingMessage, bytesMax = POST_BYTES_MAX): Promise<TabPost> {
    const body = new GrowingBytes()
    try {
      // Keeps the socket open, so that the tab receives the error response.
      for await (const chunk of request.iterator({ destroyOnReturn: false })) {
        body.add(chunk)
        this.#unreadBytes += chunk.length
        if (body.length > bytesMax) throw new HttpError(413, 'this post is too large')
        if (body.length > SHORT_POST_BYTES && this.#unreadBytes > UNREAD_BYTES_MAX) {
          throw new HttpError(503, 'too many long posts are on their way')
        }
      }
    } finally {
      this.#unreadBytes -= body.length
      request.resume()
    }
    return parsePost(body.bytes)
  }
}

/**
 * Parses and validates a post, except for its commands, which each get their own error reply.
 * @throws as read() does.
 */
export function parsePost(body: Uint8Array): TabPost {
  const excess = jsonExcess(measureJson(body), JSON_BYTES_MAX)
  if (excess !== undefined) throw new HttpError(413, `this post has ${excess}`)
  const post: Partial<TabPost> = JSON.parse(new TextDecoder().decode(body)) ?? {}
  const {
    tab,
    seen,
    first,
    commands,
    isNew = false,
    isLast = false,
    stream = '',
    attempt = 0,
    token = '',
  } = post
  const isPost =
    [tab, stream, token].every((text) => typeof text === 'string') &&
    TAB_ID.test(tab as string) &&
    [seen, first, attempt].every(Number.isSafeInteger) &&
    [isNew, isLast].every((flag) => typeof flag === 'boolean') &&
    Array.isArray(commands)
  if (!isPost) throw new HttpError(400, 'this is no post of a tab')
  return { tab, seen, first, commands, isNew, isLast, stream, attempt, token } as TabPost
}
