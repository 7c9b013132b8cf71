// Says who has to know the values of obvious programs. (I29 and I30)

import type { Uuid } from '../../protocol/base/bytes.ts'
import type { LyreEvent } from '../../src/node/events/events.ts'
import type { SimulatedNode } from '../world/history.ts'
import type { Report } from './findings.ts'

/** The last value of a program. Each value of a run is another number. */
interface LastValue {
  readonly number: number
  /** When the program first set a value. */
  readonly sinceAt: number
  /** The peers from the time of a kept value, until they exit. Empty once a node has that value. */
  readonly readers: Set<Uuid>
}

export class ValueLedger {
  readonly #clock: { readonly now: number }
  readonly #report: Report
  readonly #lastValues = new Map<SimulatedNode, LastValue>()
  #count = 0

  constructor(clock: { readonly now: number }, report: Report) {
    this.#clock = clock
    this.#report = report
  }

  /**
   * @param readers the peers of which one has to get the value before the node has stopped.
   * @returns the value.
   */
  addValue(owner: SimulatedNode, readers: readonly Uuid[]): number {
    const number = ++this.#count
    const sinceAt = this.#lastValues.get(owner)?.sinceAt ?? this.#clock.now
    this.#lastValues.set(owner, { number, sinceAt, readers: new Set(readers) })
    return number
  }

  /** The stop of this node does not wait for its readers, or only for a limited time. */
  excuse(owner: SimulatedNode): void {
    this.#lastValues.get(owner)?.readers.clear()
  }

  /** Whether a program has had a value since this time. */
  hasValueSince(owner: SimulatedNode, at: number): boolean {
    return (this.#lastValues.get(owner)?.sinceAt ?? at) < at
  }

  handleEvent(node: SimulatedNode, event: LyreEvent, isRunning: (uuid: Uuid) => boolean): void {
    if (event.type === 'value') {
      for (const { number, readers } of this.#lastValues.values())
        if (number === event.value) readers.clear()
    } else if (event.type === 'exit') {
      const wasReader = this.#lastValues.get(node)?.readers.delete(event.peer.uuid)
      if (!wasReader || event.cause !== 'stop' || !isRunning(event.peer.uuid)) return
      const expected = 'its stop to wait until a peer has its kept value'
      this.#report('I30', { node: { simulated: node }, expected, seen: 'none has it' })
    }
  }

  forget(owner: SimulatedNode): void {
    this.#lastValues.delete(owner)
  }
}
