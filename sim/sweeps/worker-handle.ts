// One thread that plays runs, as the main thread sees it.

import { Worker } from 'node:worker_threads'
import { UsageError } from '../../src/errors.ts'
import { isDebugged, shareDebugging } from '../scenarios/debugger.ts'
import type { SharedBuild } from '../scenarios/files/bundle/shared-builds.ts'
import { BuildNeeded } from '../scenarios/project/lookup.ts'
import { LocalWorker } from './local-worker.ts'
import { messageWithPlace, placeIn } from './stack-locations.ts'
import {
  type AnyProgress,
  type AnyVerdict,
  type Job,
  PROTOCOL,
  type Setup,
  SHARED,
  type Stream,
  type ThreadMessage,
} from './thread-messages.ts'
import { type Hang, Watchdog } from './watchdog.ts'
import { stackOf } from './worker-stack.ts'

/** Receives the output of a run. */
export interface Audience {
  progress?(progress: AnyProgress): void
  /**
   * A writer for each output stream. The run blocks while several of the returned promises are
   * pending (backpressure).
   */
  readonly streams?: Partial<Record<Stream, (text: string) => Promise<void> | void>>
}

/** How to start a thread. */
export interface WorkerHandleOptions
  extends Pick<Setup, 'scenario' | 'compiler' | 'project' | 'built'> {
  /** The file that calls playTasks(). */
  readonly entry: string
  readonly heapMib: number
  /** The bundled programs of the pool, by their keys. The thread uses them, and adds its own. */
  readonly bundled: Map<string, SharedBuild>
  /** Whether to play in the main thread, for a debugger. */
  readonly isLocal?: boolean
  /**
   * The processor time that one callback of a scenario may take. Default: ten seconds, and more on
   * a slow machine.
   */
  readonly hangMs: number | undefined
}

/** The thread has ended before its work was done. The message says why. */
export class ThreadEnded extends Error {}

/** The scenario is wrong. */
export class ScenarioRefused extends UsageError {
  /** Whether another compiler may be able to load the file. */
  readonly mayCompile: boolean

  constructor(message: string, mayCompile = false) {
    super(message)
    this.mayCompile = mayCompile
  }
}

/**
 * The size of V8's young generation. One collection can move a third of it into the old generation.
 * Node.js lets a thread exceed its heap limit by only 16 MiB, and aborts the whole process beyond
 * that.
 */
const YOUNG_MIB = 48
const HANG_MS = 10_000
/**
 * Scales the hang limit on a slow machine: a callback may take this many times as long as the
 * thread took to start.
 */
const HANG_STARTS = 20

const HANGS: Readonly<Record<Hang, string>> = {
  loops: 'it hangs: its code computes without end, and never returns or awaits a timer',
  crawls: 'it hangs: its callbacks multiply, or cause each other without end',
  waits: 'it hangs: it waits for something real, such as a socket or another process',
}

const HANG_ADVICE = 'If it only needs longer, raise --hang, or hangMs of check().'

/** A thread. It does one thing at a time: first it loads, then it plays. */
export class WorkerHandle {
  /**
   * Resolves when the thread can play.
   * @throws ScenarioRefused, ThreadEnded
   */
  readonly loaded: Promise<unknown>
  readonly #shared = new Int32Array(new SharedArrayBuffer(4 * Object.keys(SHARED).length))
  readonly #worker: Worker | LocalWorker
  readonly #options: WorkerHandleOptions
  readonly #createdAt = performance.now()
  #hangMs: number | undefined
  #watchdog: Watchdog | undefined
  #listener: Audience = {}
  #work: { resolve(verdict?: AnyVerdict): void; reject(error: Error): void } | undefined
  #ended: Error | undefined

