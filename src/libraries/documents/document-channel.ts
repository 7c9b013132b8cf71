// Sends messages of any size between peers that share the same documents. A large message is split
// to fit the limits of small machines, and is queued while its receiver reads slowly, so that the
// receiver is not dropped. Queued messages are still sent after close(), and before the node stops.
//
// Wire format: one frame is a part of at least 16 KiB, and more parts follow. Two frames are the
// head and the last part. Three empty frames open the exchange; anything before them was meant for
// an earlier channel that this node has since closed.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { concatenate, NO_BYTES } from '../../../protocol/base/bytes.ts'
import { Queue } from '../../../protocol/base/queue.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import type { SendQueues, Sharing } from '../kit.ts'
import {
  awaitAnswers,
  type Channel,
  type DeliveryLimits,
  type Lyre,
  perNode,
  type ReportUnsent,
  Scope,
  type SlowPeers,
  type Unsent,
  UsageError,
} from '../kit.ts'
import { COST_PER_JSON_BYTE } from './memory-cost.ts'

/** The callbacks of a channel for documents. */
export interface DocumentChannelHandlers {
  enter(uuid: Uuid): void
  exit(uuid: Uuid): void
  /** A message arrived as a whole. */
  message(uuid: Uuid, head: Uint8Array, body: Uint8Array): void
  /** A message was too large. Only its head is left. */
  dropped?(uuid: Uuid, head: Uint8Array): void
  /** isBusy() was true for this peer, and is false now. */
  free?(uuid: Uuid): void
  /** The node is about to stop, and waits for the promise until `signal` is aborted. */
  stopping?(signal: AbortSignal): Promise<void>
  /** Whether a peer that enters now may get anything. */
  hasContent(): boolean
}

/** The share of a stop in which a young node looks for peers. The rest is for the content. */
const MEETING_SHARE = 2 / 3
const PART_BYTES = 16_384
/** Space reserved for the head of a message. */
const HEAD_BYTES = 1_024
/**
 * Limits the total size of the messages being reassembled, and also each peer's send queue, not
 * counting its first message. Yjs and Automerge cannot work with documents of this size.
 */
const BODY_BYTES_MAX = 268_435_456
const BEGINNING = [NO_BYTES, NO_BYTES, NO_BYTES]

interface WaitingMessage {
  readonly head: Uint8Array | string
  readonly body: Uint8Array
  readonly isEdit: boolean
  sentBytes: number
}

/** What is on its way between this node and one peer. */
interface Traffic {
  outbox: Queue<WaitingMessage>
  outboxBytes: number
  /** The edits in the outbox. */
  editCount: number
  /** The position behind the last edit that has left the outbox. Undefined if none has. */
  editPosition?: number | undefined
  /** Whether the peer's opening message (BEGINNING) has arrived. */
  hasBegun: boolean
  /**
   * Whether the outbox overflowed. If so, nothing is sent to or accepted from the peer until it
   * exits.
   */
  isCut: boolean
  /** The parts of the incoming message so far. Undefined while that message is being discarded. */
  parts: Uint8Array[] | undefined
  partsBytes: number
}

/** The scopes of channels that are closed but still send, by name. */
const closingOf = perNode(() => new Map<string, Scope>())

/** A channel for the documents of one name. */
export class DocumentChannel {
  /** The bytes of heap that a message may take once it is parsed. */
  readonly costMax: number
  readonly #scope: Scope
  readonly #channel: Channel
  readonly #traffic = new Map<Uuid, Traffic>()
  readonly #slowPeers: SlowPeers
  #hasMetPeer: boolean
  /** Undefined after close(). */
  #handlers: DocumentChannelHandlers | undefined
  #partsBytes = 0

