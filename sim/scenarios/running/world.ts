// The machines and programs of one run, wired to what watches them, until the first failure.
// Ordinary runs, probes and capacity trials each drive it in their own way.

import { UsageError } from '../../../src/errors.ts'
import { checkSchedule } from '../../runs/faults/schedule.ts'
import { Simulation } from '../../simulation.ts'
import { turn } from '../../world/event-loop-turn.ts'
import { MachineClock } from '../../world/machine-settings-and-clock.ts'
import { forgetStandstill } from '../../world/standstill.ts'
import type { Broken } from '../checks.ts'
import { CrashLosses } from '../crash-losses.ts'
import type { AnyCopy } from '../create-copy.ts'
import { ScenarioDeviceList } from '../device-list.ts'
import { CaughtErrors } from '../errors/caught-errors.ts'
import {
  type ExecutionClock,
  ExecutionContext,
  type ExecutionHandlers,
  outside,
} from '../execution-context.ts'
import { FileCopy } from '../files/program-file-instance.ts'
import { ProgramServers } from '../http/program-servers.ts'
import { SimulatedFetch } from '../http/simulated-fetch.ts'
import { SimulatedHttp } from '../http/simulated-http.ts'
import { JobTracker } from '../jobs/job-tracker.ts'
import { Machines } from '../machines.ts'
import { Addresses } from '../net/addresses.ts'
import { Outages } from '../outages.ts'
import type {
  CaughtError,
  LastError,
  ScenarioFailure,
  ScenarioPlan,
  ScenarioWatch,
} from '../plan-and-result-types.ts'
import type { CopySettings, SharedByCopies } from '../program-instance.ts'
import { watchRealIo } from '../real-io-detector.ts'
import { Reporter } from '../reporter.ts'
import type { Scenario } from '../scenario.ts'
import { ScenarioDefinition } from '../scenario-definition.ts'
import { Operator } from '../script/operator.ts'
import { Script } from '../script/script.ts'
import { describeError, userStack } from '../stack-traces.ts'
import { readTime } from '../time/start.ts'
import type { TimeZone } from '../time/zone.ts'
import { installVirtualGlobals } from '../virtual-globals.ts'
import { FaultActivity } from '../work/fault-activity.ts'
import { WorkRecord } from '../work/work-record.ts'
import { describeMistake, RunNotes } from './notes.ts'
import { checkDurations, Storm } from './storm.ts'
import { VirtualTime } from './virtual-time.ts'

/** What a probe wants to know of its run. */
interface Probe {
  /**
   * A program sends, writes, prints, calls a replaced module or throws.
   * @param stack that of the error, if it throws.
   */
  noteEffect(stack?: string): void
  /** Takes each failure, which then goes unreported and does not end the run. */
  noteFailure(broken: Broken): void
  /** @returns whether the run goes on after this refusal. */
  takeRefusal?(error: UsageError): boolean
  /** See `BundleRequest.inert`. */
  readonly inertPackages?: readonly string[]
}

