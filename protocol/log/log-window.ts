// Flow control for one collector: a sliding window of unconfirmed batches. Its size adapts to the speed of the link, because other messages
// of the node queue behind these batches.
// Spec: log.md 7.3.

import type { ReadPositions } from './log-packing.ts'

/** A batch that was sent. */
export interface Sent {
  /** The batch number whose confirmation covers this batch: its own, or that of the next numbered batch. */
  readonly number: number
  /** The collector's read positions after this batch. */
  readonly positions: ReadPositions
  readonly bytes: number
  readonly at: number
  /** Whether an error caused it to be sent without waiting for room in the window. */
  readonly isRushed: boolean
}

const [WINDOW_BYTES_MIN, WINDOW_BYTES_MAX] = [16_384, 262_144]
/** The smallest window holds two batches, so that their confirmations show the speed of the link. */
export const STEP_BYTES = WINDOW_BYTES_MIN / 2
/**
 * The window size is twice the bytes confirmed within this time. A slow link spreads confirmations out. WiFi power saving or high latency
 * only delays them, so they still arrive together, and the window doubles with each round trip.
 */
const SAMPLE_MS = 50

/** The unconfirmed batches for one collector in one session. */
export class LogWindow {
  /** The oldest first. */
  readonly inFlight: Sent[] = []
  #confirmations: { readonly bytes: number; readonly at: number }[] = []
  #bytesMax = WINDOW_BYTES_MIN
  #bytes = 0

  /** Negative if errors have exceeded the window, or if it has shrunk. */
  get freeBytes(): number {
    return this.#bytesMax - this.#bytes
  }

  add(sent: Sent): void {
    this.inFlight.push(sent)
    this.#bytes += sent.bytes
  }

  /** Confirms the batches up to `number`, and resizes the window. @returns the last newly confirmed batch. */
  confirm(number: number, now: number): Sent | undefined {
    const batches = takeUpTo(this.inFlight, number)
    if (batches.length === 0) return undefined
    const bytes = bytesOf(batches)
    this.#bytes -= bytes
    const recent = this.#confirmations.filter(({ at }) => now - at < SAMPLE_MS)
    this.#confirmations = [...recent.slice(-WINDOW_BYTES_MAX / STEP_BYTES), { bytes, at: now }]
    const sampleBytes = bytesOf(this.#confirmations)
    this.#bytesMax = Math.min(WINDOW_BYTES_MAX, Math.max(WINDOW_BYTES_MIN, 2 * sampleBytes))
    return batches.at(-1)
  }
}

/** The total size of the items. */
export function bytesOf(items: readonly { readonly bytes: number }[]): number {
  return items.reduce((sum, { bytes }) => sum + bytes, 0)
}

/** Removes the batches up to a number from a list. Numbers wrap around to 1 after 2^32 - 1. */
export function takeUpTo(batches: Sent[], number: number): Sent[] {
  if (number === 0) return []
  return batches.splice(0, batches.findLastIndex((sent) => ((number - sent.number) | 0) >= 0) + 1)
}
