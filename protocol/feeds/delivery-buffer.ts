// Buffers fetched entries until the reader or keeper has processed them.
// Spec: feeds.md.

import { type Batch, epochRangeOf } from './batch.ts'
import type { EpochRange } from './epoch-ranges.ts'
import type { Gap } from './gaps.ts'
import { withEpochRanges } from './history-comparison.ts'
import type { RemoteLog } from './remote-log.ts'

/** The high-water mark of the buffer. */
export const WAITING_BYTES_MAX = 4 * 1_024 * 1_024
/** Estimated memory overhead of an entry and of a delivery. */
const ENTRY_BYTES = 256
const DELIVERY_BYTES = 4_096

/** Entries of one log without holes, or a gap in it. */
export interface Delivery {
  readonly remote: RemoteLog
  readonly batches: readonly Batch[]
  readonly gap?: Gap
  /** When the ages of the batches were measured. */
  readonly measuredAt: number
}

/** Batches of one epoch that follow each other. */
export interface Run {
  readonly epochRange: EpochRange
  readonly batches: readonly Batch[]
  /** The known epoch ranges of the history, including this epoch and its parent. */
  readonly epochRanges: readonly EpochRange[]
}

/** The batches of a delivery, by epoch. */
export function* runsOf({ remote, batches }: Delivery): Generator<Run> {
  let start = 0
  for (const [index, batch] of batches.entries()) {
    if (batches[index + 1]?.epoch === batch.epoch) continue
    const { parent, epochFirst } = batch
    const epochRange = epochRangeOf(batch)
    const last = epochFirst - 1
    const before = parent === undefined || last === 0 ? [] : [{ epoch: parent, first: last, last }]
    const epochRanges = withEpochRanges(remote.epochRanges, [...before, epochRange])
    yield { epochRange, batches: batches.slice(start, index + 1), epochRanges }
    start = index + 1
  }
}

/**
 * A puller's queue of deliveries, in arrival order. The head stays in the queue until it is
 * finished.
 */
export class DeliveryBuffer {
  readonly #bytesOf = new Map<Delivery, number>()
  #bytes = 0

  get first(): Delivery | undefined {
    return this.#bytesOf.keys().next().value
  }

  get isFull(): boolean {
    return this.#bytes >= WAITING_BYTES_MAX
  }

  of(origin: string): Delivery[] {
    return [...this.#bytesOf.keys()].filter(({ remote }) => remote.log.origin === origin)
  }

  add(delivery: Delivery): void {
    let bytes = DELIVERY_BYTES
    for (const { entries } of delivery.batches) {
      for (const { value } of entries) bytes += ENTRY_BYTES + value.length
    }
    // Values are views, which keep their whole message in memory.
    bytes = Math.max(bytes, delivery.batches[0]?.entries[0]?.value.buffer.byteLength ?? 0)
    this.#bytesOf.set(delivery, bytes)
    this.#bytes += bytes
  }

  remove(delivery: Delivery): void {
    this.#bytes -= this.#bytesOf.get(delivery) ?? 0
    this.#bytesOf.delete(delivery)
  }
}
