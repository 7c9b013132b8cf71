// Finds lines that were saved too late for the sliding sort window, such as the last records of a
// node that was off for a day.

import type { LogLine } from '../index.ts'
import { heapBytesOf } from '../json-lines/saved-json.ts'

/**
 * Memory limit for the collected late lines. Beyond it, late lines stay at their saved position.
 */
const LATE_BYTES_MAX = 16_777_216

/**
 * Collects late lines in the first pass over the logs, and returns them at the right time in the
 * second.
 */
export class LateLines {
  readonly #countMax: number
  readonly #bytesMax: number
  /** The lines with the highest times so far. */
  readonly #window: { readonly time: number; readonly bytes: number }[] = []
  #windowBytes = 0
  /** A line before this time is late. */
  #passedMs = Number.NEGATIVE_INFINITY
  #late: LogLine[] = []
  #lateBytes = 0

  /** The limits are the size of the sort window, in lines and bytes. */
  constructor(countMax: number, bytesMax: number) {
    this.#countMax = countMax
    this.#bytesMax = bytesMax
  }

  isLate({ time }: LogLine): boolean {
    return time < this.#passedMs
  }

  /**
   * Collects a late line.
   * @param isMovable false if the second pass could not recognize it as a duplicate at its saved
   *   position.
   */
  survey(line: LogLine, isMovable: boolean): void {
    const { time } = line
    const bytes = heapBytesOf(line)
    if (this.isLate(line)) {
      if (!isMovable || this.#lateBytes > LATE_BYTES_MAX) return
      this.#late.push(line)
      this.#lateBytes += bytes
      return
    }
    const count = this.#window.push({ time, bytes })
    this.#windowBytes += bytes
    if (count < this.#countMax && this.#windowBytes < this.#bytesMax) return
    this.#window.sort((one, other) => one.time - other.time)
    for (const passed of this.#window.splice(0, Math.ceil(count / 2))) {
      this.#passedMs = passed.time
      this.#windowBytes -= passed.bytes
    }
  }

  /**
   * Removes the late lines up to a time, and returns them in the order in which they were saved.
   */
  takeUntil(timeMs: number): LogLine[] {
    const due = this.#late.filter(({ time }) => time <= timeMs)
    if (due.length > 0) this.#late = this.#late.filter(({ time }) => time > timeMs)
    return due
  }
}
