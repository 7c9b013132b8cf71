// Executes the runs of `lyre sim`, and writes their results. They run in worker threads, so that
// progress, output and Ctrl-C stay responsive.

import { once } from 'node:events'
import { createWriteStream, openSync, type WriteStream } from 'node:fs'
import type { Writable } from 'node:stream'
import { UsageError } from '../../../sim/index.ts'
import { JunitFile } from '../../../sim/sweeps/junit-file.ts'
import { type Ending, endingOf, type Failure, type Outcome } from '../../../sim/sweeps/outcome.ts'
import { counted, figure, pageResultOf, WORDS } from '../../../sim/sweeps/result-formatting.ts'
import { SeedRunner, type Shrinking } from '../../../sim/sweeps/seed-runner.ts'
import { sweep } from '../../../sim/sweeps/seed-sweep.ts'
import type { AnyProgress } from '../../../sim/sweeps/thread-messages.ts'
import { endingAlone, type Seeds, Totals } from '../../../sim/sweeps/totals.ts'
import type { Audience } from '../../../sim/sweeps/worker-handle.ts'
import { CORES, WorkerPool } from '../../../sim/sweeps/worker-pool.ts'
import { hideSecrets } from '../../../src/index.ts'
import { formatLine, type JsonLine } from '../../../src/json-lines/event-lines.ts'
import { hasLogs, LogArchive, ROTATION } from '../../../src/log-store/archive.ts'
import type { RunServer } from '../../../web/server/index.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { styled } from '../../terminal/control-characters.ts'
import { Output } from '../../terminal/output.ts'
import { isColoured } from '../../terminal/terminal.ts'
import { CONTENT_BYTES, captureHead } from '../trace/capture.ts'
import { SimProgress } from './progress.ts'
import { buildForSimulation } from './project.ts'
import { instant, speedOf } from './result-format.ts'
import type { SimSettings } from './settings.ts'
import { barOf, describeTotals, PROBING, totalsJson } from './summary.ts'
import type { SeedReport, Subject } from './test-subject.ts'

/**
 * The exit code for each result. In addition, 2 means a usage error, and signals have their usual
 * codes.
 */
const CODES: Readonly<Record<Exclude<Ending, 'interrupted'>, number>> = {
  passed: 0,
  stopped: 0,
  failed: 1,
  nondeterministic: 3,
  died: 4,
}
const UNWRITTEN = 4
/** The exit code for a closed output, as after SIGPIPE. */
const UNREAD = 141

/**
 * The exit code for a result and the state of the outputs. An output that is closed after the runs
 * does not affect it.
 */
export function exitCodeOf(
  ending: Ending,
  outputs: readonly (Output | undefined)[],
  signal: AbortSignal,
): number {
  if (outputs.some((output) => output?.hasFailed)) return UNWRITTEN
  if (ending !== 'interrupted') return CODES[ending]
  return outputs.some((output) => output?.broken) ? UNREAD : Number(signal.reason ?? 0)
}

/** Plays the runs of one command, and reports their results. */
export class SimRunner {
  readonly #subject: Subject
  readonly #settings: SimSettings
  readonly #json: boolean
  readonly #output: Output
  readonly #errors: Writable
  readonly #io: ProcessIo
  readonly #trace: Output | undefined
  readonly #capture: Output | undefined
  readonly #archive: LogArchive | undefined
  readonly #junit: JunitFile | undefined
  readonly #files: WriteStream[] = []
  readonly #progress: SimProgress
  /** Aborted by a signal, or when the output is closed. */
  readonly #leaving = new AbortController()
  readonly #aborted: Promise<unknown>
  readonly #beganAt = performance.now()
  #page: RunServer | undefined

  constructor(subject: Subject, settings: SimSettings, io: ProcessIo) {
    const { output, errors, signal } = io
    if (settings.listen && !settings.web) throw new UsageError('--listen needs --web')

    this.#subject = subject
    this.#io = io
    const { trace, traceZre, log, junit, json = false } = settings
    this.#settings = settings
    this.#json = json

    const leave = () => this.#leaving.abort(signal.reason)
    this.#aborted = once(this.#leaving.signal, 'abort')
    if (signal.aborted) leave()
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

    this.#progress = new SimProgress(errors, { hasBar: !json && trace !== true })
    this.#junit = junit === undefined ? undefined : new JunitFile(junit, subject.title)
  }

