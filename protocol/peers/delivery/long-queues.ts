// Notices a program that keeps adding messages to a queue that is many seconds long.
// Spec: links.md 7.

import type { PeerRecord } from '../peer/peer-record.ts'
import { isNearLimit } from './mailbox-limits.ts'

/** A queue is long if a new message waits longer than this. */
const LONG_MS = 5_000
/** How long the program has to keep adding messages to a long queue, unless that overflows. */
const LASTING_MS = 10_000

/** A long queue to which the program adds. */
interface Watch {
  readonly beganAt: number
  /** The bytes that were on their way then. */
  readonly bytes: number
  addedAt: number
  programCount: number
}

/** A peer whose messages are late. */
export interface LongQueue {
  readonly name: string
  /** How long a new message waits. */
  readonly queueMs: number
}

/** The long queues of one node. */
export class LongQueues {
  /** The first queue that was long for long enough. */
  first: LongQueue | undefined = undefined
  readonly #watches = new WeakMap<PeerRecord, Watch>()

  /** Call it about once a second for each peer. */
  check(peer: PeerRecord, now: number): void {
    const { load, estimate } = peer.mailbox
    if (!estimate?.isQueued || !peer.resumable) return
    const queueMs = estimate.queueMs(load.bytes)
    if (queueMs <= LONG_MS || peer.state !== 'entered') return

    // A queue that has halved goes away by itself, as after the first burst of a loop.
    const { programCount } = load
    const watch = this.#watches.get(peer)
    if (watch === undefined || now - watch.addedAt > LONG_MS || load.bytes < watch.bytes / 2) {
      this.#watches.set(peer, { beganAt: now, bytes: load.bytes, addedAt: now, programCount })
    } else if (programCount !== watch.programCount) {
      watch.addedAt = now
      watch.programCount = programCount
      const isDue = now - watch.beganAt >= LASTING_MS || isNearLimit(peer)
      if (isDue) this.first ??= { name: peer.name, queueMs }
    }
  }
}
