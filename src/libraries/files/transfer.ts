// Fetches a manifest or the pieces of an offer: connects the state machine PieceFetcher to the
// channel, the clock and the disk.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { type FilesMessage, MANIFEST_PIECE, type OfferId } from '../../../protocol/files/files.ts'
import { PieceFetcher } from '../../../protocol/files/piece-fetcher.ts'
import type { PieceSet } from '../../../protocol/files/piece-set.ts'
import type { PieceList } from '../../../protocol/files/piece-table.ts'
import { type Lyre, ResettableTimer, type StallDetector } from '../kit.ts'

/** What to fetch. */
export interface TransferOptions {
  readonly id: OfferId
  readonly isManifest: boolean
  readonly pieces: PieceList
  readonly held: PieceSet
  readonly hash: (bytes: Uint8Array) => Uint8Array
  /** Stores a verified piece. If it rejects, the transfer fails. */
  readonly write: (piece: number, bytes: Uint8Array) => Promise<void>
  /** Called when the transfer fails, to abort pending writes. */
  readonly cancel?: () => void
}

/** How a transfer reaches holders. */
export interface TransferPeers {
  send(uuid: Uuid, message: FilesMessage): void
  /** Reports that a holder has sent a damaged piece. */
  blame(uuid: Uuid): void
}

/** A transfer from all holders of an offer. */
export class Transfer {
  readonly id: OfferId
  readonly isManifest: boolean
  /** Resolves when all pieces are written. */
  readonly done: Promise<void>
  readonly #lyre: Lyre
  readonly #peers: TransferPeers
  readonly #options: TransferOptions
  readonly #fetcher: PieceFetcher
  readonly #timer: ResettableTimer
  readonly #progress: StallDetector
  #resolve = () => {}
  #reject: (reason: unknown) => void = () => {}
  #isOver = false
  /** The writes in progress. */
  readonly #writes = new Set<Promise<void>>()
  /** The holder of each piece that was requested and has not arrived. */
  readonly #awaited = new Map<number, Uuid>()

  constructor(lyre: Lyre, peers: TransferPeers, options: TransferOptions, progress: StallDetector) {
    this.#progress = progress
    this.id = options.id
    this.isManifest = options.isManifest
    this.#lyre = lyre
    this.#peers = peers
    this.#options = options
    const seed = Number.parseInt(lyre.uuid.slice(0, 8), 16)
    this.#fetcher = new PieceFetcher({ ...options, seed })
    this.#timer = new ResettableTimer(lyre.clock, () => {
      this.#fetcher.handleTimeout(this.#now)
      this.#drain()
    })
    this.done = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    if (options.held.isComplete) this.#finish(this.#resolve)
  }

  /**
   * Updates what a peer can serve.
   * @param held how many pieces it has, or undefined if it is no longer a holder.
   */
  handleHolder(uuid: Uuid, held: number | undefined): void {
    if (held === undefined) this.#fetcher.handleExit(uuid, this.#now)
    else this.#fetcher.handleHolder(uuid, this.isManifest ? 1 : held, this.#now)
    this.#drain()
  }

  handleMessage(uuid: Uuid, message: FilesMessage): void {
    if (message.type === 'pieces') {
      if (!this.isManifest) this.#fetcher.handlePieces(uuid, message.bits, this.#now)
    } else if ('piece' in message) {
      if ((message.piece === MANIFEST_PIECE) !== this.isManifest) return
      const piece = this.isManifest ? 0 : message.piece
      if (message.type === 'refusal') this.#fetcher.handleRefusal(uuid, piece, this.#now)
      else if (message.type === 'part') {
        const { offset, size, content } = message
        this.#progress.advance()
        this.#fetcher.handlePart(uuid, { piece, offset, size, content }, this.#now)
      }
    }
    this.#drain()
  }

  /**
   * Whether a request for a piece is pending at this holder.
   * @param piece the piece number as sent in messages.
   */
  awaits(uuid: Uuid, piece: number): boolean {
    return !this.#isOver && this.#awaited.get(piece) === uuid
  }

  fail(reason: unknown): void {
    if (this.#isOver) return
    this.#fetcher.close()
    this.#drain()
    this.#options.cancel?.()
    this.#finish(() => this.#reject(reason))
  }

  /** Resolves when nothing is being written any more. */
  async settled(): Promise<void> {
    await Promise.all([...this.#writes])
  }

  get #now(): number {
    return this.#lyre.clock.now()
  }

  #drain(): void {
    if (this.#isOver) return
    const { id, write } = this.#options
    for (let next = this.#fetcher.pollEffect(); next; next = this.#fetcher.pollEffect()) {
      if (next.type === 'ask') this.#peers.send(next.uuid, { type: 'ask', id })
      else if (next.type === 'damaged') this.#peers.blame(next.uuid)
      else if (next.type === 'write') {
        const { piece, bytes } = next
        this.#awaited.delete(piece)
        const written = write(piece, bytes).then(
          () => {
            this.#writes.delete(written)
            this.#handleWritten(piece)
          },
          (error: unknown) => {
            this.#writes.delete(written)
            this.fail(error)
          },
        )
        this.#writes.add(written)
      } else {
        const piece = this.isManifest ? MANIFEST_PIECE : next.piece
        if (next.type === 'request') this.#awaited.set(piece, next.uuid)
        else this.#awaited.delete(piece)
        this.#peers.send(next.uuid, { type: next.type, id, piece })
      }
    }

    // Only ever move the timer earlier: each message postpones the timeout, and a timer that fires
    // early does no harm.
    this.#timer.by(this.#fetcher.pollTimeout())
  }

  #handleWritten(piece: number): void {
    if (this.#isOver) return
    this.#progress.advance()
    this.#fetcher.handleWritten(piece, this.#now)
    this.#drain()
    if (this.#options.held.isComplete && this.#writes.size === 0) this.#finish(this.#resolve)
  }

  #finish(settle: () => void): void {
    this.#isOver = true
    this.#timer.close()
    settle()
  }
}
