// One fault with its time and its machines, as a schedule and a repro file have it.

import type { LinkSettings } from '../../world/links.ts'
import type { MachineSettings } from '../../world/machine-settings-and-clock.ts'
import type { CrashKind, FetchFault } from './fault-options.ts'

/** One fault of a run, with its repair. */
export type ScheduledFault = {
  /** When it begins, in virtual milliseconds. */
  readonly at: number
  /** How long it lasts until it is repaired. */
  readonly ms: number
  /** The names of the machines that it hits. */
  readonly machines: readonly string[]
} & (
  | {
      /** The programs end without a goodbye, and start again afterwards. */
      readonly kind: 'crash'
      readonly by: CrashKind
      /** Whether the new node has the port of the old one. */
      readonly keepPort?: boolean
      /** Whether the new node has the uuid of the old one. */
      readonly keepUuid?: boolean
      /**
       * In a scenario: the crash waits for disk calls of its machine, and happens after this many.
       * See scenarios/disk-triggered-crashes.ts.
       */
      readonly diskCalls?: number
      /**
       * `diskCalls` starts counting at a call that the machine has not made for at least this many
       * milliseconds. Default: 0.
       */
      readonly restedMs?: number
      /** For information only: the disk calls that preceded the crash. */
      readonly after?: string
    }
  | {
      /**
       * `pause`: the processes are paused. `stutter`: one of many repeated pauses of the same
       * processes. `sleep`: the whole machines are suspended, like closed laptops.
       */
      readonly kind: 'pause' | 'stutter' | 'sleep'
    }
  | {
      /** The machines cannot reach `others`. */
      readonly kind: 'partition'
      /** Default: all other machines. */
      readonly others?: readonly string[]
      /** Whether only data to `others` is lost. */
      readonly oneWay?: boolean
    }
  | {
      /** Data of connections between the first machine and the others waits. */
      readonly kind: 'stall'
      /** Whether only data from the first machine waits. */
      readonly oneWay?: boolean
    }
  | {
      /** The connections between two machines break. */
      readonly kind: 'reset'
      /** They break after this many more bytes, or at the end of the fault. Default: 0. */
      readonly afterBytes?: number
    }
  | {
      /** Broadcasts of the first machine do not reach the second. */
      readonly kind: 'deaf'
    }
  | {
      /** The machines get new addresses. */
      readonly kind: 'move'
      /** Whether both sides of their connections get an error. */
      readonly reset?: boolean
    }
  | {
      /** All links have these settings. `machines` is empty. */
      readonly kind: 'links'
      readonly settings: Partial<LinkSettings>
    }
  | {
      /** The machines have these settings. */
      readonly kind: 'machine'
      readonly settings: Partial<MachineSettings>
    }
  | {
      /** The wall clocks jump, and jump back afterwards. */
      readonly kind: 'clock'
      readonly byMs: number
    }
  | {
      /** The disks refuse writes. */
      readonly kind: 'full' | 'readonly'
    }
  | {
      /**
       * The machines are switched off, and start again with their disks as they were at `backupAt`.
       */
      readonly kind: 'restore'
      readonly backupAt: number
    }
  | {
      /**
       * The second machine is switched off, and starts again with a copy of the disk of the first.
       */
      readonly kind: 'clone'
    }
  | {
      /** The machines are switched off, and start again with a damaged file. */
      readonly kind: 'corrupt'
    }
  | {
      /** The fetch() requests that the machines start during the fault fail or are delayed. */
      readonly kind: 'fetch'
      readonly how: FetchFault
    }
  | {
      /** All connections between two machines share a narrow link. */
      readonly kind: 'slow'
      /** The rate of each direction, 0.5 to 10 Mbit/s. */
      readonly rateMbps: number
    }
)

/** The faults of a run, in the order in which they begin. */
export type Schedule = readonly ScheduledFault[]

/** A scheduled fault, narrowed to the given kinds. */
export type FaultOf<Kind extends ScheduledFault['kind']> = ScheduledFault & { readonly kind: Kind }

/**
 * Faults from which a program can be spared. `crash` covers `power` and `kill`. `pause` includes
 * sleep. `disk` covers a full, read-only, restored, cloned or damaged disk. `network` covers link
 * faults specific to the program's machine, and includes `move`, a change of its address. `fetch`
 * covers all faults of its fetch() requests.
 */
export type SparedFault =
  | 'crash'
  | 'power'
  | 'kill'
  | 'pause'
  | 'clock'
  | 'disk'
  | 'network'
  | 'move'
  | 'fetch'
