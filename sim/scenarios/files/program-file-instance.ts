// One copy of a program file on its machine. Each start is a new process with fresh modules.

import { userPlaceOf } from '../../../src/base/stack-frames.ts'
import { UsageError } from '../../../src/errors.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import type { KeptIdentity, Repair } from '../../runs/fault-target.ts'
import type { CrashKind } from '../../runs/faults/fault-options.ts'
import type { Sandbox } from '../../world/disk/sandbox.ts'
import type { SimulatedDisk } from '../../world/disk/simulated-disk.ts'
import type { Broken } from '../checks.ts'
import type { CopySettings, SharedByCopies } from '../program-instance.ts'
import { describeError, userStack } from '../stack-traces.ts'
import { type Bundle, type BundleRequest, bundleAll } from './bundle/bundle.ts'
import { ProjectFiles } from './fs/project-files.ts'
import { loadEntries } from './lyre-entry-points.ts'
import { filesOf } from './options.ts'
import { ProgramProcess } from './program-process.ts'
import { StartCheck } from './start-check.ts'
import type { ProgramFileCopy, ProgramFileOptions, RunningFile } from './types.ts'

/** The settings that a scenario gives to one copy of a program file. */
export interface FileCopySettings extends Omit<CopySettings, 'main'>, BundleRequest {
  readonly options: ProgramFileOptions
  readonly sandbox: Sandbox | undefined
}

/** The pause before a program that has ended by itself starts again. */
const RESTART_MS = 1_000

/** A copy of a program file, over all its starts. */
export class FileCopy implements ProgramFileCopy<unknown> {
  readonly settings: FileCopySettings
  readonly name: string
  readonly index: number
  readonly output: string[] = []
  readonly errorOutput: string[] = []
  restarts = -1
  readonly #progress: StartCheck
  readonly #shared: SharedByCopies
  #code: { readonly bundle: Bundle; readonly projectFiles: ProjectFiles } | undefined
  #current: ProgramProcess | undefined
  #last: ProgramProcess | undefined

  /**
   * Loads the code of these copies. Call it before they start.
   * @param isCounted whether the run counts as coverage.
   * @param inert see `BundleRequest.inert`.
   * @throws UsageError if a file cannot be loaded.
   */
  static async load(
    copies: readonly FileCopy[],
    isCounted: boolean,
    inert: readonly string[],
  ): Promise<void> {
    const bundles = await bundleAll(
      copies.map(({ settings }) => ({ ...settings, inert })),
      isCounted,
    )
    await loadEntries(bundles.flatMap(({ modules }) => modules))
    const settled = new Map(copies.map(({ settings }) => [settings.machine, new Set<string>()]))
    for (const [index, copy] of copies.entries()) {
      const bundle = bundles[index] as Bundle
      const paths = settled.get(copy.settings.machine) as Set<string>
      if (bundle.mayListen) copy.#shared.http.servers.expect(copy.settings)
      copy.#code = { bundle, projectFiles: new ProjectFiles(bundle, () => copy.disk, paths) }
    }
  }

  constructor(settings: FileCopySettings, shared: SharedByCopies) {
    this.settings = settings
    this.name = settings.name
    this.index = settings.index
    this.#progress = new StartCheck(settings.options.node !== false)
    this.#shared = shared
  }

