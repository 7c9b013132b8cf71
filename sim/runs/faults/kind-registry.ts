// All kinds of fault. Plans, schedules and digests depend on their order, so a new kind goes at the
// end.

import * as clocks from './clocks.ts'
import * as disks from './disks.ts'
import type { NamedKind, ScheduledKind } from './fault-kind.ts'
import { FAULT_NAMES } from './fault-names.ts'
import { fetch } from './fetch.ts'
import * as network from './network.ts'
import * as processes from './processes.ts'
import type { ScheduledFault } from './scheduled-fault.ts'

const ALL = { ...network, ...processes, ...clocks, ...disks, fetch }

// biome-ignore format: one line for each name would hide the order.
const SCHEDULED = [
  'crash', 'pause', 'stutter', 'sleep', 'partition', 'stall', 'reset', 'deaf', 'move', 'links', 'machine', 'clock', 'full', 'readonly',
  'restore', 'clone', 'corrupt', 'fetch', 'slow',
] as const

/** The kinds that a list of faults can name. */
export const NAMED_KINDS: ReadonlyMap<string, NamedKind> = new Map(
  FAULT_NAMES.map((name) => [name, ALL[name]]),
)

/** The kinds that a schedule can contain. */
export const SCHEDULED_KINDS: ReadonlyMap<string, ScheduledKind> = new Map(
  SCHEDULED.map((name) => [name, ALL[name] as ScheduledKind]),
)

/** The kind of a fault that has been checked. */
export function kindOf({ kind }: ScheduledFault): ScheduledKind {
  return SCHEDULED_KINDS.get(kind satisfies (typeof SCHEDULED)[number]) as ScheduledKind
}
