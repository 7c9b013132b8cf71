// Watches the programs between updates. One that crashes, hangs or is blocked cannot report that,
// so the updater does. It also restarts a program that exceeds a limit of the settings.

import type { RunFacts } from '../../../protocol/updates/facts.ts'
import type { Lyre } from '../../index.ts'
import { INTERNALS } from '../../node/node-internals.ts'
import type { Program } from '../../project/installed-settings.ts'
import { ENABLED, unitOf, updatesUnitOf } from '../../project/machine-paths.ts'
import { ownLocationIn } from '../common/output-tail.ts'
import { activeVersionOf } from '../systemd/active-version.ts'
import { readKeptNodes, saveKeptNodes } from '../systemd/kept-nodes.ts'
import { exhaustsMemory } from '../systemd/memory-pressure.ts'
import { uptimeMsOf } from '../systemd/processes.ts'
import { ProgramRun } from '../systemd/program-run.ts'
import {
  allowFor,
  blockedNodesOf,
  type Fault,
  faultOf,
  LOADING_MS,
  loadMsOf,
  type Observation,
} from '../systemd/rules.ts'
import { type Crashes, CrashLog } from './crash-log.ts'
import type { InstalledApp } from './installed-app.ts'

const ROUND_MS = 1_000
/** How often systemd is asked for a program that does not run. */
const SEARCH_MS = 5_000
/** Shorter than the 10 s after which peers report a silent node as missing. */
const BLOCKED_MS = 8_000
/** A program keeps running if it has not ended for this time. */
const RECOVERED_MS = 20_000
/** How long a program has to keep ending, because an update and its rollback restart it too. */
const FAILING_MS = 60_000
/** This many crashes within this time are a crash loop, as for `peer-restarting`. */
const LOOP_CRASHES = 3
const LOOP_MS = 600_000
/** How long `lyre status` shows a restart. */
const RESTART_SHOWN_MS = 3_600_000
/** How long it shows a crash. */
const CRASH_SHOWN_MS = 86_400_000
/** After a pause of the whole machine, a program needs a moment for its next heartbeat. */
const FAULT_ROUNDS = 3
const EXHAUSTION: Fault = { kind: 'memory', text: "was about to use up the machine's memory" }

type Reporter = Pick<Lyre, 'report' | 'clock'>
type Report = Parameters<Lyre['report']>

/** What the updates of the application are doing, and what they want to know. */
export interface WatchedUpdates {
  /** Whether a trial, a probation or a rollback is under way. */
  readonly isOnTrial: boolean
  /** Whether the active version has changed, and the programs may still be those of the former. */
  readonly isSwitching: boolean
  /** Called after each round. */
  handleRuns(runs: readonly RunFacts[]): void
}

/** What the monitors of one application share. */
interface Context {
  readonly installed: InstalledApp
  readonly updates: WatchedUpdates
  readonly crashes: CrashLog
  print(line: string): void
}

/**
 * Watches all programs until the node stops.
 * @param print writes to the updater's journal.
 */
export function monitorPrograms(
  lyre: Reporter,
  installed: InstalledApp,
  print: (line: string) => void,
  updates: WatchedUpdates,
): void {
  const context = { installed, updates, print, crashes: new CrashLog(installed, lyre.clock) }
  const monitors = installed.settings.programs.map((one) => new ProgramMonitor(context, one))
  updates.handleRuns(monitors.map(({ facts }) => facts))
  let endings = new Map<string, () => void>()

  const round = async (): Promise<void> => {
    const reports: Report[] = []
    const [largest] = monitors.toSorted((one, other) => other.memoryBytes - one.memoryBytes)
    for (const monitor of monitors) reports.push(...(await monitor.poll(monitor === largest)))
    updates.handleRuns(monitors.map(({ facts }) => facts))

    const former = endings
    endings = new Map(
      reports.map(([code, text, options]) => [
        `${code} ${options?.subject}`,
        lyre.report(code, text, options),
      ]),
    )
    for (const [key, end] of former) if (!endings.has(key)) end()
  }
  void INTERNALS.require(lyre).everyTick(ROUND_MS, round, 'the monitor of the programs')
}

/** A report that lasts for some time after its event. */
interface Event {
  readonly report: Report
  readonly endsAt: number
}