  /**
   * Plays one run, or the same run twice.
   * @returns the exit code.
   */
  async playOne(seed: number): Promise<number> {
    const totals = new Totals({ first: seed, last: seed })
    const headline = `seed ${seed}, ${this.#subject.title}`
    try {
      const outcome = await this.#withPool(1, totals, async (pool) => {
        this.#printText(headline)
        await this.#openPage(headline)
        return await this.#playAlone(new SeedRunner(pool, this.#settings.until), seed)
      })
      totals.add(seed, outcome)
      const { text, json } = this.#subject.reportAlone(seed, outcome, totals)
      this.#report(outcome, { text, json: { ...json, rssBytesMax: rssBytesMax() } })
      const ending = endingAlone(outcome, totals)
      await this.#finish(totals, ending === 'interrupted')
      if (this.#page !== undefined) {
        if (ending !== 'interrupted') this.#printText(`it stays at ${this.#page.url} until Ctrl-C`)
        await this.#aborted
      }
      return this.#code(ending)
    } finally {
      await this.#page?.close()
    }
  }

  /**
   * Plays a run for each seed, several at the same time.
   * @returns the exit code.
   */
  async playMany(seeds: Seeds): Promise<number> {
    const { jobs = CORES, budget, twice, bail } = this.#settings
    const subject = this.#subject
    const totals = new Totals(seeds)
    const runnerCount = Math.min(jobs, totals.of)

    await this.#withPool(runnerCount, totals, (pool) => {
      this.#printText(`seeds ${seeds.first}..${seeds.last}, ${subject.title}`)
      return sweep(pool, totals, {
        runnerCount,
        budgetMs: budget,
        shrinkRunsMax: this.#settings.shrink,
        twice,
        bail,
        jobOf: (seed) => subject.jobOf(seed),
        progress: (shrinking) => {
          const [share, facts] = barOf(totals, this.#wallMs, budget)
          if (shrinking.length > 0) facts.splice(2, 0, `shrinking seed ${shrinking.join(', ')}`)
          this.#progress.show(this.#wallMs, share, facts)
        },
        found: (seed, failure) => this.#announce(seed, failure),
        ended: (seed, outcome) => {
          this.#report(outcome, subject.reportAmongMany(seed, outcome))
          return this.#output.ready()
        },
      })
    })

    const isInterrupted = this.#leaving.signal.aborted
    const end = {
      subject,
      isInterrupted,
      hasBailed: bail === true && totals.passed < totals.ran,
      wallSeconds: this.#wallMs / 1_000,
    }
    this.#printText(coloured(describeTotals(totals, end)))
    this.#printJson({ ...totalsJson(totals, end), rssBytesMax: rssBytesMax() })
    await this.#finish(totals, isInterrupted)
    return this.#code(isInterrupted ? 'interrupted' : totals.ending)
  }

  get #wallMs(): number {
    return performance.now() - this.#beganAt
  }

  /**
   * Runs `work` with a worker pool, and then closes the pool. An error, such as an invalid
   * scenario, also goes into the JUnit report.
   */
  async #withPool<Result>(
    count: number,
    totals: Totals,
    work: (pool: WorkerPool) => Promise<Result>,
  ): Promise<Result> {
    const { scenario, project } = this.#subject
    const { signal } = this.#leaving

    let pool: WorkerPool | undefined
    try {
      pool = new WorkerPool({
        entry: this.#io.file,
        scenario,
        project,
        build: (file) => buildForSimulation(file, this.#io),
        count,
        mayPlayHere: totals.of === 1,
        hangMs: this.#settings.hang,
        signal,
      })
      return await work(pool)
    } catch (error) {
      this.#junit?.end(totals, (error as Error).message)
      throw error
    } finally {
      this.#progress.clear()
      await pool?.end()
    }
  }

  async #playAlone(seedRunner: SeedRunner, seed: number): Promise<Outcome> {
    const { twice = false } = this.#settings
    let outcome = await seedRunner.play(this.#subject.jobOf(seed), this.#audience(), { twice })
    this.#page?.end(pageResultOf(outcome))
    if (outcome.type !== 'ended') return outcome
    if (endingOf(outcome) === 'failed' && !this.#subject.isReplay) {
      const progress = ({ runs, faults }: Shrinking) =>
        this.#progress.show(this.#wallMs, 1, [
          `failed; ${counted(faults, 'fault')} left after ${counted(runs, 'run')}`,
        ])
      outcome = await seedRunner.examine(outcome, {
        runsMax: this.#settings.shrink,
        began: (failure) => this.#announce(seed, failure),
        progress,
      })
    }
    return await seedRunner.explain(outcome)
  }

  /** Names a failure at once, because its report has to wait for many more runs. */
  #announce(seed: number, { check, at }: Failure): void {
    if (this.#json) return
    this.#progress.clear()
    this.#errors.write(`seed ${seed} broke "${check}" at ${instant(at)}; examining it\n`)
  }

  #audience(): Audience {
    const to = (output: Output) => (text: string) => {
      output.write(text)
      return output.ready()
    }
    const linesOf = (text: string) => text.trimEnd().split('\n')

    const trace = this.#trace
    const capture = this.#capture
    const archive = this.#archive
    const page = this.#page
    return {
      progress: (progress) => this.#showRun(progress),
      streams: {
        ...(trace && { trace: to(trace) }),
        ...(capture && { capture: to(capture) }),
        ...(archive && { log: (text: string) => archive.addTexts(linesOf(text)) }),
        ...(page && {
          moments: (text: string) => {
            for (const line of linesOf(text)) page.moment(JSON.parse(line))
          },
        }),
        printed: (text) => {
          this.#progress.clear()
          if (!this.#json && trace !== this.#output) return to(this.#output)(text)
          return void this.#errors.write(text)
        },
      },
    }
  }

  #showRun({ virtualMs, ofMs, events, nodes, pairs = 0, isProbing }: AnyProgress): void {
    const { until = ofMs } = this.#settings
    this.#progress.show(this.#wallMs, virtualMs / Math.min(ofMs, until), [
      instant(virtualMs, { withMs: false }),
      isProbing ? PROBING : speedOf(virtualMs / this.#wallMs),
      ...(events === undefined
        ? []
        : [`${figure(events)} events`, `${nodes} nodes, ${figure(pairs)} peers`]),
    ])
  }

  async #openPage(title: string): Promise<void> {
    const { web, listen } = this.#settings
    if (!web) return
    const { serveRun } = await import('../../../web/server/index.ts')
    this.#page = await serveRun(title, listen)
    this.#printText(`the run is at ${this.#page.url}`)
    this.#printJson({ event: 'web', url: this.#page.url })
  }

  #report(outcome: Outcome, { text, json }: SeedReport): void {
    if (text !== undefined) {
      this.#progress.clear()
      this.#printText(coloured(text))
      this.#junit?.add(outcome, text.trimEnd())
    }
    this.#printJson(json)
  }

  #printText(text: string): void {
    if (this.#json) return
    if (this.#trace === this.#output) this.#errors.write(`${text}\n`)
    else this.#output.write(`${text}\n`)
  }

  #printJson(line: JsonLine): void {
    if (this.#json) this.#output.write(formatLine(line))
  }

  /** Resolves when all output is written. */
  async #finish(totals: Totals, isInterrupted: boolean): Promise<void> {
    this.#junit?.end(totals, isInterrupted ? 'it was interrupted' : undefined)
    await this.#output.ready()
    await Promise.all(this.#files.map((file) => new Promise((resolve) => file.end(resolve))))
    this.#archive?.close()
  }

  #code(ending: Ending): number {
    const isLost = this.#archive !== undefined && this.#archive.counts.lost > 0
    if (isLost) return UNWRITTEN
    return exitCodeOf(ending, [this.#output, this.#trace, this.#capture], this.#leaving.signal)
  }
}

function openTrace(file: string): WriteStream {
  try {
    return createWriteStream('', { fd: openSync(file, 'w') })
  } catch (error) {
    throw new UsageError(`the trace cannot be written: ${(error as Error).message}`)
  }
}

function openArchive(folder: string, errors: Writable): LogArchive {
  const printError = (what: string) => errors.write(`lyre: ${hideSecrets(what)}\n`)
  if (hasLogs(folder)) {
    throw new UsageError(
      `${folder} already has logs; two runs have the same virtual time, so give another folder`,
    )
  }
  try {
    return new LogArchive(folder, ROTATION, {
      failed: ({ message }) => printError(`the log cannot be saved to ${folder}: ${message}`),
      recovered: (count) => printError(`saving to ${folder} works again; ${count} lines were lost`),
    })
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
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
