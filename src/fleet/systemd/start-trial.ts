// Restarts the units for a deploy or an install, and judges them until that has ended. systemd's
// state `active` proves nothing: it also holds while a program loads or hangs.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Settings } from '../../project/installed-settings.ts'
import { updatesUnitOf } from '../../project/machine-paths.ts'
import { hasEarlierLyre } from './heartbeats.ts'
import { type KeptNodes, learnKeptNodes, readKeptNodes, saveKeptNodes } from './kept-nodes.ts'
import type { Machine } from './machine.ts'
import { busyMsOf, isWorking } from './processes.ts'
import { ProgramRun } from './program-run.ts'
import {
  allowFor,
  blockedNodesOf,
  faultOf,
  LOADING_MS,
  type Observation,
  OVERDUE_MS,
} from './rules.ts'

const ROUND_MS = 1_000
/** A program has loaded when its node has run this long, or else when it was idle this long. */
const STEADY_MS = 3_000
/** How long a program may be idle before its node starts, as when it waits for a sensor. */
const IDLE_MS = 30_000
/** How long a program may compute without a pause. */
const BLOCKED_MS = 60_000
/** A restart kills a program that is blocked for this time, and stops the others gently. */
const KILL_MS = 10_000

export interface StartTrialOptions {
  readonly app: string
  readonly units: readonly string[]
  readonly settings: Pick<Settings, 'memoryBytesMax' | 'restartBlockedMs'>
  /** Accepts programs whose node is missing or blocked. */
  readonly isExempt: boolean
  /** Waits between two observations. It rejects to interrupt the trial. */
  readonly pause?: (ms: number) => Promise<unknown>
}

/** A program has failed its trial. */
export class ProgramError extends Error {
  readonly run: ProgramRun

  constructor(run: ProgramRun, text: string) {
    super(`${run.unit} ${text}`)
    this.run = run
  }
}

/** How far a program has come with loading. */
interface Loading {
  readonly run: ProgramRun
  busyMs: number
  /** How long it has mostly waited, without a break. */
  idleMs: number
}

/** The trial of one version. Without restart(), it judges the programs that run already. */
export class StartTrial {
  readonly #machine: Machine
  readonly #options: StartTrialOptions
  readonly #pause: (ms: number) => Promise<unknown>
  #runs: readonly ProgramRun[] | undefined
  #expected: KeptNodes = new Map()

  constructor(machine: Machine, options: StartTrialOptions) {
    this.#machine = machine
    this.#options = options
    this.#pause = options.pause ?? sleep
  }

