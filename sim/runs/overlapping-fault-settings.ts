// The faults that are settings of links, machines and disks. Several can last at the same time, and
// each can end without the others.

import type { Simulation } from '../simulation.ts'
import type { FaultOf } from './faults/scheduled-fault.ts'

/** A fault that consists of settings. */
export type Layer = FaultOf<'links' | 'deaf' | 'machine' | 'full' | 'readonly'>

/** Merges the settings of all active faults. Later ones win. */
export class SettingsLayers {
  readonly #simulation: Simulation
  readonly #links = new Set<FaultOf<'links'>>()
  readonly #deaf = new Set<FaultOf<'deaf'>>()
  readonly #byMachine = new Map<string, Set<Layer>>()
  /** Faults that began or ended since apply(). */
  #changed: Layer[] = []

  constructor(simulation: Simulation) {
    this.#simulation = simulation
  }

  /**
   * Adds a fault, from the next apply() on.
   * @returns a function that removes it.
   */
  add(given: Layer): () => void {
    // Copy the fault to give it its own identity in the sets, because a schedule may contain the
    // same object twice.
    const fault = { ...given }
    const sets = this.#setsOf(fault)
    for (const set of sets) set.add(fault)
    this.#changed.push(fault)
    return () => {
      for (const set of sets) set.delete(fault)
      this.#changed.push(fault)
    }
  }

  /** Passes all changes to the simulation. */
  apply(): void {
    const changed = this.#changed
    if (changed.length === 0) return
    this.#changed = []
    const simulation = this.#simulation
    const isNewLink = changed.some(({ kind }) => kind === 'links')
    if (isNewLink) simulation.setLinks(combine(this.#links))
    const deaf = changed.filter((fault) => fault.kind === 'deaf')
    for (const fault of deaf) if (!this.#deaf.has(fault)) this.#deafen(fault, false)
    // Reapply the `deaf` faults, because their per-link settings are copies of the common settings,
    // which may have changed.
    if (isNewLink || deaf.length > 0) for (const fault of this.#deaf) this.#deafen(fault, true)
    for (const kind of ['machine', 'full', 'readonly'] as const) {
      const machines = changed.flatMap((fault) => (fault.kind === kind ? fault.machines : []))
      for (const name of new Set(machines)) this.#set(name, kind)
    }
  }

  #set(machine: string, kind: 'machine' | 'full' | 'readonly'): void {
    const faults = [...this.#of(machine)].filter((fault) => fault.kind === kind)
    if (kind === 'full') this.#simulation.disk(machine).isFull = faults.length > 0
    else if (kind === 'readonly') this.#simulation.disk(machine).isReadOnly = faults.length > 0
    else this.#simulation.setMachine(machine, combine(faults as FaultOf<'machine'>[]))
  }

  #deafen({ machines: [from = '', to = ''] }: FaultOf<'deaf'>, areBeaconsLost: boolean): void {
    this.#simulation.setLink(from, to, areBeaconsLost ? { broadcast: false } : undefined, {
      oneWay: true,
    })
  }

  #setsOf({ kind, machines }: Layer): Set<Layer>[] {
    if (kind === 'links') return [this.#links]
    return kind === 'deaf' ? [this.#deaf] : machines.map((name) => this.#of(name))
  }

  #of(machine: string): Set<Layer> {
    const faults = this.#byMachine.get(machine) ?? new Set()
    this.#byMachine.set(machine, faults)
    return faults
  }
}

function combine<Settings extends object>(
  faults: Iterable<{ readonly settings: Settings }>,
): Settings {
  return Object.assign({}, ...[...faults].map(({ settings }) => settings))
}
