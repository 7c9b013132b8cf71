// Compares the ages that obvious programs are told with the true ages of the values. (I33)

import type { LyreEvent } from '../../src/node/events/events.ts'
import type { Fault, SimulatedNode } from '../world/history.ts'
import type { Report } from './findings.ts'

/** An age may be wrong by this much. A value that arrives within this time is prompt. */
const ERROR_MS = 1_000

export class AgeLedger {
  readonly #clock: { readonly now: number }
  readonly #report: Report
  /** When each value was set. Each value of a run is another number. */
  readonly #setAt = new Map<unknown, number>()
  /** For each reader, the owners of which it has had a prompt value in this session. */
  readonly #knownClocks = new WeakMap<SimulatedNode, Set<string>>()
  /** After a jump of a wall clock, a reader may know the clock of an owner from a late message. */
  #hasWallJumped = false

  constructor(clock: { readonly now: number }, report: Report) {
    this.#clock = clock
    this.#report = report
  }

  addValue(value: number): void {
    this.#setAt.set(value, this.#clock.now)
  }

  handleFault({ type }: Fault): void {
    this.#hasWallJumped ||= type === 'wall'
  }

  handleEvent(reader: SimulatedNode, event: LyreEvent): void {
    const known = this.#knownClocks.get(reader) ?? new Set()
    if (event.type === 'exit') known.delete(event.peer.uuid)
    const setAt = event.type === 'value' ? this.#setAt.get(event.value) : undefined
    if (event.type !== 'value' || setAt === undefined) return

    const trueMs = this.#clock.now - setAt
    const isKnown = known.has(event.peer.uuid) && !this.#hasWallJumped
    if (trueMs < ERROR_MS) this.#knownClocks.set(reader, known.add(event.peer.uuid))
    if (event.ageMs < trueMs + ERROR_MS && (!isKnown || event.ageMs > trueMs - 2 * ERROR_MS)) return
    const expected = `a value of ${event.peer.name} with an age of ${Math.round(trueMs)} ms`
    this.#report('I33', { node: { simulated: reader }, expected, seen: `${event.ageMs} ms` })
  }

  handleCalm(): void {
    this.#setAt.clear()
  }
}
