// One process of a program file, from its start to its end.

import { constants } from 'node:os'
import { UsageError } from '../../../src/errors.ts'
import type { Host } from '../../../src/host/host.ts'
import type { Lyre } from '../../../src/node/lyre.ts'
import type { LyreOptions } from '../../../src/node/options/options.ts'
import { copyNodeOptions } from '../../../src/node/options/settings.ts'
import type { NetworkKey } from '../../../src/node/security/network-key.ts'
import { NodeCreator } from '../../node-creator.ts'
import type { KeptIdentity } from '../../runs/fault-target.ts'
import { volumeOf } from '../../world/disk/file-system.ts'
import type { Sandbox } from '../../world/disk/sandbox.ts'
import type { Process } from '../../world/network.ts'
import type { SimulatedNodeRecord } from '../../world/simulated-node.ts'
import {
  ExecutionContext,
  type ExecutionHandlers,
  outside,
  TOP_LEVEL,
} from '../execution-context.ts'
import type { SimulatedHttp } from '../http/simulated-http.ts'
import type { Destination } from '../net/addresses.ts'
import type { SharedByCopies } from '../program-instance.ts'
import { calledPackage, userSite } from '../stack-traces.ts'
import { exportsViewer, viewOf } from '../state-proxy.ts'
import type { Bundle } from './bundle/bundle.ts'
import { unwindingError } from './dead-process-unwinding.ts'
import { ProcessFiles } from './fs/process-files.ts'
import type { ProjectFiles } from './fs/project-files.ts'
import { adviceForProject } from './installed-app.ts'
import { isCausedBySignal, isEndBySignal } from './lyre-entry-points.ts'
import { noteRefusal } from './missing-mocks.ts'
import { Modules } from './modules.ts'
import { simulateNavigator } from './navigator.ts'
import { argsOf, envOf } from './options.ts'
import { COMPILED_IMPORT, type Machine, namingPackage, REPLACE } from './process-interface.ts'
import type { StartCheck } from './start-check.ts'
import type { FileContext, ProgramFileOptions, RunningFile } from './types.ts'

/** How often a process that has handled a signal looks for work that keeps it alive. */
const IDLE_CHECK_MS = 100
/** A copy counts as running after this time, even if the top level of its file has not finished. */
const LOAD_MS = 1_000
/** A timer that fires more than this late was delayed by a pause. */
const LATE_MS = 1
/** Without a listener, these signals do not end a process of Node.js. */
const HARMLESS = /^SIG(CHLD|CONT|PIPE|URG|USR1|WINCH)$/

const UNCAUGHT_NOTE =
  'the simulator calls no handler of uncaughtException, because a program cannot safely go on after one'

/** The error code of an import() that esbuild has not seen, such as one in eval(). */
const IMPORT_ERROR = 'ERR_VM_DYNAMIC_IMPORT_CALLBACK_MISSING'

/** The settings that a process gets from the program instance (copy) that starts it. */
export interface ProcessSettings {
  readonly name: string
  readonly machine: string
  readonly index: number
  readonly restarts: number
  readonly node: LyreOptions
  readonly options: ProgramFileOptions
  readonly bundle: Bundle
  readonly sandbox: Sandbox | undefined
  readonly projectFiles: ProjectFiles
  readonly progress: StartCheck
  /** The list to which the process appends its lines of standard output. */
  readonly output: string[]
  /** The same for standard error. */
  readonly errorOutput: string[]
  /**
   * A placeholder node that never starts. Faults reach the process through it, even before the
   * program has created a node.
   */
  readonly anchor: Lyre
  /** The uuid and port that its first node takes over from the previous process. */
  readonly kept: { readonly uuid?: string | undefined; readonly port?: number | undefined }
  /**
   * Called when the process ends by itself.
   * @param startError the error with which its node failed to start, if that is the cause.
   */
  ended(startError?: unknown): void
}

