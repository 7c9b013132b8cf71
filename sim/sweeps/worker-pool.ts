// The threads of one command or one check(): it starts them, shares the memory among them, watches
// them, and ends them.

import { existsSync, realpathSync, statSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'
import { dirname, join } from 'node:path'
import { getHeapStatistics } from 'node:v8'
import { UsageError } from '../../src/errors.ts'
import { isDebugged } from '../scenarios/debugger.ts'
import type { SharedBuild } from '../scenarios/files/bundle/shared-builds.ts'
import { projectFileNear } from '../scenarios/project/lookup.ts'
import { type Compiler, compilersFor, resolveFrom } from './scenario-loader.ts'
import { WATCH_GAP_MS } from './watchdog.ts'
import { ScenarioRefused, ThreadEnded, WorkerHandle } from './worker-handle.ts'

/** What the threads of a pool play. */
export interface PoolOptions {
  /**
   * The worker entry point, which calls playTasks(). A scenario uses the Lyre installed in its own
   * project instead, if there is one.
   */
  readonly entry: string | undefined
  /**
   * The path of the scenario, as the user gave it. Without it, the threads play Lyre's own
   * workloads.
   */
  readonly scenario?: string | undefined
  /** The project file that the user has chosen. If it is also `scenario`, it runs without one. */
  readonly project?: string | undefined
  /** Builds the project of a project file. Without it, the threads use the files as they are. */
  readonly build?: ((file: string) => Promise<void>) | undefined
  /** How many runs are played at the same time. */
  readonly count: number
  /** The processor time that one callback of a scenario may take. */
  readonly hangMs?: number | undefined
  /** Whether a debugged scenario may use the main thread, whose globals it replaces. */
  readonly mayPlayHere?: boolean
  /** Ends all threads at once. */
  readonly signal?: AbortSignal | undefined
}

/** The number of processor cores. */
export const CORES = availableParallelism()

const MIB = 2 ** 20
/**
 * The share of the machine's memory that all threads may use together. Node.js's default limit is
 * too small for a thousand nodes.
 */
const MEMORY_SHARE = 0.75
/**
 * The heap limit for a scenario. A program that leaks reaches it in seconds, without using up the
 * machine's memory.
 */
const SCENARIO_HEAP_MIB = 2_048

/** Starts threads, and ends them. */
export class WorkerPool {
  readonly #options: PoolOptions
  readonly #scenario: string | undefined
  readonly #entry: string
  readonly #heapMib: number
  /**
   * Limit on the process's resident size. It catches leaked buffers, which do not count towards the
   * heap limit.
   */
  readonly #rssBytesMax: number
  readonly #threads = new Set<WorkerHandle>()
  /** The builds that have begun, by their project files. */
  readonly #builds = new Map<string, Promise<void>>()
  readonly #built: string[] = []
  readonly #bundled = new Map<string, SharedBuild>()
  readonly #timer: NodeJS.Timeout
  /** The compilers still to try. One that cannot load the scenario is dropped from the front. */
  #compilers: readonly (Compiler | undefined)[]
  #watched = { at: performance.now(), usage: process.cpuUsage() }
  #isEnded = false
  /** Whether open() uses the main thread. That works once, because it cannot unload modules. */
  #isNextLocal: boolean

  /** @throws UsageError if there is no such scenario. */
  constructor(options: PoolOptions) {
    const { scenario, count, signal } = options
    this.#options = options
    this.#scenario = scenario === undefined ? undefined : pathOf(scenario)
    const entry = (this.#scenario && entryNear(this.#scenario)) ?? options.entry
    if (entry === undefined) throw new UsageError(`${scenario}: its project has no package lyre`)
    this.#entry = entry
    const mayPlayHere = options.mayPlayHere === true && scenario !== undefined
    this.#isNextLocal = mayPlayHere && isDebugged() && isOfSameLyre(entry, options.entry)
    this.#compilers = this.#scenario === undefined ? [undefined] : compilersFor(this.#scenario)
    const memoryMib = (totalmem() / MIB) * MEMORY_SHARE
    const shareMib = Math.max(getHeapStatistics().heap_size_limit / MIB, memoryMib) / count
    this.#heapMib = Math.floor(Math.min(shareMib, scenario ? SCENARIO_HEAP_MIB : shareMib))
    this.#rssBytesMax = process.memoryUsage.rss() + 1.25 * (count + 1) * this.#heapMib * MIB
    this.#timer = setInterval(() => this.#watch(), WATCH_GAP_MS).unref()
    signal?.addEventListener('abort', this.#abort)
    this.#isEnded = signal?.aborted === true
  }

  /** Whether end() was called, or the signal was aborted. */
  get isEnded(): boolean {
    return this.#isEnded
  }

  /** The scenario as the user named it. */
  get scenario(): string | undefined {
    return this.#options.scenario
  }

  /**
   * Starts a thread in which no run has been played.
   * @throws UsageError if the scenario cannot be loaded, ThreadEnded if the pool has ended.
   */
  async open(): Promise<WorkerHandle> {
    if (this.#isEnded) throw new ThreadEnded('it was interrupted')

    const compilers = this.#compilers
    const project = this.#options.project && realpathSync(this.#options.project)

    const isLocal = this.#isNextLocal
    this.#isNextLocal = false
    // Build first, because a later build would need a new thread.
    const isProjectAlone = project !== undefined && project === this.#scenario
    const unbuilt =
      isLocal || isProjectAlone ? (project ?? projectFileNear(this.#scenario as string)) : undefined
    if (unbuilt !== undefined) await this.build(unbuilt)

    const built = this.#options.build && [...this.#built]
    const thread = new WorkerHandle({
      entry: this.#entry,
      scenario: this.#scenario,
      project,
      built,
      bundled: this.#bundled,
      isLocal,
      compiler: compilers[0],
      heapMib: this.#heapMib,
      hangMs: this.#options.hangMs,
    })
    this.#threads.add(thread)

    try {
      await thread.loaded
      return thread
    } catch (error) {
      await thread.end()
      if (this.#isEnded || this.#scenario === undefined) throw error

      const isUnloadable = error instanceof ScenarioRefused && error.mayCompile
      if (isUnloadable && compilers.length > 1) {
        if (this.#compilers === compilers) this.#compilers = compilers.slice(1)
        return await this.open()
      }

      // In a fresh clone, the scenario may import a file that only the build writes.
      const near = isUnloadable ? (project ?? projectFileNear(this.#scenario)) : undefined
      if (near !== undefined && built?.includes(near) === false) {
        await this.build(near)
        return await this.open()
      }

      const when = error instanceof ThreadEnded ? 'while it is imported, ' : ''
      throw new UsageError(`${this.scenario}: ${when}${(error as Error).message}`)
    }
  }

  /** Builds a project once, however many threads ask for it. */
  async build(file: string): Promise<void> {
    const run = async (): Promise<void> => {
      await this.#options.build?.(file)
      this.#built.push(file)
    }
    if (!this.#builds.has(file)) this.#builds.set(file, run())

    try {
      await this.#builds.get(file)
    } catch (error) {
      throw this.#isEnded ? new ThreadEnded('it was interrupted') : error
    }
  }

  /** Ends all threads at once. */
  async end(): Promise<void> {
    this.#isEnded = true
    clearInterval(this.#timer)
    this.#options.signal?.removeEventListener('abort', this.#abort)
    await Promise.all([...this.#threads].map((thread) => thread.end()))
  }

  readonly #abort = (): void => void this.end()

  /**
   * Reports elapsed time to the watchdogs. CPU time is split evenly among busy threads, because
   * Node.js 20 only reports the total.
   */
  #watch(): void {
    const before = this.#watched
    this.#watched = { at: performance.now(), usage: process.cpuUsage() }
    const { at, usage } = this.#watched
    const cpuMs = (usage.user + usage.system - before.usage.user - before.usage.system) / 1_000
    for (const thread of this.#threads) if (thread.isEnded) this.#threads.delete(thread)
    const busy = [...this.#threads].filter(({ isWatched }) => isWatched)
    const isFull = busy.length > 0 && process.memoryUsage.rss() > this.#rssBytesMax
    for (const thread of busy) {
      if (isFull) void thread.end('it ran out of memory')
      else void thread.watch(at - before.at, cpuMs / busy.length)
    }
  }
}

function isOfSameLyre(entry: string, command: string | undefined): boolean {
  return command !== undefined && (entry === command || entry === entryNear(realpathSync(command)))
}

function pathOf(scenario: string): string {
  const stats = statSync(scenario, { throwIfNoEntry: false })
  if (stats?.isFile() === true) return realpathSync(scenario)
  throw new UsageError(
    stats === undefined
      ? `there is no scenario file ${scenario}`
      : `${scenario} is a folder; name the file of one scenario`,
  )
}

/**
 * The worker entry point of the Lyre copy that `file` imports. Nodes and libraries such as
 * `lyre/files` must come from one copy.
 */
export function entryNear(file: string): string | undefined {
  const manifest = resolveFrom(file, 'lyre/package.json')
  const entry = manifest && join(dirname(manifest), 'dist/sim/thread.js')
  return entry && existsSync(entry) ? entry : undefined
}
