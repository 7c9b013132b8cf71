// `lyre sim`: tests Lyre in a simulated network with random faults. The same seed repeats the run. Runs are played in threads, so that
// the progress bar, the output and Ctrl-C need not wait for them.

import {
  createWriteStream,
  openSync,
  readFileSync,
  statSync,
  type WriteStream,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import type { Writable } from 'node:stream'
import { type Progress, reproOf, UsageError, type Verdict } from '../../../sim/index.ts'
import { type Audience, CORES, WorkerPool } from '../../../sim/sweeps/pool.ts'
import { hideSecrets } from '../../../src/index.ts'
import { formatLine, type JsonLine } from '../../../src/pipe/json.ts'
import type { RunServer } from '../../../web/server/index.ts'
import type { Surroundings } from '../../shared/surroundings.ts'
import { type Verb, withChoice } from '../../shared/verb.ts'
import { Bar } from '../../terminal/bar.ts'
import { styled } from '../../terminal/controls.ts'
import { Output } from '../../terminal/output.ts'
import { isColoured } from '../../terminal/terminal.ts'
import { Archive, hasLogs, ROTATION } from '../log/archive.ts'
import { CONTENT_BYTES, captureHead } from '../trace/capture.ts'
import { RunTotals, WORDS } from './score.ts'
import {
  type Order,
  orderOf,
  orderOfFile,
  orderOfSeed,
  type Seeds,
  SIM_WORDS,
  type SimSettings,
  withPlan,
  withWatch,
} from './settings.ts'
import {
  describeOutcome,
  describeShortly,
  type Ending,
  endingOf,
  figure,
  headline,
  instant,
  jsonOf,
  type Outcome,
  speedOf,
} from './words.ts'

/** Exit codes, besides 2 for wrong use and those of signals. */
const CODES: Readonly<Record<Exclude<Ending, 'interrupted'>, number>> = {
  passed: 0,
  stopped: 0,
  failed: 1,
  nondeterministic: 3,
  died: 4,
}
const UNWRITTEN = 4
/** One of this many seeds is played twice. */
const TWICE_GAP = 50
/** Limit for repro files with the same seed and invariant. */
const REPROS_MAX = 1_000

/** Adds the flags of `lyre sim` and of `lyre sim replay`, and what they do. */
export function declare(verb: Verb): void {
  withChoice(verb, ['seeds'], ['seed', 'trace', 'traceZre', 'log', 'until', 'web'])
  withWatch(withPlan(verb))
    .usage('[options] | replay [options] <file>')
    .addHelpText(
      'after',
      `
${SIM_WORDS}

Examples:
  lyre sim
  lyre sim --web
  lyre sim --nodes 100 --seed 42 --hours 24 --faults "loss=0.1,pause,crash"
  lyre sim --seeds 1..500 --jobs 2 --budget 8m --json
  lyre sim --seed 7 --faults pause --log logs
  lyre log stats logs
  lyre sim replay repro-42-I6.json --trace history.ndjson

Exit codes: 0: no fault was found; 1: Lyre broke a promise; 2: wrong usage;
3: the same seed gave another run; 4: a run could not be finished; 130: Ctrl-C.`,
    )
  verb.performs(simulate)
  const again = verb
    .command('replay <file>')
    .description('repeat a failed run from the file that it wrote') as Verb
  withWatch(again).addHelpText(
    'after',
    `
Examples:
  lyre sim replay repro-42-I6.json
  lyre sim replay repro-42-I6.json --web
  lyre sim replay repro-42-I6.json --until 00:13:08 --trace history.ndjson`,
  )
  again.performs((settings: SimSettings, surroundings, file: string) =>
    new SimRunner(settings, surroundings).playOne(orderOfFile(file, settings), undefined),
  )
}

/** @throws UsageError */
async function simulate(settings: SimSettings, surroundings: Surroundings): Promise<number> {
  const { seeds, repro } = settings
  const alone = (['seed', 'trace', 'traceZre', 'log', 'until', 'web'] as const).find(
    (name) => settings[name] !== undefined,
  )
  if (seeds !== undefined && alone !== undefined) {
    const flag = alone === 'traceZre' ? 'trace-zre' : alone
    throw new UsageError(`--seeds cannot be used with --${flag}, which is for one run`)
  }
  if (statSync(repro, { throwIfNoEntry: false })?.isDirectory() !== true) {
    throw new UsageError(`there is no folder ${repro} to write repro files to`)
  }
  return seeds === undefined
    ? await new SimRunner(settings, surroundings).playOne(orderOf(settings), repro)
    : await new SimRunner(settings, surroundings).playMany(seeds, repro)
}

/** Plays the runs of one command, and reports their results. */
class SimRunner {
  readonly #settings: SimSettings
  readonly #json: boolean
  readonly #output: Output
  readonly #errors: Writable
  readonly #file: string
  readonly #trace: Output | undefined
  readonly #capture: Output | undefined
  readonly #archive: Archive | undefined
  readonly #files: WriteStream[] = []
  readonly #bar: Bar
  /** Aborted by a signal, or when nobody reads the output any more. */
  readonly #leaving = new AbortController()
  readonly #aborted: Promise<undefined>
  /** Each ends the wait for a run. */
  readonly #leavers = new Set<() => void>()
  readonly #beganAt = performance.now()
  #crew: WorkerPool | undefined
  #page: RunServer | undefined

  constructor(settings: SimSettings, { output, errors, signal, file }: Surroundings) {
    if (settings.listen && !settings.web) throw new UsageError('--listen needs --web')
    this.#file = file
    const { trace, traceZre, log, json = false } = settings
    this.#settings = settings
    this.#json = json
    const leave = () => this.#leaving.abort(signal.reason)
    this.#aborted = new Promise((resolve) => {
      this.#leaving.signal.addEventListener('abort', () => {
        for (const leaver of this.#leavers) leaver()
        resolve(undefined)
      })
    })
    signal.addEventListener('abort', leave)
    this.#errors = errors
    this.#output = new Output(output, leave, errors)
    const open = (path: string) => {
      const file = openTrace(path)
      this.#files.push(file)
      return new Output(file, leave, errors)
    }
    this.#trace = typeof trace === 'string' ? open(trace) : undefined
    this.#capture = traceZre === undefined ? undefined : open(traceZre)
    this.#capture?.write(captureHead(CONTENT_BYTES))
    this.#archive = log === undefined ? undefined : openArchive(log, errors)
    if (trace === true) this.#trace = this.#output
    this.#bar = new Bar({ shown: !json && trace !== true })
  }

  /** Plays one run, or the same run twice. @returns the exit code. */
  async playOne(order: Order, folder: string | undefined): Promise<number> {
    const { until: untilMs = Number.POSITIVE_INFINITY, twice = false } = this.#settings
    const { plan } = order
    this.#crew = new WorkerPool(this.#file, 1)
    this.#say(headline(plan))
    await this.#openPage(headline(plan))
    const endMs = Math.min(plan.ms, untilMs)
    const outcome = await this.#play(order, twice, (progress) => {
      const speed = progress.virtualMs / (performance.now() - this.#beganAt)
      this.#bar.draw(progress.virtualMs / endMs, [
        instant(progress.virtualMs, { withMs: false }),
        speedOf(speed),
        `${figure(progress.events)} events`,
        `${progress.nodes} nodes, ${figure(progress.pairs)} peers`,
      ])
    })
    this.#bar.clear()
    await this.#crew.end()
    const repro = this.#keep(order, outcome, folder)
    this.#say(coloured(describeOutcome(order, outcome, repro)))
    this.#tell({ ...jsonOf(order, outcome, repro), rssBytesMax: rssBytesMax() })
    await this.#written()
    await this.#keepPage(outcome)
    return this.#code([endingOf(outcome)])
  }

  async #openPage(title: string): Promise<void> {
    const { web, listen } = this.#settings
    if (!web) return
    const { serveRun } = await import('../../../web/server/index.ts')
    this.#page = await serveRun(title, listen)
    this.#say(`the run is at ${this.#page.url}`)
    this.#tell({ event: 'web', url: this.#page.url })
  }

  /** Serves the page until a signal arrives. */
  async #keepPage(outcome: Outcome): Promise<void> {
    const page = this.#page
    if (page === undefined) return
    page.end({ ...(outcome.type === 'ended' && outcome.verdict), verdict: endingOf(outcome) })
    if (outcome.type !== 'interrupted') this.#say(`it stays at ${page.url} until Ctrl-C`)
    await this.#aborted
    await page.close()
  }

  /** Plays a run for each seed, several at the same time. @returns the exit code. */
  async playMany(seeds: Seeds, folder: string): Promise<number> {
    const { jobs = CORES, budget = Number.POSITIVE_INFINITY, twice = false } = this.#settings
    const score = new RunTotals(seeds)
    const lanes = Math.min(jobs, score.of)
    this.#crew = new WorkerPool(this.#file, lanes)
    let next = seeds.first
    const { plan } = orderOfSeed(this.#settings, next)
    const { first, last } = seeds
    this.#say(headline(plan).replace(/^seed \d+/, `seeds ${first}..${last}`))
    const play = async () => {
      while (next <= last && !this.#leaving.signal.aborted) {
        const isLate = performance.now() - this.#beganAt >= budget
        if (isLate && next > first) break
        const seed = next++
        const order = orderOfSeed(this.#settings, seed)
        const isTwice = twice || (seed - first) % TWICE_GAP === 0
        score.run(seed)
        const outcome = await this.#play(order, isTwice, (progress) => {
          score.run(seed, progress)
          this.#bar.draw(...score.bar(performance.now() - this.#beganAt, budget))
        })
        if (outcome.type !== 'interrupted') this.#told(score, order, outcome, folder)
        await this.#output.ready()
      }
    }
    await Promise.all(Array.from({ length: lanes }, play))
    this.#bar.clear()
    await this.#crew.end()
    const isInterrupted = this.#leaving.signal.aborted
    const wallSeconds = (performance.now() - this.#beganAt) / 1_000
    this.#say(coloured(score.describe({ isInterrupted, wallSeconds })))
    this.#tell({ ...score.json({ isInterrupted, wallSeconds, plan }), rssBytesMax: rssBytesMax() })
    await this.#written()
    return this.#code([...score.endings.keys(), ...(isInterrupted ? ['interrupted' as const] : [])])
  }

  #told(score: RunTotals, order: Order, outcome: Outcome, folder: string): void {
    const repro = this.#keep(order, outcome, folder)
    const ending = endingOf(outcome)
    score.end(order.plan.seed, ending, outcome)
    this.#bar.clear()
    if (ending !== 'passed') this.#say(coloured(describeShortly(order, outcome, repro)))
    this.#tell(jsonOf(order, outcome, repro))
  }

  async #play(
    { plan }: Order,
    twice: boolean,
    show: (progress: Progress) => void,
  ): Promise<Outcome> {
    const { until: untilMs = Number.POSITIVE_INFINITY } = this.#settings
    const beganAt = performance.now()
    let progress: Progress | undefined
    const watch = (seen: Progress) => {
      progress = seen
      show(seen)
    }
    const trace = this.#trace
    const to = (output: Output | undefined) => async (text: string) => {
      output?.write(text)
      await output?.ready()
    }
    const wired = this.#capture !== undefined
    const archive = this.#archive
    const audience = {
      progress: watch,
      lines: to(trace),
      capture: to(this.#capture),
      moments: async (text: string) => {
        for (const line of text.trimEnd().split('\n')) this.#page?.moment(JSON.parse(line))
      },
      log: async (text: string) => {
        archive?.addTexts(text.trimEnd().split('\n'))
      },
    }
    const play = (audience: Audience, first: boolean): Promise<Verdict> | undefined => {
      const logged = first && archive !== undefined
      const told = { traced: first && trace !== undefined, wired: first && wired, logged }
      const narrated = first && this.#page !== undefined
      return this.#crew?.play({ plan, untilMs, narrated, ...told }, audience)
    }
    try {
      const verdict = await this.#unlessLeft(play(audience, true))
      const twin = twice ? await this.#unlessLeft(play({ progress: show }, false)) : verdict
      if (verdict === undefined || twin === undefined) {
        return { type: 'interrupted', progress, wallMs: performance.now() - beganAt }
      }
      return twice ? { type: 'ended', verdict, twin } : { type: 'ended', verdict }
    } catch (error) {
      return { type: 'died', reason: reasonOf(error) }
    }
  }

  /** Undefined after a signal. Promise.race() would keep each verdict until a signal arrives. */
  #unlessLeft(playing: Promise<Verdict> | undefined): Promise<Verdict | undefined> {
    return new Promise((resolve, reject) => {
      const leave = () => resolve(undefined)
      this.#leavers.add(leave)
      if (this.#leaving.signal.aborted) leave()
      Promise.resolve(playing)
        .finally(() => this.#leavers.delete(leave))
        .then(resolve, reject)
    })
  }

  /** Writes a repro file for a failed run. @returns its path. */
  #keep(
    { replay, options }: Order,
    outcome: Outcome,
    folder: string | undefined,
  ): string | undefined {
    if (outcome.type !== 'ended' || folder === undefined) return undefined
    const { verdict } = outcome
    const repro = reproOf(verdict)
    if (repro === undefined) return undefined
    const text = `${JSON.stringify({ ...repro, options, replay, finding: verdict.finding }, undefined, 2)}\n`
    try {
      return writeRepro(join(folder, `repro-${verdict.seed}-${repro.invariant}`), text)
    } catch (error) {
      this.#errors.write(`lyre: the repro file cannot be written: ${(error as Error).message}\n`)
      return undefined
    }
  }

  #say(text: string): void {
    if (this.#json) return
    if (this.#trace === this.#output) this.#errors.write(`${text}\n`)
    else this.#output.write(`${text}\n`)
  }

  #tell(line: JsonLine): void {
    if (this.#json) this.#output.write(formatLine(line))
  }

  /** Resolves when all output is written. */
  async #written(): Promise<void> {
    await this.#output.ready()
    await Promise.all(this.#files.map((file) => new Promise((resolve) => file.end(resolve))))
    this.#archive?.close()
  }

  #code(endings: readonly Ending[]): number {
    const isLost = this.#archive !== undefined && this.#archive.counts.lost > 0
    if (isLost || this.#output.broken || this.#trace?.broken || this.#capture?.broken) {
      return UNWRITTEN
    }
    if (endings.includes('interrupted')) return Number(this.#leaving.signal.reason)
    // If two runs of a seed differ, no other result can be repeated.
    for (const ending of ['nondeterministic', 'failed', 'died'] as const) {
      if (endings.includes(ending)) return CODES[ending]
    }
    return CODES.passed
  }
}

function openTrace(file: string): WriteStream {
  try {
    return createWriteStream('', { fd: openSync(file, 'w') })
  } catch (error) {
    throw new UsageError(`the trace cannot be written: ${(error as Error).message}`)
  }
}

function openArchive(folder: string, errors: Writable): Archive {
  const complain = (what: string) => errors.write(`lyre: ${hideSecrets(what)}\n`)
  if (hasLogs(folder)) {
    throw new UsageError(
      `${folder} already has logs; two runs have the same virtual time, so give another folder`,
    )
  }
  try {
    return new Archive(folder, ROTATION, {
      failed: ({ message }) => complain(`the log cannot be saved to ${folder}: ${message}`),
      recovered: (count) => complain(`saving to ${folder} works again; ${count} lines were lost`),
    })
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}

/** Writes a new file, unless there is one with the same text. @returns its path. */
function writeRepro(base: string, text: string): string {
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

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  const { code } = error as NodeJS.ErrnoException
  if (code === 'ERR_WORKER_OUT_OF_MEMORY') return 'it ran out of memory'
  return error.stack ?? error.message
}

/** The first word of a report is green if all is well, else red. */
function coloured(text: string): string {
  if (!isColoured()) return text
  const word = Object.values(WORDS).find((one) => text.startsWith(one)) ?? ''
  return styled(word, word === WORDS.passed ? 32 : 31, 39) + text.slice(word.length)
}

/** The largest amount of memory that the process and its threads had at any time. */
function rssBytesMax(): number {
  return process.resourceUsage().maxRSS * 1_024
}
