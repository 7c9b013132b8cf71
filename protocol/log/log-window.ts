// Flow control for one collector: a sliding window of unconfirmed batches. Its size adapts to the
// speed of the link, because other messages of the node queue behind these batches.
// Spec: log.md 7.3.

import { NEVER } from '../base/time.ts'
import type { ReadPositions } from './log-packing.ts'

/** A batch that was sent. */
export interface Sent {
  /**
   * The batch number whose confirmation covers this batch: its own, or that of the next numbered
   * batch.
   */
  readonly number: number
  /** The collector's read positions after this batch. */
  readonly positions: ReadPositions
  readonly bytes: number
  readonly at: number
  /** Whether an error caused it to be sent without waiting for room in the window. */
  readonly isRushed: boolean
}

/** An unconfirmed batch. */
interface InFlight extends Sent {
  /** All unconfirmed bytes just after it was sent. */
  readonly flightBytes: number
  /** Whether the link was clear when it was sent. */
  readonly isFirst: boolean
}

/** The size of a full batch, and of the smallest window. */
export const STEP_BYTES = 8_192
const WINDOW_BYTES_MAX = 262_144
/** A round trip of less than this many base round trips shows that the link has spare capacity. */
const UNQUEUED_RATIO = 1.1
/** The window exceeds what fills the link by this factor, so that jitter does not leave it idle. */
const HEADROOM = 1.4
/** Links change, so the base is measured again after this many round trips. */
const BASE_ROUND_TRIPS = 64

/**
 * The unconfirmed batches for one collector in one session. The window holds what the link carries
 * in a base round trip, which is that of a batch that travels alone. The shortest round trip would
 * not do, because a station that saves power is quick only now and then.
 */
export class LogWindow {
  /** The oldest first. */
  readonly inFlight: InFlight[] = []
  #bytesMax = 2 * STEP_BYTES
  #bytes = 0
  /** 0 until the first confirmation, which gives a first estimate. */
  #baseMs = 0
  #baseExpiresAt = NEVER
  /** Whether the window is held at one batch, to measure the base round trip. */
  #isProbing = false

  /** Negative if errors have exceeded the window, or if it has shrunk. */
  get freeBytes(): number {
    return (this.#isProbing ? STEP_BYTES : this.#bytesMax) - this.#bytes
  }

  add(sent: Sent): void {
    this.#bytes += sent.bytes
    this.inFlight.push({ ...sent, flightBytes: this.#bytes, isFirst: this.#isClear })
  }

  /**
   * Confirms the batches up to `number`, and resizes the window.
   * @returns the last newly confirmed batch.
   */
  confirm(number: number, now: number): Sent | undefined {
    const batches = takeUpTo(this.inFlight, number)
    const last = batches.at(-1)
    if (last === undefined) return undefined
    this.#bytes -= bytesOf(batches)

    // Later batches spoil the measurement too, because on WiFi the confirmation waits behind them.
    const roundTripMs = Math.max(1, now - last.at)
    if (this.#baseMs === 0 || (last.isFirst && this.#isClear)) {
      this.#baseMs = roundTripMs
      this.#baseExpiresAt = NEVER
    }

    // Each round trip counts, so that a base that was measured during a stall expires soon.
    this.#baseExpiresAt = Math.min(this.#baseExpiresAt, now + BASE_ROUND_TRIPS * roundTripMs)
    this.#isProbing = now >= this.#baseExpiresAt
    this.#resize(Math.max(STEP_BYTES, last.flightBytes), roundTripMs)
    return last
  }

  /** Whether hardly anything is in flight. Errors do not count, because no probe can stop them. */
  get #isClear(): boolean {
    return bytesOf(this.inFlight.filter(({ isRushed }) => !isRushed)) <= STEP_BYTES / 2
  }

  #resize(flightBytes: number, roundTripMs: number): void {
    const ratio = roundTripMs / this.#baseMs
    const bytes =
      ratio < UNQUEUED_RATIO
        ? Math.max(this.#bytesMax, 2 * flightBytes)
        : (HEADROOM * flightBytes) / ratio
    this.#bytesMax = Math.min(WINDOW_BYTES_MAX, Math.max(STEP_BYTES, bytes))
  }
}

/** The total size of the items. */
export function bytesOf(items: readonly { readonly bytes: number }[]): number {
  return items.reduce((sum, { bytes }) => sum + bytes, 0)
}

/** Removes the batches up to a number from a list. Numbers wrap around to 1 after 2^32 - 1. */
export function takeUpTo<Batch extends Sent>(batches: Batch[], number: number): Batch[] {
  if (number === 0) return []
  return batches.splice(0, batches.findLastIndex((sent) => ((number - sent.number) | 0) >= 0) + 1)
}
