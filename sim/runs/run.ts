// One run of a plan that is drawn from a seed. Periods with faults (storms) alternate with recovery
// periods (calms). During a storm, the checker checks only what must always hold. After the calm,
// all nodes have to agree.
// A plan is plain JSON, and the same plan repeats the run.

import { LOG_LEVELS, type LogLevel } from '../../protocol/log/log.ts'
import { checkInteger } from '../../src/base/argument-checks.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { TimeoutError, UsageError } from '../../src/errors.ts'
import type { Collector } from '../../src/node/collector/collector.ts'
import type { LogLine } from '../../src/node/log/lines.ts'
import type { Lyre } from '../../src/node/lyre.ts'
import { splitList } from '../../src/node/options/flag-options.ts'
import type { LyreOptions } from '../../src/node/options/options.ts'
import type { Moment } from '../../src/node/tracing/simulation-timeline.ts'
import type { WireEvent } from '../../src/node/tracing/wire-reporter.ts'
import type { RunNetwork } from '../checker/checked-nodes.ts'
import { Checker } from '../checker/checker.ts'
import type { Finding } from '../checker/findings.ts'
import { refuseUnknownCallbacks } from '../options.ts'
import { Simulation } from '../simulation.ts'
import { Random } from '../world/random.ts'
import type { Airtime } from '../world/wifi/airtime.ts'
import type { WifiSettings } from '../world/wifi/settings.ts'
import { ApplicationFaults } from './application-faults.ts'
import { Narrator } from './event-narrator.ts'
import { FaultPlayer } from './fault-player.ts'
import { checkFaults, NO_FAULTS, readFaults } from './faults/fault-list-parser.ts'
import type { Faults } from './faults/fault-options.ts'
import { checkSchedule } from './faults/schedule.ts'
import type { Schedule, ScheduledFault } from './faults/scheduled-fault.ts'
import type { HostileProgram } from './hostile-program.ts'
import { ManInTheMiddle } from './man-in-the-middle.ts'
import { ProtocolAttacker } from './protocol-attacker.ts'
import { type Round, roundsOf } from './rounds.ts'
import { machineOf, machinesOf, RunNodes } from './run-nodes.ts'
import { drawWifi, planWifi, type RunWifi } from './wifi.ts'
import { WorkloadTarget } from './workload-fault-target.ts'
import { createWorkload, WORKLOADS, type WorkloadName } from './workloads.ts'

/** The options of a run. Only `seed` is required. */
export interface RunOptions {
  /** An integer from 0 to 2^53 - 1. */
  readonly seed: number
  /** 2 to 10,000. Default: 10. */
  readonly nodes?: number
  /** The behaviour of the simulated applications; WORKLOADS describes each. Default: `book`. */
  readonly workload?: WorkloadName
  /**
   * `none`, `swarm` for a random choice, or a list such as `loss=0.1,burst=3s,pause`. Default:
   * `swarm`.
   */
  readonly faults?: string
  /** The data that connections carry, as in SimulationOptions. Default: `wire`. */
  readonly fidelity?: 'wire' | 'message'
  /** Virtual time in milliseconds, from 1,000. Default: 600,000. */
  readonly ms?: number
  /**
   * Time without faults after which all nodes have to agree, in milliseconds. Default: 50,000. With
   * less, correct nodes may fail.
   */
  readonly calmMs?: number
  /**
   * The level at which all nodes log to a collector, which has no faults. The collector is one more
   * node, so the same seed gives another run with `log` than without. Default: no logs and no
   * collector, except in the workload `logs`.
   */
  readonly log?: LogLevel
  /**
   * The WiFi, as in SimulationOptions, or `none`. Default: none, but `swarm` draws one for a
   * quarter of the runs of up to 20 nodes.
   */
  readonly wifi?: RunWifi
  /**
   * As in Plan.
   * @internal
   */
  readonly bareNodes?: true
}

/** All settings of a run, as plain JSON. The same plan repeats the run. */
export interface Plan {
  readonly seed: number
  readonly nodes: number
  readonly workload: WorkloadName
  readonly fidelity: 'wire' | 'message'
  readonly ms: number
  /** How long each round has faults. */
  readonly stormMs: number
  /** How long each round is then without faults. */
  readonly calmMs: number
  /** How many additional programs send malformed data. */
  readonly hostiles: number
  readonly faults: Faults
  /**
   * The faults to inject, instead of those that the seed draws from `faults`. Pass the schedule of
   * a verdict, or a part of it. The checker's tolerances still follow `faults`. Faults that would
   * begin during a recovery period (calm) are skipped.
   */
  readonly schedule?: Schedule
  /** Missing if nodes do not log. */
  readonly log?: LogLevel
  /** Missing if machines have cables. */
  readonly wifi?: WifiSettings
  /**
   * The nodes have no search at their start, no patient stop, no copies and no error for a burst.
   * Only kept seeds set this, because they have found their faults with such nodes.
   * @internal
   */
  readonly bareNodes?: true
}

