// `lyre sim FILE`: a scenario of the user.

import manifest from '../../../package.json' with { type: 'json' }
import { endingOf, type Outcome } from '../../../sim/sweeps/outcome.ts'
import type { SavedRun } from '../../../sim/sweeps/repro-file.ts'
import {
  checkLines,
  describeFindings,
  startLines,
  WORDS,
} from '../../../sim/sweeps/result-formatting.ts'
import {
  ScenarioReport,
  type SeedStory,
  seedArguments,
} from '../../../sim/sweeps/scenario-report.ts'
import type { Job, ScenarioSettings, ScenarioVerdict } from '../../../sim/sweeps/thread-messages.ts'
import { endingAlone, type Totals } from '../../../sim/sweeps/totals.ts'
import { ownCommand } from '../../../src/fleet/common/typed-commands.ts'
import type { JsonLine } from '../../../src/json-lines/event-lines.ts'
import { airLines, instant, shrunkJson } from './result-format.ts'
import { NO_PROOF, type SeedReport, type Subject } from './test-subject.ts'

/** Where the runs of a scenario come from: seeds and flags, or a repro file. */
export type ScenarioSource =
  | {
      readonly scenario: string
      readonly project: string | undefined
      readonly settings: ScenarioSettings
      readonly folder: string
    }
  | (SavedRun & { readonly replay: readonly string[] })

/** Tests a user's scenario, with one seed or many. */
export class ScenarioSubject implements Subject {
  readonly scenario: string
  readonly project: string | undefined
  readonly isReplay: boolean
  readonly title: string
  readonly json: JsonLine
  readonly #source: ScenarioSource
  readonly #report: ScenarioReport

  constructor(source: ScenarioSource) {
    const { scenario, project } = source
    this.project = project
    this.scenario = scenario
    this.isReplay = 'plan' in source
    this.title = scenario
    this.json = { scenario }
    this.#source = source
    this.#report = new ScenarioReport({
      scenario,
      project,
      folder: 'plan' in source ? undefined : source.folder,
      command: ownCommand(),
      argumentsOf: (seed) =>
        'plan' in source
          ? source.replay
          : seedArguments(scenario, { ...source.settings, seed }, project),
    })
  }

  jobOf(seed: number): Job {
    const source = this.#source
    return 'plan' in source ? { plan: source.plan } : { settings: { ...source.settings, seed } }
  }

  reportAlone(seed: number, outcome: Outcome<ScenarioVerdict>, totals: Totals): SeedReport {
    const isFailed = outcome.type === 'ended' && outcome.verdict.failure !== undefined
    const story = this.#report.add(seed, isFailed ? { ...outcome, isExamined: true } : outcome)
    const lines = [
      story?.text ?? describeGood(outcome, totals) + describeFindings(totals),
      ...checkLines(totals),
    ]
    const { programs, neverWorked } = totals.work
    const json = {
      ...this.#jsonOf(seed, outcome, story),
      verdict: endingAlone(outcome, totals),
      unreached: totals.unreached,
      neverRan: totals.functions.neverRan,
      programs,
      neverWorked,
      handled: totals.warnings.handled,
      ...(outcome.type === 'ended' && {
        warnings: [...outcome.verdict.warnings, ...neverWorked.map(({ text }) => text)],
      }),
    }
    if (outcome.type !== 'ended') return { text: lines.join('\n'), json }
    const { verdict, twin, shrunk } = outcome
    if (!isFailed) lines.push(...startLines(verdict))
    lines.push(`  digest  ${(shrunk?.verdict ?? verdict).digest}`, ...airLines(verdict))
    if (twin !== undefined && endingOf(outcome) !== 'nondeterministic') {
      lines.push('  twice   the same')
    }
    if (!('recorded' in this.#source) || verdict.verdict === 'stopped') {
      return { text: lines.join('\n'), json }
    }
    const { recorded } = this.#source
    const same = recorded.digest === verdict.digest && recorded.check === verdict.failure?.check
    lines.push(`  file    ${same ? 'the same as it says' : describeChange(recorded)}`)
    if (json.verdict === 'passed') lines.push(NO_PROOF)
    return { text: lines.join('\n'), json: { ...json, recorded, same } }
  }

  reportAmongMany(seed: number, outcome: Outcome<ScenarioVerdict>): SeedReport {
    const story = this.#report.add(seed, outcome)
    return { text: story && `${story.text}\n`, json: this.#jsonOf(seed, outcome, story) }
  }

  #jsonOf(seed: number, outcome: Outcome<ScenarioVerdict>, story: SeedStory | undefined): JsonLine {
    const head = { verdict: endingOf(outcome), seed, ...this.json }
    const { text, ...repeat } = story ?? {}
    const tail = { ...repeat, ...(text !== undefined && { story: text }) }

    if (outcome.type === 'died') return { ...head, reason: outcome.reason, ...tail }
    if (outcome.type === 'interrupted') {
      return { ...head, virtualSeconds: (outcome.progress?.virtualMs ?? 0) / 1_000 }
    }

    const { verdict, twin, shrunk, difference } = outcome
    const { nodes, virtualSeconds, steps, digest, sometimes, warnings, failure, airtime } = verdict
    return {
      ...head,
      nodes,
      virtualSeconds,
      steps,
      digest,
      sometimes,
      warnings,
      errors: verdict.errors ?? [],
      ...(verdict.plan.time !== undefined && { time: verdict.plan.time }),
      ...(airtime !== undefined && { airtime }),
      ...(twin !== undefined && { digests: [digest, twin.digest] }),
      ...(difference !== undefined && { difference }),
      ...(failure !== undefined && { check: failure.check, failure }),
      ...(shrunk !== undefined && { shrunk: shrunkJson(shrunk) }),
      ...tail,
    }
  }
}

function describeGood(outcome: Outcome<ScenarioVerdict>, totals: Totals): string {
  if (outcome.type !== 'ended') {
    const virtualMs = outcome.type === 'interrupted' ? outcome.progress?.virtualMs : undefined
    return `INTERRUPTED  at ${instant(virtualMs ?? 0)}, no check failed until then`
  }
  const { verdict, virtualSeconds } = outcome.verdict
  if (verdict === 'passed') return `${WORDS[totals.ending]}  no check failed`
  return `STOPPED  at ${instant(virtualSeconds * 1_000)}, no check failed until then`
}

function describeChange({ check, digest, version }: SavedRun['recorded']): string {
  const cause =
    version === manifest.version
      ? 'the program, the scenario or Lyre has changed'
      : `Lyre ${version} wrote it, and this is ${manifest.version}`
  return `not the same: it says that "${check}" failed, digest ${digest};\n          ${cause}`
}
