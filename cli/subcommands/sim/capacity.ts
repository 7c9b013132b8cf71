// `lyre sim FILE --wifi n --capacity NAME`: how many copies of a program one access point carries.

import { type Airtime, UsageError } from '../../../sim/index.ts'
import {
  assumptionsOf,
  CapacitySearch,
  COUNT_MAX,
  PLAYED_MAX,
} from '../../../sim/sweeps/capacity.ts'
import type { Outcome } from '../../../sim/sweeps/outcome.ts'
import { counted, indent, WORDS } from '../../../sim/sweeps/result-formatting.ts'
import { SeedRunner } from '../../../sim/sweeps/seed-runner.ts'
import type { AnyProgress, ScenarioVerdict } from '../../../sim/sweeps/thread-messages.ts'
import { WorkerPool } from '../../../sim/sweeps/worker-pool.ts'
import { sanitize } from '../../../src/base/wording.ts'
import { formatLine, type JsonLine } from '../../../src/json-lines/event-lines.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { Output } from '../../terminal/output.ts'
import { SimProgress } from './progress.ts'
import { buildForSimulation } from './project.ts'
import { describeAirtime, instant, percent } from './result-format.ts'
import { exitCodeOf } from './runner.ts'
import { firstFlag, type SimSettings, scenarioSettingsOf } from './settings.ts'

/**
 * Airtime thresholds. Below the first, the network has spare capacity; above the second, delays
 * grow quickly.
 */
const SHARES = [0.5, 0.8] as const
const TEXT_LENGTH_MAX = 1_000
const OTHER_FLAGS = [
  ...(['seeds', 'faults', 'calm', 'jobs', 'budget', 'junit'] as const),
  ...(['web', 'listen', 'until', 'trace', 'twice'] as const),
]

/** Thrown to end the search when a run produced no measurement. */
class NoMeasurement extends Error {
  readonly ending: 'failed' | 'died' | 'interrupted'

  constructor(ending: NoMeasurement['ending'], reason: string) {
    super(reason)
    this.ending = ending
  }
}

/** A run with its measured airtime. */
interface Measured {
  readonly count: number
  readonly verdict: ScenarioVerdict
  readonly airtime: Airtime
}

/** One search for the capacity of an access point. */
export class CapacityRunner {
  readonly #scenario: string
  readonly #project: string | undefined
  readonly #program: string
  readonly #settings: SimSettings
  readonly #io: ProcessIo
  readonly #output: Output
  readonly #progress: SimProgress
  readonly #unread = new AbortController()
  readonly #beganAt = performance.now()
  readonly #runs: Measured[] = []

  /** @throws UsageError if a flag does not fit. */
  constructor(
    { scenario, project }: { readonly scenario: string; readonly project: string | undefined },
    settings: SimSettings,
    io: ProcessIo,
  ) {
    const flag = firstFlag(settings, OTHER_FLAGS)
    if (flag !== undefined) throw new UsageError(`--capacity cannot be used with ${flag}`)
    this.#scenario = scenario
    this.#project = project
    this.#program = settings.capacity as string
    this.#settings = settings
    this.#io = io
    this.#output = new Output(io.output, () => this.#unread.abort(), io.errors)
    this.#progress = new SimProgress(io.errors, { hasBar: !settings.json })
  }

