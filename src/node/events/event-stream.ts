// The queue behind `for await (const event of lyre.events())`. It is bounded, so that a slow reader
// cannot fill the memory.
// Spec: links.md 8.3.

import type { Backlog, ReaderLimits } from './backlog.ts'
import { EventMemory } from './event-memory.ts'
import type { LyreEvent, OverrunEvent, ReceivedMessage } from './events.ts'

/**
 * The events for one loop. It ends after `stop`, when its signal is aborted, or when the program
 * leaves the loop.
 */
export class EventStream implements AsyncIterableIterator<LyreEvent | OverrunEvent> {
  readonly backlog: Backlog | undefined
  /** How often the reader has asked for an event. */
  askCount = 0
  /** Called when the reader asks for an event, or leaves its loop. */
  onAsk: (() => void) | undefined
  readonly #limits: ReaderLimits
  readonly #ended: (stream: EventStream) => void
  readonly #overran: (() => void) | undefined
  /** An event that was read leaves a gap, so that its memory is free. */
  #events: (LyreEvent | OverrunEvent | undefined)[] = []
  /** For each event, the memory in which it counts. An overrun counts in none. */
  #memories: (EventMemory | undefined)[] = []
  #eventIndex = 0
  /** The events that count towards the limits. */
  readonly #limited = new EventMemory()
  /** The messages whose senders could not know better. */
  readonly #excused = new EventMemory()
  /** The events that were dropped after the last queued one. */
  #overrunCount = 0
  /** Whether the limited events have overflowed. They are dropped until none waits any more. */
  #isOverrun = false
  #done = false
  #waiting: ((result: IteratorResult<LyreEvent | OverrunEvent>) => void)[] = []

  /**
   * @param backlog undefined in a tab, which slows no sender.
   * @param overran is called for the first missed event of each overrun.
   */
  constructor(
    limits: ReaderLimits,
    backlog: Backlog | undefined,
    ended: (stream: EventStream) => void,
    overran?: () => void,
  ) {
    this.backlog = backlog
    this.#limits = limits
    this.#ended = ended
    this.#overran = overran
  }

  /** How many events wait. */
  get length(): number {
    return this.#events.length - this.#eventIndex
  }

  get isDone(): boolean {
    return this.#done
  }

  waitingMessages(): ReceivedMessage[] {
    return this.#events.filter((event) => event !== undefined && 'content' in event)
  }

  /** Queues an event, or counts it as missed if the queue is full. */
  push(event: LyreEvent): void {
    // While the reader waits, the queue is empty: it gets the event directly.
    const resolve = this.#waiting.shift()
    if (resolve !== undefined) {
      resolve({ done: false, value: event })
      return
    }

    const { backlog } = this
    const sender = 'content' in event ? event.peer.uuid : undefined
    if (sender !== undefined && backlog?.isExcused(sender, this.#excused.bytes)) {
      this.#excused.weigh(event, 1)
      this.#queue(event, this.#excused)
    } else if (this.#admit(event)) this.#queue(event, this.#limited)
    else this.#overrunCount++
    if (sender !== undefined) backlog?.handleMessage(sender, this.length, this.#bytes)
  }

  /** Ends the stream. The reader still gets the queued events. */
  end(): void {
    if (this.#done) return
    this.#done = true
    this.backlog?.close()
    this.#ended(this)
    this.#settle()
  }

  next(): Promise<IteratorResult<LyreEvent | OverrunEvent>> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
      this.#settle()
      this.askCount++
      this.onAsk?.()
    })
  }

  return(): Promise<IteratorResult<LyreEvent | OverrunEvent>> {
    this.#clear()
    this.#limited.clear()
    this.#excused.clear()
    this.#overrunCount = 0
    this.end()
    this.onAsk?.()
    return Promise.resolve({ done: true, value: undefined })
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  #settle(): void {
    while (this.#waiting.length > 0) {
      const isQueued = this.length > 0
      const event = this.#shift()
      if (event === undefined && !this.#done) return
      const resolve = this.#waiting.shift()
      resolve?.(
        event === undefined ? { done: true, value: undefined } : { done: false, value: event },
      )
      // This comes last, because it can cause further events.
      if (isQueued) this.backlog?.handleTaken(this.length, this.#bytes)
    }
  }

  get #bytes(): number {
    return this.#limited.bytes + this.#excused.bytes
  }

  /**
   * Adds an event to the limited memory. If that is empty, it takes an event of any size.
   * @returns false if there is no room.
   */
  #admit(event: LyreEvent): boolean {
    const limited = this.#limited
    const { eventsMax, eventBytesMax } = this.#limits
    this.#isOverrun &&= limited.count > 0
    if (this.#isOverrun) return false

    limited.weigh(event, 1)
    if (limited.count === 1 || (limited.count <= eventsMax && limited.bytes <= eventBytesMax))
      return true
    limited.weigh(event, -1)
    this.#isOverrun = true
    this.#overran?.()
    return false
  }

  #queue(event: LyreEvent, memory: EventMemory): void {
    if (this.#overrunCount > 0) {
      this.#events.push(this.#takeOverrun())
      this.#memories.push(undefined)
    }
    this.#events.push(event)
    this.#memories.push(memory)
  }

  #takeOverrun(): OverrunEvent {
    const count = this.#overrunCount
    this.#overrunCount = 0
    return { type: 'overrun', count }
  }

  #clear(): void {
    this.#events = []
    this.#memories = []
    this.#eventIndex = 0
  }

  #shift(): LyreEvent | OverrunEvent | undefined {
    const first = this.#events[this.#eventIndex]
    if (first === undefined) return this.#overrunCount === 0 ? undefined : this.#takeOverrun()

    this.#memories[this.#eventIndex]?.weigh(first as LyreEvent, -1)
    this.#events[this.#eventIndex] = undefined
    // Removing each event as it is read would move all the others each time.
    if (++this.#eventIndex === this.#events.length) this.#clear()
    else if (this.#eventIndex >= 1_024 && 2 * this.#eventIndex >= this.#events.length) {
      this.#events.splice(0, this.#eventIndex)
      this.#memories.splice(0, this.#eventIndex)
      this.#eventIndex = 0
    }
    return first
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'EventStream'
  }
}
