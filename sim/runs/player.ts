// Plays a schedule on a simulation: it causes each fault at its time, and repairs it. A stage gives it access to the programs,
// which are those of a workload or of a scenario.

import type { Lyre } from '../../src/node/lyre.ts'
import type { Simulation } from '../simulation.ts'
import type { DiskSnapshot } from '../world/disk/controls.ts'
import type { CrashKind } from './faults/faults.ts'
import { kindOf } from './faults/kinds.ts'
import type { FaultOf, Schedule, ScheduledFault } from './faults/schedule.ts'
import { SettingsLayers } from './settings-layers.ts'

/** Ends a fault. */
export type Repair = () => void

/** What a new node keeps of the one that crashed. */
export interface Comeback {
  readonly keepPort: boolean
  readonly keepUuid: boolean
}

/** The programs that faults hit. All machines of a schedule have to exist in the simulation before it is played. */
export interface Stage {
  readonly simulation: Simulation
  /** The node of a machine, also if it is paused. Undefined if none runs. */
  nodeOf(machine: string): Lyre | undefined
  /**
   * Ends the program of a machine with `simulation.crash()`. It is only called if the machine has a node.
   * @returns a function that starts the program again.
   */
  crash(machine: string, by: CrashKind, comeback: Comeback): Repair
  /** Pauses a running node. Default: `simulation.pause()` and `simulation.resume()`. */
  pause?(machine: string, by: 'stop' | 'suspend'): Repair
  /** Called when a machine got a new address. @returns what its user does after noticing that. */
  moved?(machine: string): Repair
  /** Lets the requests of fetch() go wrong. Missing if programs make none. */
  disturbRequests?(fault: FaultOf<'fetch'>): Repair
}

/** What a kind of fault acts on. */
export interface Scene {
  readonly stage: Stage
  readonly simulation: Simulation
  readonly layers: SettingsLayers
  /** The backups for each fault that restores machines. */
  readonly backups: WeakMap<ScheduledFault, readonly DiskSnapshot[]>
  /** As `Player.at()`. */
  at(at: number, step: () => void): void
}

/** Callbacks of a player. */
export interface PlayerOptions {
  /** Receives each fault that had an effect, when it begins. For example, a crash of a machine that is off has none. */
  readonly played?: (fault: ScheduledFault) => void
  /** Returns the fault to cause in place of one whose time has come. */
  readonly aim?: (fault: ScheduledFault) => ScheduledFault
}

/** Causes and repairs faults while the time of a simulation passes. */
export class Player {
  readonly #scene: Scene
  readonly #options: PlayerOptions
  /** The steps of each time to come. They run together, so that no node sees a state in between. */
  readonly #steps = new Map<number, (() => void)[]>()

  constructor(stage: Stage, options: PlayerOptions = {}) {
    const { simulation } = stage
    const layers = new SettingsLayers(simulation)
    this.#scene = { stage, simulation, layers, backups: new WeakMap(), at: this.at.bind(this) }
    this.#options = options
  }

  /** Adds faults. Those whose time has come begin before it returns. */
  play(schedule: Schedule): void {
    for (const fault of schedule) {
      kindOf(fault).prepare?.(fault, this.#scene)
      this.at(fault.at, () => this.#begin(this.#options.aim?.(fault) ?? fault))
    }
    this.#perform(this.#scene.simulation.now)
  }

  /** Calls `step` together with the faults and repairs of a time, after those that are known so far. */
  at(wantedAt: number, step: () => void): void {
    const { now } = this.#scene.simulation
    const at = Math.max(now, Math.round(wantedAt * 1_000) / 1_000)
    const steps = this.#steps.get(at)
    if (steps !== undefined) steps.push(step)
    else {
      this.#steps.set(at, [step])
      this.#scene.simulation.schedule(at - now, () => this.#perform(at))
    }
  }

  #perform(at: number): void {
    for (const step of this.#steps.get(at) ?? []) step()
    this.#steps.delete(at)
    this.#scene.layers.apply()
  }

  #begin(fault: ScheduledFault): void {
    const repairs = kindOf(fault)
      .cause(fault, this.#scene)
      .filter((repair) => repair !== undefined)
    if (repairs.length === 0) return
    this.#options.played?.(fault)
    for (const repair of repairs) this.at(fault.at + fault.ms, repair)
  }
}