/** The progress of a run. */
export interface Progress {
  /** Virtual time so far. */
  readonly virtualMs: number
  /** Virtual time of the whole run. */
  readonly ofMs: number
  readonly steps: number
  /** Events that nodes have emitted. */
  readonly events: number
  /** Current peers, summed over all nodes. */
  readonly pairs: number
  /** Nodes that are started. */
  readonly nodes: number
}

/** Callbacks of a run. They must not change anything in it. */
export interface Watch {
  /** Called after each virtual second. */
  progress?(progress: Progress): void
  /** Returns the real time in milliseconds. Pass it to get `wallSeconds` and `speed`. */
  wallMs?(): number
  /** Receives the history without beacons, as lines of JSON: `{t,i,node,peer,kind,...,cause}`. */
  trace?(line: string): void
  /** Receives the events of the option `wire` of all nodes. */
  wire?(event: WireEvent): void
  /** Receives a human-readable description of each event. serveRun() of `lyre/web` shows it. */
  moment?(moment: Moment): void
  /** Receives the logs of all nodes, if the plan has `log`. */
  log?(line: LogLine): void
}

/** The result of a run. */
export interface Verdict {
  /** `stopped`: the run ended early, without a finding. */
  readonly verdict: 'passed' | 'failed' | 'stopped'
  readonly seed: number
  readonly nodes: number
  readonly workload: WorkloadName
  readonly fidelity: 'wire' | 'message'
  readonly virtualSeconds: number
  /** Real time, if `wallMs` was passed. */
  readonly wallSeconds?: number
  /** Virtual seconds for each real second. */
  readonly speed?: number
  /** Events that nodes have emitted. */
  readonly events: number
  readonly steps: number
  /** Records that the digest covers. */
  readonly records: number
  /** Two runs with the same digest were identical. */
  readonly digest: string
  /** The WiFi airtime statistics, if the plan has `wifi`. */
  readonly airtime?: Airtime
  /** The invariant that broke first. */
  readonly invariant?: string
  /** The first finding. */
  readonly finding?: Finding
  /** All findings. */
  readonly findings?: readonly Finding[]
  /**
   * The faults that happened in a failed run, unless there were more than 10,000.
   * `{ ...plan, schedule }` repeats the run.
   */
  readonly schedule?: Schedule
  readonly plan: Plan
}

type Figures = Pick<
  Verdict,
  'virtualSeconds' | 'events' | 'steps' | 'records' | 'digest' | 'airtime'
>

/** A failed run, as plain JSON, to repeat it. */
export interface Repro {
  readonly lyre: 'repro'
  readonly invariant: string
  readonly digest: string
  readonly plan: Plan
  /** The faults that happened, for information only: the plan alone repeats the run. */
  readonly schedule?: Schedule
}

const NODES_MAX = 10_000
/**
 * The longest time that nodes with default options need to agree after the last fault: one and a
 * half times the expired timeout (harmony.md 4.4), one check of all peers, the longest pause
 * between dials, and two beacons.
 */
const CALM_MS = 50_000
/** A longer schedule takes much memory, and is too slow to shrink. */
const SCHEDULE_MAX = 10_000
const SLICE_MS = 1_000
/**
 * How many nodes the collector remembers: at least COLLECTED_MIN, and COLLECTED_PER_NODE per node,
 * because nodes get replaced.
 */
const COLLECTED_MIN = 1_024
const COLLECTED_PER_NODE = 2
const PORTS = 65_535
/** The machine of the collector. */
const COLLECTOR = 'collector'
/** How long a collector may take to stop. */
const STOP_MS = 60_000

/**
 * Draws the plan of a run from its seed.
 * @throws UsageError if an option is wrong.
 */
