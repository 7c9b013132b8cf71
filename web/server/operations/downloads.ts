// Streams files and exports to browsers. A browser sends no token when it follows a link, so the
// link has a ticket.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import type { NodeClock } from '../../../src/base/node-clock.ts'
import { withoutOwnSecrets } from '../../../src/base/secret-redaction.ts'
import { UsageError } from '../../../src/index.ts'
import type { DownloadEnd, Findings } from '../../shared/operations.ts'
import { HttpError } from '../http-error.ts'
import { type Part, writeRangeHead } from '../range-requests.ts'
import type { ListedOffer } from './offered-files.ts'
import { archiveOf, bytesOfArchive, fitsArchive } from './zip-archive.ts'

/**
 * A ticket stays valid this long after its last use, because browsers hand the link to download
 * managers, and continue after a break.
 */
const TICKET_MS = 900_000
const TICKETS_MAX = 10_000
/**
 * The most distinct offers and file lists that tickets may refer to, because a ticket keeps its
 * source in memory.
 */
const SOURCES_MAX = 64
const TOO_MANY = 'too many downloads have begun within 15 minutes: try again later'
/** Each download holds about 12 MiB. */
const RUNNING_MAX = 6
/**
 * A download fails if one piece takes this long to arrive from the offering nodes, or to be
 * accepted by the browser.
 */
const STALL_MS = 120_000
const BUSY = `${RUNNING_MAX} downloads are running: try again when one has ended`
/** A browser asks for the file as soon as it has the ticket. */
const BEGIN_MS = 30_000
const NOT_BEGUN = 'the browser has not asked for the file: check whether it blocks downloads'
const BROKEN = 'the download has stopped, so the file is incomplete'

/** What a ticket is for. */
interface Download {
  /** The offer or file list that this download keeps in memory. It counts towards SOURCES_MAX. */
  readonly source: object
  readonly name: string
  /** Undefined if the size is known only at the end. */
  readonly bytes: number | undefined
  /** Only a download with an ETag can be resumed with a range request. */
  readonly etag: string | undefined
  read(signal: AbortSignal, start: number): AsyncIterable<Uint8Array>
  /** What the last read() has found. */
  findings?(): Findings
}

interface Ticket {
  readonly download: Download
  /** The end of its first response. */
  readonly ended: Promise<DownloadEnd>
  readonly end: (end: DownloadEnd) => void
  /** Infinite once the browser has asked for it. */
  beginBy: number
  expiresAt: number
}

/** The downloads of one server. */
export class Downloads {
  readonly #clock: NodeClock
  readonly #tickets = new Map<string, Ticket>()
  /** The tickets of the responses that are being sent, the oldest first. */
  readonly #running = new Map<ServerResponse, string>()

  constructor(clock: NodeClock) {
    this.#clock = clock
  }

  /**
   * @param file its name in the offer. Default: all files, as an archive.
   * @param timeZone that of the browser, for the dates in an archive.
   * @returns a ticket.
   * @throws UsageError if there is no such file, or too many downloads are running or have tickets.
   */
  allow(listed: ListedOffer, file: string | undefined, timeZone?: string): string {
    return this.add(file === undefined ? allFiles(listed, timeZone) : oneFile(listed, file))
  }

