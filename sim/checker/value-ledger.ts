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
  readonly subscribers: Set<Uuid>
  /** Those of them that are known to read values, each until it has the value or exits. */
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
   * @param subscribers the peers of which one has to get the value before the node has stopped.
   * @param readers the peers of which each has to.
   * @returns the value.
   */
  addValue(owner: SimulatedNode, subscribers: readonly Uuid[], readers: readonly Uuid[]): number {
    const number = ++this.#count
    const sinceAt = this.#lastValues.get(owner)?.sinceAt ?? this.#clock.now
    this.#lastValues.set(owner, {
      number,
      sinceAt,
      subscribers: new Set(subscribers),
      readers: new Set(readers),
    })
    return number
  }

  /** The stop of this node does not wait for its readers, or only for a limited time. */
  excuse(owner: SimulatedNode): void {
    const last = this.#lastValues.get(owner)
    last?.subscribers.clear()
    last?.readers.clear()
  }

  /** Whether a program has had a value since this time. */
  hasValueSince(owner: SimulatedNode, at: number): boolean {
    return (this.#lastValues.get(owner)?.sinceAt ?? at) < at
  }

  handleEvent(node: SimulatedNode, event: LyreEvent, isRunning: (uuid: Uuid) => boolean): void {
    if (event.type === 'value') {
      for (const { number, subscribers, readers } of this.#lastValues.values()) {
        if (number !== event.value) continue
        subscribers.clear()
        readers.delete(node.uuid)
      }
    } else if (event.type === 'exit') {
      const { uuid } = event.peer
      const last = this.#lastValues.get(node)
      const wasSubscriber = last?.subscribers.delete(uuid)
      const wasReader = last?.readers.delete(uuid)
      if (!(wasSubscriber || wasReader) || event.cause !== 'stop' || !isRunning(uuid)) return
      const expected = `its stop to wait until ${wasReader ? 'each reader' : 'a peer'} has its kept value`
      this.#report('I30', {
        node: { simulated: node },
        expected,
        seen: `${event.peer.name} lacks it`,
      })
    }
  }

  forget(owner: SimulatedNode): void {
    this.#lastValues.delete(owner)
  }
}
