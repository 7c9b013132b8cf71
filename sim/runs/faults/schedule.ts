// The faults of a run as plain JSON. Each entry includes its repair, so every subset of a schedule is a schedule too.
// draw.ts draws a schedule, player.ts plays it, and shrink.ts makes it smaller.

import { UsageError } from '../../../src/errors.ts'
import type { LinkSettings } from '../../world/links.ts'
import type { MachineSettings } from '../../world/machines.ts'
import type { CrashKind, FetchFault } from './faults.ts'
import { kindOf, SCHEDULED_KINDS } from './kinds.ts'
import { CHECKS, type Check } from './values.ts'
import { describeInstant, phrasesOf } from './words.ts'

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
      /** In a scenario: it waits for a disk call of its machine, and comes after so many calls. See scenarios/ambush.ts. */
      readonly diskCalls?: number
      /** It waits for a call that the machine has not made for so long. Default: 0. */
      readonly restedMs?: number
      /** For people: the disk calls that it followed. */
      readonly after?: string
    }
  | {
      /**
       * `pause`: the processes stand still. `stutter`: the same, for processes to which it happens again and again. `sleep`: the
       * whole machines stand still, like closed laptops.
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
      /** The machines are switched off, and start again with their disks as they were at `backupAt`. */
      readonly kind: 'restore'
      readonly backupAt: number
    }
  | {
      /** The second machine is switched off, and starts again with a copy of the disk of the first. */
      readonly kind: 'clone'
    }
  | {
      /** The machines are switched off, and start again with a damaged file. */
      readonly kind: 'corrupt'
    }
  | {
      /** The requests that the machines begin with fetch() go wrong. */
      readonly kind: 'fetch'
      readonly how: FetchFault
    }
)

/** The faults of a run, in the order in which they begin. */
export type Schedule = readonly ScheduledFault[]

/** A fault of some kinds. */
export type FaultOf<Kind extends ScheduledFault['kind']> = ScheduledFault & { readonly kind: Kind }

/**
 * Faults from which a program can be spared. `crash` is `power` and `kill`; `pause` includes sleep; `disk` is a full, read-only,
 * restored, cloned or damaged disk; `network` is all that happens to the links of its machine alone; `fetch` is all that
 * happens to its requests.
 */
export type SparedFault =
  | 'crash'
  | 'power'
  | 'kill'
  | 'pause'
  | 'clock'
  | 'disk'
  | 'network'
  | 'fetch'

/** The fewest machines that a fault of this kind can have. */
export function machinesMinOf(fault: ScheduledFault): number {
  return kindOf(fault).machinesMin ?? 1
}

/** A fault in words, such as `at 12.4 s the power of store failed for 3.1 s`. */
export function describeFault(fault: ScheduledFault): string {
  const after = fault.kind === 'crash' && fault.after ? `, just after ${fault.after},` : ''
  return `at ${describeInstant(fault.at)}${after} ${kindOf(fault).describe(fault, phrasesOf(fault))}`
}

/** The time at which the last fault is repaired. 0 if there is none. */
export function endOf(schedule: Schedule): number {
  return schedule.reduce((endAt, { at, ms }) => Math.max(endAt, at + ms), 0)
}

/**
 * Checks a schedule that comes from a file.
 * @param machines the machines of the run. Default: any name is accepted.
 * @throws UsageError if a fault is wrong.
 */
export function checkSchedule(
  given: unknown,
  machines?: readonly string[],
): asserts given is Schedule {
  if (!Array.isArray(given)) throw new UsageError('schedule has to be a list of faults')
  const known = machines && new Set(machines)
  for (const [index, fault] of given.entries()) {
    const name = `schedule[${index}]`
    checkFault(name, fault)
    const others = (fault.kind === 'partition' && fault.others) || []
    const missing = [...fault.machines, ...others].find((one) => known?.has(one) === false)
    if (missing === undefined) continue
    throw new UsageError(`${name} names the machine ${missing}, which this run does not have`)
  }
}

function checkFault(name: string, given: unknown): asserts given is ScheduledFault {
  const { kind, ...fault } = (given ?? {}) as Readonly<Record<string, unknown>>
  const shape = SCHEDULED_KINDS.get(kind as string)
  if (shape === undefined) {
    const kinds = [...SCHEDULED_KINDS.keys()].join(', ')
    throw new UsageError(`${name}.kind has to be one of ${kinds}, not ${JSON.stringify(kind)}`)
  }
  const { machinesMin = 1, machinesMax, fields } = shape
  const machines: Check = (value) => {
    const count = Array.isArray(value) ? value.length : 0
    if (count >= machinesMin && count <= (machinesMax ?? count)) return CHECKS.names(value)
    return `a list of ${machinesMax === undefined ? 'at least ' : ''}${machinesMin} names`
  }
  const checks = new Map(Object.entries({ at: CHECKS.time, ms: CHECKS.time, machines, ...fields }))
  for (const key of new Set([...checks.keys(), ...Object.keys(fault)])) {
    const check = checks.get(key)
    if (check === undefined) throw new UsageError(`${name} has an unknown field ${key}`)
    const right = check(fault[key])
    if (right === undefined) continue
    throw new UsageError(`${name}.${key} has to be ${right}, not ${JSON.stringify(fault[key])}`)
  }
}
