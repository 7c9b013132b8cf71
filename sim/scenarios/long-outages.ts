// Adds a power cut that lasts as long as a real boot. The other crashes are short, so that a minute
// has many, but then no peer ever gives a machine up.

import type { Schedule, ScheduledFault } from '../runs/faults/scheduled-fault.ts'
import type { Span } from '../runs/schedule-generator.ts'
import { leadOf, MARGIN_MS } from './time/start.ts'

/** Peers drop a machine after 30 s. */
const OUTAGE_MS_MIN = 33_000
/**
 * The outage follows the full hour or the job that a run is aimed at, so only the seeds in which
 * that comes within this share of the storm have one.
 */
const LEAD_SHARE_MAX = 0.42

/** @param span its `machines` are those whose power may fail. */
export function addLongOutage(
  schedule: Schedule,
  seed: number,
  { machines, random, ms: stormMs }: Span,
): Schedule {
  const momentAt = leadOf(seed, stormMs)
  if (momentAt > LEAD_SHARE_MAX * stormMs || stormMs < OUTAGE_MS_MIN || machines.length === 0)
    return schedule

  const machine = random.pick(machines)
  const earliestAt = Math.min(momentAt + MARGIN_MS, stormMs - OUTAGE_MS_MIN)
  const ms = random.between(OUTAGE_MS_MIN, stormMs - earliestAt)
  const at = random.between(earliestAt, stormMs - ms)

  // A machine that is down already would miss the cut, and come back early.
  const isInTheWay = (fault: ScheduledFault): boolean =>
    fault.kind === 'crash' &&
    fault.machines.includes(machine) &&
    fault.at <= at &&
    fault.at + fault.ms >= at
  const outage: ScheduledFault = { kind: 'crash', by: 'power', at, ms, machines: [machine] }
  return [...schedule.filter((fault) => !isInTheWay(fault)), outage].sort(
    (one, other) => one.at - other.at,
  )
}