  /**
   * Opens the channel. Peers that are in it already cause no `enter`: see peers().
   * @throws UsageError if the name is wrong, if this node shares it already, or if
   *   `limits.messageBytesMax` is too small.
   */
  constructor(lyre: Lyre, name: string, handlers: DocumentChannelHandlers) {
    this.costMax = lyre.limits.jsonBytesMax * COST_PER_JSON_BYTE
    this.#handlers = handlers
    closingOf(lyre).get(name)?.close()
    if (lyre.channel(name).listenerCount('message') > 0) {
      throw new UsageError(`this node shares ${name} already: close that first`)
    }

    const scope = Scope.overRestarts(lyre)
    const channel = scope.channel(name)
    // A send to our own uuid reaches no peer, but checks the size limit. Otherwise a later edit of
    // the user would throw.
    scope.setUp(() => channel.send(lyre.uuid, new Uint8Array(PART_BYTES + HEAD_BYTES)))

    this.#scope = scope
    this.#channel = channel
    this.#slowPeers = scope.slowPeers(channel, (uuid) => this.#proceed(uuid))

    for (const peer of channel.peers()) channel.send(peer, BEGINNING)
    this.#hasMetPeer = channel.peers().length > 0
    channel.on('enter', ({ peer }) => {
      this.#hasMetPeer = true
      channel.send(peer, BEGINNING)
      this.#handlers?.enter(peer.uuid)
    })
    channel.on('exit', ({ peer }) => {
      this.#takeParts(this.#trafficWith(peer.uuid))
      this.#traffic.delete(peer.uuid)
      this.#handlers?.exit(peer.uuid)
    })
    channel.on('message', ({ peer, content }) => this.#read(peer, content))

    scope.own(
      lyre.onStop('flush', ({ signal, timeoutMs }, report) =>
        this.#flush(signal, timeoutMs, report),
      ),
    )
    scope.own(lyre.onStop('share', () => [this.#share()]))
    scope.own(lyre.onStop('exit', ({ unsent }) => unsent.push(...this.#unsentAtExit())))
  }

  peers(): Uuid[] {
    return this.#channel.peers().map(({ uuid }) => uuid)
  }

  /**
   * Waits until all nodes with this channel have answered. Undefined if the node is stopped, or the
   * channel closes.
   */
  async awaitPeers(): Promise<Synced | undefined> {
    const { lyre, signal } = this.#scope
    if (lyre.state === 'stopped') return undefined
    return awaitAnswers(lyre, groupOfChannel(this.#channel.name), signal)
  }

  /**
   * Sends a message, or keeps it until the peer has read enough.
   * @param isEdit whether it changes a document, so that a stop waits until one peer has it.
   */
  send(uuid: Uuid, head: Uint8Array | string, body: Uint8Array = NO_BYTES, isEdit = false): void {
    const traffic = this.#trafficWith(uuid)
    if (traffic.isCut) return
    if (traffic.outboxBytes - (traffic.outbox.first?.body.length ?? 0) > BODY_BYTES_MAX) {
      this.#cut(uuid, traffic)
      return
    }
    traffic.outbox.push({ head, body, isEdit, sentBytes: 0 })
    if (isEdit) traffic.editCount++
    traffic.outboxBytes += HEAD_BYTES + body.length
    this.#write(uuid, traffic)
  }

  /** Whether a message to this peer would have to wait. If so, `free` is called later. */
  isBusy(uuid: Uuid): boolean {
    return this.#slowPeers.mustWait(uuid)
  }

  /**
   * Sends a message that may be left out.
   * @returns false if the peer reads too slowly for it.
   */
  sendUnlessBusy(uuid: Uuid, head: Uint8Array | string, body: Uint8Array, isEdit = false): boolean {
    if (this.isBusy(uuid)) return false
    this.send(uuid, head, body, isEdit)
    return true
  }

  /** Resolves when all queued messages have been handed to the node, or their peers have exited. */
  sent(): Promise<void> {
    return this.#slowPeers.allFree()
  }

  /**
   * Whether a message of a peer may be parsed. Warns if it is too large.
   * @param cost undefined if it is malformed.
   */
  admits(uuid: Uuid, cost: number | undefined, costMax = this.costMax): boolean {
    if (cost === undefined) return false
    if (cost <= costMax) return true
    const excess = Number.isFinite(cost)
      ? `would take more than ${costMax} bytes of memory: raise limits.jsonBytesMax to accept it`
      : 'is nested too deeply'
    this.#warn(uuid, `sent a message that ${excess}`)
    return false
  }

  /**
   * Calls `exit` for each peer, and no handler after that. The node leaves the channel once nothing
   * waits.
   */
  close(): void {
    const handlers = this.#handlers
    if (handlers === undefined) return
    this.#handlers = undefined
    const scope = this.#scope
    const { name } = this.#channel
    const peers = this.peers()
    if ([...this.#traffic.values()].some(({ outbox }) => outbox.length > 0)) {
      const closing = closingOf(scope.lyre).set(name, scope)
      scope.own(() => closing.delete(name))
      void this.sent().then(() => scope.close())
    } else scope.close()
    for (const uuid of peers) handlers.exit(uuid)
  }

  async #flush(signal: AbortSignal, timeoutMs: number, report: ReportUnsent): Promise<void> {
    if (timeoutMs > 0 && this.#scope.lyre.isSearching() && this.#handlers?.hasContent()) {
      report(await this.#meetPeers({ signal, timeoutMs: timeoutMs * MEETING_SHARE }))
    }
    await this.#handlers?.stopping?.(signal)
    await this.sent()
  }

  /**
   * Lets a young node find its peers before it stops. The adapters are bundles of their own, so
   * they cannot reach the internals of the node, as meetChannel() does.
   */
  async #meetPeers(limits: DeliveryLimits): Promise<Unsent[]> {
    const { lyre } = this.#scope
    const group = groupOfChannel(this.#channel.name)
    const met = await lyre.synced({ group, ...limits }).catch(() => undefined)
    if (met === undefined) return []

    // Peers still list the former run of a program that has crashed.
    const peers = met.missing.map((peer) => peer.name).filter((other) => other !== lyre.name)
    if (peers.length > 0) return [this.#describe({ peers, endsWithNode: false })]
    if (met.isComplete || this.#hasMetPeer) return []
    return [this.#describe({ endsWithNode: true })]
  }

  #share(): Sharing {
    const edited = new Map(
      [...this.#traffic].filter(([, one]) => one.editCount > 0 || one.editPosition !== undefined),
    )
    const watch = this.#queues.watchFirst([...edited.keys()], (uuid) => {
      const traffic = edited.get(uuid) as Traffic
      if (traffic.editCount === 0) return traffic.editPosition ?? 'none'
      return this.#traffic.get(uuid) === traffic && !traffic.isCut ? undefined : 'none'
    })
    const lost = (): Unsent[] => {
      const peers = watch.vanished()
      return peers.length === 0
        ? []
        : [this.#describe({ peers, endsWithNode: false, areGone: true })]
    }
    return { awaited: watch.awaited, lost }
  }

  get #queues(): SendQueues {
    return this.#channel.takeTurns()
  }

  #unsentAtExit(): Unsent[] {
    const { lyre } = this.#scope
    if (lyre.state !== 'started' || !this.#handlers?.hasContent()) return []
    const isEarly = !this.#hasMetPeer && lyre.isSearching()
    const isQueued = [...this.#traffic.values()].some(({ outbox }) => outbox.length > 0)
    return isEarly || isQueued ? [this.#describe({ endsWithNode: !isQueued })] : []
  }

  #describe(why: Omit<Unsent, 'what'>): Unsent {
    return { what: `the document ${this.#channel.name}`, ...why }
  }

  #write(uuid: Uuid, traffic: Traffic): void {
    for (let next = traffic.outbox.first; next && !this.isBusy(uuid); next = traffic.outbox.first) {
      const { head, body, sentBytes } = next
      if (body.length - sentBytes > PART_BYTES) {
        next.sentBytes += PART_BYTES
        this.#channel.send(uuid, body.subarray(sentBytes, next.sentBytes))
      } else {
        traffic.outbox.shift()
        traffic.outboxBytes -= HEAD_BYTES + body.length
        this.#channel.send(uuid, [head, body.subarray(sentBytes)])
        if (next.isEdit) {
          traffic.editCount--
          traffic.editPosition = this.#queues.positionOf(uuid)?.contents
        }
      }
      if (this.#traffic.get(uuid) !== traffic) return
    }
  }

  #proceed(uuid: Uuid): void {
    const traffic = this.#traffic.get(uuid)
    if (traffic !== undefined) this.#write(uuid, traffic)
    if (!this.#slowPeers.isAwaited(uuid)) this.#handlers?.free?.(uuid)
  }

  #cut(uuid: Uuid, traffic: Traffic): void {
    traffic.isCut = true
    traffic.outbox = new Queue()
    this.#takeParts(traffic)
    this.#scope.clear('document-refused', uuid)
    this.#warn(uuid, 'reads too slowly, and gets no changes until it connects again')
    this.#handlers?.exit(uuid)
  }

  #read({ uuid }: Peer, content: readonly Uint8Array[]): void {
    const traffic = this.#trafficWith(uuid)
    if (content.length === BEGINNING.length) traffic.hasBegun = true
    if (!traffic.hasBegun || traffic.isCut) return
    const [head = NO_BYTES, last = NO_BYTES] = content
    if (content.length === 1) {
      this.#readPart(traffic, head)
      return
    }
    const parts = this.#takeParts(traffic)
    traffic.parts = []
    if (content.length !== 2) return
    if (parts === undefined) {
      this.#warn(uuid, `sent a message that does not fit into ${BODY_BYTES_MAX} bytes`)
      this.#handlers?.dropped?.(uuid, head)
    } else this.#handlers?.message(uuid, head, parts.length ? concatenate([...parts, last]) : last)
  }

  #readPart(traffic: Traffic, part: Uint8Array): void {
    // Discard a message with an undersized part, because many small parts would use far more memory
    // than their byte count.
    if (part.length < PART_BYTES) this.#takeParts(traffic)
    if (traffic.parts === undefined) return
    traffic.parts.push(part)
    traffic.partsBytes += part.length
    this.#partsBytes += part.length
    if (this.#partsBytes <= BODY_BYTES_MAX) return
    // The largest message is dropped, so that one peer cannot keep out those of others.
    const [largest = traffic] = [...this.#traffic.values()].sort(
      (one, other) => other.partsBytes - one.partsBytes,
    )
    this.#takeParts(largest)
  }

  /** Removes the parts of a message. Its later parts are dropped. */
  #takeParts(traffic: Traffic): Uint8Array[] | undefined {
    const { parts } = traffic
    this.#partsBytes -= traffic.partsBytes
    traffic.parts = undefined
    traffic.partsBytes = 0
    return parts
  }

  #warn(uuid: Uuid, problem: string): void {
    const text = `${this.#channel.name}: the peer ${uuid} ${problem}`
    this.#scope.warn('document-refused', text, { subject: this.#channel.name, topic: uuid })
  }

  #trafficWith(uuid: Uuid): Traffic {
    let traffic = this.#traffic.get(uuid)
    if (traffic === undefined) {
      traffic = {
        outbox: new Queue(),
        outboxBytes: 0,
        editCount: 0,
        hasBegun: false,
        isCut: false,
        parts: [],
        partsBytes: 0,
      }
      this.#traffic.set(uuid, traffic)
    }
    return traffic
  }
}
