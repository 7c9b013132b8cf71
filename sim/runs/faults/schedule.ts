// The faults of a run as plain JSON. Each entry includes its repair, so every subset of a schedule
// is a schedule too. schedule-generator.ts draws a schedule, fault-player.ts plays it, and
// schedule-shrinker.ts makes it smaller.

import { formatAsSeconds } from '../../../src/base/durations.ts'
import { UsageError } from '../../../src/errors.ts'
import { phrasesOf } from './descriptions.ts'
import { kindOf, SCHEDULED_KINDS } from './kind-registry.ts'
import type { Schedule, ScheduledFault } from './scheduled-fault.ts'
import { CHECKS, type Check } from './value-ranges.ts'

/** The fewest machines that a fault of this kind can have. */
export function machinesMinOf(fault: ScheduledFault): number {
  return kindOf(fault).machinesMin ?? 1
}

/** A fault in words, such as `at 12.4 s the power of store failed for 3.1 s`. */
export function describeFault(fault: ScheduledFault): string {
  const after = fault.kind === 'crash' && fault.after ? `, just after ${fault.after},` : ''
  return `at ${formatAsSeconds(fault.at)}${after} ${kindOf(fault).describe(fault, phrasesOf(fault))}`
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