export function planRun(options: RunOptions): Plan {
  refuseUnknownOptions('a run', options, RUN_OPTIONS)
  const { seed, nodes = 10, workload = 'book', faults = 'swarm', fidelity = 'wire' } = options
  const { ms = 600_000, calmMs = CALM_MS, log = workload === 'logs' ? 'info' : undefined } = options

  checkInteger('seed', seed, { min: 0, max: Number.MAX_SAFE_INTEGER })
  checkInteger('nodes', nodes, { min: 2, max: NODES_MAX })
  checkInteger('ms', ms, { min: 1_000, max: 1e12 })
  checkInteger('calmMs', calmMs, { min: 0, max: 1e12 })

  if (!Object.hasOwn(WORKLOADS, workload)) {
    const names = Object.keys(WORKLOADS).join(', ')
    throw new UsageError(`there is no workload ${workload}; the workloads are ${names}`)
  }
  if (fidelity !== 'wire' && fidelity !== 'message') {
    throw new UsageError(`fidelity has to be wire or message, not ${String(fidelity)}`)
  }
  if (log !== undefined && !Object.hasOwn(LOG_LEVELS, log)) {
    const levels = Object.keys(LOG_LEVELS).join(', ')
    throw new UsageError(`log has to be one of ${levels}, not ${String(log)}`)
  }

  const random = new Random(seed).fork('plan')
  const stormMs = random.fork('rounds').between(20_000, 300_000)
  const share = random.fork('hostiles').between(1, 10) / 100
  const isSwarm = splitList(faults).includes('swarm')
  const { wifi = isSwarm ? drawWifi(random.fork('wifi'), { nodes, workload }) : 'none' } = options

  return {
    seed,
    nodes,
    workload,
    fidelity,
    ms,
    stormMs: Math.max(1_000, Math.min(stormMs, ms - calmMs)),
    calmMs,
    hostiles: hostilesOf(workload, nodes * share),
    faults: readFaults(faults, random.fork('faults')),
    ...(log !== undefined && { log }),
    ...planWifi(wifi),
    ...(options.bareNodes && { bareNodes: true }),
  }
}

/**
 * The workload `sealed` needs at least two hostile programs: one ManInTheMiddle and one
 * ProtocolAttacker.
 */
function hostilesOf(workload: WorkloadName, count: number): number {
  if (workload === 'sealed') return Math.max(2, Math.round(count))
  return workload === 'hostile' ? Math.max(1, Math.round(count)) : 0
}

const RUN_OPTIONS = {
  seed: true,
  nodes: true,
  workload: true,
  faults: true,
  fidelity: true,
  ms: true,
  calmMs: true,
  log: true,
  wifi: true,
  bareNodes: true,
}
const PLAN_FIELDS = { ...RUN_OPTIONS, stormMs: true, hostiles: true, schedule: true }
const CALLBACKS = { progress: true, wallMs: true, trace: true, wire: true, moment: true, log: true }

/** The settings of a plan as lines `key=value`. */
export function describePlan(plan: Plan): string[] {
  const { faults, schedule = [], wifi = {}, ...rest } = plan
  const lines = Object.entries(rest).map(([key, value]) => `${key}=${value}`)
  for (const [key, value] of Object.entries(faults)) lines.push(`faults.${key}=${value}`)
  for (const [key, value] of Object.entries(wifi)) lines.push(`wifi.${key}=${value}`)
  for (const [index, fault] of schedule.entries()) {
    lines.push(`schedule.${index}=${JSON.stringify(fault)}`)
  }
  return lines
}

/** The data that repeats a failed run. Undefined if the run did not fail. */
export function reproOf({ plan, invariant, digest, schedule }: Verdict): Repro | undefined {
  if (invariant === undefined) return undefined
  return { lyre: 'repro', invariant, digest, plan, ...(schedule !== undefined && { schedule }) }
}

/**
 * Checks a repro or a plan that was read from JSON.
 * @returns the plan.
 * @throws UsageError if it is neither.
 */
