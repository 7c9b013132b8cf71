// An output that also takes lines of JSON of any length. It writes a long line only as fast as the reader takes it.

import { encodeLine, type JsonLine } from '../pipe/json.ts'
import type { LongJson } from '../pipe/json-writer.ts'
import { Output } from './output.ts'

/** What a waiting line takes beside its bytes, about. */
const LINE_COST_BYTES = 1_024

/** Keeps texts and lines in their order. */
export class JsonOutput extends Output {
  /** Short lines wait as bytes, outside the heap. */
  #queue: (Buffer | LongJson | undefined)[] = []
  #queuedBytes = 0
  #flushed: Promise<void> | undefined

  /** The memory of the lines that wait for the reader. */
  get queuedBytes(): number {
    return this.#queuedBytes
  }

  /** Writes a line at once, or queues it. */
  writeLine(line: JsonLine): void {
    this.write(encodeLine(line))
  }

  override write(text: string | LongJson): void {
    if (this.broken) return
    if (typeof text === 'string' && this.ready() === undefined) {
      super.write(text)
      return
    }
    const waiting = typeof text === 'string' ? Buffer.from(text) : text
    this.#queue.push(waiting)
    this.#queuedBytes += costOf(waiting)
    this.#flushed ??= this.#flush()
  }

  override ready(): Promise<void> | undefined {
    return this.#flushed ?? super.ready()
  }

  async #flush(): Promise<void> {
    await super.ready()
    while (this.#queue.length > 0) {
      const queue = this.#queue
      this.#queue = []
      for (let index = 0; index < queue.length; index++) {
        const line = queue[index] as Buffer | LongJson
        queue[index] = undefined
        for (const piece of line instanceof Uint8Array ? [line.toString()] : line.pieces()) {
          if (this.broken) break
          super.write(piece)
          const ready = super.ready()
          if (ready !== undefined) await ready
        }
        this.#queuedBytes -= costOf(line)
      }
    }
    this.#flushed = undefined
  }
}

function costOf(line: Buffer | LongJson): number {
  return LINE_COST_BYTES + (line instanceof Uint8Array ? line.length : line.bytes)
}
