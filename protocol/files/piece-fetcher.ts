// Decides which piece to request from which holder (a peer that has pieces), and puts the parts
// together.
// Spec: files.md.

import { isEqual, type Uuid } from '../base/bytes.ts'
import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import { PIECE_BYTES } from './files.ts'
import { BUNDLED_BYTES_MAX } from './message-bundles.ts'
import { PieceSet } from './piece-set.ts'
import type { PieceList } from './piece-table.ts'
import { WantedPieces } from './wanted-pieces.ts'

const HOLDER_BYTES_MAX = 2_097_152
const OPEN_BYTES_MAX = 16_777_216
/**
 * The most open requests per holder. Caps requests for small pieces, because each request costs the
 * holder memory.
 */
const HOLDER_REQUESTS_MAX = 64
/** The most pieces that are requested or being written, because each write needs an open file. */
const OPEN_MAX = 256
const STALL_MS = 15_000
const BACKOFF_MIN_MS = 1_000
const BACKOFF_MAX_MS = 300_000
/** The assumed time per piece for a holder that has not sent one yet. */
const PIECE_MS = 5_000
/** A holder is slow if a piece takes this much longer than from another one. */
const SLOW_FACTOR = 4
const SLOW_MS = 1_000
/** How many pieces are compared to find a rare one. */
const SAMPLES = 8
/**
 * A run of consecutive pieces ends at each multiple of this, so that nodes that fetch the same run
 * diverge again.
 */
const RUN_PIECES = 256

/** What the caller has to do. */
export type FetchEffect =
  /** Ask a holder which pieces it has. */
  | { readonly type: 'ask'; readonly uuid: Uuid }
  /** Report that a holder has sent wrong data. */
  | { readonly type: 'damaged'; readonly uuid: Uuid }
  | { readonly type: 'request' | 'cancel'; readonly uuid: Uuid; readonly piece: number }
  /** Write a correct piece, then call handleWritten(). */
  | { readonly type: 'write'; readonly piece: number; readonly bytes: Uint8Array }

/** Options of a PieceFetcher. */
export interface PieceFetcherOptions {
  readonly pieces: PieceList
  /** The pieces that are there already. Written ones are added. */
  readonly held: PieceSet
  /** SHA-256. */
  readonly hash: (bytes: Uint8Array) => Uint8Array
  readonly seed: number
}

/** A part of a piece, as it was received. */
export interface ReceivedPart {
  readonly piece: number
  readonly offset: number
  /** The size of the whole piece. */
  readonly size: number
  readonly content: Uint8Array
}

interface OpenRequest {
  readonly at: number
  /** Allocated when the first part arrives. */
  bytes: Uint8Array | undefined
  received: number
}

interface SlowRequest {
  /** The idle holder that should take over the request. */
  readonly holder: PieceSource
  /** The holder that has the request now. */
  readonly other: PieceSource
  readonly piece: number
  readonly request: OpenRequest
  /** When the request becomes overdue. */
  readonly lateAt: number
}

interface PieceSource {
  readonly uuid: Uuid
  /** How many pieces it has announced. */
  announced: number
  /** The value of `announced` when we last asked for its pieces. */
  askedAt: number
  /** Its pieces. Undefined until it answers an `ask`, which is not needed if it has all. */
  has: PieceSet | undefined
  readonly requests: Map<number, OpenRequest>
  requestedBytes: number
  /** The piece of the last request. */
  lastPiece: number | undefined
  /** When the last part arrived, or the first request was sent. */
  heardAt: number
  /** How long its last piece took. */
  pieceMs: number
  failureCount: number
  /** The end of its backoff, during which it gets no requests. 0: no backoff. */
  backoffUntil: number
  /** Whether it has none of the pieces that we still need. */
  isExhausted: boolean
}