  get status(): ProgramFileCopy<unknown>['status'] {
    if (this.#current === undefined) return 'down'
    if (this.#current.isPaused) return 'paused'
    return this.#current.state === undefined ? 'starting' : 'running'
  }

  get state(): RunningFile<unknown> | undefined {
    return this.#current?.state
  }

  get mockFiles(): readonly string[] {
    return this.#code?.bundle.mockFiles ?? []
  }

  get hasMocks(): boolean {
    return this.mockFiles.length + this.settings.replaced.length > 0
  }

  get disk(): SimulatedDisk {
    return this.#shared.simulation.disk(this.settings.machine)
  }

  /** The node through which faults reach the process. Undefined while it is down. */
  get lyre(): Lyre | undefined {
    return this.#current?.anchor
  }

  /** The nodes that the program has created. */
  get nodes(): readonly Lyre[] {
    return this.#current?.nodes ?? []
  }

  /** Whether an earlier process has started a node, but the latest one has not come that far. */
  get lacksNode(): boolean {
    return this.#progress.hasStarted && this.#last?.hasStarted === false
  }

  get hasUsedSocket(): boolean {
    return this.#progress.hasUsedSocket
  }

  /** See `WorkingCopy.siteIn()`. A stack without any file of the user has that of a package. */
  siteIn(trace: { readonly stack?: unknown }): string | undefined {
    const site = userPlaceOf(trace.stack)
    return site && this.#code?.bundle.has(site) ? site : undefined
  }

  kill(signal = 'SIGTERM'): boolean {
    const current = this.#current
    this.#shared.faults.add()
    this.#shared.faults.noteCall(`kill('${signal}') of ${this.name}`)
    current?.signal(signal)
    return current !== undefined
  }

  /**
   * The failure after the recovery period, if any: the program did not start, or has set an exit
   * code and runs no node.
   */
  checkEnd(): Broken | undefined {
    const { name, settings } = this
    const failure = { kind: 'error', program: name } as const
    const text = this.#progress.describeFailure(name)
    if (text !== undefined) return { ...failure, check: `${settings.program} starts`, text }
    const error = this.#current?.pendingExitError
    if (error === undefined) return undefined
    const stack = userStack(error)
    return {
      ...failure,
      check: `${settings.program} does not throw`,
      text: `${name} has set process.exitCode and runs no node, so ${error.message}`,
      ...(stack !== undefined && { stack }),
    }
  }

  /** Starts a new process. */
  start(kept?: KeptIdentity): void {
    if (this.#code === undefined) throw new Error('FileCopy.load() has to come before start()')
    const { simulation } = this.#shared
    const { name, machine, index, node, options, sandbox } = this.settings
    const last = this.#last

    const current = new ProgramProcess(
      {
        name,
        machine,
        index,
        node,
        options,
        sandbox,
        ...this.#code,
        restarts: ++this.restarts,
        output: this.output,
        errorOutput: this.errorOutput,
        progress: this.#progress,
        anchor: last
          ? simulation.restart(last.anchor)
          : simulation.createLyre({ name }, { machine }),
        kept: last?.keptBy(kept) ?? {},
        ended: (startError) => this.#restart(startError),
      },
      this.#shared,
    )

    const { projectFiles } = this.#code
    if (last === undefined) {
      current.evaluateOptions(() =>
        projectFiles.install(current.files.raw, filesOf(options, current.context), sandbox),
      )
    }

    this.#current = current
    this.#last = current
    current.start()
  }

  /**
   * Kills the process, so its nodes send no goodbye.
   * @returns a function that starts the next process.
   */
  crash(by: CrashKind, kept?: KeptIdentity): Repair {
    const { simulation, outages } = this.#shared
    simulation.crash(this.lyre as Lyre, { by })
    this.end()
    const start = (): void => outages.whenUp(this.settings, () => this.start(kept))
    return () => void simulation.schedule(0, start)
  }

  /** Stops all further callbacks of the current process, and aborts its signal. */
  end(): void {
    const current = this.#current
    this.#current = undefined
    current?.end()
  }

  /**
   * Schedules a restart, as a service manager does. A start error at time 0 precedes all faults, so
   * it is reported as wrong options.
   */
  #restart(startError: unknown): void {
    const { simulation, handlers } = this.#shared
    simulation.schedule(RESTART_MS, this.crash('kill'))
    this.#progress.ended(startError)
    if (startError === undefined || simulation.now > 0) return
    const text = `the node of ${this.name} cannot start: ${describeError(startError)}`
    handlers.refuse(new UsageError(text, { cause: startError }))
  }
}
