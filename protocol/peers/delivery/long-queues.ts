// Notices a program that keeps adding messages to a queue that is many seconds long, and finds the
// cause. The backlog of an outage is long too, but the program can do nothing about it.
// Spec: links.md 7.

import type { PeerRecord } from '../peer/peer-record.ts'
import type { DeliveryConfirmations } from './delivery-confirmations.ts'
import { isNearLimit } from './mailbox-limiter.ts'

/** A smaller message does not block a link for seconds. */
export const LARGE_BYTES = 65_536
/** A queue is long if a new message waits longer than this. */
const LONG_MS = 5_000
/** How long the program has to keep adding messages to a long queue, unless that overflows. */
const LASTING_MS = 10_000
/** The longest time between two checks. */
const CHECK_MS = 1_000

/** A long queue to which the program adds. */
interface Watch {
  readonly beganAt: number
  /** The bytes that were in flight then. */
  readonly bytes: number
  addedAt: number
  programBytes: number
}

/** A time in which more than the bound has been in flight without a break. */
interface Overrun {
  readonly beganAt: number
  /** The `programBytes` at which the program's messages had filled the bound. */
  readonly programBytes: number
}

interface LargeMessage {
  readonly bytes: number
  /** The position of its end in BytesInFlight. */
  readonly endPosition: number
}

/** A peer whose messages are late. */
export interface LongQueue {
  readonly name: string
  /** How long a new message waits, or how long messages have waited so far. */
  readonly queueMs: number
  /** The size of the one message that blocks the link. Missing if the program sends too much. */
  readonly messageBytes?: number
}

/** The long queues of one node. */
export class LongQueues {
  /** The first queue that was long for long enough, and that the program has caused. */
  first: LongQueue | undefined = undefined
  readonly #confirmations: DeliveryConfirmations
  readonly #watches = new WeakMap<PeerRecord, Watch>()
  readonly #overruns = new WeakMap<PeerRecord, Overrun>()
  readonly #largest = new WeakMap<PeerRecord, LargeMessage>()

  constructor(confirmations: DeliveryConfirmations) {
    this.#confirmations = confirmations
  }

  /**
   * Notes whether the program should be waiting. Only an answer changes the bound or shortens the
   * queue, so call this before and after each answer.
   * @param boundBytes the most bytes that should be in flight to the peer.
   */
  handleInFlight(peer: PeerRecord, boundBytes: number, now: number): void {
    const { inFlight } = peer.mailbox
    if (inFlight.bytes <= boundBytes) {
      this.#overruns.delete(peer)
    } else if (!this.#overruns.has(peer)) {
      const programBytes = inFlight.programBytes - inFlight.bytesOf(undefined) + boundBytes
      this.#overruns.set(peer, { beganAt: now - CHECK_MS, programBytes })
    }
  }

  /** A message of more than LARGE_BYTES is about to be queued. */
  handleLarge(peer: PeerRecord, bytes: number): void {
    if (bytes < this.#largestBytesOf(peer)) return
    this.#largest.set(peer, { bytes, endPosition: peer.mailbox.inFlight.endPosition + bytes })
  }

  /** Call it about once a second for each peer that has messages in flight. */
  check(peer: PeerRecord, boundBytes: number, now: number): void {
    const { bytes, programBytes } = peer.mailbox.inFlight
    this.handleInFlight(peer, boundBytes, now)
    const queueMs = this.#queueMsOf(peer)
    if (queueMs <= LONG_MS) return

    // A queue that has halved goes away by itself, as after a single burst.
    const watch = this.#watches.get(peer)
    if (watch === undefined || now - watch.addedAt > LONG_MS || bytes < watch.bytes / 2) {
      this.#watches.set(peer, { beganAt: now, bytes, addedAt: now, programBytes })
      return
    }
    if (programBytes === watch.programBytes) return
    watch.addedAt = now
    watch.programBytes = programBytes
    if (now - watch.beganAt < LASTING_MS && !isNearLimit(peer)) return

    const { name } = peer
    const messageBytes = this.#largestBytesOf(peer)
    if (messageBytes > bytes / 2) this.first ??= { name, queueMs, messageBytes }
    else if (this.#surplusBytesOf(peer, now) > boundBytes) this.first ??= { name, queueMs }
  }

  /** How long messages wait for a Lyre peer that is reading. 0 for other peers. */
  #queueMsOf(peer: PeerRecord): number {
    const { inFlight, estimate } = peer.mailbox
    if (!peer.resumable || peer.state !== 'entered') return 0
    const estimatedMs = estimate?.isQueued ? estimate.queueMs(inFlight.bytes) : 0

    // No answer arrives while one message fills the link, but the peer reports its progress.
    const request = this.#confirmations.requestTo(peer)
    return Math.max(estimatedMs, request === undefined ? 0 : request.progressAt - request.at)
  }

  /**
   * The queue that the program would have built even without an outage: the bytes that it has added
   * while it should have waited, less what the link can deliver in that time.
   */
  #surplusBytesOf(peer: PeerRecord, now: number): number {
    const overrun = this.#overruns.get(peer)
    const { inFlight, estimate } = peer.mailbox
    if (overrun === undefined || estimate === undefined) return 0

    // A program that waits still exceeds the bound by one message.
    const addedBytes = inFlight.programBytes - overrun.programBytes - this.#largestBytesOf(peer)
    return addedBytes - estimate.bytesPerMs * (now - overrun.beganAt)
  }

  /** The size of the largest message that is in flight, or 0 if none is large. */
  #largestBytesOf(peer: PeerRecord): number {
    const { inFlight } = peer.mailbox
    const { bytes = 0, endPosition = 0 } = this.#largest.get(peer) ?? {}
    return endPosition > inFlight.position - inFlight.unconfirmedBytes ? bytes : 0
  }
}
