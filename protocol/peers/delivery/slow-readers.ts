// The readers of our program that are behind with their messages. They outlive sessions.
// Spec: links.md 8.1 and 8.7.

import { NEVER } from '../../base/time.ts'

/** A reader is stuck if it has handled nothing for this long. */
const STUCK_MS = 30_000
/** After this time, no sender waits for it any more. */
export const PATIENCE_MS = 300_000

/** What a report says about a program. */
export type Level = 'caught-up' | 'behind' | 'stuck'

/** A loop over events(), or all async listeners together. */
export interface Reader {
  /** Whether it handles all its messages at the same time, as async listeners do. */
  readonly isConcurrent: boolean
  /** The memory of the messages that it has not handled. */
  readonly bytes: number
}

interface Progress {
  stage: 'behind' | 'stuck' | 'given-up'
  /** When it last handled something, or fell behind. */
  readonly handledAt: number
  /** The same, or when the program last waited long for a peer. */
  workedAt: number
}

export class SlowReaders {
  /** When to call handleTimeout(). It may be early, because progress does not move it. */
  dueAt = NEVER
  readonly #all = new Map<Reader, Progress>()

  stageOf(reader: Reader): Progress['stage'] | undefined {
    return this.#all.size === 0 ? undefined : this.#all.get(reader)?.stage
  }

  /** The largest backlog for which a sender may wait. */
  get bytes(): number {
    let bytes = 0
    for (const [reader, { stage }] of this.#all)
      if (stage !== 'given-up') bytes = Math.max(bytes, reader.bytes)
    return bytes
  }

  get isAnyStuck(): boolean {
    return [...this.#all.values()].some(({ stage }) => stage !== 'behind')
  }

  /** @param waitsForStuck a relay before a stuck peer must not hold up its own senders either. */
  level(waitsForStuck: boolean, now: number): Level {
    const awaited = [...this.#all.values()].filter(({ stage }) => stage !== 'given-up')
    if (awaited.length === 0) return 'caught-up'
    const isStuck = ({ stage, handledAt }: Progress): boolean =>
      stage === 'stuck' || (waitsForStuck && now >= handledAt + STUCK_MS)
    return awaited.every(isStuck) ? 'stuck' : 'behind'
  }

  /** A reader has fallen behind, or has handled something. */
  handleWork(reader: Reader, now: number): void {
    this.#all.set(reader, { stage: 'behind', handledAt: now, workedAt: now })
    this.dueAt = Math.min(this.dueAt, now + STUCK_MS)
  }

  remove(reader: Reader): void {
    this.#all.delete(reader)
    if (this.#all.size === 0) this.dueAt = NEVER
  }

  /** In a pipeline, a reader stands still for as long as the next program needs to catch up. */
  handleLongWait(now: number): void {
    for (const progress of this.#all.values()) {
      if (progress.stage === 'behind') progress.workedAt = now
    }
  }

  /** @returns the readers that are given up now. */
  handleTimeout(now: number): Reader[] {
    const due = [...this.#all].filter(([, progress]) => now >= dueAtOf(progress))
    for (const [, progress] of due)
      progress.stage = now >= progress.workedAt + PATIENCE_MS ? 'given-up' : 'stuck'
    this.dueAt = Math.min(...Array.from(this.#all.values(), dueAtOf))
    return due.flatMap(([reader, { stage }]) => (stage === 'given-up' ? reader : []))
  }
}

function dueAtOf({ stage, workedAt }: Progress): number {
  if (stage === 'given-up') return NEVER
  return workedAt + (stage === 'behind' ? STUCK_MS : PATIENCE_MS)
}