/** One process. */
export class ProgramProcess implements Machine {
  readonly executionContext: ExecutionContext
  readonly host: Host
  readonly workingFolder: string
  readonly sandbox: Sandbox | undefined
  readonly http: SimulatedHttp
  readonly anchor: Lyre
  readonly nodes: Lyre[] = []
  readonly context: FileContext
  readonly files: ProcessFiles
  /** Undefined while the top level of the file runs. */
  state: RunningFile<unknown> | undefined
  readonly #settings: ProcessSettings
  readonly #shared: SharedByCopies
  readonly #record: SimulatedNodeRecord
  readonly #aborter = new AbortController()
  #first: SimulatedNodeRecord | undefined
  #modules: Modules | undefined
  #readExports: () => Readonly<Record<string, unknown>> | undefined = () => undefined
  /** Why its node did not start at the last try. */
  #startError: unknown
  /** Set while `process.exitCode` is not 0. Its stack has the line that set it. */
  #plannedExit: Error | undefined
  #hasStarted = false
  #hasTimer = false
  #hasSockets = false
  #isExiting = false
  /** Whether the program has handled a signal. */
  #isSignalled = false
  /** Whether its running nodes do not keep the process alive. */
  #areNodesLoose = false
  readonly #openLines = { output: '', errorOutput: '' }