export class ScenarioWorld {
  readonly plan: ScenarioPlan
  readonly simulation: Simulation
  readonly reporter: Reporter
  readonly storm: Storm
  readonly time: VirtualTime
  /** The execution context of the scenario's own function and of its checks. */
  readonly context: ExecutionContext
  readonly script: Script
  readonly shared: SharedByCopies
  readonly definition: ScenarioDefinition
  readonly machines: Machines
  readonly operator: Operator
  readonly notes = new RunNotes()
  readonly jobs = new JobTracker()
  probe: Probe | undefined
  readonly #isCounted: boolean
  readonly #simulatedFetch: SimulatedFetch
  readonly #crashLosses = new CrashLosses()
  readonly #caughtErrors = new CaughtErrors({
    copyOf: (name) => this.definition?.copies.get(name),
    onFound: (found, error) => this.#failOnError(found, error),
    onDoubtful: (...shown) => this.#work.attempts.noteShown(...shown),
    isFaultActive: (): boolean => this.#faults.isActive,
    mayBeInOutage: (): boolean => this.#faults.isActiveOrStarting,
    watchPlaces: (errors, handler): unknown[] => this.#work.catchers.watchPlaces(errors, handler),
    resultCountOf: (name): number => this.#work.resultCountOf(name),
    schedule: (ms, act) => this.simulation.schedule(ms, act),
  })
  readonly #faults = new FaultActivity(() => this.simulation.now)
  readonly #work: WorkRecord
  #failure: ScenarioFailure | undefined
  #refusal: UsageError | undefined

  /**
   * @param isCounted whether the run counts as coverage, which a probe never does.
   * @throws UsageError if the plan or the scenario is wrong.
   */
  constructor(scenario: Scenario, plan: ScenarioPlan, watch: ScenarioWatch, isCounted = false) {
    checkDurations(plan)
    checkSchedule(plan.schedule)
    installVirtualGlobals()

    const { startMs, zone } = readTime(plan.time)
    const simulation = new Simulation({ seed: plan.seed, wifi: plan.wifi, startMs })
    this.#work = new WorkRecord(simulation, {
      copyOf: (name) => this.definition?.copies.get(name),
      isFaultActive: () => this.#faults.isActive,
      isChecking: () => this.reporter.actions.isIgnoring,
      isOfLyre: (machine, path) => this.#crashLosses.isOfLyre(machine, path),
      isTolerated: (text) => this.#caughtErrors.isTolerated(text),
      causeOfStatus: (machine, status) => this.#caughtErrors.causeOfStatus(machine, status),
      onWrite: (context, bytes) => this.#caughtErrors.handleWritten(context, bytes),
    })
    const handlers = this.#handlers(zone, scenario.options.time !== undefined)
    this.plan = plan
    this.#isCounted = isCounted
    this.simulation = simulation
    this.reporter = new Reporter(simulation, watch)
    this.storm = new Storm(plan)
    this.time = new VirtualTime(simulation, {
      isOver: () => this.isOver,
      check: () => this.fail(this.evaluate(() => this.definition.checks.checkNow())),
      progress: () => this.#reportProgress(),
    })
    simulation.observe(this.#crashLosses)
    simulation.observe(this.#caughtErrors.missingFiles)

    const random = simulation.random.fork('scenario')
    const clock = trueClock(simulation, startMs)
    this.context = new ExecutionContext({ name: 'scenario', clock, random }, handlers)

    this.script = new Script(this.context)
    this.#simulatedFetch = new SimulatedFetch({
      executionContext: this.context,
      pendingCallsOf: (name) => this.#crashLosses.pendingCallsOf(name),
    })
    this.shared = this.#share(handlers)

    this.definition = new ScenarioDefinition(scenario, this.shared, this.context, plan.capacity)
    this.machines = new Machines(this.copies)
    this.operator = new Operator(this.shared, this.context, this.machines.names)
    if (this.definition.script) this.operator.admit()
  }

  get copies(): AnyCopy[] {
    return [...this.definition.copies.values()]
  }

  get failure(): ScenarioFailure | undefined {
    return this.#failure
  }

  /** Why the scenario cannot be simulated. */
  get refusal(): UsageError | undefined {
    return this.#refusal
  }

  get isOver(): boolean {
    return this.#failure !== undefined || this.#refusal !== undefined
  }

  /** Undefined for the scenario itself. */
  settingsOf(name: string): Omit<CopySettings, 'main'> | undefined {
    return this.definition?.copies.get(name)?.settings
  }

  /**
   * Starts the programs, and ends them after `work`.
   * @param start default: it starts all copies at once.
   */
  async withPrograms<Result>(
    work: () => Promise<Result>,
    start?: () => Promise<void>,
  ): Promise<Result> {
    const unwatch = watchRealIo()
    try {
      checkSchedule(this.plan.schedule, this.machines.targets)
      await this.definition.load(this.#isCounted, this.probe?.inertPackages ?? [])
      const { deviceList } = this.shared
      if (deviceList.isWanted) await deviceList.install(this.machines.names)
      this.machines.setUp(this.simulation)

      if (start !== undefined) await start()
      else for (const copy of this.copies) copy.start()
      await turn()
      return await work()
    } finally {
      unwatch()
      this.reporter.end(this.#failure)
      this.context.isOver = true
      for (const copy of this.copies) copy.end()
      forgetStandstill()
    }
  }

  beginFaults(): void {
    this.storm.begin(
      {
        ...this.machines.faultTarget(this.shared),
        disturbRequests: (fault) => this.#simulatedFetch.disturb(fault),
      },
      (fault) => {
        this.#faults.add(fault.at + fault.ms)
        this.reporter.played(fault)
      },
    )
  }

  /** Runs code of the scenario that only looks at the programs. */
  evaluate(checks: () => Broken | undefined): Broken | undefined {
    return this.reporter.actions.ignoring(() => this.context.run(checks))
  }

  fail(broken: Broken | undefined): void {
    if (broken === undefined || this.#failure !== undefined) return
    if (this.probe !== undefined) {
      this.probe.noteFailure(broken)
      return
    }

    // The function of the scenario can throw before `definition` is assigned.
    const problems = this.definition?.problems() ?? []
    const chosen = [...this.#faults.chosen]
    const deaths = this.#crashLosses.harmful
    const requests = this.#simulatedFetch.hits
    const actions = this.reporter.actions.latest
    const { printed } = this.notes
    const caught = broken.kind === 'eventually' ? this.#lastCaught() : undefined
    const hasSockets =
      broken.kind === 'eventually' &&
      this.copies.some((copy) => copy instanceof FileCopy && copy.hasUsedSocket)
    this.#failure = {
      ...broken,
      at: this.simulation.now,
      ...(chosen.length > 0 && { chosen }),
      ...(problems.length > 0 && { problems }),
      ...(deaths.length > 0 && { deaths }),
      ...(requests.length > 0 && { requests }),
      ...(actions.length > 0 && { actions }),
      ...(printed !== undefined && { printed }),
      ...(caught !== undefined && { caught }),
      ...(hasSockets && { hasSockets }),
    }
  }

  /** If the scenario has program files, its functions are helpers of the test. */
  #lastCaught(): LastError | undefined {
    const { hasFiles } = this.definition
    const programs = this.copies.filter((copy) => !hasFiles || copy instanceof FileCopy)
    return this.#caughtErrors.lastOf(programs.map(({ name }) => name))
  }

  #programOf(name: string): string {
    return this.settingsOf(name)?.program ?? name
  }

  #reportProgress(): void {
    const scriptAt = this.script.isRunning ? this.simulation.now : 0
    this.reporter.progress(Math.max(this.storm.calmAt, scriptAt) + this.plan.calmMs)
  }

  #failOnError({ name, text }: CaughtError, error: Error): void {
    if (!this.plan.failOnErrors) return
    const stack = userStack(error)
    const check = `${this.#programOf(name)} has no unexpected error`
    this.fail({ kind: 'error', check, text, program: name, ...(stack !== undefined && { stack }) })
  }

  #share(handlers: ExecutionHandlers): SharedByCopies {
    const { simulation, storm } = this
    const warn = (text: string): void => {
      // Code still unwinds after a failure such as process.exit(1), unlike in a real process.
      if (this.#failure === undefined) this.notes.warn(text)
    }
    simulation.react((_, event) => {
      const text = event.type === 'warning' ? describeMistake(event) : undefined
      if (text !== undefined) warn(text)
    })

    const addresses = new Addresses()
    const http = new SimulatedHttp({
      simulation,
      addresses,
      simulatedFetch: this.#simulatedFetch,
      servers: new ProgramServers({ warn, programOf: (name) => this.#programOf(name) }),
      handlersOf: (name) => this.settingsOf(name)?.servers,
      operatorHost: () => this.operator.host,
    })
    const calm = (): boolean => simulation.now >= storm.calmAt && !this.script.isRunning
    return {
      simulation,
      deviceList: new ScenarioDeviceList(simulation),
      handlers,
      outages: new Outages(),
      addresses,
      http,
      caughtErrors: this.#caughtErrors,
      work: this.#work,
      faults: this.#faults,
      hasWifi: this.plan.wifi !== undefined,
      warn,
      calm,
      isUndisturbed: () => storm.played.length === 0 || calm(),
      blocked: () => outside(() => storm.fireTriggered()),
    }
  }

  /** @param hasTime whether the scenario has the option `time`. */
  #handlers(zone: TimeZone | undefined, hasTime: boolean): ExecutionHandlers {
    const { notes } = this
    const refuse = (error: UsageError): void => {
      if (!this.isOver && !this.probe?.takeRefusal?.(error)) this.#refusal = error
    }
    return {
      zone,
      jobs: this.jobs,
      errors: this.#caughtErrors,
      work: this.#work,
      threw: ({ name }, error) => this.fail(uncaught(name, this.settingsOf(name)?.program, error)),
      handlerFailed: (executionContext, failure) => {
        if (!this.isOver) this.#caughtErrors.handleFailure(executionContext, failure)
        if (failure.roundText) this.probe?.noteEffect(String(Object(failure.error).stack))
      },
      refuse,
      print: (executionContext, text) => {
        const { name } = executionContext
        if (!this.isOver) this.#caughtErrors.handleOutput(executionContext, text)
        notes.noteOutput({ at: this.simulation.now, name, text })
        this.probe?.noteEffect()
        this.reporter.print(name, text)
      },
      note: ({ name }, describe) => this.reporter.record(() => `${name} ${describe()}`),
      beginRealIo: ({ name }, what) => {
        const warning = notes.noteRealIo(this.#programOf(name), what)
        if (warning !== undefined && this.plan.strict) refuse(new UsageError(warning))
      },
      drawReal: ({ name }, call) => notes.noteRealRandomness(this.#programOf(name), call),
      readDate: (executionContext) => {
        if (hasTime || executionContext === this.context) return
        notes.noteDate(this.#programOf(executionContext.name))
      },
      fetch: (...call) => this.shared.http.fetch(...call),
      begin: ({ name }, ...work) => this.#crashLosses.pendingCallsOf(name).add(...work),
      act: (executionContext, action) => {
        this.probe?.noteEffect()
        const isAction = this.reporter.actions.add(executionContext.name, action)
        if (isAction && action.kind === 'call') this.#work.noteDone(executionContext, 'mockCalls')
      },
      hold: (work, done) => this.time.hold(work, done),
    }
  }
}

/** @param program undefined for the scenario itself. */
function uncaught(name: string, program: string | undefined, error: unknown): Broken {
  const stack = userStack(error)
  return {
    kind: 'error',
    check: `${program ?? 'the scenario'} does not throw`,
    text: `${program === undefined ? 'the scenario' : name} threw ${describeError(error)}`,
    ...(program !== undefined && { program: name }),
    ...(stack !== undefined && { stack }),
  }
}

/** The clock of the scenario itself, which no fault changes. */
function trueClock(simulation: Simulation, startMs: number): ExecutionClock {
  const clock = new MachineClock(startMs)
  return {
    now: () => simulation.now,
    uptime: () => simulation.now,
    wall: () => clock.wallMs(Math.round(simulation.now * 1_000)),
    schedule: (ms, callback) => simulation.schedule(ms, callback),
    defer: (callback) => void simulation.schedule(0, callback),
  }
}