export function readRepro(json: unknown): Plan {
  const given =
    typeof json === 'object' && json !== null ? (json as { readonly plan?: unknown }) : {}
  const plan = ('plan' in given ? given.plan : given) as Partial<Plan> | null
  if (typeof plan !== 'object' || plan === null || typeof plan.faults !== 'object') {
    throw new UsageError('this is not a repro file: it has no plan')
  }

  const { seed = -1, nodes = -1, workload = 'book', fidelity = 'wire', ms = -1, log } = plan
  const logged = log === undefined ? {} : { log }
  const sound = planRun({ seed, nodes, workload, fidelity, ms, faults: 'none', ...logged })
  const { stormMs = sound.stormMs, calmMs = CALM_MS, hostiles = 0 } = plan

  const faults: unknown = plan.faults
  checkFaults(faults)
  checkInteger('stormMs', stormMs, { min: 1, max: 1e12 })
  checkInteger('calmMs', calmMs, { min: 0, max: 1e12 })
  checkInteger('hostiles', hostiles, { min: 0, max: NODES_MAX })

  const read = {
    ...sound,
    ...planWifi(plan.wifi),
    stormMs,
    calmMs,
    hostiles,
    faults: { ...NO_FAULTS, ...faults },
  }

  const schedule: unknown = plan.schedule
  if (schedule === undefined) return read
  checkSchedule(schedule, machinesOf(nodes))
  return { ...read, schedule }
}

/**
 * Runs a plan to its end, or to the first finding.
 * @param options `untilMs`: the virtual time at which to stop early.
 */
export async function run(
  plan: Plan,
  watch: Watch = {},
  options: { readonly untilMs?: number } = {},
): Promise<Verdict> {
  refuseUnknownOptions('a plan', plan, PLAN_FIELDS)
  refuseUnknownOptions<object>('plan.faults', plan.faults, NO_FAULTS)
  refuseUnknownCallbacks('run()', watch, CALLBACKS)
  refuseUnknownOptions('run()', options, { untilMs: true })
  const { untilMs = Number.POSITIVE_INFINITY } = options
  if (plan.schedule !== undefined) checkSchedule(plan.schedule, machinesOf(plan.nodes))
  const beganMs = watch.wallMs?.()
  const play = new RunInProgress(plan, watch, untilMs)
  await play.play()
  const figures = play.figures()
  await play.collectRest()
  const verdict = play.verdict(figures)
  if (beganMs === undefined || watch.wallMs === undefined) return verdict
  const wallSeconds = (watch.wallMs() - beganMs) / 1_000
  return { ...verdict, wallSeconds, speed: verdict.virtualSeconds / Math.max(wallSeconds, 1e-3) }
}

/** A run in progress. */
class RunInProgress {
  readonly #plan: Plan
  readonly #watch: Watch
  readonly #simulation: Simulation
  readonly #checker: Checker
  readonly #narrator: Narrator | undefined
  readonly #applicationFaults: ApplicationFaults
  readonly #runNodes: RunNodes
  readonly #workload: ReturnType<typeof createWorkload>
  readonly #target: WorkloadTarget
  readonly #player: FaultPlayer
  readonly #rounds: Iterable<Round>
  /** The faults so far. Undefined if there were too many. */
  #played: ScheduledFault[] | undefined = []
  readonly #untilMs: number
  /** Undefined if nodes do not log. */
  readonly #collector: Collector | undefined
  #isStopped = false
  /** Whether the run has ended. Callbacks get nothing that happens later. */
  #isDone = false
  readonly #hostiles: readonly HostileProgram[]

