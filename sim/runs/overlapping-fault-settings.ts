// The faults that are settings of links, machines and disks. Several can last at the same time, and
// each can end without the others.

import type { Simulation } from '../simulation.ts'
import type { LinkSettings } from '../world/links.ts'
import type { MachineSettings } from '../world/machine-settings-and-clock.ts'
import type { FaultOf } from './faults/scheduled-fault.ts'

/** A fault that consists of settings. */
export type Layer = FaultOf<'links' | 'deaf' | 'slow' | 'machine' | 'full' | 'readonly'>

/** A fault of the link between two machines. */
type PairLayer = FaultOf<'deaf' | 'slow'>

/** The bytes a second of 1 Mbit/s. */
export const MBPS_BYTES = 125_000

/** Merges the settings of all active faults. Later ones win. */
export class SettingsLayers {
  readonly #simulation: Simulation
  readonly #usual: ReadonlyMap<string, Partial<MachineSettings>> | undefined
  readonly #links = new Set<FaultOf<'links'>>()
  readonly #pairs = new Set<PairLayer>()
  readonly #byMachine = new Map<string, Set<Layer>>()
  /** Faults that began or ended since apply(). */
  #changed: Layer[] = []

  /** @param usual the settings that machines have without faults. */
  constructor(simulation: Simulation, usual?: ReadonlyMap<string, Partial<MachineSettings>>) {
    this.#usual = usual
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
    const pairs = changed.filter((fault) => fault.kind === 'deaf' || fault.kind === 'slow')
    for (const fault of pairs) if (!this.#pairs.has(fault)) this.#clearPair(fault)
    // Reapply the faults of pairs, because their per-link settings are copies of the common
    // settings, which may have changed.
    if (isNewLink || pairs.length > 0) this.#setPairs()
    for (const kind of ['machine', 'full', 'readonly'] as const) {
      const machines = changed.flatMap((fault) => (fault.kind === kind ? fault.machines : []))
      for (const name of new Set(machines)) this.#set(name, kind)
    }
  }

  #set(machine: string, kind: 'machine' | 'full' | 'readonly'): void {
    const faults = [...this.#of(machine)].filter((fault) => fault.kind === kind)
    if (kind === 'full') this.#simulation.disk(machine).isFull = faults.length > 0
    else if (kind === 'readonly') this.#simulation.disk(machine).isReadOnly = faults.length > 0
    else {
      const settings = combine(faults as FaultOf<'machine'>[])
      this.#simulation.setMachine(machine, { ...this.#usual?.get(machine), ...settings })
    }
  }

  #clearPair(fault: PairLayer): void {
    for (const [from, to] of directionsOf(fault)) {
      this.#simulation.setLink(from, to, undefined, { oneWay: true })
    }
  }

  #setPairs(): void {
    const merged = new Map<string, Partial<LinkSettings>>()
    for (const fault of this.#pairs) {
      const own =
        fault.kind === 'slow'
          ? { sharedBandwidthBytes: fault.rateMbps * MBPS_BYTES }
          : { broadcast: false }
      for (const [from, to] of directionsOf(fault)) {
        const key = JSON.stringify([from, to])
        const settings = { ...merged.get(key), ...own }
        merged.set(key, settings)
        this.#simulation.setLink(from, to, settings, { oneWay: true })
      }
    }
  }

  #setsOf({ kind, machines }: Layer): Set<Layer>[] {
    if (kind === 'links') return [this.#links]
    if (kind === 'deaf' || kind === 'slow') return [this.#pairs]
    return machines.map((name) => this.#of(name))
  }

  #of(machine: string): Set<Layer> {
    const faults = this.#byMachine.get(machine) ?? new Set()
    this.#byMachine.set(machine, faults)
    return faults
  }
}

function directionsOf({ kind, machines: [one = '', other = ''] }: PairLayer): [string, string][] {
  const forth: [string, string] = [one, other]
  return kind === 'deaf' ? [forth] : [forth, [other, one]]
}

function combine<Settings extends object>(
  faults: Iterable<{ readonly settings: Settings }>,
): Settings {
  return Object.assign({}, ...[...faults].map(({ settings }) => settings))
}
