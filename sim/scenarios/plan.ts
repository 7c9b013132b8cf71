// Draws the plan of a run from its seed: the faults, and the time at which it begins.

import { checkType } from '../../src/base/argument-checks.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { UsageError } from '../../src/errors.ts'
import { readFaults, SCENARIO_FAULTS } from '../runs/faults/fault-list-parser.ts'
import { drawSchedule } from '../runs/schedule-generator.ts'
import { planWifi } from '../runs/wifi.ts'
import { Random } from '../world/random.ts'
import { addDiskTriggeredCrashes } from './disk-triggered-crashes.ts'
import { outside } from './execution-context.ts'
import { spare } from './fault-exemptions.ts'
import { aimFaults, drawAim } from './jobs/aim.ts'
import type { JobTimes } from './jobs/job-times.ts'
import { addLongOutage } from './long-outages.ts'
import type { CapacityTrial, ScenarioPlan } from './plan-and-result-types.ts'
import { checkDurations } from './running/storm.ts'
import { ScenarioWorld } from './running/world.ts'
import type { Scenario, ScenarioOptions } from './scenario.ts'
import { planTime, spareMoment } from './time/start.ts'

export const STORM_MS = 60_000
const CALM_MS = 50_000

export type PlanOptions = Omit<ScenarioOptions, 'time'> & {
  readonly seed: number
  readonly capacity?: CapacityTrial
}

/**
 * Draws the plan of a run from its seed.
 * @param options these replace the options of the scenario.
 * @param probed the result of probeScenario().
 * @throws UsageError if an option or the scenario is wrong.
 */
export function planScenario(
  scenario: Scenario,
  options: PlanOptions,
  probed: readonly JobTimes[] = [],
): ScenarioPlan {
  refuseUnknownOptions('a run', options, {
    seed: true,
    faults: true,
    stormMs: true,
    calmMs: true,
    wifi: true,
    strict: true,
    failOnErrors: true,
    capacity: true,
  })

  const { seed, capacity } = options
  const faults = options.faults ?? scenario.options.faults ?? SCENARIO_FAULTS
  if (typeof faults !== 'string') {
    throw new UsageError(
      `faults has to be a string such as 'crash,partition', not ${String(faults)}`,
    )
  }
  const strict = checkType('strict', options.strict ?? scenario.options.strict, 'boolean')
  const failOnErrors = checkType(
    'failOnErrors',
    options.failOnErrors ?? scenario.options.failOnErrors,
    'boolean',
  )
  const { stormMs, calmMs } = durationsOf(scenario, options)
  const plan = {
    seed,
    stormMs,
    calmMs,
    time: outside(() => planTime(scenario.options.time, seed, stormMs || calmMs)),
    schedule: [],
    ...planWifi(options.wifi ?? scenario.options.wifi),
    ...(strict === true && { strict }),
    ...(failOnErrors === true && { failOnErrors }),
  }

  if (capacity !== undefined) {
    if (plan.wifi === undefined) throw new UsageError('--capacity needs a WiFi: add --wifi n')
    return { ...plan, calmMs: 0, capacity }
  }

  const { machines } = outside(() => new ScenarioWorld(scenario, plan, {}))
  const random = new Random(seed).fork('plan')
  const kinds = readFaults(faults, random.fork('faults'))
  const timed = drawSchedule(kinds, {
    machines: machines.names,
    random: random.fork('schedule'),
    ms: stormMs,
  })

  const brief = addDiskTriggeredCrashes(timed, machines.names, random.fork('ambushes'))
  const drawn = addLongOutage(brief, seed, {
    machines: kinds.crashes?.includes('power') ? machines.withoutSparedPower : [],
    random: random.fork('outage'),
    ms: stormMs,
  })

  const aim = drawAim(probed, { seed, time: plan.time, busyMs: stormMs || calmMs })
  const schedule = aim
    ? aimFaults(drawn, aim)
    : spareMoment(drawn, scenario.options.time, seed, stormMs)
  const aimed = machines.aim(schedule, random.fork('processes'))
  return {
    ...plan,
    time: aim?.time ?? plan.time,
    schedule: spare(aimed, machines.spared, machines.names),
  }
}

export function durationsOf(
  scenario: Scenario,
  options: PlanOptions,
): Pick<ScenarioPlan, 'stormMs' | 'calmMs'> {
  const stormMs = options.stormMs ?? scenario.options.stormMs ?? STORM_MS
  const calmMs = options.calmMs ?? scenario.options.calmMs ?? CALM_MS
  checkDurations({ stormMs, calmMs })
  return { stormMs, calmMs }
}
