// Applications that misbehave: handlers that throw, and readers of lyre.events() that are slow or
// never read. Errors that are thrown on purpose are remembered, so that a run can distinguish them
// from real ones.

import { EVENT_TYPES, type LyreEvent, type OverrunEvent } from '../../src/node/events/events.ts'
import type { Lyre } from '../../src/node/lyre.ts'
import type { LyreOptions } from '../../src/node/options/options.ts'
import type { Simulation } from '../simulation.ts'
import type { SimulatedNode } from '../world/history.ts'
import type { Random } from '../world/random.ts'
import type { Faults } from './faults/fault-options.ts'

/** An error that a handler throws on purpose. */
export class IntendedError extends Error {
  override readonly name = 'IntendedError'
}

/** Reports a reader that missed events without an `overrun`. */
export type Blame = (
  node: SimulatedNode,
  about: { readonly expected: string; readonly seen: string },
) => void

/** How many events a stream keeps for a slow reader. */
const EVENTS_MAX = 50
/** No workload with such applications sets a value. */
const HANDLED_TYPES = EVENT_TYPES.filter((type) => type !== 'value')

/** A stream of events, and how much of it was read. */
interface StreamReading {
  readonly stream: AsyncIterableIterator<LyreEvent | OverrunEvent>
  readonly node: SimulatedNode
  /** How many events were read or reported as missed. */
  readCount: number
}

/** Makes the applications of a run misbehave. */
export class ApplicationFaults {
  readonly #simulation: Simulation
  readonly #faults: Faults
  readonly #random: Random
  readonly #blame: Blame
  readonly #readings: StreamReading[] = []
  /** How many events each node has emitted. */
  readonly #counts = new WeakMap<Lyre, number>()
  /** The number of each event. */
  readonly #numbers = new WeakMap<LyreEvent, number>()
  /**
   * The number of the last event of each stopped node. The node's event streams end with that
   * event.
   */
  readonly #ends = new WeakMap<Lyre, number>()
  #overrunCount = 0
  #throws = false
  /** Errors that were thrown on purpose, and that the simulation has not rethrown yet. */
  readonly #thrown = new Set<unknown>()

  constructor(
    simulation: Simulation,
    {
      faults,
      random,
      blame,
    }: { readonly faults: Faults; readonly random: Random; readonly blame: Blame },
  ) {
    this.#simulation = simulation
    this.#faults = faults
    this.#random = random
    this.#blame = blame
  }

  /** Adds a small `eventsMax` to a node's options if the run has slow readers. */
  options(options: LyreOptions): LyreOptions {
    if (this.#faults.readers.length === 0) return options
    return { ...options, limits: { ...options.limits, eventsMax: EVENTS_MAX } }
  }

  /** Call this for each new node. */
  prepare(lyre: Lyre): void {
    // The reader counts events with handlers, which have to come before those that throw.
    if (this.#faults.readers.length > 0) this.#readFrom(lyre)
    if (this.#faults.throws > 0) this.#throwAt(lyre)
  }

  /** Makes handlers throw until end(). */
  begin(): void {
    this.#throws = true
  }

  end(): void {
    this.#throws = false
  }

  /** Whether an error was thrown on purpose. Call this once for each error. */
  takes(error: unknown): boolean {
    return this.#thrown.delete(error)
  }

  /** How many of the thrown errors the simulation has not rethrown yet. */
  get hiddenCount(): number {
    return this.#thrown.size
  }

  /**
   * Reads the rest of all streams. Call this when all nodes have stopped.
   * @returns how many reports of missed events the readers got.
   */
  async finish(): Promise<number> {
    for (const reading of this.#readings) {
      const { node } = reading
      const endedBy = node.lyre && this.#ends.get(node.lyre)
      // The stream of a crashed node never ends.
      if (endedBy === undefined) continue
      for (;;) {
        const { done, value } = await reading.stream.next()
        if (done === true) break
        this.#read(reading, value)
      }
      const missing = endedBy - reading.readCount
      if (missing === 0) continue
      this.#blame(node, { expected: 'all events, read or counted', seen: `${missing} missing` })
    }
    return this.#overrunCount
  }

  #throwAt(lyre: Lyre): void {
    const random = this.#random.fork(`throws of ${lyre.uuid}`)
    for (const type of HANDLED_TYPES) {
      lyre.on(type, () => {
        if (!this.#throws || !random.chance(this.#faults.throws)) return
        const error = new IntendedError(`a handler of ${type} throws on purpose`)
        this.#thrown.add(error)
        throw error
      })
    }
  }

  #readFrom(lyre: Lyre): void {
    const random = this.#random.fork(`reader of ${lyre.uuid}`)
    const kind = random.pick(this.#faults.readers)
    const node = this.#simulation.node(lyre)
    for (const type of HANDLED_TYPES) lyre.on(type, (event: LyreEvent) => this.#count(lyre, event))
    const reading = { stream: lyre.events(), node, readCount: 0 }
    this.#readings.push(reading)
    if (kind === 'slow') void this.#readSlowly(reading, random)
  }

  async #readSlowly(reading: StreamReading, random: Random): Promise<void> {
    for await (const event of reading.stream) {
      this.#read(reading, event)
      await this.#simulation.sleep(random.below(4_000))
    }
  }

  #count(lyre: Lyre, event: LyreEvent): void {
    // A stream has its `overrun` in place of this warning.
    if (event.type === 'warning' && event.code === 'events-missed') return
    const number = (this.#counts.get(lyre) ?? 0) + 1
    this.#counts.set(lyre, number)
    this.#numbers.set(event, number)
    if (event.type === 'stop' && !this.#ends.has(lyre)) this.#ends.set(lyre, number)
  }

  /**
   * Checks that each event is the next one that its node emitted, unless an `overrun` counts it as
   * missed.
   */
  #read(reading: StreamReading, event: LyreEvent | OverrunEvent): void {
    const { node } = reading
    const emittedCount = (node.lyre && this.#counts.get(node.lyre)) ?? 0
    if (event.type === 'overrun') {
      reading.readCount += event.count
      this.#overrunCount++
      return
    }
    const wanted = ++reading.readCount
    const number = this.#numbers.get(event)
    if (number !== wanted) {
      const expected = `event ${wanted} of ${emittedCount} of its stream`
      this.#blame(node, { expected, seen: `event ${number}` })
    }
  }
}
