// The files that repeat a failed run, of a workload or of a scenario. Readers ignore fields that they do not know.

import { UsageError } from '../../src/errors.ts'
import { checkSchedule, type Schedule } from './schedule.ts'

/** A failed run of a scenario, as plain JSON, to repeat it. */
export interface ScenarioRepro {
  readonly lyre: 'repro'
  /** The version of Lyre that wrote it. Only that version repeats the same run. */
  readonly version: string
  /** The path of the scenario's file. */
  readonly scenario: string
  readonly seed: number
  readonly schedule: Schedule
  /** The name of the check that failed. */
  readonly check: string
  readonly digest: string
}

/** Whether the JSON of a repro file belongs to a scenario. If not, pass it to readRepro(). */
export function isScenarioRepro(json: unknown): boolean {
  return typeof json === 'object' && json !== null && 'scenario' in json
}

/**
 * Checks the repro of a scenario that was read from JSON.
 * @returns `json` with all its fields.
 * @throws UsageError if a field is wrong.
 */
export function readScenarioRepro(json: unknown): ScenarioRepro {
  const given = (json ?? {}) as Readonly<Record<string, unknown>>
  for (const key of ['scenario', 'check', 'version', 'digest']) {
    if (typeof given[key] === 'string') continue
    throw new UsageError(`this is not the repro file of a scenario: ${key} has to be a string`)
  }
  const { seed, schedule } = given
  if (typeof seed !== 'number' || !Number.isSafeInteger(seed) || seed < 0) {
    throw new UsageError(`seed has to be an integer from 0 to 2^53 - 1, not ${String(seed)}`)
  }
  checkSchedule(schedule)
  return json as ScenarioRepro
}
