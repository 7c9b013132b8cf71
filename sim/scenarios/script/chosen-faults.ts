// The faults that a script causes. Each lasts until the script ends it, whatever random faults do.

import { UsageError } from '../../../src/errors.ts'
import type { Repair } from '../../runs/fault-target.ts'
import type { AnyCopy } from '../create-copy.ts'
import type { SharedByCopies } from '../program-instance.ts'

export class ChosenFaults {
  readonly #shared: SharedByCopies
  readonly #copies: readonly AnyCopy[]
  readonly #off = new Map<AnyCopy, Repair>()
  readonly #unplugged = new Set<string>()
  readonly #partitions: Repair[] = []

  constructor(shared: SharedByCopies, copies: readonly AnyCopy[]) {
    this.#shared = shared
    this.#copies = copies
  }

  off(name: string): void {
    for (const copy of this.#copiesOf(name)) {
      if (this.#off.has(copy)) continue
      this.#off.set(copy, this.#shared.outages.begin(copy.name))
      // The restart waits for the end of the outage.
      if (copy.lyre !== undefined) copy.crash('power')()
    }
    this.#report(`off('${name}')`)
  }

  on(name: string): void {
    for (const copy of this.#copiesOf(name)) {
      const repair = this.#off.get(copy)
      if (repair) this.#shared.simulation.schedule(0, repair)
      this.#off.delete(copy)
    }
    this.#report(`on('${name}')`)
  }

  unplug(name: string): void {
    for (const machine of this.#machinesOf(name)) {
      this.#shared.simulation.unplug(machine)
      this.#unplugged.add(machine)
    }
    this.#report(`unplug('${name}')`)
  }

  plug(name: string): void {
    for (const machine of this.#machinesOf(name))
      if (this.#unplugged.delete(machine)) this.#shared.simulation.plug(machine)
    this.#report(`plug('${name}')`)
  }

  partition(sides: readonly (readonly string[])[], options?: { readonly oneWay?: boolean }): void {
    if (!Array.isArray(sides) || !sides.every(Array.isArray))
      throw new UsageError("partition() needs a list of sides: partition([['pi-1'], ['pi-2']])")
    const machines = sides.map((side) => side.flatMap((name) => this.#machinesOf(name)))
    this.#partitions.push(this.#shared.simulation.partition(machines, options))
    this.#report(`partition(${JSON.stringify(sides)})`)
  }

  heal(): void {
    for (const repair of this.#partitions.splice(0)) repair()
    for (const machine of this.#unplugged) this.#shared.simulation.plug(machine)
    this.#unplugged.clear()
    this.#report('heal()')
  }

  #report(call: string): void {
    this.#shared.faults.noteCall(call)
    const count = this.#off.size + this.#unplugged.size + this.#partitions.length
    this.#shared.faults.setChosen(count > 0)
  }

  #machinesOf(name: string): string[] {
    return [...new Set(this.#copiesOf(name).map(({ settings }) => settings.machine))]
  }

  /** A machine wins over a program of the same name. */
  #copiesOf(name: string): AnyCopy[] {
    for (const key of ['machine', 'name', 'program'] as const) {
      const found = this.#copies.filter(({ settings }) => settings[key] === name)
      if (found.length > 0) return found
    }
    const names = this.#copies.map((copy) => copy.name).join(', ')
    throw new UsageError(`there is no machine or program ${String(name)}; the run has ${names}`)
  }
}
