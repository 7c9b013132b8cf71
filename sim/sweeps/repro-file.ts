// Saves repro files, and finds the scenario that such a file names, also after the project has moved.

import { existsSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, resolve, sep } from 'node:path'
import manifest from '../../package.json' with { type: 'json' }
import { UsageError } from '../../src/errors.ts'
import { isScenarioRepro, readScenarioRepro, type ScenarioRepro } from '../runs/repro.ts'
import type { ScenarioPlan, ScenarioVerdict } from '../scenarios/verdict.ts'

/** A run of a scenario, as its repro file has it. */
export interface SavedRun {
  /** The path of the scenario on this machine. */
  readonly scenario: string
  readonly plan: ScenarioPlan
  /** How the run ended when it was saved. */
  readonly recorded: Pick<ScenarioRepro, 'check' | 'digest' | 'version'>
}

/** Limit for repro files with the same name. */
const REPROS_MAX = 1_000

/**
 * Writes a new file, unless there is one with the same text.
 * @param base the path without `.json`.
 * @returns its path.
 */
export function writeRepro(base: string, repro: object): string {
  const text = `${JSON.stringify(repro, undefined, 2)}\n`
  for (let number = 1; number < REPROS_MAX; number++) {
    const file = `${base}${number === 1 ? '' : `-${number}`}.json`
    try {
      writeFileSync(file, text, { flag: 'wx' })
      return file
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
      if (readFileSync(file, 'utf8') === text) return file
    }
  }
  throw new Error(`there are ${REPROS_MAX} such files already`)
}

/** Saves a failed run of a scenario in a folder. @returns the path of the file. */
export function saveRun(folder: string, scenario: string, verdict: ScenarioVerdict): string {
  const { plan, digest, failure } = verdict
  const repro: ScenarioRepro = {
    lyre: 'repro',
    version: manifest.version,
    scenario: relative(realpathSync(folder), realpathSync(scenario)).replaceAll(sep, '/'),
    check: failure?.check ?? '',
    digest,
    ...plan,
  }
  return writeRepro(join(folder, `repro-${plan.seed}`), repro)
}

/**
 * Checks the JSON of a scenario's repro file.
 * @param given the scenario, if the user has named it.
 * @returns undefined if the file is not of a scenario.
 * @throws UsageError if a field is wrong, or the scenario is not there.
 */
export function readRun(
  file: string,
  json: unknown,
  given: string | undefined,
): SavedRun | undefined {
  if (!isScenarioRepro(json)) return undefined
  const { lyre: _, scenario, check, digest, version, ...plan } = readScenarioRepro(json)
  return {
    scenario: given ?? findScenario(file, scenario),
    plan: plan as ScenarioPlan,
    recorded: { check, digest, version },
  }
}

/** A file from the artifacts of a CI job is no longer where it was written, but its user stands in the project. */
function findScenario(file: string, scenario: string): string {
  const places = [
    resolve(realpathSync(dirname(file)), scenario),
    resolve(scenario.replace(/^(\.\.\/)+/, '')),
  ]
  const found = places.find((place) => existsSync(place))
  if (found !== undefined) return relative('.', found)
  throw new UsageError(`the scenario ${scenario} of ${file} is not here; name it with --scenario`)
}
