// Saves repro files, and finds the scenario that such a file names, also after the project has
// moved.

import { existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, resolve, sep } from 'node:path'
import manifest from '../../package.json' with { type: 'json' }
import { UsageError } from '../../src/errors.ts'
import { checkSchedule } from '../runs/faults/schedule.ts'
import { planWifi } from '../runs/wifi.ts'
import type { ScenarioPlan, ScenarioVerdict } from '../scenarios/plan-and-result-types.ts'
import { readTime } from '../scenarios/time/start.ts'

/** The JSON of a scenario's repro file. Readers ignore fields that they do not know. */
interface ScenarioRepro extends ScenarioPlan {
  readonly lyre: 'repro'
  /** The version of Lyre that wrote it. Only that version repeats the same run. */
  readonly version: string
  /** The path from the folder of the file to the scenario. */
  readonly scenario: string
  /** The path to the project file, if one was chosen. Without a scenario, both are the same. */
  readonly project?: string
  /** The name of the check that failed. */
  readonly check: string
  /** The digest of the run. */
  readonly digest: string
}

/** A run of a scenario, as its repro file has it. */
export interface SavedRun {
  /** The path of the scenario on this machine. */
  readonly scenario: string
  /** The path of the chosen project file on this machine. */
  readonly project?: string
  readonly plan: ScenarioPlan
  /** How the run ended when it was saved. */
  readonly recorded: Pick<ScenarioRepro, 'check' | 'digest' | 'version'>
}

/** Limit for repro files with the same name. */
const REPROS_MAX = 1_000

/**
 * Creates the folder for repro files, if it is missing.
 * @throws UsageError if that fails.
 */
export function createReproFolder(folder: string): void {
  try {
    mkdirSync(folder, { recursive: true })
  } catch (error) {
    const { message } = error as Error
    throw new UsageError(`there is no folder ${folder} to write repro files to: ${message}`)
  }
}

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

/**
 * Saves a failed run of a scenario in a folder.
 * @returns the path of the file.
 */
export function saveRun(
  folder: string,
  scenario: string,
  verdict: ScenarioVerdict,
  project?: string,
): string {
  const pathTo = (file: string): string =>
    relative(realpathSync(folder), realpathSync(file)).replaceAll(sep, '/')
  const { plan, digest, failure } = verdict
  const repro: ScenarioRepro = {
    lyre: 'repro',
    version: manifest.version,
    scenario: pathTo(scenario),
    ...(project !== undefined && { project: pathTo(project) }),
    check: failure?.check ?? '',
    digest,
    ...plan,
  }
  return writeRepro(join(folder, `repro-${plan.seed}`), repro)
}

/**
 * Checks the JSON of a scenario's repro file.
 * @param given the scenario, if the user has named it.
 * @param givenProject the project file, if the user has named it.
 * @returns undefined if the file is not of a scenario.
 * @throws UsageError if a field is wrong, or the scenario is not there.
 */
export function readRun(
  file: string,
  json: unknown,
  given: string | undefined,
  givenProject?: string,
): SavedRun | undefined {
  const fields = Object(json)
  if (!('scenario' in fields || 'check' in fields)) return undefined

  const repro = readingRepro(file, () => checkRepro(fields))
  const wifi = readingRepro(file, () => planWifi(repro.wifi))
  const { scenario, check, digest, version, seed, stormMs, calmMs, schedule, time } = repro
  const project = givenProject ?? (repro.project && findSaved(file, 'project', repro.project))
  const alone = scenario === repro.project ? project : undefined

  return {
    scenario: given ?? alone ?? findSaved(file, 'scenario', scenario),
    ...(project !== undefined && { project }),
    plan: {
      seed,
      stormMs,
      calmMs,
      schedule,
      ...(time !== undefined && { time }),
      ...wifi,
      ...(repro.strict === true && { strict: true }),
      ...(repro.failOnErrors === true && { failOnErrors: true }),
    },
    recorded: { check, digest, version },
  }
}

/**
 * Calls `read`, and rethrows any error with the name of the repro file.
 * @throws UsageError if `read` throws.
 */
export function readingRepro<Result>(file: string, read: () => Result): Result {
  try {
    return read()
  } catch (error) {
    throw new UsageError(`${file} cannot be read as a repro file: ${(error as Error).message}`)
  }
}

function checkRepro(repro: ScenarioRepro): ScenarioRepro {
  for (const key of ['scenario', 'check', 'version', 'digest'] as const) {
    if (typeof repro[key] !== 'string') throw new UsageError(`${key} has to be a string`)
  }
  if (repro.scenario === '') throw new UsageError('scenario has to be a path')
  if (repro.project !== undefined && (typeof repro.project !== 'string' || repro.project === '')) {
    throw new UsageError('project has to be a path')
  }
  for (const key of ['seed', 'stormMs', 'calmMs'] as const) {
    if (Number.isSafeInteger(repro[key]) && repro[key] >= 0) continue
    throw new UsageError(`${key} has to be an integer from 0, not ${JSON.stringify(repro[key])}`)
  }
  checkSchedule(repro.schedule)
  readTime(repro.time)
  return repro
}

/** Also looks in the working folder, because a repro file from CI has been moved. */
function findSaved(file: string, kind: 'scenario' | 'project', path: string): string {
  const places = [
    resolve(realpathSync(dirname(file)), path),
    resolve(path.replace(/^(\.\.\/)+/, '')),
  ]
  const found = places.find((place) => existsSync(place))
  if (found !== undefined) return relative('.', found)
  throw new UsageError(`the ${kind} ${path} of ${file} is not here; name it with --${kind}`)
}
