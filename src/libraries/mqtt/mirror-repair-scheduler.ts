// Holds the mirrors of one connection, and schedules repairs for those that no digest covers. They
// are reread after each burst of traffic, because a broker drops messages only while its queue is
// full.

import type { Scope } from '../kit.ts'
import type { BridgeReports } from './problem-reports.ts'
import { Mirror, type MirrorContext } from './retained-mirror.ts'
import { BURST_BYTES, RetainedReader } from './retained-reader.ts'
import type { RoundTrips } from './round-trips.ts'
import type { Following, Message } from './session.ts'
import type { Subscriptions } from './subscriptions.ts'

const REMEMBERED_BYTES_MAX = 16_777_216
const TICK_MS = 5_000
/**
 * The interval between rereads: `busy` during a continuing burst of traffic, `idle` if there was no
 * burst.
 */
const READ_MS = { busy: 60_000, idle: 600_000 }

/** All mirrors of one connection. */
export class Mirrors {
  readonly #context: MirrorContext
  readonly #mirrors = new Set<Mirror>()
  /** The most bytes received within one tick since the last reread. */
  #peakBytes = 0
  #sinceReadMs = 0

  constructor(
    scope: Scope,
    subscriptions: Subscriptions,
    trips: RoundTrips,
    reports: BridgeReports,
  ) {
    this.#context = {
      subscriptions,
      reader: new RetainedReader(scope, subscriptions, trips),
      freeBytes: REMEMBERED_BYTES_MAX,
      handleIncomplete: (filter) => {
        if (scope.signal.aborted) return
        const text = `the broker drops stored messages of ${filter}, because they are too many or it is overloaded: raise its queue (max_queued_messages of mosquitto)`
        reports.warn('mqtt-dropped', text, 'stored messages')
      },
      handleClose: (mirror) => void this.#mirrors.delete(mirror),
    }
    let bytesBefore = 0
    const tick = scope.timer(() => {
      tick.within(TICK_MS)
      this.#handleTick(subscriptions.liveBytes - bytesBefore)
      bytesBefore = subscriptions.liveBytes
    })
    tick.within(TICK_MS)
  }

  /** See Connection.follow(). */
  follow(filter: string, handler: (message: Message) => void): Following {
    const mirror = new Mirror(this.#context, filter, handler)
    this.#mirrors.add(mirror)
    return mirror
  }

  /** Resolves when the present mirrors have their stored messages. */
  async ready(): Promise<void> {
    await Promise.all(
      [...this.#mirrors].filter(({ isReady }) => !isReady).map(({ ready }) => ready),
    )
  }

  #handleTick(bytes: number): void {
    this.#peakBytes = Math.max(this.#peakBytes, bytes)
    this.#sinceReadMs += TICK_MS
    const hadBurst = this.#peakBytes >= BURST_BYTES
    const isOver = hadBurst && bytes < this.#peakBytes / 2
    if (!isOver && this.#sinceReadMs < (hadBurst ? READ_MS.busy : READ_MS.idle)) return
    this.#peakBytes = bytes
    this.#sinceReadMs = 0
    for (const mirror of this.#mirrors) if (!mirror.isCompared) void mirror.repair()
  }
}