/** Fetches the pieces of one offer. */
export class PieceFetcher {
  readonly #pieces: PieceList
  readonly #held: PieceSet
  readonly #hash: (bytes: Uint8Array) => Uint8Array
  readonly #wanted: WantedPieces
  readonly #holders = new Map<Uuid, PieceSource>()
  readonly #effects = new Queue<FetchEffect>()
  /** The total size of the pieces that were requested, or wait for the disk. */
  #openBytes = 0
  #openCount = 0
  /**
   * The buffers being written, and a pool of free ones. A new buffer for each piece would pile up
   * until garbage collection.
   */
  readonly #writing = new Map<number, Uint8Array>()
  readonly #spare: Uint8Array[] = []

  constructor({ pieces, held, hash, seed }: PieceFetcherOptions) {
    this.#pieces = pieces
    this.#held = held
    this.#hash = hash
    this.#wanted = new WantedPieces(pieces.count, seed)
    for (let piece = 0; piece < pieces.count; piece++) if (!held.has(piece)) this.#wanted.add(piece)
  }

  /** A peer announces how many pieces it has. */
  handleHolder(uuid: Uuid, announced: number, now: number): void {
    let holder = this.#holders.get(uuid)
    if (holder === undefined) {
      const progress = { askedAt: 0, has: undefined, requestedBytes: 0, heardAt: now }
      const health = { pieceMs: PIECE_MS, failureCount: 0, backoffUntil: 0, isExhausted: false }
      holder = {
        uuid,
        announced,
        requests: new Map(),
        lastPiece: undefined,
        ...progress,
        ...health,
      }
      this.#holders.set(uuid, holder)
    }
    holder.announced = announced
    holder.isExhausted = false
    this.#fill(now)
  }

