// The interfaces through which faults act on programs and machines, and are repaired.

import type { Lyre } from '../../src/node/lyre.ts'
import type { Simulation } from '../simulation.ts'
import type { DiskSnapshot } from '../world/disk/simulated-disk.ts'
import type { MachineSettings } from '../world/machine-settings-and-clock.ts'
import type { CrashKind } from './faults/fault-options.ts'
import type { FaultOf, ScheduledFault } from './faults/scheduled-fault.ts'
import type { SettingsLayers } from './overlapping-fault-settings.ts'

/** Ends a fault. */
export type Repair = () => void

/** What a new node keeps of the one that crashed. */
export interface KeptIdentity {
  readonly keepPort: boolean
  readonly keepUuid: boolean
}

/**
 * The programs that faults hit. All machines of a schedule have to exist in the simulation before
 * it is played.
 */
export interface FaultTarget {
  readonly simulation: Simulation
  /** The settings that machines keep during faults and after them. Default: none. */
  readonly usualSettings?: ReadonlyMap<string, Partial<MachineSettings>>
  /** The node of a machine, also if it is paused. Undefined if none runs. */
  nodeOf(machine: string): Lyre | undefined
  /**
   * Ends the program of a machine with `simulation.crash()`. It is only called if the machine has a
   * node.
   * @returns a function that starts the program again.
   */
  crash(machine: string, by: CrashKind, kept: KeptIdentity): Repair
  /** Pauses a running node. Default: `simulation.pause()` and `simulation.resume()`. */
  pause?(machine: string, by: 'stop' | 'suspend'): Repair
  /**
   * Called when a machine got a new address.
   * @returns the later reaction of its user, such as restarting the node.
   */
  moved?(machine: string): Repair
  /** Injects a fault into fetch() requests. Missing if programs make none. */
  disturbRequests?(fault: FaultOf<'fetch'>): Repair
}

/** The context that a kind of fault gets to inject its faults. */
export interface FaultContext {
  readonly target: FaultTarget
  readonly simulation: Simulation
  readonly layers: SettingsLayers
  /** The backups for each fault that restores machines. */
  readonly backups: WeakMap<ScheduledFault, readonly DiskSnapshot[]>
  /** As `FaultPlayer.at()`. */
  at(at: number, step: () => void): void
}
