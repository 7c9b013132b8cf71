// Keeps a program from restarting while the machine that it shares is off or asleep.

import type { Repair } from '../runs/fault-target.ts'

interface Outage {
  readonly machine: string
  readonly waiting: (() => void)[]
}

export class Outages {
  readonly #current = new Set<Outage>()

  begin(machine: string): Repair {
    const outage: Outage = { machine, waiting: [] }
    this.#current.add(outage)
    return () => {
      this.#current.delete(outage)
      for (const start of outage.waiting) this.whenUp(machine, start)
    }
  }

  /** Calls `start` at once, or when the last outage of the machine ends. */
  whenUp(machine: string, start: () => void): void {
    const outage = [...this.#current].find((one) => one.machine === machine)
    if (outage === undefined) start()
    else outage.waiting.push(start)
  }
}
