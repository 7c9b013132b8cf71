// Knows whether a fault of a run can have an effect now.

import { formatAsSeconds } from '../../../src/base/durations.ts'

/**
 * A peer that has died is noticed after 30 s, and the beacons and connections that follow take a
 * few more.
 */
const AFTERMATH_MS = 35_000

export class FaultActivity {
  /** What the scenario itself has done, in the words of a report. */
  readonly chosen: { readonly at: number; readonly text: string }[] = []
  readonly #now: () => number
  #repairedAt = Number.NEGATIVE_INFINITY
  #hasChosen = false

  constructor(now: () => number) {
    this.#now = now
  }

  get isActive(): boolean {
    return this.#hasChosen || this.#now() < this.#repairedAt + AFTERMATH_MS
  }

  /** At the start of a run, programs miss each other just as after a fault. */
  get isActiveOrStarting(): boolean {
    return this.isActive || this.#now() < AFTERMATH_MS
  }

  /** @param call such as `off('hall')`. */
  noteCall(call: string): void {
    const at = this.#now()
    this.chosen.push({ at, text: `at ${formatAsSeconds(at)} the scenario called ${call}` })
  }

  /** A fault has begun. */
  add(repairedAt = this.#now()): void {
    this.#repairedAt = Math.max(this.#repairedAt, repairedAt)
  }

  /** @param hasChosen whether any fault of the script lasts. */
  setChosen(hasChosen: boolean): void {
    if (this.#hasChosen) this.add()
    this.#hasChosen = hasChosen
  }
}
