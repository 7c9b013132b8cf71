// Knows whether a fault of a run can have an effect now.

/**
 * A peer that has died is noticed after 30 s, and the beacons and connections that follow take a
 * few more.
 */
const AFTERMATH_MS = 35_000

export class FaultActivity {
  readonly #now: () => number
  #repairedAt = Number.NEGATIVE_INFINITY
  #hasChosen = false

  constructor(now: () => number) {
    this.#now = now
  }

  get isActive(): boolean {
    return this.#hasChosen || this.#now() < this.#repairedAt + AFTERMATH_MS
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