  constructor(settings: ProcessSettings, shared: SharedByCopies) {
    const { simulation, calm } = shared
    const { name, index, restarts, anchor } = settings
    const random = simulation.random.fork(`start ${restarts} of ${name}`)
    this.#settings = settings
    this.#shared = shared
    this.#record = simulation.node(anchor) as SimulatedNodeRecord
    this.anchor = anchor
    this.host = anchor.host
    this.http = shared.http
    this.executionContext = new ExecutionContext(
      { name, clock: anchor.clock, random, lyre: anchor },
      this.#handlers(),
    )
    this.executionContext.hostname = settings.machine
    this.executionContext.hasTicksFirst = true
    simulateNavigator(this)
    this.context = { name, index, restarts, calm, signal: this.#aborter.signal }
    const { process } = this.#record
    process.application = this.executionContext

    this.workingFolder = settings.bundle.project.root
    this.sandbox = settings.sandbox
    process.sandbox = settings.sandbox
    // A stand-in on the machine of a project leaves it the project's folder.
    if (settings.options.machine === undefined)
      volumeOf(process.machine, process.network).workingFolder = this.workingFolder
    this.files = new ProcessFiles(this, process, settings.projectFiles, shared.blocked)
  }

  /** Whether it has started a node. */
  get hasStarted(): boolean {
    return this.#hasStarted
  }

  get mayCompress(): boolean {
    return this.#settings.bundle.mayCompress
  }

  get systemProcess(): Process {
    return this.#record.process
  }

  findHost(host: string): Destination | undefined {
    return this.#shared.addresses.find(this.systemProcess.network, this.#settings.machine, host)
  }

  get isPaused(): boolean {
    return this.#record.state === 'asleep'
  }

  /**
   * The error to report if the process has set an exit code and runs no node. Needed because
   * simulated processes do not exit when idle.
   */
  get pendingExitError(): Error | undefined {
    return this.nodes.some((node) => node.state === 'started') ? undefined : this.#plannedExit
  }

  /**
   * Runs the file. It begins in a later step of the simulation, so that even its first disk calls
   * can trigger a crash.
   */
  start(): void {
    this.executionContext.clock.defer(() => {
      this.#awaitLoad()
      const modules = this.#createModules()
      const loader = {
        module: (name: string) => modules.module(name),
        replacement: (name: string) => modules.replacement(name),
        addon: (path: string) => modules.addon(path),
        importComputed: (name: unknown) => modules.importComputed(name),
        checkAlive: () => this.checkAlive(),
        refuseImport: () => this.refuse(...COMPILED_IMPORT),
        expose: (read: () => Readonly<Record<string, unknown>> | undefined) => {
          this.#readExports = read
        },
      }

      // If `start` were called as a method, stack traces would show its name for the top level of
      // the program.
      const { start, isCommonJs } = this.#settings.bundle
      const run = () =>
        void start(loader, modules.globals).then(
          () => {
            this.#shared.work.noteProgress(this.executionContext, TOP_LEVEL)
            this.#show()
          },
          (error) => this.executionContext.fail(error),
        )
      if (isCommonJs) run()
      else this.executionContext.ticks.runAsPromise(run)
    })
  }

  /** Stops all further callbacks of the process, and aborts its signal. */
  end(): void {
    if (this.#openLines.output !== '') this.print('\n', true)
    if (this.#openLines.errorOutput !== '') this.print('\n', false)
    this.executionContext.isOver = true
    this.executionContext.run(() => this.#aborter.abort())
  }

  /** The uuid and port that the first node of the next process takes over. */
  keptBy({
    keepUuid = false,
    keepPort = false,
  }: Partial<KeptIdentity> = {}): ProcessSettings['kept'] {
    const { uuid, port } = this.#first ?? {}
    return { uuid: keepUuid ? uuid : undefined, port: keepPort ? port : undefined }
  }

  refuse(what: string, advice: string, packageName?: string): never {
    this.checkAlive()
    throw this.#refusal(what, advice, userSite(), packageName)
  }

  checkAlive(): void {
    if (this.executionContext.isOver) throw unwindingError(this.executionContext)
  }

  exit(readCode: () => number): never {
    this.checkAlive()
    if (!this.#isExiting) {
      this.#isExiting = true
      this.#modules?.process.emit('exit', readCode())
    }
    const code = readCode()
    const error = this.#exitError(code)
    if (this.#isOrderly(code) || this.#restartsOn(code)) this.#endWith(error)
    else this.executionContext.fail(error)
    throw error
  }

  #isOrderly(code: number): boolean {
    return code === 0 || isEndBySignal(this.#modules?.process ?? this, code)
  }

  planExit(code: number): void {
    this.checkAlive()
    const error = this.#isOrderly(code) ? undefined : this.#exitError(code)
    this.#plannedExit = error
    if (error === undefined) return
    // Restart the program if it runs no node, and either its node failed to start or the exit code
    // is in `restartOn`.
    const check = (): void => {
      const isAllowed = this.#restartsOn(code) && this.#plannedExit === error
      if (this.pendingExitError !== undefined && (isAllowed || this.#startError !== undefined)) {
        this.#endWith(this.pendingExitError, this.#startError)
      } else if (isAllowed) this.executionContext.clock.schedule(LOAD_MS, check)
    }
    this.executionContext.clock.schedule(LOAD_MS, check)
  }

  signal(name: string): void {
    if (!Object.hasOwn(constants.signals, name) || /^SIG(STOP|TSTP|TTIN|TTOU)$/.test(name)) {
      throw new UsageError(`kill() needs a signal such as SIGTERM or SIGKILL, not ${String(name)}`)
    }
    const deliver = () => {
      const isHandled = this.#modules?.process.emit(name as NodeJS.Signals, name as NodeJS.Signals)
      if (!isHandled && !HARMLESS.test(name)) this.#die()
      else if (isHandled && !this.#isSignalled) this.#endWhenIdle()
    }
    if (name === 'SIGKILL') this.#die()
    else this.executionContext.clock.defer(deliver)
  }

  loosenNodes(): () => void {
    this.#areNodesLoose = true
    return () => {
      this.#areNodesLoose = false
    }
  }

  /**
   * A real process ends when nothing keeps it alive. A simulated one does so only after a signal.
   */
  #endWhenIdle(): void {
    this.#isSignalled = true
    const { clock } = this.executionContext
    const process = this.#modules?.process
    const check = (): void => {
      const wasIdle = this.#isIdle
      if (wasIdle) process?.emit('beforeExit', Number(process.exitCode ?? 0))
      // A listener of `beforeExit` may begin work in a later microtask.
      clock.defer(() => {
        if (wasIdle && this.#isIdle && !this.#areNodesLoose) process?.exit()
        else clock.schedule(IDLE_CHECK_MS, check)
      })
    }
    clock.schedule(IDLE_CHECK_MS, check)
  }

  get #isIdle(): boolean {
    const timeouts = [...this.executionContext.timeouts]
    if (this.files.isBusy || timeouts.some((timeout) => timeout.hasRef())) return false
    // The sockets and timers of running nodes cannot be told from those of the program.
    if (this.nodes.some(({ state }) => state !== 'stopped'))
      return this.#areNodesLoose && !this.#hasSockets

    const { servers, connections, timers } = this.#record.holds
    return servers + connections === 0 && timers <= timeouts.length
  }

  run(act: () => void): void {
    this.#record.process.run(act)
  }

  print(text: string, isOutput: boolean): void {
    if (this.executionContext.isOver) return
    this.executionContext.handlers.print(this.executionContext, text)
    const stream = isOutput ? 'output' : 'errorOutput'
    const lines = `${this.#openLines[stream]}${text}`.split(/\r?\n/)
    this.#openLines[stream] = lines.pop() ?? ''
    for (const line of lines) this.#settings[stream].push(line)
  }

  createLyre(given: LyreOptions, complete = (options: LyreOptions) => options): Lyre {
    this.checkAlive()
    const { deviceList, work } = this.#shared
    const { machine, node, kept } = this.#settings
    const { uuid, port } = this.#first === undefined ? kept : {}

    try {
      const key = deviceList.keyOf(machine, node)
      const options = {
        ...complete({ ...copyNodeOptions(given), ...copyNodeOptions(node), ...key }),
        ...key,
        ...(port !== undefined && { mailboxPort: port }),
      }
      this.#checkInterface(options)

      const { process } = this.#record
      const record = NodeCreator.of(process).createIn(process, options, uuid)
      const lyre = record.lyre as Lyre
      this.#first ??= record
      this.nodes.push(lyre)
      this.#watchStarts(lyre)
      for (const key of [options.want ?? []].flat()) work.noteWanted(this.executionContext, key)
      return lyre
    } catch (error) {
      this.#noteStartError(error, this.#shared.isUndisturbed())
      throw error
    }
  }

  networkKey(): NetworkKey | string {
    const { deviceList } = this.#shared
    const { machine, node } = this.#settings
    return deviceList.keyOf(machine, node).networkKey || node.networkKey || deviceList.networkKey
  }

  #createModules(): Modules {
    const { options, bundle } = this.#settings
    const { context } = this
    const replacements = new Map(
      Object.entries(options.modules ?? {}).map(([name, given]) => [
        name,
        () => (typeof given === 'function' ? given(context) : given),
      ]),
    )
    const launch = this.evaluateOptions(() => ({
      args: argsOf(options, context),
      env: envOf(options, context),
    }))
    const { main } = bundle
    this.#modules = new Modules(this, { ...launch, main, replacements, files: this.files.system })
    return this.#modules
  }

  /**
   * Evaluates options of the program. An error in them is reported as a mistake in the scenario.
   */
  evaluateOptions<Result>(read: () => Result): Result {
    try {
      return this.executionContext.run(read)
    } catch (cause) {
      const text = `the scenario is wrong for ${this.executionContext.name}: ${(cause as Error)?.message}`
      const error = new UsageError(text, { cause })
      this.executionContext.handlers.refuse(error)
      throw error
    }
  }

  /**
   * Each copy has its own machine, so a node on loopback would find no peer, and checks would pass
   * without testing anything.
   */
  #checkInterface(options: LyreOptions): void {
    const chosen = [options.interface ?? []].flat()
    const isLoopback = (name: unknown) => /^(127\.|localhost$|lo0?$|::1$)/.test(String(name))
    if (chosen.length === 0 || !chosen.every(isLoopback)) return
    this.refuse(
      `has a node on the interface ${chosen.join(', ')}`,
      "There it meets no other program. Give program() the option env: { LYRE_INTERFACE: 'eth0' }, " +
        "or for createLyre(), node: { interface: 'eth0' }",
    )
  }

  /**
   * Notes why a node does not start. A program that ends for this reason is started again, as by a
   * service manager.
   */
  #watchStarts(lyre: Lyre): void {
    const start = lyre.start.bind(lyre)
    const value: Lyre['start'] = async (...args) => {
      const wasUndisturbed = this.#shared.isUndisturbed()
      try {
        await start(...args)
        this.#startError = undefined
        this.#hasStarted = true
        this.#settings.progress.started()
      } catch (error) {
        this.#noteStartError(error, wasUndisturbed && this.#shared.isUndisturbed())
        throw error
      }
    }
    Object.defineProperty(lyre, 'start', { value, configurable: true, writable: true })
  }

  #noteStartError(error: unknown, isUndisturbed: boolean): void {
    this.#startError = error
    if (isUndisturbed && !this.#hasStarted && !this.executionContext.isOver)
      this.#settings.progress.failed(error)
  }

  #restartsOn(code: number): boolean {
    return this.#settings.options.restartOn?.includes(code) === true
  }

  get #isSearching(): boolean {
    return this.nodes.some(({ state, endpoint }) => state === 'starting' && endpoint !== undefined)
  }

  get #isBusy(): boolean {
    return this.nodes.length > 0 || this.#hasTimer || this.#hasSockets
  }