/** Watches one program, over all its runs. */
class ProgramMonitor {
  /** The program's memory at the last poll. */
  memoryBytes = 0
  readonly #installed: InstalledApp
  readonly #context: Context
  readonly #program: Program
  readonly #unit: string
  #run: ProgramRun | undefined
  #searchAt = 0
  #faultCount = 0
  /** The last crashes since the program was deployed or restarted on purpose. */
  #crashTimes: readonly number[] = []
  /** The last version in which the program has ended by itself or by a limit. */
  #endedIn: string | undefined
  #crash: Event | undefined
  #restart: Event | undefined

  constructor(context: Context, program: Program) {
    this.#context = context
    this.#installed = context.installed
    this.#program = program
    this.#unit = unitOf(context.installed.app, program)
  }

  get facts(): RunFacts {
    const { name } = this.#program
    const hasEnded =
      this.#endedIn !== undefined && this.#endedIn === activeVersionOf(this.#installed)
    const running = hasEnded ? 'restarted' : 'steady'
    return {
      program: name,
      state: this.#run?.isStopped ? 'stopped' : running,
      crashes: this.#context.crashes
        .of(name)
        .map(({ version, count, location }) => ({ version, count, location })),
    }
  }

  /** @returns what is wrong now. */
  async poll(isLargest: boolean): Promise<Report[]> {
    const { isOnTrial } = this.#context.updates
    const now = uptimeMsOf(this.#installed.machine)
    const run = await this.#follow(now)
    // A new version begins without the loop of the former one.
    if (isOnTrial) {
      this.#crashTimes = []
      this.#crash = undefined
    }

    const seen = run.observe()
    this.memoryBytes = seen?.memoryBytes ?? 0
    const reports = seen === undefined ? [] : await this.#checkHealth(run, seen, isLargest)
    if (!isOnTrial && (run.isStopped || run.awaitsRestart)) reports.push(...this.#reportMissing())
    reports.push(...this.#reportDisabled(), ...this.#reportCrashes())
    const events = [this.#crash, this.#restart]
    return [...reports, ...events.flatMap((one) => (one && now < one.endsAt ? [one.report] : []))]
  }

  /** The project file says that its programs run, so even a stop on purpose is a problem. */
  #reportMissing(): Report[] {
    const program = this.#program
    if (program.kind === undefined) return []
    const text = `the program ${program.name} does not run: see why with lyre output, or start it with lyre restart`
    return [['monitor-failed', text, { subject: program.name }]]
  }

  /** `lyre restart` starts a disabled unit, but the next boot does not. */
  #reportDisabled(): Report[] {
    const { machine, app } = this.#installed
    const enabled = machine.list(ENABLED)
    if (enabled.includes(this.#unit) || !enabled.includes(updatesUnitOf(app))) return []
    const text = `${this.#unit} is disabled, so it will not start after a reboot: enable it with lyre install`
    return [['monitor-failed', text, { subject: `the start of ${this.#unit}` }]]
  }

  #reportCrashes(): Report[] {
    const { crashes } = this.#context
    const last = crashes.of(this.#program.name).at(-1)
    if (last === undefined || crashes.ageMsOf(last) >= CRASH_SHOWN_MS) return []
    const subject = this.#unit
    return [['program-crashed', describeCrashes(subject, last), { subject, severity: 'warning' }]]
  }

  /** Finds the next run if the last one has ended. A stop on purpose is no fault. */
  async #follow(now: number): Promise<ProgramRun> {
    const unit = this.#unit
    const former = this.#run
    if (former !== undefined && (!former.hasEnded || now < this.#searchAt)) return former

    const { updates } = this.#context
    const wasSwitching = updates.isSwitching
    this.#faultCount = 0
    this.#run = await ProgramRun.find(this.#installed.machine, unit)
    // Ask at once when a program ends, because systemd forgets how it has ended at its next start.
    this.#searchAt = this.#run.hasEnded ? now + SEARCH_MS : now
    if (!wasSwitching && !updates.isSwitching) await this.#noteEnd(this.#run)
    if (!former?.awaitsRestart)
      this.#crashTimes = this.#run.awaitsRestart
        ? [...this.#crashTimes, now].slice(-LOOP_CRASHES)
        : []

    if (this.#run.isStopped) this.#crash = undefined
    else if (former !== undefined) {
      // Tabs can read problems, so show no output besides the location.
      const location = ownLocationIn(await former.output())
      const where = location === undefined ? '' : `, and fails at ${location}`
      const text = `${unit} does not keep running${where}: see why with lyre output`

      // The slower a crash loop is, the longer a program has to run to prove that it is over.
      const loopMs = this.#crashLoopMs(now)
      const afterMs = loopMs < FAILING_MS ? FAILING_MS : 0
      const report: Report = ['monitor-failed', text, { subject: unit, afterMs }]
      this.#crash = { report, endsAt: now + Math.max(RECOVERED_MS, loopMs) }
    }
    return this.#run
  }

  async #noteEnd(run: ProgramRun): Promise<void> {
    if (!run.awaitsRestart) return
    const version = activeVersionOf(this.#installed)
    this.#endedIn = version
    if (!run.hasCrashed) return

    // A signal leaves no stack, so the last one in the output would be that of another error.
    const path = run.wasKilled ? undefined : ownLocationIn(await run.output())
    const location = path?.split(`/${version}/${this.#installed.app}/`).at(-1)
    await this.#context.crashes.add({ program: this.#program.name, version, run: run.id, location })
  }

  /** The time that the last crashes have taken, or 0 if they are no crash loop. */
  #crashLoopMs(now: number): number {
    const ms = now - (this.#crashTimes.at(-LOOP_CRASHES) ?? now)
    return ms <= LOOP_MS ? ms : 0
  }

  async #checkHealth(run: ProgramRun, seen: Observation, isLargest: boolean): Promise<Report[]> {
    const { memoryBytesMax, restartBlockedMs } = this.#installed.settings
    const nodeDueAt = seen.startedAt + allowFor(LOADING_MS, await this.#expectedLoadMs(seen))

    const blockedMs = restartBlockedMs || Number.POSITIVE_INFINITY
    const isExhausting =
      memoryBytesMax === 'auto' &&
      isLargest &&
      exhaustsMemory(this.#installed.machine, seen.memoryBytes)
    const excess = isExhausting
      ? EXHAUSTION
      : faultOf(seen, {
          memoryBytesMax,
          blockedMs,
          needsNode: seen.now > nodeDueAt + blockedMs,
        })
    this.#faultCount = excess === undefined ? 0 : this.#faultCount + 1
    if (excess !== undefined && this.#faultCount >= FAULT_ROUNDS)
      await this.#restartFor(run, excess, seen.now)

    const fault = faultOf(seen, { blockedMs: BLOCKED_MS, needsNode: seen.now > nodeDueAt })
    if (fault === undefined) return []
    const names = blockedNodesOf(seen, BLOCKED_MS).map(({ name }) => name)
    const advice = restartBlockedMs ? 'The updater will restart it' : 'Restart it with lyre restart'
    const text = `${this.#unit} ${fault.text}. ${advice}`
    const subjects = names.length > 0 ? names : [this.#unit]
    return subjects.map((subject) => ['program-blocked', text, { subject }])
  }

  /**
   * Also remembers a node that has lasted.
   * @returns undefined if the program needs no node.
   */
  async #expectedLoadMs(seen: Observation): Promise<number | undefined> {
    const { machine, app } = this.#installed
    const kept = readKeptNodes(machine, app)
    const loadMs = loadMsOf(seen)
    const hasLasted = loadMs !== undefined && seen.now - seen.startedAt - loadMs > LOADING_MS
    if (hasLasted && !kept.has(this.#unit)) {
      await saveKeptNodes(machine, app, new Map(kept).set(this.#unit, loadMs))
    }
    // A program may stop its node on purpose, and peers report a node that has crashed.
    // A silent one may be waiting for an event.
    return seen.hasEndedNode || seen.isSilent ? undefined : kept.get(this.#unit)
  }

  async #restartFor(run: ProgramRun, fault: Fault, now: number): Promise<void> {
    const unit = this.#unit
    const reason =
      fault.kind === 'memory'
        ? fault.text
        : 'was blocked for longer than its limit ("restartBlocked" in a project file, otherwise --restart-blocked)'
    const text = `${unit} was restarted, because it ${reason}`
    const report: Report = ['program-restarted', text, { subject: unit, severity: 'warning' }]
    this.#restart = { report, endsAt: now + RESTART_SHOWN_MS }
    this.#endedIn = activeVersionOf(this.#installed)
    this.#context.print(text)

    await run.kill()
    await this.#installed.machine.attempt('systemctl', 'restart', unit)
  }
}

function describeCrashes(unit: string, { count, version, wallMs, location }: Crashes): string {
  const time = `${new Date(wallMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`
  const times = count === 1 ? 'once' : `${count} times`
  const when = `${count === 1 ? 'at' : 'last at'} ${time}${location ? ` in ${location}` : ''}`
  return `${unit} has crashed ${times} in version ${version.slice(0, 8)}, ${when}: see why with lyre output`
}
