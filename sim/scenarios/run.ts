// One run of a scenario in this thread: a period with faults (the storm), then a recovery period
// (the calm). Checks watch its programs.

import { checkType } from '../../src/base/argument-checks.ts'
import { isOptionWarning, refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { UsageError } from '../../src/errors.ts'
import { isMistake } from '../../src/node/mistakes/mistakes.ts'
import { FaultPlayer } from '../runs/fault-player.ts'
import type { FaultTarget } from '../runs/fault-target.ts'
import { readFaults, SCENARIO_FAULTS } from '../runs/faults/fault-list-parser.ts'
import { checkSchedule, endOf } from '../runs/faults/schedule.ts'
import type { ScheduledFault } from '../runs/faults/scheduled-fault.ts'
import { drawSchedule } from '../runs/schedule-generator.ts'
import { planWifi } from '../runs/wifi.ts'
import { Simulation } from '../simulation.ts'
import { turn } from '../world/event-loop-turn.ts'
import { MachineClock } from '../world/machine-settings-and-clock.ts'
import { Random } from '../world/random.ts'
import { forgetStandstill } from '../world/standstill.ts'
import type { Broken } from './checks.ts'
import { CrashLosses } from './crash-losses.ts'
import type { AnyCopy } from './create-copy.ts'
import { ScenarioDeviceList } from './device-list.ts'
import {
  addDiskTriggeredCrashes,
  CrashTriggers,
  isDiskTriggered,
} from './disk-triggered-crashes.ts'
import { CaughtErrors } from './errors/caught-errors.ts'
import {
  type ExecutionClock,
  ExecutionContext,
  type ExecutionHandlers,
  outside,
} from './execution-context.ts'
import { spare } from './fault-exemptions.ts'
import { ProgramServers } from './http/program-servers.ts'
import { SimulatedFetch } from './http/simulated-fetch.ts'
import { SimulatedHttp } from './http/simulated-http.ts'
import { aimFaults, drawAim, isSeedOfJobs } from './jobs/aim.ts'
import type { ProbedRun } from './jobs/calendar-walk.ts'
import type { Job } from './jobs/job.ts'
import type { JobTimes } from './jobs/job-times.ts'
import { JobTracker } from './jobs/job-tracker.ts'
import { isSeedOfLateWork, LateWorkSearch } from './jobs/late-work.ts'
import { followingRounds, PROBE_START, probeJobs, type StartRun } from './jobs/probe.ts'
import { timerResults } from './jobs/reached.ts'
import { addLongOutage } from './long-outages.ts'
import { Machines } from './machines.ts'
import { Outages } from './outages.ts'
import type {
  CapacityTrial,
  CaughtError,
  ScenarioFailure,
  ScenarioOutput,
  ScenarioPlan,
  ScenarioVerdict,
  ScenarioWatch,
  TimerResult,
} from './plan-and-result-types.ts'
import type { CopySettings, SharedByCopies } from './program-instance.ts'
import { describeRealIo, watchRealIo } from './real-io-detector.ts'
import { Reporter } from './reporter.ts'
import type { Scenario, ScenarioOptions } from './scenario.ts'
import { ScenarioDefinition } from './scenario-definition.ts'
import { ChosenFaults } from './script/chosen-faults.ts'
import { Operator } from './script/operator.ts'
import { Script } from './script/script.ts'
import { describeError, userSite, userStack } from './stack-traces.ts'
import { isRandomTime, planTime, readTime, spareMoment } from './time/start.ts'
import type { TimeZone } from './time/zone.ts'
import { installVirtualGlobals } from './virtual-globals.ts'

const STORM_MS = 60_000
const CALM_MS = 50_000
/**
 * Grace period for `eventually` after the calm. At any single moment, even a correct program may
 * have a message in flight.
 */
const GRACE_MS = 5_000
const SLICE_MS = 1_000
const TIME_MS_MAX = 1e12
/**
 * In a capacity trial, each node gets this time to connect to each earlier one, so that the WiFi
 * channel does not saturate.
 */
const CONNECT_MS = 10
/**
 * The most random jitter that is added to each start, so that the timers of the programs do not
 * fire together.
 */
const START_GAP_MS = 200
/**
 * Above this airtime share, the next node's start is delayed, in steps. Once a delay reaches the
 * maximum, later nodes do not wait.
 */
const SATURATED_SHARE = 0.9
const SATURATION_STEP_MS = 200
const SATURATION_WAIT_MS_MAX = 10_000
/**
 * A trial ends early once the channel has been saturated this long, or a third of `stormMs` if
 * longer. Saturated runs are slow.
 */
const FULL_MS_MIN = 20_000
/** The time from the last start to the measurement. */
const SETTLE_MS = 30_000

type PlanOptions = Omit<ScenarioOptions, 'time'> & {
  readonly seed: number
  readonly capacity?: CapacityTrial
}

type ProbeProgress = (progress: { virtualMs: number; ofMs: number; isProbing: true }) => void

/**
 * Called when a program sends, writes, prints, calls a replaced module or throws.
 * @param stack that of the error, if it throws.
 */
type EffectListener = (stack?: string) => void

/** The results of probes, by their scenarios and their lengths. */
const probes = new WeakMap<Scenario, Map<number, readonly JobTimes[]>>()

/**
 * Finds the times of the scheduled jobs, if the seed needs them. The probe is the same for all
 * seeds, so a seed has the same plan alone and in a sweep.
 */
export async function probeScenario(
  scenario: Scenario,
  options: PlanOptions,
  progress?: ProbeProgress,
): Promise<readonly JobTimes[]> {
  const { time } = scenario.options
  if (!isRandomTime(time) || !isSeedOfJobs(options.seed) || options.capacity) return []
  const { stormMs, calmMs } = durationsOf(scenario, options)
  const ms = Math.min(stormMs || calmMs, STORM_MS)
  const known = probes.get(scenario) ?? new Map<number, readonly JobTimes[]>()
  probes.set(scenario, known)

  const probe = (): Promise<JobTimes[]> => {
    const { startAt, start } = prepareProbe(scenario, stormMs + calmMs, progress)
    return followingRounds(() => probeJobs(start, startAt, ms))
  }
  const probed = known.get(ms) ?? (await outside(probe))
  known.set(ms, probed)
  return probed
}

/** Finds the work that loops do only after the end of a run, if the seed is one that does so. */
export async function findLateWork(
  scenario: Scenario,
  options: PlanOptions,
  progress?: ProbeProgress,
): Promise<readonly TimerResult[]> {
  if (!isSeedOfLateWork(options.seed)) return []
  const { stormMs, calmMs } = durationsOf(scenario, options)
  const ms = stormMs + calmMs

  const search = new LateWorkSearch()
  await outside(() => {
    const noteEffect: EffectListener = (stack) => search.noteEffect(stack)
    const { startAt, start } = prepareProbe(scenario, ms, progress, noteEffect)
    return followingRounds(() => start(startAt, ms, (run) => search.hurryLoops(run)))
  })
  return search.results
}

/** The time at which probes begin, and a function that starts their runs, which have no faults. */
function prepareProbe(
  scenario: Scenario,
  ofMs: number,
  progress?: ProbeProgress,
  onEffect?: EffectListener,
): { startAt: number; start: StartRun } {
  const first = planTime({ zone: Object(scenario.options.time).zone, start: PROBE_START }, 0, 0)
  const watch = { progress: () => progress?.({ virtualMs: 0, ofMs, isProbing: true }) }
  const start: StartRun = (startAt, runMs, work) => {
    const time = { ...first, start: new Date(startAt).toISOString() }
    const plan = { seed: 0, stormMs: Math.ceil(runMs), calmMs: 0, schedule: [], time }
    return new ScenarioRun(scenario, plan, watch).probe(work, onEffect)
  }
  return { startAt: Date.parse(first.start), start }
}

/**
 * Draws the plan of a run from its seed.
 * @param options these replace the options of the scenario.
 * @param probed the result of probeScenario().
 * @throws UsageError if an option or the scenario is wrong.
 */
export function planScenario(
  scenario: Scenario,
  options: PlanOptions,
  probed: readonly JobTimes[] = [],
): ScenarioPlan {
  refuseUnknownOptions('a run', options, {
    seed: true,
    faults: true,
    stormMs: true,
    calmMs: true,
    wifi: true,
    strict: true,
    failOnErrors: true,
    capacity: true,
  })

  const { seed, capacity } = options
  const faults = options.faults ?? scenario.options.faults ?? SCENARIO_FAULTS
  if (typeof faults !== 'string') {
    throw new UsageError(
      `faults has to be a string such as 'crash,partition', not ${String(faults)}`,
    )
  }
  const strict = checkType('strict', options.strict ?? scenario.options.strict, 'boolean')
  const failOnErrors = checkType(
    'failOnErrors',
    options.failOnErrors ?? scenario.options.failOnErrors,
    'boolean',
  )
  const { stormMs, calmMs } = durationsOf(scenario, options)
  const plan = {
    seed,
    stormMs,
    calmMs,
    time: outside(() => planTime(scenario.options.time, seed, stormMs || calmMs)),
    schedule: [],
    ...planWifi(options.wifi ?? scenario.options.wifi),
    ...(strict === true && { strict }),
    ...(failOnErrors === true && { failOnErrors }),
  }

  if (capacity !== undefined) {
    if (plan.wifi === undefined) throw new UsageError('--capacity needs a WiFi: add --wifi n')
    return { ...plan, calmMs: 0, capacity }
  }

  const { machines } = outside(() => new ScenarioRun(scenario, plan, {}))
  const random = new Random(seed).fork('plan')
  const kinds = readFaults(faults, random.fork('faults'))
  const timed = drawSchedule(kinds, {
    machines: machines.names,
    random: random.fork('schedule'),
    ms: stormMs,
  })

  const brief = addDiskTriggeredCrashes(timed, machines.names, random.fork('ambushes'))
  const drawn = addLongOutage(brief, seed, {
    machines: kinds.crashes?.includes('power') ? machines.withoutSparedPower : [],
    random: random.fork('outage'),
    ms: stormMs,
  })

  const aim = drawAim(probed, { seed, time: plan.time, busyMs: stormMs || calmMs })
  const schedule = aim
    ? aimFaults(drawn, aim)
    : spareMoment(drawn, scenario.options.time, seed, stormMs)
  const aimed = machines.aim(schedule, random.fork('processes'))
  return {
    ...plan,
    time: aim?.time ?? plan.time,
    schedule: spare(aimed, machines.spared, machines.names),
  }
}

interface RunOptions {
  /** The result of probeScenario(). */
  readonly probed?: readonly JobTimes[]
  /** The virtual time at which to stop early. */
  readonly untilMs?: number
  /**
   * Called when the faults begin. Lyre's own tests use it to inject faults that a schedule cannot
   * express.
   */
  readonly begin?: (simulation: Simulation) => void
}

/**
 * Runs a plan to its end, or to the first failure.
 * @throws UsageError if the plan or the scenario is wrong.
 */
export function runScenario(
  scenario: Scenario,
  plan: ScenarioPlan,
  watch: ScenarioWatch = {},
  options: RunOptions = {},
): Promise<ScenarioVerdict> {
  return outside(async () => new ScenarioRun(scenario, plan, watch).play(options))
}

/** A run in progress. */
class ScenarioRun {
  readonly machines: Machines
  readonly #plan: ScenarioPlan
  readonly #hasRandomTime: boolean
  readonly #simulation: Simulation
  readonly #reporter: Reporter
  /** The execution context of the scenario's own function and of its checks. */
  readonly #executionContext: ExecutionContext
  readonly #simulatedFetch: SimulatedFetch
  readonly #shared: SharedByCopies
  readonly #definition: ScenarioDefinition
  readonly #script: Script
  readonly #operator: Operator
  #calmAt: number
  #crashTriggers: CrashTriggers | undefined
  /** The start time of each copy in a capacity trial. */
  readonly #startsAt: readonly number[]
  readonly #played: ScheduledFault[] = []
  readonly #warnings = new Map<string, string>()
  readonly #realRandomness = new Map<string, string>()
  readonly #crashLosses = new CrashLosses()
  readonly #jobs = new JobTracker()
  readonly #caughtErrors = new CaughtErrors({
    copyOf: (name) => this.#definition?.copies.get(name),
    onFound: (found, error) => this.#failOnError(found, error),
  })
  /** Only a probe has one. */
  #onEffect: EffectListener | undefined
  /** Takes the failures of a probe, which go unreported and do not end it. */
  #divert: ((broken: Broken) => void) | undefined
  /** Real work for which virtual time waits. */
  #held: { readonly work: Promise<unknown>; readonly done: () => void }[] = []
  /** Whether code of a program may have run since the checks were evaluated. */
  #hasRun = true
  #failure: ScenarioFailure | undefined
  #refusal: UsageError | undefined
  #hint: string | undefined
  /**
   * The last output that contained a stack trace. Kept because frameworks often print an error
   * instead of rethrowing it.
   */
  #printed: ScenarioOutput | undefined
  /** How long the WiFi channel has been saturated in a capacity trial. */
  #fullMs = 0
  readonly #programOf = (name: string): string =>
    this.#definition?.copies.get(name)?.settings.program ?? name

  constructor(scenario: Scenario, plan: ScenarioPlan, watch: ScenarioWatch) {
    checkDurations(plan)
    checkSchedule(plan.schedule)
    installVirtualGlobals()

    const { startMs, zone } = readTime(plan.time)
    const simulation = new Simulation({ seed: plan.seed, wifi: plan.wifi, startMs })
    const handlers = this.#handlers(zone, scenario.options.time !== undefined)
    this.#plan = plan
    this.#hasRandomTime = isRandomTime(scenario.options.time)
    this.#simulation = simulation
    this.#reporter = new Reporter(simulation, watch)
    simulation.observe(this.#crashLosses)

    const random = simulation.random.fork('scenario')
    const clock = trueClock(simulation, startMs)
    this.#executionContext = new ExecutionContext({ name: 'scenario', clock, random }, handlers)

    this.#script = new Script(this.#executionContext)
    this.#simulatedFetch = new SimulatedFetch({
      executionContext: this.#executionContext,
      pendingCallsOf: (name) => this.#crashLosses.pendingCallsOf(name),
    })
    this.#shared = this.#share(handlers)

    this.#definition = new ScenarioDefinition(
      scenario,
      this.#shared,
      this.#executionContext,
      plan.capacity,
    )
    this.machines = new Machines(this.copies)
    this.#operator = new Operator(this.#shared, this.#executionContext, this.machines.names)
    if (this.#definition.script) this.#operator.admit()

    this.#startsAt = drawStarts(
      plan.capacity ? this.#definition.copies.size : 0,
      random.fork('starts'),
    )
    const stormAt = plan.capacity ? (this.#startsAt.at(-1) as number) + SETTLE_MS : 0
    this.#calmAt = Math.max(stormAt + plan.stormMs, endOf(plan.schedule))
  }

  #share(handlers: ExecutionHandlers): SharedByCopies {
    const simulation = this.#simulation
    const warn = (text: string): void => {
      // Code still unwinds after a failure such as process.exit(1), unlike in a real process.
      if (this.#failure === undefined) this.#warnings.set(text, text)
    }
    // A sweep hides what programs print. The error of a feed's handler is named by its line.
    simulation.react(
      (_, event) =>
        event.type === 'warning' &&
        isMistake(event) &&
        event.code !== 'entry-failed' &&
        warn(event.text),
    )

    const http = new SimulatedHttp({
      simulation,
      simulatedFetch: this.#simulatedFetch,
      servers: new ProgramServers({ warn, programOf: this.#programOf }),
      handlersOf: (name) => this.#definition?.copies.get(name)?.settings.servers,
      operatorHost: () => this.#operator.host,
    })
    const calm = (): boolean => simulation.now >= this.#calmAt && !this.#script.isRunning
    return {
      simulation,
      deviceList: new ScenarioDeviceList(simulation),
      handlers,
      outages: new Outages(),
      http,
      caughtErrors: this.#caughtErrors,
      hasWifi: this.#plan.wifi !== undefined,
      warn,
      calm,
      isUndisturbed: () => this.#played.length === 0 || calm(),
      blocked: () => outside(() => this.#crashTriggers?.fireNow()),
    }
  }

  get copies(): AnyCopy[] {
    return [...this.#definition.copies.values()]
  }

  play({
    untilMs = Number.POSITIVE_INFINITY,
    begin,
    probed = [],
  }: RunOptions): Promise<ScenarioVerdict> {
    return this.#withPrograms(async () => {
      if (!this.#isOver) this.#beginFaults()
      begin?.(this.#simulation)
      await this.#playScript(untilMs)
      const endAt = this.#calmAt + this.#plan.calmMs
      await this.#pass(Math.min(endAt, untilMs))
      if (untilMs >= endAt) await this.#finish(endAt + GRACE_MS)
      if (untilMs >= endAt && !this.#isOver) this.#caughtErrors.checkEnd()
      if (this.#refusal !== undefined) throw this.#refusal
      return this.#verdict(untilMs < endAt, probed)
    })
  }

  /** Lets the programs set their timers, and then hands the run to the probe. */
  probe(work: (run: ProbedRun) => Promise<void>, onEffect?: EffectListener): Promise<void> {
    const simulation = this.#simulation
    let effectCount = 0
    this.#onEffect = (stack) => {
      effectCount++
      onEffect?.(stack)
    }
    const count = (): void => this.#onEffect?.()
    simulation.observe({ action: count, disk: count })

    let failures = new Set<string>()
    let earlier = new Set<string>()
    this.#divert = ({ check, kind, stack }) => {
      failures.add(check)
      // userStack() has removed the indentation that marks the frames.
      if (kind === 'error') onEffect?.(stack?.replaceAll(/^/gm, ' '))
    }
    const hasNewFailure = (): boolean => {
      this.#runChecks()
      const isNew = [...failures].some((check) => !earlier.has(check))
      earlier = failures
      failures = new Set()
      return isNew
    }

    return this.#withPrograms(async () => {
      await this.#pass(this.#calmAt)
      await work({
        simulation,
        tracker: this.#jobs,
        copyOf: (job) => this.#copyOf(job),
        pass: (ms, isDone) => this.#pass(simulation.now + ms, isDone),
        hasNewFailure,
        effectCount: () => effectCount,
        progress: () => this.#reporter.progress(0),
      })
    })
  }

  #copyOf({ context }: Job): Omit<CopySettings, 'main'> | undefined {
    return this.#definition.copies.get(context.name)?.settings
  }

  /** Starts the programs, and ends them after `work`. */
  async #withPrograms<Result>(work: () => Promise<Result>): Promise<Result> {
    const unwatch = watchRealIo()
    try {
      checkSchedule(this.#plan.schedule, this.machines.targets)
      await this.#definition.load()
      const { deviceList } = this.#shared
      if (deviceList.isWanted) await deviceList.install(this.machines.names)

      if (this.#plan.capacity !== undefined) await this.#playTrial()
      else for (const copy of this.copies) copy.start()
      await turn()
      return await work()
    } finally {
      unwatch()
      this.#reporter.end(this.#failure)
      this.#executionContext.isOver = true
      for (const copy of this.copies) copy.end()
      forgetStandstill()
    }
  }

  async #playScript(untilMs: number): Promise<void> {
    const { script } = this.#definition
    if (script === undefined) return
    this.#script.start(script, new ChosenFaults(this.#shared, this.copies), this.#operator)
    await this.#pass(untilMs, () => {
      this.#evaluate(() => void this.#script.poll())
      return !this.#script.isRunning
    })
    this.#calmAt = Math.max(this.#calmAt, this.#simulation.now)
  }

  #failOnError({ name, text }: CaughtError, error: Error): void {
    if (!this.#plan.failOnErrors) return
    const stack = userStack(error)
    const check = `${this.#programOf(name)} has no unexpected error`
    this.#fail({ kind: 'error', check, text, program: name, ...(stack !== undefined && { stack }) })
  }

  #beginFaults(): void {
    const { schedule } = this.#plan
    const simulation = this.#simulation
    const played = (fault: ScheduledFault) => {
      this.#played.push(fault)
      this.#reporter.played(fault)
    }
    const player = new FaultPlayer(this.#faultTarget(), { played })
    const fire = (crash: ScheduledFault) => {
      if (crash.at + crash.ms <= this.#calmAt) player.play([crash])
    }
    this.#crashTriggers = new CrashTriggers(simulation, schedule.filter(isDiskTriggered), fire)
    simulation.observe(this.#crashTriggers)
    player.play(schedule.filter((fault) => !isDiskTriggered(fault)))
  }

  /** Starts one copy after the other, and measures airtime when the network has settled. */
  async #playTrial(): Promise<void> {
    let lateMs = 0
    let mayClear = true
    for (const [index, copy] of this.copies.entries()) {
      await this.#pass((this.#startsAt[index] as number) + lateMs)
      const waitedMs: number = index > 0 && mayClear ? await this.#awaitClearAir() : 0
      mayClear &&= waitedMs < SATURATION_WAIT_MS_MAX
      lateMs += waitedMs
      this.#calmAt += waitedMs
      if (this.#isOver) return
      copy.start()
    }
    await this.#passUnlessFull(this.#calmAt - this.#plan.stormMs)
    if (!this.#isOver) this.#simulation.airtime({ reset: true })
    await this.#passUnlessFull(this.#calmAt)
  }

  /**
   * Advances time to `endAt`. A capacity run with several copies of a program ends early if the
   * WiFi stays saturated.
   */
  async #passUnlessFull(endAt: number): Promise<void> {
    const simulation = this.#simulation
    const { stormMs, capacity } = this.#plan
    const fullMsMax = Math.max(FULL_MS_MIN, stormMs / 3)
    const usedMs = () => {
      const { mean, ms } = simulation.airtime()
      return mean * ms
    }
    while (!this.#isOver && simulation.now + SLICE_MS <= endAt) {
      const beforeMs = usedMs()
      await this.#pass(simulation.now + SLICE_MS)
      this.#fullMs = usedMs() - beforeMs > SATURATED_SHARE * SLICE_MS ? this.#fullMs + SLICE_MS : 0
      if (this.#fullMs < fullMsMax || capacity?.count === 1) continue
      const text = `the air has not cleared for ${this.#fullMs / 1_000} s`
      this.#fail({ kind: 'always', check: 'the air clears', text })
    }
    await this.#pass(endAt)
  }

  /**
   * Waits until the WiFi channel is no longer saturated, at most SATURATION_WAIT_MS_MAX.
   * @returns the time waited.
   */
  async #awaitClearAir(): Promise<number> {
    const simulation = this.#simulation
    let waitedMs = 0
    do {
      simulation.airtime({ reset: true })
      await this.#pass(simulation.now + SATURATION_STEP_MS)
      waitedMs += SATURATION_STEP_MS
    } while (
      waitedMs < SATURATION_WAIT_MS_MAX &&
      !this.#isOver &&
      simulation.airtime().mean > SATURATED_SHARE
    )
    return waitedMs
  }

  get #isOver(): boolean {
    return this.#failure !== undefined || this.#refusal !== undefined
  }

  /** Lets virtual time pass until `endAt`, the first failure, or until `isDone` is true. */
  async #pass(endAt: number, isDone: () => boolean = () => false): Promise<void> {
    const simulation = this.#simulation
    let isEnded = this.#isOver
    while (!isEnded) {
      let isSliceOver = false
      const cancel = simulation.schedule(Math.min(SLICE_MS, endAt - simulation.now), () => {
        isSliceOver = true
      })
      // The simulation calls this after all events of one instant, so checks see no intermediate
      // state.
      const isPaused = () => {
        if (this.#held.length > 0) return true
        isEnded = this.#hasRun ? this.#runChecks() || isDone() : this.#isOver
        return isEnded || isSliceOver
      }
      await simulation.runUntil(isPaused, { timeoutMs: 2 * SLICE_MS })
      cancel()
      if (this.#held.length > 0) await this.#awaitHeld()
      else isEnded ||= simulation.now >= endAt - 0.0005
      this.#reporter.progress(
        Math.max(this.#calmAt, this.#script.isRunning ? simulation.now : 0) + this.#plan.calmMs,
      )
    }
  }

  async #awaitHeld(): Promise<void> {
    const held = this.#held
    this.#held = []
    await Promise.allSettled(held.map(({ work }) => work))
    for (const { done } of held) done()
  }

  /** @returns whether the run is over. */
  #runChecks(): boolean {
    this.#hasRun = false
    // This microtask detects that a program has run: the simulation drains microtasks only after
    // calling a program, which few steps do.
    void Promise.resolve().then(() => {
      this.#hasRun = true
    })
    if (!this.#isOver) this.#fail(this.#evaluate(() => this.#definition.checks.checkNow()))
    return this.#isOver
  }

  /** Waits until each `eventually` has been true, at most until `lateAt`. */
  async #finish(lateAt: number): Promise<void> {
    let open: Broken | undefined
    const isSettled = () => {
      open = this.#evaluate(() => this.#definition.checkEnd())
      return open === undefined
    }
    if (this.#isOver || isSettled()) return
    await this.#pass(lateAt, isSettled)
    this.#fail(open)
  }

  #evaluate(checks: () => Broken | undefined): Broken | undefined {
    return this.#reporter.actions.ignoring(() => this.#executionContext.run(checks))
  }

  #fail(broken: Broken | undefined): void {
    if (broken === undefined || this.#failure !== undefined) return
    if (this.#divert !== undefined) {
      this.#divert(broken)
      return
    }
    // The function of the scenario can throw before `#definition` is assigned.
    const problems = this.#definition?.problems() ?? []
    const deaths = this.#crashLosses.harmful
    const requests = this.#simulatedFetch.hits
    const actions = this.#reporter.actions.latest
    this.#failure = {
      ...broken,
      at: this.#simulation.now,
      ...(problems.length > 0 && { problems }),
      ...(deaths.length > 0 && { deaths }),
      ...(requests.length > 0 && { requests }),
      ...(actions.length > 0 && { actions }),
      ...(this.#printed !== undefined && { printed: this.#printed }),
    }
  }

  /** @param hasTime whether the scenario has the option `time`. */
  #handlers(zone: TimeZone | undefined, hasTime: boolean): ExecutionHandlers {
    const programOf = this.#programOf
    return {
      zone,
      jobs: this.#jobs,
      errors: this.#caughtErrors,
      threw: ({ name }, error) => {
        const program = this.#definition.copies.get(name)?.settings.program
        const stack = userStack(error)
        this.#fail({
          kind: 'error',
          check: `${program ?? 'the scenario'} does not throw`,
          text: `${program === undefined ? 'the scenario' : name} threw ${describeError(error)}`,
          ...(program !== undefined && { program: name }),
          ...(stack !== undefined && { stack }),
        })
      },
      handlerFailed: (executionContext, failure) => {
        if (!this.#isOver) this.#caughtErrors.handleFailure(executionContext, failure)
        if (failure.roundText) this.#onEffect?.(String(Object(failure.error).stack))
      },
      refuse: (error) => {
        if (!this.#isOver) this.#refusal = error
      },
      print: (executionContext, text) => {
        const { name } = executionContext
        if (!this.#isOver) this.#caughtErrors.handleOutput(executionContext, text)
        // Report misspelt options as warnings of the run, because a sweep hides what programs
        // print.
        if (isOptionWarning(text)) this.#warnings.set(text, text.trimEnd())
        if (/\n\s+at /.test(text)) this.#printed = { at: this.#simulation.now, name, text }
        this.#onEffect?.()
        this.#reporter.print(name, text)
      },
      note: ({ name }, describe) => this.#reporter.record(() => `${name} ${describe()}`),
      beginRealIo: ({ name }, what) => {
        const who = programOf(name)
        if (this.#warnings.has(`${who} ${what}`)) return
        const warning = describeRealIo(who, what, userSite())
        this.#warnings.set(`${who} ${what}`, warning)
        if (this.#plan.strict && !this.#isOver) this.#refusal = new UsageError(warning)
      },
      drawReal: ({ name }, call) => {
        const text = `${programOf(name)} calls ${call}`
        if (this.#realRandomness.has(text)) return
        const site = userSite()
        this.#realRandomness.set(text, site === undefined ? text : `${text} at ${site}`)
      },
      readDate: (executionContext) => {
        if (hasTime || executionContext === this.#executionContext) return
        this.#hint ??= `${programOf(executionContext.name)} reads the date, but each run begins on 1 January at 00:00 UTC. Give scenario() the option time: 'random'`
      },
      fetch: (...call) => this.#shared.http.fetch(...call),
      begin: ({ name }, ...work) => this.#crashLosses.pendingCallsOf(name).add(...work),
      act: ({ name }, action) => {
        this.#onEffect?.()
        this.#reporter.actions.add(name, action)
      },
      hold: (work, done) => this.#held.push({ work, done }),
    }
  }

  #faultTarget(): FaultTarget {
    return {
      ...this.machines.faultTarget(this.#shared),
      disturbRequests: (fault) => this.#simulatedFetch.disturb(fault),
    }
  }

  #timerResults(probed: readonly JobTimes[]): TimerResult[] {
    const { seed, time, stormMs, calmMs } = this.#plan
    const busyMs = stormMs || calmMs
    return timerResults(this.#jobs.jobs, {
      seed,
      virtualMs: this.#simulation.now,
      busyMs,
      probed,
      aimed: time && drawAim(probed, { seed, time, busyMs })?.job,
      hasRandomTime: this.#hasRandomTime,
      programOf: (job) => this.#copyOf(job)?.program,
    })
  }

  #verdict(isStopped: boolean, probed: readonly JobTimes[]): ScenarioVerdict {
    const simulation = this.#simulation
    const { checks, copies } = this.#definition
    const failure = this.#failure
    const errors = this.#caughtErrors.found
    const realRandomness = [...this.#realRandomness.values()]
    const isPassed = failure === undefined && !isStopped && this.#plan.capacity === undefined
    return {
      verdict: failure !== undefined ? 'failed' : isStopped ? 'stopped' : 'passed',
      seed: this.#plan.seed,
      nodes: copies.size,
      virtualSeconds: simulation.now / 1_000,
      steps: simulation.statistics.steps,
      digest: simulation.digest(),
      ...(failure !== undefined && { failure }),
      ...(this.#plan.wifi !== undefined && { airtime: simulation.airtime() }),
      checks: checks.names,
      sometimes: checks.hits,
      warnings: [
        ...this.#warnings.values(),
        ...errors.map(({ text }) => text),
        ...(isPassed ? this.#definition.failingLoops() : []),
      ],
      ...(errors.length > 0 && { errors }),
      ...(this.#hint !== undefined && { hint: this.#hint }),
      ...(this.#definition.hasFiles && { hasFiles: true }),
      ...(realRandomness.length > 0 && { realRandomness }),
      ...(isPassed && {
        timers: [...this.#timerResults(probed), ...this.#shared.http.servers.results],
      }),
      played: this.#played,
      plan: this.#plan,
    }
  }
}

function drawStarts(count: number, random: Random): number[] {
  const startsAt: number[] = []
  for (let index = 0; index < count; index++) {
    const before = startsAt.at(-1)
    startsAt.push(
      before === undefined ? 0 : before + CONNECT_MS * index + random.below(START_GAP_MS),
    )
  }
  return startsAt
}

function durationsOf(
  scenario: Scenario,
  options: PlanOptions,
): Pick<ScenarioPlan, 'stormMs' | 'calmMs'> {
  const stormMs = options.stormMs ?? scenario.options.stormMs ?? STORM_MS
  const calmMs = options.calmMs ?? scenario.options.calmMs ?? CALM_MS
  checkDurations({ stormMs, calmMs })
  return { stormMs, calmMs }
}

function checkDurations(plan: Pick<ScenarioPlan, 'stormMs' | 'calmMs'>): void {
  for (const key of ['stormMs', 'calmMs'] as const) {
    const ms = plan[key]
    if (Number.isInteger(ms) && ms >= 0 && ms <= TIME_MS_MAX) continue
    throw new UsageError(`${key} has to be an integer from 0 to ${TIME_MS_MAX}, not ${String(ms)}`)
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
