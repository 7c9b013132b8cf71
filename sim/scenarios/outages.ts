// Keeps a program from restarting while it is switched off, or its machine is off or asleep.

import type { Repair } from '../runs/fault-target.ts'

interface Outage {
  /** The name of a machine or a copy. */
  readonly name: string
  readonly waiting: (() => void)[]
}

interface Copy {
  readonly name: string
  readonly machine: string
}

export class Outages {
  readonly #current = new Set<Outage>()

  begin(name: string): Repair {
    const outage: Outage = { name, waiting: [] }
    this.#current.add(outage)
    return () => {
      this.#current.delete(outage)
      for (const retry of outage.waiting) retry()
    }
  }

  has(copy: Copy): boolean {
    return this.#outageOf(copy) !== undefined
  }

  /** Calls `start` at once, or when the last outage of the copy ends. */
  whenUp(copy: Copy, start: () => void): void {
    const outage = this.#outageOf(copy)
    if (outage === undefined) start()
    else outage.waiting.push(() => this.whenUp(copy, start))
  }

  #outageOf(copy: Copy): Outage | undefined {
    return [...this.#current].find(({ name }) => name === copy.machine || name === copy.name)
  }
}
