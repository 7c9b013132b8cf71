// Plays a schedule on a simulation: it causes each fault at its time, and repairs it. A stage gives it access to the programs,
// which are those of a workload or of a scenario.

import type { Lyre } from '../../src/node/lyre.ts'
import type { Simulation } from '../simulation.ts'
import type { DiskSnapshot, SimulatedDisk } from '../world/disk/controls.ts'
import type { CrashKind } from './faults/faults.ts'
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
}

/** Callbacks of a player. */
export interface PlayerOptions {
  /** Receives each fault that had an effect, when it begins. For example, a crash of a machine that is off has none. */
  readonly played?: (fault: ScheduledFault) => void
  /** Returns the fault to cause in place of one whose time has come. */
  readonly aim?: (fault: ScheduledFault) => ScheduledFault
}

const NEW_NODE: Comeback = { keepPort: false, keepUuid: false }
const NO_REPAIR: Repair = () => {}

/** Causes and repairs faults while the time of a simulation passes. */
export class Player {
  readonly #stage: Stage
  readonly #simulation: Simulation
  readonly #options: PlayerOptions
  readonly #layers: SettingsLayers
  /** The steps of each time to come. They run together, so that no node sees a state in between. */
  readonly #steps = new Map<number, (() => void)[]>()
  /** The backups for each fault that restores machines. */
  readonly #backups = new WeakMap<ScheduledFault, readonly DiskSnapshot[]>()

  constructor(stage: Stage, options: PlayerOptions = {}) {
    this.#stage = stage
    this.#simulation = stage.simulation
    this.#options = options
    this.#layers = new SettingsLayers(stage.simulation)
  }

  /** Adds faults. Those whose time has come begin before it returns. */
  play(schedule: Schedule): void {
    for (const fault of schedule) {
      if (fault.kind === 'restore') this.#planBackup(fault)
      this.at(fault.at, () => this.#begin(this.#options.aim?.(fault) ?? fault))
    }
    this.#perform(this.#simulation.now)
  }

  /** Calls `step` together with the faults and repairs of a time, after those that are known so far. */
  at(wantedAt: number, step: () => void): void {
    const { now } = this.#simulation
    const at = Math.max(now, Math.round(wantedAt * 1_000) / 1_000)
    const steps = this.#steps.get(at)
    if (steps !== undefined) steps.push(step)
    else {
      this.#steps.set(at, [step])
      this.#simulation.schedule(at - now, () => this.#perform(at))
    }
  }

  #perform(at: number): void {
    for (const step of this.#steps.get(at) ?? []) step()
    this.#steps.delete(at)
    this.#layers.apply()
  }

  #begin(fault: ScheduledFault): void {
    const repairs = this.#cause(fault).filter((repair) => repair !== undefined)
    if (repairs.length === 0) return
    this.#options.played?.(fault)
    for (const repair of repairs) this.at(fault.at + fault.ms, repair)
  }

  /** @returns a repair for each effect. */
  #cause(fault: ScheduledFault): (Repair | undefined)[] {
    const { machines } = fault
    switch (fault.kind) {
      case 'crash': {
        const { by, keepPort = false, keepUuid = false } = fault
        return machines.map((machine) => this.#crash(machine, by, { keepPort, keepUuid }))
      }
      case 'pause':
      case 'stutter':
        return machines.map((machine) => this.#pause(machine, 'stop'))
      case 'sleep':
        return machines.map((machine) => this.#pause(machine, 'suspend'))
      case 'partition': {
        const { others, oneWay = false } = fault
        return [this.#simulation.partition(others ? [machines, others] : [machines], { oneWay })]
      }
      case 'stall':
        return [this.#stall(fault)]
      case 'reset':
        return [this.#reset(fault)]
      case 'move':
        return machines.map((machine) => this.#move(machine, fault))
      case 'clock':
        return machines.map((machine) => {
          this.#simulation.setWallClock(machine, fault.byMs)
          return () => this.#simulation.setWallClock(machine, -fault.byMs)
        })
      case 'links':
      case 'deaf':
      case 'machine':
      case 'full':
      case 'readonly':
        return [this.#layers.add(fault)]
      case 'restore':
        return machines.map((machine, index) => {
          const backup = this.#backups.get(fault)?.[index] as DiskSnapshot
          return this.#whileOff(machine, (disk) => disk.restore(backup))
        })
      case 'clone': {
        const [from = '', to = ''] = machines
        return [this.#whileOff(to, (disk) => disk.restore(this.#simulation.disk(from).snapshot()))]
      }
      case 'corrupt':
        return machines.map((machine) => this.#whileOff(machine, (disk) => disk.damage()))
    }
  }

  #planBackup(fault: FaultOf<'restore'>): void {
    const snapshotOf = (machine: string): DiskSnapshot => this.#simulation.disk(machine).snapshot()
    this.at(Math.min(fault.backupAt, fault.at), () => {
      this.#backups.set(fault, fault.machines.map(snapshotOf))
    })
  }

  /** Changes a disk while its machine is off, so that the program finds the change when it starts. */
  #whileOff(machine: string, change: (disk: SimulatedDisk) => void): Repair {
    const start = this.#crash(machine, 'power', NEW_NODE)
    change(this.#simulation.disk(machine))
    return start ?? NO_REPAIR
  }

  #crash(machine: string, by: CrashKind, comeback: Comeback): Repair | undefined {
    return this.#stage.nodeOf(machine) && this.#stage.crash(machine, by, comeback)
  }

  #pause(machine: string, by: 'stop' | 'suspend'): Repair | undefined {
    const lyre = this.#stage.nodeOf(machine)
    if (lyre === undefined) return undefined
    const node = this.#simulation.node(lyre)
    if (node.state !== 'running') return undefined
    if (this.#stage.pause !== undefined) return this.#stage.pause(machine, by)
    this.#simulation.pause(lyre, { by })
    return () => {
      if (node.state === 'asleep') this.#simulation.resume(lyre)
    }
  }

  #stall({ machines, ms, oneWay = false }: FaultOf<'stall'>): Repair {
    const [from = '', ...others] = machines
    for (const to of others) this.#simulation.stall(from, to, { ms, oneWay })
    return NO_REPAIR
  }

  #reset({ machines: [from = '', to = ''], afterBytes = 0 }: FaultOf<'reset'>): Repair {
    this.#simulation.reset(from, to, { afterBytes })
    // Otherwise, the connections could break during the calm.
    return afterBytes > 0 ? () => this.#simulation.reset(from, to) : NO_REPAIR
  }

  #move(machine: string, { reset = false }: FaultOf<'move'>): Repair | undefined {
    const lyre = this.#stage.nodeOf(machine)
    if (lyre === undefined) return undefined
    this.#simulation.moveTo(lyre, undefined, { reset })
    return this.#stage.moved?.(machine) ?? NO_REPAIR
  }
}