  /**
   * @returns the exit code.
   * @throws UsageError if the scenario is wrong.
   */
  async search(): Promise<number> {
    const { file: entry, signal } = this.#io
    const pool = new WorkerPool({
      entry,
      scenario: this.#scenario,
      project: this.#project,
      build: (file) => buildForSimulation(file, this.#io),
      count: 1,
      hangMs: this.#settings.hang,
      signal: AbortSignal.any([signal, this.#unread.signal]),
    })

    const seedRunner = new SeedRunner(pool)
    const search = new CapacitySearch((count) => this.#measure(seedRunner, count))
    try {
      this.#printResult(await search.find(SHARES[0]), await search.find(SHARES[1]))
      return exitCodeOf('passed', [this.#output], signal)
    } catch (error) {
      if (!(error instanceof NoMeasurement)) throw error

      const { ending, message: reason } = error
      const word = ending === 'interrupted' ? 'INTERRUPTED' : WORDS[ending]
      this.#print([`${word}  ${sanitize(reason, TEXT_LENGTH_MAX)}`], { verdict: ending, reason })
      return exitCodeOf(ending, [this.#output], signal)
    } finally {
      this.#progress.clear()
      await pool.end()
      await this.#output.ready()
    }
  }

  /**
   * @returns the mean airtime.
   * @throws NoMeasurement
   */
  async #measure(seedRunner: SeedRunner, count: number): Promise<number> {
    const { seed = 1 } = this.#settings
    const capacity = { program: this.#program, count }
    const copies = this.#copies(count)
    const progress = ({ virtualMs, ofMs }: AnyProgress) =>
      this.#progress.show(performance.now() - this.#beganAt, virtualMs / ofMs, [copies])

    const settings = { ...scenarioSettingsOf(this.#settings), seed, capacity }
    const outcome = (await seedRunner.play({ settings }, { progress })) as Outcome<ScenarioVerdict>
    if (outcome.type === 'interrupted') throw new NoMeasurement('interrupted', `with ${copies}`)
    if (outcome.type === 'died')
      throw new NoMeasurement('died', `with ${copies}: ${outcome.reason}`)

    const { verdict } = outcome
    const { failure } = verdict
    const airtime = verdict.airtime as Airtime
    if (failure === undefined) {
      this.#runs.push({ count, verdict, airtime })
      this.#print([`${copies}: ${describeAirtime(airtime)}`], { ...capacity, airtime })
      return airtime.mean
    }

    const text = `${copies}: at ${instant(failure.at)} ${failure.text}`
    // Calls time out on a saturated channel, so a failure there counts as full airtime and not as
    // an error.
    if (count === 1 || airtime.peak < SHARES[1]) throw new NoMeasurement('failed', `with ${text}`)
    this.#print([`${sanitize(text, TEXT_LENGTH_MAX)}; this counts as full air`], {
      ...capacity,
      failure,
    })
    return 1
  }

  #printResult(half: number | undefined, most: number | undefined): void {
    const distance = ({ airtime }: Measured) => Math.abs(airtime.mean - SHARES[0])
    const [nearest] = this.#runs.toSorted((one, other) => distance(one) - distance(other))
    const { count, verdict, airtime } = nearest as Measured
    const { plan, warnings } = verdict
    const uses = Object.entries(airtime.byPurpose)
      .filter(([, { mean }]) => mean >= 0.005)
      .sort(([, one], [, other]) => other.mean - one.mean)
      .map(([purpose, { mean }]) => `${purpose} ${percent(mean)}`)
    const assumptions = assumptionsOf(verdict)
    if ((most ?? COUNT_MAX) > PLAYED_MAX) {
      assumptions.push(`above ${PLAYED_MAX} copies, the load grows as it did in these runs`)
    }
    const lines = [
      `CAPACITY  ${this.#describeRange(half, most)}`,
      ...indent([`with ${count}: ${uses.join(', ')}`, 'it assumes:']),
      ...indent(indent(assumptions)),
      ...indent(warnings.map((warning) => `warning: ${warning}`)),
    ]
    this.#print(lines, {
      verdict: 'passed',
      scenario: this.#scenario,
      program: this.#program,
      seed: plan.seed,

      countAt50: half ?? null,
      countAt80: most ?? null,
      wifi: plan.wifi,
      assumptions,
      warnings,
    })
  }

  #describeRange(half: number | undefined, most: number | undefined): string {
    const [low, high] = SHARES.map(percent)
    if (half === undefined) return `${this.#copies(COUNT_MAX)} stay below ${low} of the airtime`
    if (most === 1) return `${this.#copies(1)} already takes ${high} of the airtime or more`
    const upper = this.#copies(most ?? COUNT_MAX)
    return `${half} to ${most === undefined ? 'over ' : ''}${upper} take ${low} to ${high} of the airtime`
  }

  #copies(count: number): string {
    if (this.#project === this.#scenario)
      return `${counted(count, 'machine')} with ${this.#program}`
    return `${count} ${count === 1 ? 'copy' : 'copies'} of ${this.#program}`
  }

  #print(lines: readonly string[], json: JsonLine): void {
    this.#progress.clear()
    this.#output.write(this.#settings.json ? formatLine(json) : `${lines.join('\n')}\n`)
  }
}