  constructor(plan: Plan, watch: Watch, untilMs: number) {
    const { seed, fidelity, faults, nodes, wifi } = plan
    const random = new Random(seed)
    this.#plan = plan
    this.#watch = watch
    this.#untilMs = untilMs
    this.#workload = createWorkload(plan, random.fork('workload'), {
      ask: (lyre) => this.#ask(lyre),
      ledger: () => this.#checker.ledger,
    })

    // With several subnets there are no routers, so only nodes with several interfaces connect
    // them.
    const routed = this.#workload.subnets.length === 1
    this.#simulation = new Simulation({ seed, fidelity, routed, wifi })

    const { trace, wire, moment } = this.#guardedCallbacks()
    this.#narrator = moment && new Narrator(moment)
    if (this.#narrator !== undefined) this.#simulation.observe(this.#narrator)

    const networks = this.#networks()
    const checkerOptions = {
      faults,
      nodeCount: nodes,
      hasShortQueues: this.#workload.hasShortQueues,
      hasIdleReaders: faults.readers.includes('never'),
      hasWifi: wifi !== undefined,
      networks,
      trace,
    }
    this.#checker = new Checker(this.#simulation, checkerOptions)

    this.#applicationFaults = new ApplicationFaults(this.#simulation, {
      // A handler that throws would keep an event from the listeners of an obvious program.
      faults: plan.workload === 'obvious' ? NO_FAULTS : faults,
      random: random.fork('habits'),
      blame: (node, about) => this.#checker.blame(node, about),
    })

    this.#runNodes = new RunNodes(this.#simulation, {
      count: nodes,
      subnets: this.#workload.subnets,
      options: (index) => ({
        ...(plan.bareNodes && { isInternal: true }),
        ...this.#applicationFaults.options(this.#workload.options(index)),
        ...(wire !== undefined && { wire }),
        ...this.#logOptions(index),
      }),
      prepare: (slot) => {
        // A node prints its advice to the program if nothing listens.
        slot.lyre.on('warning', () => {})
        this.#workload.prepare(slot)
        this.#applicationFaults.prepare(slot.lyre)
      },
      started: (slot) => this.#workload.handleStart?.(slot),
    })
    this.#collector = this.#createCollector()

    this.#target = new WorkloadTarget(this.#runNodes)
    this.#player = new FaultPlayer(this.#target, {
      played: (fault) => {
        this.#narrator?.played(fault)
        if ((this.#played?.push(fault) ?? 0) > SCHEDULE_MAX) this.#played = undefined
      },
      ...(plan.schedule === undefined && { aim: (fault) => this.#target.aim(fault) }),
    })
    this.#rounds = roundsOf(plan, { machines: machinesOf(nodes), random: random.fork('storm') })

    this.#hostiles = Array.from({ length: plan.hostiles }, (_, index) => {
      const machine = `hostile-${index}`
      const options = { machine, random: random.fork(machine) }
      const intercepts = plan.workload === 'sealed' && index % 2 === 0
      return intercepts
        ? new ManInTheMiddle(this.#simulation, options)
        : new ProtocolAttacker(this.#simulation, options)
    })
  }

  async play(): Promise<void> {
    try {
      await this.#collector?.start()
      for (const hostile of this.#hostiles) await hostile.open()
      for (const round of this.#rounds) {
        if (this.#isOver) break
        this.#beginStorm(round)
        for (const at of [round.calmAt, round.stillAt, round.agreedAt]) await this.#pass(at)
        if (!this.#isOver) this.#checker.checkCalm()
        await this.#pass(round.endAt)
        if (!this.#isOver) this.#checker.checkSettled()
      }
      if (!this.#isOver) await this.#simulation.stop()
      if (!this.#isOver) await this.#applicationFaults.finish()
    } catch (error) {
      this.#checker.handleThrown(error)
    }
  }

  /** The results so far. */
  figures(): Figures {
    const { steps, records } = this.#simulation.statistics
    return {
      virtualSeconds: this.#simulation.now / 1_000,
      events: this.#checker.eventCount,
      steps,
      records,
      digest: this.#simulation.digest(),
      ...(this.#plan.wifi !== undefined && { airtime: this.#simulation.airtime() }),
    }
  }

  verdict(figures: Figures): Verdict {
    const { seed, nodes, workload, fidelity } = this.#plan
    const { findings } = this.#checker
    const [finding] = findings
    return {
      verdict: finding !== undefined ? 'failed' : this.#isStopped ? 'stopped' : 'passed',
      seed,
      nodes,
      workload,
      fidelity,
      ...figures,
      ...(finding !== undefined && {
        invariant: finding.invariant,
        finding,
        findings: [...findings],
        ...(this.#played !== undefined && { schedule: [...this.#played] }),
      }),
      plan: this.#plan,
    }
  }

  /**
   * Stops the collector, so that it passes on its last records. This is needed after a run that was
   * stopped early.
   */
  async collectRest(): Promise<void> {
    this.#isDone = true
    const stopped = this.#collector?.stop()
    for (let isDone = stopped === undefined; !isDone; ) {
      try {
        await this.#simulation.runUntil(stopped as Promise<void>, { timeoutMs: STOP_MS })
        isDone = true
      } catch (error) {
        isDone = !this.#applicationFaults.takes(error)
        if (isDone) this.#checker.handleThrown(error)
      }
    }
  }

  #ask(lyre: Lyre): void {
    const node = this.#simulation.node(lyre)
    const begunAt = this.#simulation.now
    lyre.synced().then(
      (synced) => this.#checker.handleSynced(node, synced, begunAt),
      // synced() rejects with a TimeoutError if the node stops.
      (error: unknown) => error instanceof TimeoutError || this.#checker.handleThrown(error),
    )
  }

  #beginStorm({ schedule, calmAt }: Round): void {
    const { portReuse: keepPort, sameUuid: keepUuid } = this.#plan.faults
    this.#player.at(calmAt, () => {
      this.#checker.checkStorm()
      this.#workload.end()
      this.#applicationFaults.end()
      for (const hostile of this.#hostiles) hostile.end()
      // Queue the recovery as a new step, so that it runs after the repairs that are due at the
      // same time.
      this.#player.at(calmAt, () => {
        this.#target.recover({ keepPort, keepUuid })
        this.#simulation.heal()
      })
    })
    this.#player.play(schedule)
    this.#workload.begin(this.#runNodes)
    this.#applicationFaults.begin()
    for (const hostile of this.#hostiles) hostile.begin()
  }

  /** Wraps callbacks, so that they get nothing after the end of the run. */
  #guardedCallbacks(): Pick<Watch, 'trace' | 'wire' | 'moment'> {
    const { trace, wire, moment } = this.#watch
    const until =
      <Value>(callback: (value: Value) => void) =>
      (value: Value) => {
        if (!this.#isDone) callback(value)
      }
    return {
      ...(trace !== undefined && { trace: until((line: string) => trace.call(this.#watch, line)) }),
      ...(moment !== undefined && { moment: until(moment.bind(this.#watch)) }),
      ...(wire !== undefined && {
        wire: until((event: WireEvent) => wire.call(this.#watch, event)),
      }),
    }
  }

  /** The network of each machine. The collector is a member of the first one. */
  #networks(): ReadonlyMap<string, RunNetwork> {
    const networks = new Map([[COLLECTOR, this.#workload.networkOf(0)]])
    for (let index = 0; index < this.#plan.nodes; index++) {
      networks.set(machineOf(index), this.#workload.networkOf(index))
    }
    return networks
  }

  /**
   * The logging options of a slot's node. It is named after its machine, so that a replacement node
   * logs under the same name.
   */
  #logOptions(index: number): LyreOptions {
    const { log } = this.#plan
    return log === undefined ? {} : { name: machineOf(index), log: { level: log } }
  }

  /**
   * The collector is on all subnets and in no partition, so it receives all logs of its network.
   */
  #createCollector(): Collector | undefined {
    const { log, nodes } = this.#plan
    if (log === undefined) return undefined
    const { networkKey } = this.#workload.options(0)
    const peersMax = Math.max(COLLECTED_MIN, COLLECTED_PER_NODE * nodes)
    const collector = this.#simulation.createCollector(
      {
        level: log,
        keeps: true,
        connectionsMax: Math.min(PORTS, peersMax),
        node: { name: COLLECTOR, networkKey, limits: { peersMax } },
      },
      { machine: COLLECTOR, subnet: this.#workload.subnets },
    )
    const callback = (line: LogLine) => {
      this.#checker.handleLine(line)
      this.#watch.log?.(line)
    }
    return collector.on('record', callback).on('gap', callback).on('restart', callback)
  }

  get #isOver(): boolean {
    return this.#isStopped || this.#checker.failed
  }

  /** Lets virtual time pass, until `passedAt` or the first finding. */
  async #pass(passedAt: number): Promise<void> {
    const endAt = Math.min(passedAt, this.#untilMs)
    while (this.#simulation.now < endAt && !this.#isOver) {
      await this.#slice(Math.min(this.#simulation.now + SLICE_MS, endAt))
      this.#reportProgress()
    }
    if (endAt === this.#untilMs) this.#isStopped = true
  }

  /**
   * Lets virtual time pass until `endAt`. Errors that handlers throw on purpose must be rethrown
   * here, but do not end the run.
   */
  async #slice(endAt: number): Promise<void> {
    for (let isDone = false; !isDone; ) {
      try {
        await this.#simulation.run(Math.max(0, endAt - this.#simulation.now))
        isDone = true
      } catch (error) {
        if (!this.#applicationFaults.takes(error)) throw error
      }
    }
    const { hiddenCount } = this.#applicationFaults
    if (hiddenCount > 0) throw new Error(`${hiddenCount} errors of handlers did not surface`)
  }

  #reportProgress(): void {
    this.#narrator?.poll(this.#simulation.now)
    const { progress } = this.#watch
    if (progress === undefined) return
    progress({
      virtualMs: this.#simulation.now,
      ofMs: this.#plan.ms,
      steps: this.#simulation.statistics.steps,
      events: this.#checker.eventCount,
      pairs: this.#checker.pairCount,
      nodes: this.#runNodes.slots.filter(({ state }) => state === 'started').length,
    })
  }
}
