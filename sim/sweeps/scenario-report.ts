// Chooses which results of a scenario are reported, and saves their repro files.

import type { ScenarioVerdict } from '../scenarios/plan-and-result-types.ts'
import { endingOf, type Outcome } from './outcome.ts'
import { saveRun } from './repro-file.ts'
import { indent, storyOf, WORDS } from './result-formatting.ts'
import type { ScenarioSettings } from './thread-messages.ts'
import { wifiLine } from './wifi-flag.ts'

/** What a report needs to know. */
export interface ReportOptions {
  /** The path of the scenario. */
  readonly scenario: string
  /** The path of the chosen project file. */
  readonly project?: string | undefined
  /** The folder for repro files. Without it, none is written. */
  readonly folder: string | undefined
  /** The arguments of `lyre sim` that play a seed again. */
  argumentsOf(seed: number): readonly (string | number)[]
  /** The command that runs Lyre, such as `npx lyre`. */
  readonly command: string
}

/** The report of one seed. */
export interface SeedStory {
  readonly text: string
  /** The command line that repeats it. */
  readonly replay: string
  /** The path of its repro file. */
  readonly repro?: string
}

/** Reports the few seeds that a person needs to read. The summary counts the others. */
export class ScenarioReport {
  readonly #options: ReportOptions
  #hasDied = false

  constructor(options: ReportOptions) {
    this.#options = options
  }

  /** @returns undefined if there is nothing to report of this seed. */
  add(seed: number, outcome: Outcome<ScenarioVerdict>): SeedStory | undefined {
    const { scenario, project, folder, argumentsOf } = this.#options
    const again = argumentsOf(seed)
    if (outcome.type === 'interrupted') return undefined
    if (outcome.type === 'died') {
      if (this.#hasDied) return undefined
      this.#hasDied = true
      return this.#story([`${WORDS.died}  seed ${seed}: ${outcome.reason}`], again)
    }
    if (outcome.isExamined === undefined && outcome.difference === undefined) return undefined
    const lines = storyOf(outcome)
    if (endingOf(outcome) !== 'failed') return this.#story(lines, [...again, '--twice'])
    if (folder === undefined) return this.#story(lines, again)
    try {
      const repro = saveRun(folder, scenario, outcome.shrunk?.verdict ?? outcome.verdict, project)
      return { ...this.#story(lines, ['replay', repro]), repro }
    } catch (error) {
      const problem = `the repro file cannot be written: ${(error as Error).message}`
      return this.#story([...lines, ...indent([problem])], again)
    }
  }

  #story(lines: readonly string[], words: readonly (string | number)[]): SeedStory {
    const replay = commandLine(this.#options.command, words)
    return { text: [...lines, `  replay  ${replay}`].join('\n'), replay }
  }
}

/** A line for a shell that calls `lyre sim`. */
export function commandLine(command: string, words: readonly (string | number)[]): string {
  const quoted = words.map((word) => {
    const text = String(word)
    // cmd.exe knows only double quotes, and PowerShell makes a list of words with commas.
    if (process.platform === 'win32') return /^[\w.:=+/\\-]+$/.test(text) ? text : `"${text}"`
    return /^[\w.,:=+/@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
  })
  return [command, 'sim', ...quoted].join(' ')
}

/** The arguments of `lyre sim` that play one seed of a scenario. */
export function seedArguments(
  scenario: string,
  {
    seed,
    faults,
    stormMs,
    calmMs,
    wifi,
    strict,
    failOnErrors,
  }: ScenarioSettings & { readonly seed: number },
  project?: string,
): (string | number)[] {
  return [
    ...(scenario === project ? [] : [scenario]),
    ...(project === undefined ? [] : ['--project', project]),
    ...['--seed', seed],
    ...(faults === undefined ? [] : ['--faults', faults]),
    ...(stormMs === undefined ? [] : ['--minutes', stormMs / 60_000]),
    ...(calmMs === undefined ? [] : ['--calm', `${calmMs}ms`]),
    ...(wifi === undefined ? [] : ['--wifi', wifiLine(wifi)]),
    ...(strict ? ['--strict'] : []),
    ...(failOnErrors ? ['--fail-on-errors'] : []),
  ]
}