  #show(): void {
    const { executionContext, nodes } = this
    const { isCommonJs } = this.#settings.bundle
    const readExports = () => this.#readExports()
    const viewOfExports = exportsViewer(executionContext)
    this.state ??= {
      get lyre() {
        return viewOf(nodes[0], executionContext)
      },
      get nodes() {
        return nodes.map((node) => viewOf(node, executionContext))
      },
      get exports() {
        const all = readExports() ?? {}
        return viewOfExports(isCommonJs ? (Reflect.get(all, 'default') ?? {}) : all)
      },
    }
  }

  /**
   * Waits LOAD_MS for the top level. Waits again after a pause, during disk I/O and during the
   * search of start(), so that checks do not see a half-loaded program.
   */
  #awaitLoad(): void {
    const { clock } = this.executionContext
    const lateAt = clock.now() + LOAD_MS + LATE_MS
    clock.schedule(LOAD_MS, () => {
      if (clock.now() > lateAt || this.files.isBusy || this.#isSearching) return this.#awaitLoad()
      this.#show()
      this.#settings.progress.lasted()
      this.#checkBusy()
    })
  }

  /**
   * Fails the run if the file does nothing, for example because it only exports a function. Such a
   * file would pass every check.
   */
  #checkBusy(): void {
    if (this.#isBusy || this.#settings.restarts > 0) return
    const advice = 'Give program() the file that you run with `node`, and its `args` and `env`'
    this.#refusal('starts no node and no timer within a second', advice)
  }

  #refusal(what: string, advice: string, site?: string, called = calledPackage()): UsageError {
    const deed = site === undefined ? what : `${what} at ${site}`
    const error = new UsageError(
      `${this.executionContext.name} cannot be simulated: it ${deed}. ${this.#advise(namingPackage(advice, called))}`,
    )
    const packageName = advice.includes(REPLACE) ? called : undefined
    noteRefusal(error, { context: this.executionContext, deed, packageName })
    this.executionContext.handlers.refuse(error)
    return error
  }

  #exitError(code: number): Error {
    const advice = `If that asks for a restart, give program() the option restartOn: [${code}]`
    return new Error(`the process ended with exit code ${code}. ${this.#advise(advice)}`)
  }

  #advise(advice: string): string {
    return this.#settings.bundle.app === undefined ? advice : adviceForProject(advice)
  }

  /** @param exit its stack has the line that has ended the process. */
  #endWith(exit: Error, startError?: unknown): void {
    if (this.executionContext.isOver) return
    this.#shared.work.noteExit(this.executionContext, exit)
    this.#die(startError)
  }

  #die(startError?: unknown): void {
    if (!this.executionContext.isOver) outside(() => this.#settings.ended(startError))
  }

  #handlers(): ExecutionHandlers {
    const { handlers } = this.#shared
    return {
      ...handlers,
      threw: (executionContext, error) => {
        if (isCausedBySignal(this.#modules?.process ?? this, error)) return
        const startError = this.#startError
        if (startError !== undefined && (error === startError || this.#isExiting))
          this.#die(startError)
        else if (Object(error).code === IMPORT_ERROR)
          this.#refusal(...COMPILED_IMPORT, userSite(error))
        else {
          if (this.#modules?.process.listenerCount('uncaughtException'))
            this.#shared.warn(UNCAUGHT_NOTE)
          handlers.threw(executionContext, error)
        }
      },
      rejected: (error, promise) => {
        const process = this.#modules?.process
        if (!process?.listenerCount('unhandledRejection')) return false
        this.executionContext.enter(() => {
          handlers.handlerFailed(this.executionContext, { error })
          process.emit('unhandledRejection', error, promise as Promise<unknown>)
        })
        return true
      },
      note: (executionContext, text) => {
        this.#hasTimer = true
        handlers.note(executionContext, text)
      },
      beginRealIo: (executionContext, what, canStop) => {
        if (canStop) this.refuse(`uses real ${what}`, REPLACE)
        if (!executionContext.isOver) this.#refusal(`uses real ${what}`, REPLACE, userSite())
      },
      fetch: (...call) => {
        this.#hasTimer = true
        return handlers.fetch(...call)
      },
      useSockets: () => {
        this.#hasSockets = true
        handlers.work.noteStandby(this.executionContext)
        this.#settings.progress.usedSocket()
      },
    }
  }
}