  /** Which programs keep a node. Ask while the former version runs. */
  async findKeptNodes(): Promise<KeptNodes> {
    return learnKeptNodes(await this.#findRuns(), readKeptNodes(this.#machine, this.#options.app))
  }

  /** Says which programs need a node from now on. */
  async expect(kept: KeptNodes): Promise<void> {
    this.#expected = kept
    await saveKeptNodes(this.#machine, this.#options.app, kept)
  }

  /** It ignores a unit that does not start, because settle() and check() report that. */
  async restart(): Promise<void> {
    for (const run of await this.#findRuns()) await killIfBlocked(run)
    await this.#machine.attempt('systemctl', 'restart', ...this.#options.units)
    this.#runs = await this.#findRuns()
  }

  /**
   * Waits until all programs have loaded, however slow the machine is.
   * @throws ProgramError
   */
  async settle(): Promise<void> {
    const programs = (this.#runs ?? []).map((run): Loading => ({ run, busyMs: 0, idleMs: 0 }))
    for (let waitedMs = ROUND_MS, isDone = false; !isDone; waitedMs += ROUND_MS) {
      await this.#pause(ROUND_MS)
      isDone = true
      for (const program of programs) {
        if (!(await this.#hasLoaded(program, waitedMs))) isDone = false
      }
    }
  }

  /**
   * Checks that the same processes still run. It waits for an overdue heartbeat, so that a long
   * computation passes, and a program that blocks at the end of its probation does not.
   * @throws ProgramError
   */
  async check(): Promise<void> {
    this.#runs ??= await this.#findRuns()
    for (const run of this.#runs) {
      for (let waitedMs = 0; ; waitedMs += ROUND_MS) {
        const seen = await this.#checkHealth(run, this.#exceeds(run, waitedMs, IDLE_MS))
        const isOverdue = !this.#options.isExempt && blockedNodesOf(seen, OVERDUE_MS).length > 0
        const lacksNode = seen.nodes.length === 0 && this.#loadMsOf(run) !== undefined
        if (!isOverdue && !lacksNode) break
        await this.#pause(ROUND_MS)
      }
    }
  }

  async #hasLoaded(program: Loading, waitedMs: number): Promise<boolean> {
    const { run } = program
    const pids = this.#loadMsOf(run) === undefined ? [run.pid] : run.processes()
    const busyMs = busyMsOf(this.#machine, pids)
    const isBusy =
      busyMs - program.busyMs > ROUND_MS / 2 || pids.some((pid) => isWorking(this.#machine, pid))
    program.busyMs = busyMs
    program.idleMs = isBusy ? 0 : program.idleMs + ROUND_MS

    const isLate =
      this.#exceeds(run, program.idleMs, IDLE_MS) || this.#exceeds(run, waitedMs, LOADING_MS)
    const { nodes } = await this.#checkHealth(run, isLate)
    if (nodes.some(({ at, startedAt }) => at - startedAt >= STEADY_MS)) return true
    if (this.#loadMsOf(run) !== undefined) return nodes.length > 0 && waitedMs >= LOADING_MS
    return program.idleMs >= STEADY_MS || waitedMs >= LOADING_MS
  }

  /**
   * @param needsNode whether the time for loading is over.
   * @throws ProgramError
   */
  async #checkHealth(run: ProgramRun, needsNode: boolean): Promise<Observation> {
    const { app, settings, isExempt } = this.#options
    const seen = run.observe()
    if (seen === undefined) throw new ProgramError(run, 'does not keep running')

    const fault = faultOf(seen, {
      memoryBytesMax: run.unit === updatesUnitOf(app) ? undefined : settings.memoryBytesMax,
      blockedMs: isExempt ? Number.POSITIVE_INFINITY : settings.restartBlockedMs || BLOCKED_MS,
      needsNode,
    })
    if (fault === undefined) return seen
    if (fault.kind !== 'no-node') throw new ProgramError(run, fault.text)

    if (seen.isSilent) {
      const advice = 'see whether it hangs, or add --without-node if it only waits for an event'
      throw new ProgramError(run, `has sent no command, although it did so before: ${advice}`)
    }
    if (!(await hasEarlierLyre(this.#machine, app))) {
      const advice =
        'see whether it hangs before startLyre(), or add --without-node if it needs none'
      throw new ProgramError(run, `${fault.text}: ${advice}`)
    }
    await this.expect(new Map())
    return seen
  }

  /** Whether a program that needs a node has used up a time limit. */
  #exceeds(run: ProgramRun, ms: number, limitMs: number): boolean {
    return ms >= allowFor(limitMs, this.#loadMsOf(run))
  }

  /** @returns undefined if the program needs no node. */
  #loadMsOf({ unit }: ProgramRun): number | undefined {
    return this.#options.isExempt ? undefined : this.#expected.get(unit)
  }

  #findRuns(): Promise<ProgramRun[]> {
    return Promise.all(this.#options.units.map((unit) => ProgramRun.find(this.#machine, unit)))
  }
}

/** Call this before a unit is stopped or restarted. */
export async function killIfBlocked(run: ProgramRun): Promise<void> {
  const seen = run.observe()
  if (seen !== undefined && blockedNodesOf(seen, KILL_MS).length > 0) await run.kill()
}
