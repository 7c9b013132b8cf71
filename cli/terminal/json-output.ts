// An Output that also writes JSON lines of any length. Long lines are written in pieces, with
// backpressure.

import { setImmediate } from 'node:timers/promises'
import { encodeLine, type JsonLine } from '../../src/json-lines/event-lines.ts'
import type { LongJson } from '../../src/json-lines/json-writer.ts'
import type { MemoryLimit } from '../../src/json-lines/memory-limit.ts'
import { Output } from './output.ts'

/** The approximate memory overhead of a queued line. */
const LINE_COST_BYTES = 1_024
/**
 * Yield to the event loop after this many pieces, or peers would time this node out: writes to a
 * file never signal backpressure.
 */
const PIECES_PER_YIELD = 256

/** A queued line. Short lines are stored as Buffers, outside the heap. */
interface WaitingLine {
  readonly text: Buffer | LongJson
  readonly bytes: number
  readonly limit: MemoryLimit | undefined
}

/** Writes plain text and JSON lines, in the order of the calls. */
export class JsonOutput extends Output {
  #queue: WaitingLine[] = []
  #flushed: Promise<void> | undefined

  /**
   * Writes a line at once, or queues it.
   * @param limit is charged for the line while it is queued.
   */
  writeLine(line: JsonLine, limit?: MemoryLimit): void {
    this.write(encodeLine(line), limit)
  }

  override write(given: string | LongJson, limit?: MemoryLimit): void {
    if (this.broken) return
    if (typeof given === 'string' && this.ready() === undefined) {
      super.write(given)
      return
    }
    const text = typeof given === 'string' ? Buffer.from(given) : given
    const bytes = LINE_COST_BYTES + (text instanceof Uint8Array ? text.length : text.bytes)
    this.#queue.push({ text, bytes, limit })
    limit?.take(bytes)
    this.#flushed ??= this.#flush()
  }

  override ready(): Promise<void> | undefined {
    return this.#flushed ?? super.ready()
  }

  async #flush(): Promise<void> {
    await super.ready()
    let pieceCount = 0
    while (this.#queue.length > 0) {
      const lines = this.#queue.reverse()
      this.#queue = []
      for (let line = lines.pop(); line !== undefined; line = lines.pop()) {
        const { text, bytes, limit } = line
        for (const piece of text instanceof Uint8Array ? [text.toString()] : text.pieces()) {
          if (this.broken) break
          super.write(piece)
          const ready = super.ready()
          if (ready !== undefined) await ready
          else if (++pieceCount % PIECES_PER_YIELD === 0) await setImmediate()
        }
        limit?.give(bytes)
      }
    }
    this.#flushed = undefined
  }
}
