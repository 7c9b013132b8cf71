// Plays runs in a thread, one after the other. A run keeps its thread busy, while the main thread
// shows the progress, writes lines and reacts to Ctrl-C.

import { isMainThread, parentPort, workerData } from 'node:worker_threads'
import type { Moment } from '../../src/node/tracing/simulation-timeline.ts'
import type { WireEvent } from '../../src/node/tracing/wire-reporter.ts'
import { type Plan, run } from '../runs/run.ts'
import { functionRecord, recordFunctions } from '../scenarios/files/bundle/function-coverage.ts'
import { shareBuilds } from '../scenarios/files/bundle/shared-builds.ts'
import type { ScenarioPlan } from '../scenarios/plan-and-result-types.ts'
import { BuildNeeded, setProjectLookup } from '../scenarios/project/lookup.ts'
import { findLateWork, planScenario, probeScenario, runScenario } from '../scenarios/run.ts'
import { isScenario, type Scenario } from '../scenarios/scenario.ts'
import { installVirtualGlobals } from '../scenarios/virtual-globals.ts'
import { explainImport, importDefault } from './scenario-loader.ts'
import {
  type AnyProgress,
  type AnyVerdict,
  PROTOCOL,
  type Setup,
  SHARED,
  type Stream,
  type Task,
  type ThreadMessage,
} from './thread-messages.ts'

/** Time between two reports of progress. */
const PROGRESS_GAP_MS = 100
/**
 * The size of a batch of lines in characters, and how many unwritten batches block the thread
 * (backpressure).
 */
const LINES_LENGTH = 100_000
const LINES_WAITING_MAX = 4

/** Takes the place of a scenario if the user has given only a project file. */
const PROJECT_ALONE: Scenario = { define: ({ project }) => project(), options: { time: 'random' } }

/** The connection to the `WorkerHandle`. */
interface Port {
  on(event: 'message', listener: (task: Task) => void): unknown
  postMessage(message: ThreadMessage): void
}

let port = parentPort as Port
let setup = workerData as Setup
/** The real clock, also after a scenario has replaced it. */
const now = performance.now.bind(performance)

/**
 * Loads the scenario, if there is one, and plays each task that the main thread sends. Call it in a
 * worker thread.
 * @param formatWire makes the lines of the stream `capture`.
 */
export async function playTasks(formatWire?: (event: WireEvent) => string): Promise<void> {
  send({ type: 'started', protocol: PROTOCOL })
  const scenario = setup.scenario === undefined ? undefined : await load(setup.scenario)
  if (scenario === null) return
  port.on('message', async (task: Task) => {
    const output = new RunOutput(task.streams)
    try {
      const verdict = await (scenario === undefined
        ? playWorkload(task, output, formatWire)
        : playScenario(scenario, task, output))
      output.flush()
      const functions = functionRecord()?.read()
      send({ type: 'verdict', verdict: { ...verdict, ...(functions && { functions }) } })
    } catch (error) {
      output.flush()
      if (scenario === undefined || (error as Error)?.name !== 'UsageError') throw error
      const { cause, message } = error as Error
      if (cause instanceof BuildNeeded) send({ type: 'unbuilt', file: cause.file })
      else send({ type: 'refused', reason: message })
    }
  })
  send({ type: 'loaded' })
}

/** Like playTasks(), but in the main thread. Call it only once. */
export function playTasksHere(localPort: Port, localSetup: Setup): Promise<void> {
  port = localPort
  setup = localSetup
  return playTasks()
}

/** @returns null if the file has no scenario. */
async function load(file: string): Promise<Scenario | null> {
  setInterval(() => Atomics.add(setup.shared, SHARED.turns, 1), PROGRESS_GAP_MS).unref()
  const { exit } = process
  process.exit = (code) => {
    send({ type: 'exiting', stack: String(new Error().stack) })
    return exit(code)
  }
  installVirtualGlobals()
  setProjectLookup(setup)
  recordFunctions()
  shareBuilds(setup.bundled ?? [], (build) => send({ type: 'bundled', build }))
  if (file === setup.project) return PROJECT_ALONE
  try {
    const exported = await importDefault(file, setup.compiler)
    if (isScenario(exported)) return exported
    const what = isEmpty(exported)
      ? 'it has no default export'
      : 'its default export is no scenario'
    const advice = 'write `export default scenario(...)`, or `module.exports = scenario(...)`'
    send({ type: 'refused', reason: `${what}; ${advice}` })
  } catch (error) {
    send({ type: 'refused', ...explainImport(file, error) })
  }
  return null
}

