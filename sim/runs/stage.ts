// What a fault acts on, and how it ends.

import type { Lyre } from '../../src/node/lyre.ts'
import type { Simulation } from '../simulation.ts'
import type { DiskSnapshot } from '../world/disk/controls.ts'
import type { CrashKind } from './faults/fault-options.ts'
import type { FaultOf, ScheduledFault } from './faults/scheduled-fault.ts'
import type { SettingsLayers } from './settings-layers.ts'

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
