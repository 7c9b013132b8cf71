// Plays a schedule on a simulation: it causes each fault at its time, and repairs it. A FaultTarget
// gives access to the programs, which are those of a workload or of a scenario.

import type { FaultContext, FaultTarget } from './fault-target.ts'
import { kindOf } from './faults/kind-registry.ts'
import type { Schedule, ScheduledFault } from './faults/scheduled-fault.ts'
import { SettingsLayers } from './overlapping-fault-settings.ts'

/** Callbacks of a player. */
export interface PlayerOptions {
  /**
   * Receives each fault that had an effect, when it begins. For example, a crash of a machine that
   * is off has none.
   */
  readonly played?: (fault: ScheduledFault) => void
  /**
   * Called when a fault is due. Returns the fault to inject instead, for example on another
   * machine.
   */
  readonly aim?: (fault: ScheduledFault) => ScheduledFault
}

/** Causes and repairs faults while the time of a simulation passes. */
export class FaultPlayer {
  readonly #context: FaultContext
  readonly #options: PlayerOptions
  /**
   * The pending steps by time. Steps of the same time run together, so that no node sees a state in
   * between.
   */
  readonly #steps = new Map<number, (() => void)[]>()

  constructor(target: FaultTarget, options: PlayerOptions = {}) {
    const { simulation } = target
    const layers = new SettingsLayers(simulation, target.usualSettings)
    this.#context = { target, simulation, layers, backups: new WeakMap(), at: this.at.bind(this) }
    this.#options = options
  }

  /** Adds faults. Those that are already due begin before it returns. */
  play(schedule: Schedule): void {
    for (const fault of schedule) {
      kindOf(fault).prepare?.(fault, this.#context)
      this.at(fault.at, () => this.#begin(this.#options.aim?.(fault) ?? fault))
    }
    this.#perform(this.#context.simulation.now)
  }

  /**
   * Schedules `step` to run with the faults and repairs of that time, after those already
   * scheduled.
   */
  at(wantedAt: number, step: () => void): void {
    const { now } = this.#context.simulation
    const at = Math.max(now, Math.round(wantedAt * 1_000) / 1_000)
    const steps = this.#steps.get(at)
    if (steps !== undefined) steps.push(step)
    else {
      this.#steps.set(at, [step])
      this.#context.simulation.schedule(at - now, () => this.#perform(at))
    }
  }

  #perform(at: number): void {
    for (const step of this.#steps.get(at) ?? []) step()
    this.#steps.delete(at)
    this.#context.layers.apply()
  }

  #begin(fault: ScheduledFault): void {
    const repairs = kindOf(fault)
      .cause(fault, this.#context)
      .filter((repair) => repair !== undefined)
    if (repairs.length === 0) return
    this.#options.played?.(fault)
    for (const repair of repairs) this.at(fault.at + fault.ms, repair)
  }
}