function isEmpty(exported: unknown): boolean {
  return typeof exported !== 'function' && Object.keys(exported ?? {}).length === 0
}

function playWorkload(
  { job, untilMs }: Task,
  output: RunOutput,
  formatWire: ((event: WireEvent) => string) | undefined,
): Promise<AnyVerdict> {
  const trace = output.to('trace')
  const capture = output.to('capture')
  const log = output.to('log')
  return run(
    (job as { readonly plan: Plan }).plan,
    {
      ...output.watch(),
      wallMs: now,
      ...(trace && { trace: (line: string) => trace(`${line}\n`) }),
      ...(capture && formatWire && { wire: (event: WireEvent) => capture(formatWire(event)) }),
      ...(log && { log: (line: object) => log(jsonLine(line)) }),
    },
    { untilMs },
  )
}

async function playScenario(
  scenario: Scenario,
  { job, untilMs }: Task,
  output: RunOutput,
): Promise<AnyVerdict> {
  const trace = output.to('trace')
  const printed = output.to('printed')
  const probed =
    'plan' in job ? [] : await probeScenario(scenario, job.settings, output.watch().progress)
  const verdict = await runScenario(
    scenario,
    'plan' in job ? (job.plan as ScenarioPlan) : planScenario(scenario, job.settings, probed),
    {
      ...output.watch(),
      ...(trace && { record: (record: object) => trace(jsonLine(record)) }),
      ...(printed && {
        output: ({ at, name, text }) =>
          printed(`${(at / 1_000).toFixed(3).padStart(8)} s  ${name}: ${text.trimEnd()}\n`),
      }),
    },
    { untilMs, probed, isCounted: !('isShrinking' in job) },
  )
  if ('plan' in job || job.skipsLateWork || verdict.timers === undefined) return verdict

  const late = await findLateWork(scenario, job.settings, output.watch().progress)
  return { ...verdict, timers: [...verdict.timers, ...late] }
}

/**
 * Sends one run's progress and output lines to the main thread. It blocks if the main thread writes
 * them too slowly.
 */
class RunOutput {
  /** The lines that are not sent yet. */
  readonly #texts: Map<Stream, string>
  #sentAt = 0

  constructor(streams: readonly Stream[]) {
    this.#texts = new Map(streams.map((stream) => [stream, '']))
  }

  /** The callbacks that both kinds of run have. */
  watch(): { progress(progress: AnyProgress): void; moment?(moment: Moment): void } {
    const moments = this.to('moments')
    return {
      progress: (progress) => {
        Atomics.add(setup.shared, SHARED.seconds, 1)
        if (now() - this.#sentAt < PROGRESS_GAP_MS) return
        this.#sentAt = now()
        this.flush()
        send({ type: 'progress', progress })
      },
      ...(moments && { moment: (moment: Moment) => moments(jsonLine(moment)) }),
    }
  }

  /** A function that adds a line to a stream. Undefined if the stream is not wanted. */
  to(stream: Stream): ((line: string) => void) | undefined {
    if (!this.#texts.has(stream)) return undefined
    return (line) => {
      const text = this.#texts.get(stream) + line
      this.#texts.set(stream, text)
      // Flush printed lines at once, because the last one may be the clue to an endless loop.
      if (text.length >= LINES_LENGTH || stream === 'printed') this.flush()
    }
  }

  flush(): void {
    const { shared } = setup
    for (const [stream, text] of this.#texts) {
      if (text === '') continue
      this.#texts.set(stream, '')
      let waiting = Atomics.add(shared, SHARED.waiting, 1) + 1
      send({ type: 'lines', stream, text })
      // The main thread would wait for itself.
      while (!isMainThread && waiting >= LINES_WAITING_MAX) {
        Atomics.wait(shared, SHARED.waiting, waiting)
        waiting = Atomics.load(shared, SHARED.waiting)
      }
    }
  }
}

function jsonLine(value: object): string {
  return `${JSON.stringify(value)}\n`
}

function send(message: ThreadMessage): void {
  port.postMessage(message)
}
