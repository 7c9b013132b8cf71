// Sends pieces to the peers that request them, a piece at a time for each peer.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { MANIFEST_PIECE, type OfferId, type OfferValue } from '../../../protocol/files/files.ts'
import { BUNDLED_BYTES_MAX } from '../../../protocol/files/message-bundles.ts'
import { SendWindow } from '../../../protocol/files/send-window.ts'
import type { Lyre } from '../kit.ts'
import type { FileMetrics } from './metrics.ts'
import type { FileOutbox } from './outbox.ts'
import type { Holding } from './served-version.ts'

/** The most open requests per peer. It is enough for a peer that fetches four offers at once. */
const REQUESTS_MAX = 256

/**
 * How many pieces are read ahead per peer. Memory use stays low, because a peer requests only 2 MiB
 * at once.
 */
const AHEAD_MAX = 16

interface Request {
  readonly id: OfferId
  readonly piece: number
}

interface OpenRequest extends Request {
  /** Set once the piece is being read. */
  content: Promise<Uint8Array | undefined> | undefined
}

/** The parts in flight to one peer. */
interface Traffic {
  readonly sendWindow: SendWindow
  /**
   * One callback per part in flight, run on its acknowledgement (`taken`). The buffer is kept until
   * then, in case of a resend.
   */
  readonly ackCallbacks: (() => void)[]
  /** Wakes the sender if it waits for capacity in the send window. */
  wake: () => void
}

/** Serves the piece requests of all peers. */
export class Uploads {
  readonly #lyre: Lyre
  readonly #outbox: FileOutbox
  readonly #metrics: FileMetrics
  readonly #find: (uuid: Uuid, id: OfferId) => Holding | undefined
  readonly #sendersOf: (holding: Holding) => readonly OfferValue[]
  readonly #traffic = new Map<Uuid, Traffic>()
  readonly #requests = new Map<Uuid, Map<string, OpenRequest>>()

  /**
   * @param find returns the holding with this id, if the peer may fetch it.
   * @param sendersOf returns what the peers that offer its version have of it.
   */
  constructor(
    lyre: Lyre,
    outbox: FileOutbox,
    metrics: FileMetrics,
    find: (uuid: Uuid, id: OfferId) => Holding | undefined,
    sendersOf: (holding: Holding) => readonly OfferValue[],
  ) {
    this.#sendersOf = sendersOf
    this.#lyre = lyre
    this.#outbox = outbox
    this.#metrics = metrics
    this.#find = find
  }

  handleRequest(uuid: Uuid, { id, piece }: Request): void {
    const request: OpenRequest = { id, piece, content: undefined }
    const open = this.#requests.get(uuid)
    if (open !== undefined) {
      if (open.size >= REQUESTS_MAX) this.#refuse(uuid, request)
      else {
        // Move it to the end of the map, because #serve() may have passed an earlier request for
        // the same piece.
        open.delete(keyOf(request))
        open.set(keyOf(request), request)
      }
      return
    }
    const requests = new Map([[keyOf(request), request]])
    this.#requests.set(uuid, requests)
    void this.#serve(uuid, requests)
  }

  handleCancel(uuid: Uuid, request: Request): void {
    this.#requests.get(uuid)?.delete(keyOf(request))
    this.#traffic.get(uuid)?.wake()
  }

  /** The peer has acknowledged a part. */
  handleTaken(uuid: Uuid): void {
    const traffic = this.#traffic.get(uuid)
    traffic?.sendWindow.handleTaken(this.#lyre.clock.now())
    traffic?.ackCallbacks.shift()?.()
    traffic?.wake()
  }

  handleExit(uuid: Uuid): void {
    this.#requests.get(uuid)?.clear()
    this.#traffic.get(uuid)?.wake()
    this.#traffic.delete(uuid)
  }

  async #serve(uuid: Uuid, requests: Map<string, OpenRequest>): Promise<void> {
    // Iterating the live map also picks up the requests that arrive during the loop.
    for (const [key, request] of requests) {
      this.#readAhead(uuid, requests)
      const content = await request.content
      const { id, piece } = request
      const isWanted = () => requests.get(key) === request
      if (content === undefined) {
        if (isWanted()) this.#refuse(uuid, request)
      } else await this.#send(uuid, { id, piece, content }, isWanted)
      if (isWanted()) requests.delete(key)
    }
    this.#requests.delete(uuid)
  }

  #readAhead(uuid: Uuid, requests: ReadonlyMap<string, OpenRequest>): void {
    let count = 0
    for (const request of requests.values()) {
      if (count++ === AHEAD_MAX) return
      request.content ??= this.#read(uuid, request)
    }
  }

  async #read(uuid: Uuid, { id, piece }: Request): Promise<Uint8Array | undefined> {
    const holding = this.#find(uuid, id)
    if (holding !== undefined && piece === MANIFEST_PIECE) return holding.manifest
    // A read error becomes a refusal, so the peer asks another holder.
    return holding?.held.has(piece) ? holding.read(piece).catch(() => undefined) : undefined
  }

  async #send(
    uuid: Uuid,
    { id, piece, content }: Request & { readonly content: Uint8Array },
    isWanted: () => boolean,
  ): Promise<void> {
    const { queues } = this.#outbox
    const size = content.length
    const isBundled = size <= BUNDLED_BYTES_MAX
    const pairCount = this.#countPairs(uuid, id)

    for (let offset = 0; offset < size; ) {
      if (queues.mustWait(uuid)) await queues.turn(uuid)
      // Do not create state for a peer that has exited, because nothing would remove it.
      if (!isWanted()) return

      const traffic = this.#trafficWith(uuid)
      traffic.sendWindow.setPairCount(pairCount)
      const part = isBundled
        ? content
        : content.subarray(offset, offset + traffic.sendWindow.partBytes)
      while (isWanted() && !traffic.sendWindow.hasCapacityFor(part.length)) {
        await new Promise<void>((resolve) => {
          traffic.wake = resolve
        })
      }
      if (!isWanted()) return

      traffic.sendWindow.handleSent(part.length, this.#lyre.clock.now())
      this.#metrics.bytes.out += part.length
      const isLast = offset + part.length === size && piece !== MANIFEST_PIECE
      traffic.ackCallbacks.push(() => isLast && this.#find(uuid, id)?.release(content))

      const message = { type: 'part', id, piece, offset, size, content: part } as const
      if (isBundled) this.#outbox.bundle(uuid, message)
      else this.#outbox.send(uuid, message)
      offset += part.length
    }
  }

  /**
   * An estimate, for which each holder serves as many fetchers as this node does. A single fetcher
   * counts as one pair, because it limits its own requests.
   */
  #countPairs(uuid: Uuid, id: OfferId): number {
    const holding = this.#find(uuid, id)
    const peers = holding === undefined ? [] : this.#sendersOf(holding)
    const fetcherCount = peers.filter(({ held, pieces }) => held < pieces).length
    if (Math.max(fetcherCount, this.#requests.size) <= 1) return 1
    return this.#requests.size * (1 + peers.filter(({ held }) => held > 0).length)
  }

  #trafficWith(uuid: Uuid): Traffic {
    let traffic = this.#traffic.get(uuid)
    if (traffic === undefined) {
      traffic = { sendWindow: new SendWindow(), ackCallbacks: [], wake: () => {} }
      this.#traffic.set(uuid, traffic)
    }
    return traffic
  }

  #refuse(uuid: Uuid, { id, piece }: Request): void {
    this.#outbox.send(uuid, { type: 'refusal', id, piece })
  }
}

function keyOf({ id, piece }: Request): string {
  return `${id} ${piece}`
}