  /** A holder answers an `ask`. */
  handlePieces(uuid: Uuid, bits: Uint8Array, now: number): void {
    const holder = this.#holders.get(uuid)
    if (holder === undefined) return
    holder.has = PieceSet.from(bits, this.#pieces.count)
    holder.isExhausted = false
    this.#fill(now)
  }

  /** A peer is gone, or offers this no longer. */
  handleExit(uuid: Uuid, now: number): void {
    const holder = this.#holders.get(uuid)
    if (holder === undefined) return
    for (const piece of [...holder.requests.keys()]) this.#release(holder, piece)
    this.#holders.delete(uuid)
    this.#fill(now)
  }

  /** A part of a piece arrived. Its content is copied. */
  handlePart(uuid: Uuid, { piece, offset, size, content }: ReceivedPart, now: number): void {
    const holder = this.#holders.get(uuid)
    const request = holder?.requests.get(piece)
    if (holder === undefined || request === undefined || offset !== request.received) return
    if (size > this.#pieces.bytesOf(piece)) return
    const bytes = request.bytes ?? this.#allocate(size)
    if (offset + content.length > bytes.length) return

    holder.heardAt = now
    bytes.set(content, offset)
    request.bytes = bytes
    request.received += content.length
    if (request.received < bytes.length) return

    if (isEqual(this.#hash(bytes), this.#pieces.hashOf(piece))) {
      holder.failureCount = 0
      holder.pieceMs = now - request.at
      holder.requests.delete(piece)
      holder.requestedBytes -= this.#pieces.bytesOf(piece)
      this.#writing.set(piece, bytes)
      this.#effects.push({ type: 'write', piece, bytes })
    } else {
      this.#effects.push({ type: 'damaged', uuid })
      this.#release(holder, piece)
      this.#backOff(holder, now)
    }

    this.#fill(now)
  }

  /** A holder does not have a piece after all. */
  handleRefusal(uuid: Uuid, piece: number, now: number): void {
    const holder = this.#holders.get(uuid)
    if (!holder?.requests.has(piece)) return
    this.#release(holder, piece)
    this.#backOff(holder, now)
    this.#fill(now)
  }

  /** The bytes of a `write` are on the disk. Their buffer may be reused from now on. */
  handleWritten(piece: number, now: number): void {
    const bytes = this.#writing.get(piece)
    this.#writing.delete(piece)
    if (bytes?.length === PIECE_BYTES) this.#spare.push(bytes)
    this.#openBytes -= this.#pieces.bytesOf(piece)
    this.#openCount--
    this.#held.add(piece)
    this.#fill(now)
  }

  /** Withdraws all requests, because the application has given up. */
  close(): void {
    for (const holder of this.#holders.values()) this.#cancel(holder)
    this.#holders.clear()
  }

  pollEffect(): FetchEffect | undefined {
    return this.#effects.shift()
  }

  /** When to call handleTimeout(). Infinity: never. */
  pollTimeout(): number {
    let at = NEVER
    for (const { requests, heardAt, backoffUntil } of this.#holders.values()) {
      if (requests.size > 0) at = Math.min(at, heardAt + STALL_MS)
      if (backoffUntil > 0) at = Math.min(at, backoffUntil)
    }
    return Math.min(at, this.#slowest()?.lateAt ?? NEVER)
  }

  handleTimeout(now: number): void {
    for (const holder of this.#holders.values()) {
      if (holder.backoffUntil <= now) holder.backoffUntil = 0
      if (holder.requests.size === 0 || now < holder.heardAt + STALL_MS) continue
      this.#cancel(holder)
      this.#backOff(holder, now)
    }
    this.#fill(now)
  }

  #allocate(size: number): Uint8Array {
    return (size === PIECE_BYTES ? this.#spare.pop() : undefined) ?? new Uint8Array(size)
  }

  /** Sends as many requests as the limits allow (files.md 4.3). */
  #fill(now: number): void {
    // The disk gets as much as one holder. More would only wait in memory.
    const openBytesMax = Math.min(OPEN_BYTES_MAX, (this.#holders.size + 1) * HOLDER_BYTES_MAX)
    while (this.#wanted.size > 0) {
      const holder = this.#freeHolder()
      if (holder === undefined) return
      const piece = this.#nextInRun(holder) ?? this.#choose(holder)
      if (piece === undefined) {
        holder.isExhausted = true
        if (holder.announced === this.#pieces.count || holder.announced === holder.askedAt) continue
        holder.askedAt = holder.announced
        this.#effects.push({ type: 'ask', uuid: holder.uuid })
        continue
      }

      const size = this.#pieces.bytesOf(piece)
      if (this.#openBytes > 0 && this.#openBytes + size > openBytesMax) return
      if (this.#openCount === OPEN_MAX) return
      this.#request(holder, piece, now)
    }

    const slowest = this.#slowest()
    if (slowest === undefined || slowest.lateAt > now) return
    const { holder, other, piece, request } = slowest

    // Record the previous holder as slow, or it would take the piece back.
    other.pieceMs = Math.max(other.pieceMs, now - request.at)
    this.#release(other, piece)
    this.#effects.push({ type: 'cancel', uuid: other.uuid, piece })
    this.#request(holder, piece, now)
  }

  #request(holder: PieceSource, piece: number, now: number): void {
    const size = this.#pieces.bytesOf(piece)
    if (holder.requests.size === 0) holder.heardAt = now
    this.#wanted.delete(piece)
    this.#openBytes += size
    this.#openCount++
    holder.requestedBytes += size
    holder.lastPiece = piece
    holder.requests.set(piece, { at: now, bytes: undefined, received: 0 })
    this.#effects.push({ type: 'request', uuid: holder.uuid, piece })
  }

  /**
   * Endgame: once all pieces are requested, the oldest request that an idle holder would fulfil
   * sooner (files.md 4.7).
   */
  #slowest(): SlowRequest | undefined {
    if (this.#wanted.size > 0) return undefined
    let slowest: SlowRequest | undefined
    for (const holder of this.#holders.values()) {
      if (holder.requests.size > 0 || holder.backoffUntil > 0) continue
      for (const other of this.#holders.values()) {
        for (const [piece, request] of other.requests) {
          const lateAt = request.at + SLOW_FACTOR * holder.pieceMs + SLOW_MS
          if (lateAt >= (slowest?.lateAt ?? NEVER) || !this.#hasPiece(holder, piece)) continue
          slowest = { holder, other, piece, request, lateAt }
        }
      }
    }
    return slowest
  }

  /** The holder that should get the next request (files.md 4.6). */
  #freeHolder(): PieceSource | undefined {
    let best: PieceSource | undefined
    for (const holder of this.#holders.values()) {
      if (holder.isExhausted || holder.backoffUntil > 0) continue
      if (holder.requests.size >= HOLDER_REQUESTS_MAX) continue
      // A whole piece still has to fit.
      if (holder.requestedBytes > HOLDER_BYTES_MAX / 2) continue
      if (best === undefined || compare(holder, best) < 0) best = holder
    }
    return best
  }

  /**
   * The piece after the holder's last one, preferred because sequential disk access is faster:
   * small files share a folder, and large pieces are contiguous. With several holders, large pieces
   * are chosen rarest first instead.
   */
  #nextInRun(holder: PieceSource): number | undefined {
    const { lastPiece } = holder
    if (lastPiece === undefined) return undefined
    const piece = lastPiece + 1
    if (piece % RUN_PIECES === 0 || !this.#wanted.has(piece)) return undefined
    if (!this.#hasPiece(holder, piece)) return undefined
    if (this.#holders.size === 1) return piece
    if (this.#pieces.bytesOf(piece) > BUNDLED_BYTES_MAX) return undefined
    return this.#holdersOf(piece) <= this.#holdersOf(lastPiece) ? piece : undefined
  }

  /**
   * Rarest first: of a random sample of wanted pieces, the one that this holder has and the fewest
   * others do.
   */
  #choose(holder: PieceSource): number | undefined {
    let rarest: number | undefined
    let fewest = NEVER
    const { size } = this.#wanted
    for (let count = 0; count < SAMPLES; count++) {
      const piece = this.#wanted.at(this.#wanted.draw())
      if (!this.#hasPiece(holder, piece)) continue
      const holders = this.#holdersOf(piece)
      if (holders >= fewest) continue
      fewest = holders
      rarest = piece
    }
    for (let place = 0; place < size && rarest === undefined; place++) {
      const piece = this.#wanted.at(place)
      if (this.#hasPiece(holder, piece)) rarest = piece
    }
    return rarest
  }

  #holdersOf(piece: number): number {
    let count = 0
    for (const holder of this.#holders.values()) if (this.#hasPiece(holder, piece)) count++
    return count
  }

  #hasPiece({ announced, has }: PieceSource, piece: number): boolean {
    return announced === this.#pieces.count || has?.has(piece) === true
  }

  #cancel(holder: PieceSource): void {
    for (const piece of [...holder.requests.keys()]) {
      this.#release(holder, piece)
      this.#effects.push({ type: 'cancel', uuid: holder.uuid, piece })
    }
  }

  /**
   * Puts a requested piece back among the wanted ones. Exhausted holders may have it, so they are
   * tried again.
   */
  #release(holder: PieceSource, piece: number): void {
    const size = this.#pieces.bytesOf(piece)
    holder.requests.delete(piece)
    holder.requestedBytes -= size
    this.#openBytes -= size
    this.#openCount--
    this.#wanted.add(piece)
    for (const other of this.#holders.values()) other.isExhausted = false
  }

  #backOff(holder: PieceSource, now: number): void {
    // Back off only once, because all open requests may fail for the same reason.
    if (holder.backoffUntil > now) return
    const ms = Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** holder.failureCount++)
    holder.backoffUntil = now + ms
  }
}

function compare(one: PieceSource, other: PieceSource): number {
  return (
    one.failureCount - other.failureCount ||
    one.requestedBytes - other.requestedBytes ||
    one.announced - other.announced
  )
}
