// Which writes of this node another holder has confirmed. A confirmation covers all earlier writes,
// so two serial numbers are enough.
// Spec: maps.md 2.4 and 9.5.

import type { Entry } from './entry.ts'

export class OwnWrites {
  #last = 0
  #confirmed = 0

  /** The serial number of the last write. */
  get last(): number {
    return Math.max(this.#last, this.#confirmed)
  }

  /** The serial number of the last write that another holder has confirmed. */
  get confirmed(): number {
    return this.#confirmed
  }

  get areConfirmed(): boolean {
    return this.#last <= this.#confirmed
  }

  /** Whether this node has written an entry, and may be the only one that ever had it. */
  isUnconfirmed({ serial = 0 }: Entry): boolean {
    return serial > this.#confirmed
  }

  add({ serial = 0 }: Entry): void {
    this.#last = Math.max(this.#last, serial)
  }

  confirm(serial: number): void {
    this.#confirmed = Math.max(this.#confirmed, serial)
  }
}
