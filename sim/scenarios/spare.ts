// Takes the machines of spared programs out of a schedule.

import { machinesMinOf, type Schedule, type ScheduledFault } from '../runs/faults/schedule.ts'
import type { SparedFault } from './scenario.ts'

/** All that a program can be spared from. */
export const SPARED_FAULTS: readonly SparedFault[] = [
  'crash',
  'power',
  'kill',
  'pause',
  'clock',
  'disk',
  'network',
]

/** The words that each spare a machine from a fault. */
function wordsOf(fault: ScheduledFault): readonly SparedFault[] {
  switch (fault.kind) {
    case 'crash':
      return ['crash', fault.by]
    case 'pause':
    case 'stutter':
    case 'sleep':
      return ['pause']
    case 'clock':
      return ['clock']
    case 'machine':
      return ['driftPpm' in fault.settings ? 'clock' : 'network']
    case 'full':
    case 'readonly':
      return ['disk']
    case 'restore':
    case 'clone':
    case 'corrupt':
      return ['disk', 'crash', 'power']
    default:
      return ['network']
  }
}

/** @param spared has every machine of the run, with the faults that it is spared from. */
export function spare(
  schedule: Schedule,
  spared: ReadonlyMap<string, readonly SparedFault[]>,
): Schedule {
  return schedule.flatMap((fault): Schedule => {
    const words = wordsOf(fault)
    const isHit = (name: string) => !words.some((word) => spared.get(name)?.includes(word))
    if ([...spared.keys()].every(isHit)) return [fault]
    const machines = fault.machines.filter(isHit)
    if (fault.kind === 'clone') return isHit(fault.machines[1] as string) ? [fault] : []
    if (machines.length < machinesMinOf(fault)) return []
    if (fault.kind === 'stall' && machines[0] !== fault.machines[0]) return []
    if (fault.kind !== 'partition') return [{ ...fault, machines }]
    const rest = fault.others ?? [...spared.keys()].filter((name) => !machines.includes(name))
    const others = rest.filter(isHit)
    return others.length === 0 ? [] : [{ ...fault, machines, others }]
  })
}
