// Batches of lines in memory, with their size and their age.

import type { LogLine } from '../index.ts'
import { heapBytesOf } from '../json-lines/saved-json.ts'

interface Batch {
  readonly lines: readonly LogLine[]
  readonly bytes: number
  readonly at: number
}

/** Keeps the latest batches that fit into a number of bytes, and at least one. */
export class Backlog {
  readonly #bytesMax: number
  #batches: Batch[] = []
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** When the oldest batch was added. Undefined if there is none. */
  get oldestAt(): number | undefined {
    return this.#batches[0]?.at
  }

  get lines(): LogLine[] {
    return this.#batches.flatMap(({ lines }) => lines)
  }

  /** @returns how many old lines were dropped to stay within the limit. */
  add(lines: readonly LogLine[], at: number): number {
    const bytes = lines.reduce((sum, line) => sum + heapBytesOf(line), 0)
    this.#batches.push({ lines, bytes, at })
    this.#bytes += bytes
    let count = 0
    while (this.#bytes > this.#bytesMax && this.#batches.length > 1) count += this.#dropOldest()
    return count
  }

  dropBefore(at: number): void {
    while ((this.oldestAt ?? at) < at) this.#dropOldest()
  }

  /** Removes all lines, and returns them. */
  take(): LogLine[] {
    const { lines } = this
    this.#batches = []
    this.#bytes = 0
    return lines
  }

  #dropOldest(): number {
    const { lines, bytes } = this.#batches.shift() as Batch
    this.#bytes -= bytes
    return lines.length
  }
}
