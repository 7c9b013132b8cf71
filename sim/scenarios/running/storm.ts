// The period of a run in which faults happen (the storm), and when the recovery period (the calm)
// follows it.

import { UsageError } from '../../../src/errors.ts'
import { FaultPlayer } from '../../runs/fault-player.ts'
import type { FaultTarget } from '../../runs/fault-target.ts'
import { endOf } from '../../runs/faults/schedule.ts'
import type { ScheduledFault } from '../../runs/faults/scheduled-fault.ts'
import { CrashTriggers, isDiskTriggered } from '../disk-triggered-crashes.ts'
import type { ScenarioPlan } from '../plan-and-result-types.ts'

const TIME_MS_MAX = 1e12

export class Storm {
  /** The faults that have taken effect. */
  readonly played: ScheduledFault[] = []
  readonly #plan: ScenarioPlan
  #calmAt: number
  #crashTriggers: CrashTriggers | undefined

  constructor(plan: ScenarioPlan) {
    this.#plan = plan
    this.#calmAt = Math.max(plan.stormMs, endOf(plan.schedule))
  }

  get calmAt(): number {
    return this.#calmAt
  }

  lastUntil(at: number): void {
    this.#calmAt = Math.max(this.#calmAt, at)
  }

  begin(target: FaultTarget, onPlayed: (fault: ScheduledFault) => void): void {
    const { schedule } = this.#plan
    const { simulation } = target
    const played = (fault: ScheduledFault): void => {
      this.played.push(fault)
      onPlayed(fault)
    }
    const player = new FaultPlayer(target, { played })
    const fire = (crash: ScheduledFault): void => {
      if (crash.at + crash.ms <= this.#calmAt) player.play([crash])
    }

    this.#crashTriggers = new CrashTriggers(simulation, schedule.filter(isDiskTriggered), fire)
    simulation.observe(this.#crashTriggers)
    player.play(schedule.filter((fault) => !isDiskTriggered(fault)))
  }

  /** Fires the crash that a blocking call of a disk has triggered, if any. */
  fireTriggered(): void {
    this.#crashTriggers?.fireNow()
  }
}

export function checkDurations(plan: Pick<ScenarioPlan, 'stormMs' | 'calmMs'>): void {
  for (const key of ['stormMs', 'calmMs'] as const) {
    const ms = plan[key]
    if (Number.isInteger(ms) && ms >= 0 && ms <= TIME_MS_MAX) continue
    throw new UsageError(`${key} has to be an integer from 0 to ${TIME_MS_MAX}, not ${String(ms)}`)
  }
}
