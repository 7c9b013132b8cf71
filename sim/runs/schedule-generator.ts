// Draws a schedule from the parameters in `Faults`. Each kind has its own random numbers, so that
// removing one kind does not change the others.

import type { Random } from '../world/random.ts'
import { endBy, type NamedKind } from './faults/fault-kind.ts'
import { NO_FAULTS } from './faults/fault-list-parser.ts'
import type { Faults } from './faults/fault-options.ts'
import { NAMED_KINDS } from './faults/kind-registry.ts'
import type { Schedule } from './faults/scheduled-fault.ts'

/** The machines and the time for which faults are drawn. */
export interface Span {
  readonly machines: readonly string[]
  /** The schedule only forks this generator and never advances it, so the caller can reuse it. */
  readonly random: Random
  /** Default: 0. */
  readonly from?: number
  readonly ms: number
}

/**
 * The order of fault kinds, which breaks ties between faults that begin at the same time. Digests
 * depend on it.
 */
const ORDER = new Set([
  ...['loss', 'burst', 'duplicate', 'reorder', 'damage', 'powersave', 'descriptors', 'deaf'],
  ...['stutter', ...NAMED_KINDS.keys()],
])

/**
 * Draws the faults of a run that has one storm. All of them are repaired at the end of the span.
 */
export function drawSchedule(faults: Faults, span: Span): Schedule {
  const endAt = (span.from ?? 0) + span.ms
  const all = [...drawFaults('always', faults, span), ...drawFaults('storm', faults, span)]
  return all.map((fault) => endBy(fault, endAt))
}

/**
 * Draws the faults of one storm, or the permanent ones that also last through recovery periods:
 * slow links and drifting clocks.
 */
export function drawFaults(part: 'always' | 'storm', given: Faults, span: Span): Schedule {
  const { machines, random, from: at = 0, ms } = span
  const faults = { ...NO_FAULTS, ...given } as Required<Faults>
  const schedule = [...ORDER].flatMap((name) => {
    const { limits, needsPeers, [part]: draw } = NAMED_KINDS.get(name) as NamedKind
    const keys = Object.keys(limits) as (keyof Faults)[]
    const isOff = keys.every((key) => faults[key] === NO_FAULTS[key])
    if (isOff || (needsPeers && machines.length < 2)) return []
    const own = Object.fromEntries(keys.map((key) => [key, faults[key]]))
    return draw?.({ name, faults, own, machines, random, at, ms }) ?? []
  })
  return schedule.sort((one, other) => one.at - other.at)
}
