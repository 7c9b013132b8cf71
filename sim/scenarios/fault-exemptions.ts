// Applies the option `spare`: removes the machines of a program from the faults that it is exempt
// from.

import { kindOf } from '../runs/faults/kind-registry.ts'
import { machinesMinOf } from '../runs/faults/schedule.ts'
import type { Schedule, SparedFault } from '../runs/faults/scheduled-fault.ts'

/** All faults that a program can be exempt from. */
export const SPARED_FAULTS: readonly SparedFault[] = [
  'crash',
  'power',
  'kill',
  'pause',
  'clock',
  'disk',
  'network',
  'move',
  'fetch',
]

/**
 * Removes spared machines and copies from each fault.
 * @param spared maps each of them to the faults that it is spared from.
 * @param all the machines of the run.
 */
export function spare(
  schedule: Schedule,
  spared: ReadonlyMap<string, readonly SparedFault[]>,
  all: readonly string[],
): Schedule {
  return schedule.flatMap((fault): Schedule => {
    const kind = kindOf(fault)
    const words = kind.sparedBy(fault)
    const isHit = (name: string) => !words.some((word) => spared.get(name)?.includes(word))
    if (all.every(isHit)) return [fault]
    const rest = kind.spare
      ? kind.spare(fault, isHit, all)
      : { ...fault, machines: fault.machines.filter(isHit) }
    return rest !== undefined && rest.machines.length >= machinesMinOf(fault) ? [rest] : []
  })
}