  /** Like allow(), for any content. */
  add(download: Download): string {
    if (this.#running.size >= RUNNING_MAX) throw new UsageError(BUSY)
    const others = Array.from(this.#tickets.values(), (each) => each.download)
    const sources = new Set([download, ...others].map(({ source }) => source))
    if (this.#tickets.size >= TICKETS_MAX || sources.size > SOURCES_MAX)
      throw new UsageError(TOO_MANY)

    let end: Ticket['end'] = () => {}
    const ended = new Promise<DownloadEnd>((resolve) => {
      end = resolve
    })
    const now = this.#clock.now()
    const id = randomBytes(16).toString('hex')
    this.#tickets.set(id, {
      download,
      ended,
      end,
      beginBy: now + BEGIN_MS,
      expiresAt: now + TICKET_MS,
    })
    return id
  }

  /** @throws UsageError if there is no such ticket. */
  endOf(id: string): Promise<DownloadEnd> {
    const ticket = this.#tickets.get(id)
    if (ticket === undefined) throw new UsageError('no such download has begun')
    return ticket.ended
  }

  handleBeat(now: number): void {
    for (const [id, { end, beginBy, expiresAt }] of this.#tickets) {
      if (beginBy <= now) end(failure(NOT_BEGUN))
      if (expiresAt <= now) this.#tickets.delete(id)
    }
  }

  /**
   * Answers a GET or HEAD for a ticket.
   * @throws HttpError, only before it has written anything.
   */
  async answer(id: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const ticket = this.#tickets.get(id)
    if (ticket === undefined) {
      throw new HttpError(404, 'this link is too old: begin the download again on the page')
    }
    if (this.#running.size >= RUNNING_MAX && 'range' in request.headers) this.#endOldest(id)
    if (this.#running.size >= RUNNING_MAX) {
      ticket.end(failure(BUSY))
      throw new HttpError(503, BUSY)
    }

    const part = writeHead(request, response, ticket.download)
    response.flushHeaders()
    if (request.method === 'HEAD') return void response.end()

    ticket.beginBy = Number.POSITIVE_INFINITY
    this.#running.set(response, id)
    try {
      if (part.length > 0) await this.#send(ticket, part, response)
      response.end()
      ticket.end({ isWhole: true, notes: [], coverage: [], ...ticket.download.findings?.() })
    } catch (error) {
      const reasons = response.destroyed
        ? []
        : [withoutOwnSecrets(String((error as Error).message))]
      ticket.end(failure(BROKEN, ...reasons))
      // The browser misses the end of the response, so it reports a failure.
      response.destroy()
    } finally {
      this.#running.delete(response)
    }
  }

  /**
   * Ends the stale response of a resumed download. The browser notices a broken WiFi first, and the
   * server would wait until STALL_MS.
   */
  #endOldest(id: string): void {
    const [response] = [...this.#running].find(([, each]) => each === id) ?? []
    if (response !== undefined) this.#running.delete(response.destroy())
  }

  async #send(ticket: Ticket, { start, length }: Part, response: ServerResponse): Promise<void> {
    const ending = new AbortController()
    const { signal } = ending
    const abort = (): void => ending.abort()
    response.once('close', abort)

    let cancel = this.#clock.schedule(STALL_MS, abort)
    let left = length
    try {
      for await (const bytes of ticket.download.read(signal, start)) {
        ticket.expiresAt = this.#clock.now() + TICKET_MS
        if (!response.write(bytes.subarray(0, left))) await once(response, 'drain', { signal })
        left -= bytes.length
        if (left <= 0) return
        cancel()
        cancel = this.#clock.schedule(STALL_MS, abort)
      }
    } finally {
      cancel()
    }
  }
}

function failure(...notes: string[]): DownloadEnd {
  return { isWhole: false, notes, coverage: [] }
}

function writeHead(request: IncomingMessage, response: ServerResponse, download: Download): Part {
  const { bytes, etag } = download
  const headers = headersOf(download)
  if (bytes !== undefined) return writeRangeHead(request, response, { bytes, etag, headers })
  response.writeHead(200, headers)
  return { start: 0, length: Number.POSITIVE_INFINITY }
}

function oneFile({ offer, files }: ListedOffer, name: string): Download {
  const file = files.find((each) => each.name === name)
  if (file === undefined) throw new UsageError('this offer has no such file')
  return {
    source: offer,
    name: name.slice(name.lastIndexOf('/') + 1),
    bytes: file.bytes,
    etag: `"${offer.id}"`,
    read: (signal, start) => offer.read(name, { signal, start }),
  }
}

function allFiles(listed: ListedOffer, timeZone: string | undefined): Download {
  const { offer, files } = listed
  if (!fitsArchive(offer)) {
    throw new UsageError('this offer is too large for an archive: get it with lyre fetch')
  }
  return {
    source: listed,
    name: `${offer.name}.zip`,
    bytes: bytesOfArchive(files),
    // Not resumable: the ZIP directory has the checksums of all files, so all have to be read.
    etag: undefined,
    read: (signal) => archiveOf(files, (name) => offer.read(name, { signal }), timeZone),
  }
}

/**
 * Forces a download. Any peer can offer HTML with scripts, which could read the token of this
 * origin if a browser rendered it.
 */
function headersOf({ name }: Download): OutgoingHttpHeaders {
  return {
    'cache-control': 'no-store, no-transform',
    'content-disposition': dispositionOf(name),
    'content-security-policy': "default-src 'none'; sandbox allow-downloads",
    'content-type': 'application/octet-stream',
    'cross-origin-resource-policy': 'same-origin',
    // Otherwise nginx copies the file to its disk, faster than the browser takes it.
    'x-accel-buffering': 'no',
    'x-content-type-options': 'nosniff',
  }
}

/**
 * The name in ASCII and in UTF-8 (RFC 6266), without characters that name a folder or hide its true
 * ending.
 */
function dispositionOf(name: string): string {
  const safe = name.replace(/[/\\\p{Cc}\p{Cs}\p{Bidi_Control}]/gu, '_')
  const ascii = safe.replace(/[^\w .,()+-]/g, '_')
  const encoded = encodeURIComponent(safe).replace(
    /['()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16)}`,
  )
  return `attachment; filename="${ascii}"; filename*=UTF-8''${encoded}`
}