  constructor(options: WorkerHandleOptions) {
    const { scenario, compiler, project, built } = options
    this.#options = options
    const bundled = [...options.bundled.values()]
    const setup: Setup = {
      lyre: 'sim',
      shared: this.#shared,
      scenario,
      compiler,
      project,
      built,
      bundled,
    }
    this.#worker = options.isLocal ? new LocalWorker(setup) : startWorker(setup, options)
    const events: NodeJS.EventEmitter = this.#worker
    events
      .on('message', (message: ThreadMessage) => this.#receive(message))
      .on('error', (error) => void this.end(this.#reasonOf(error)))
      .on('exit', () => void this.end('it awaits a promise that nothing settles'))
    this.loaded = this.#begin()
  }

  /** Whether a scenario is being loaded or played. */
  get isWatched(): boolean {
    return this.#watchdog !== undefined
  }

  get isEnded(): boolean {
    return this.#ended !== undefined
  }

  /**
   * Plays one run.
   * @throws BuildNeeded, ScenarioRefused, ThreadEnded
   */
  async play(job: Job, untilMs: number, listener: Audience): Promise<AnyVerdict> {
    if (this.#ended !== undefined) throw this.#ended
    this.#listener = listener
    const streams = Object.keys(listener.streams ?? {}) as Stream[]
    this.#worker.postMessage({ job, untilMs, streams })
    return (await this.#begin()) as AnyVerdict
  }

  /** Passes the time since the last call to the watchdog, and ends the thread if it hangs. */
  async watch(wallMs: number, cpuMs: number): Promise<void> {
    // A thread that waits at a breakpoint looks like one that hangs.
    if (this.#worker instanceof LocalWorker || isDebugged()) return
    const [turns, seconds] = [SHARED.turns, SHARED.seconds].map((index) =>
      Atomics.load(this.#shared, index),
    ) as [number, number]
    // Waiting for a slow reader of its output (backpressure) does not count as a hang.
    if (cpuMs < wallMs / 2 && Atomics.load(this.#shared, SHARED.waiting) > 0) return
    const hang = this.#watchdog?.watch({ wallMs, cpuMs, turns, seconds })
    if (hang === undefined) return
    this.#watchdog = undefined
    await this.end(`${HANGS[hang]}${placeIn(await stackOf(this.#worker))}\n  ${HANG_ADVICE}`)
  }

  /** Ends the thread at once. Its work rejects with this reason. */
  async end(reason = 'it was interrupted'): Promise<void> {
    this.#ended ??= new ThreadEnded(reason)
    this.#finish()?.reject(this.#ended)
    await this.#worker.terminate()
  }

  #begin(): Promise<AnyVerdict | undefined> {
    this.#beginWatch()
    return new Promise((resolve, reject) => {
      this.#work = { resolve, reject }
    })
  }

  /**
   * Starts the hang watchdog, for scenarios only. In a workload with thousands of nodes, a virtual
   * second can take minutes.
   */
  #beginWatch(): void {
    if (this.#options.scenario === undefined || this.#hangMs === undefined) return
    this.#watchdog = new Watchdog(this.#hangMs)
  }

  #finish() {
    const work = this.#work
    this.#work = undefined
    this.#watchdog = undefined
    return work
  }

  #receive(message: ThreadMessage): void {
    if (this.isEnded) return
    if (message.type === 'started') this.#started(message.protocol)
    else if (message.type === 'loaded') this.#finish()?.resolve()
    else if (message.type === 'verdict') this.#finish()?.resolve(message.verdict)
    else if (message.type === 'progress') this.#listener.progress?.(message.progress)
    else if (message.type === 'lines') void this.#write(message.stream, message.text)
    else if (message.type === 'unbuilt') this.#finish()?.reject(new BuildNeeded(message.file))
    else if (message.type === 'bundled') this.#options.bundled.set(message.build.key, message.build)
    else if (message.type === 'exiting')
      void this.end(`it calls process.exit()${placeIn(message.stack)}`)
    else if (message.type === 'refused') {
      this.#finish()?.reject(new ScenarioRefused(message.reason, message.mayCompile))
    }
  }

  #started(protocol: number): void {
    const startMs = performance.now() - this.#createdAt
    this.#hangMs = this.#options.hangMs ?? Math.max(HANG_MS, HANG_STARTS * startMs)
    this.#beginWatch()
    if (protocol <= PROTOCOL) return
    const reason = 'its project has another version of Lyre; run that one with `npx lyre sim`'
    this.#finish()?.reject(new ScenarioRefused(reason))
  }

  async #write(stream: Stream, text: string): Promise<void> {
    await this.#listener.streams?.[stream]?.(text)
    Atomics.sub(this.#shared, SHARED.waiting, 1)
    Atomics.notify(this.#shared, SHARED.waiting)
  }

  #reasonOf(error: unknown): string {
    const { code, stack = String(error) } = Object(error) as NodeJS.ErrnoException
    if (code === 'ERR_WORKER_OUT_OF_MEMORY') return 'it ran out of memory'
    return this.#options.scenario === undefined ? stack : `it threw ${messageWithPlace(stack)}`
  }
}

function startWorker(setup: Setup, { entry, heapMib }: WorkerHandleOptions): Worker {
  shareDebugging()
  // Mute a scenario's thread. What the file prints on import would appear once per thread, and
  // between lines of JSON output.
  const isMuted = setup.scenario !== undefined
  const worker = new Worker(entry, {
    workerData: setup,
    resourceLimits: { maxOldGenerationSizeMb: heapMib, maxYoungGenerationSizeMb: YOUNG_MIB },
    stdout: isMuted,
    stderr: isMuted,
  })
  if (isMuted) {
    worker.stdout.resume()
    worker.stderr.resume()
  }
  return worker
}
