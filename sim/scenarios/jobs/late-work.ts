// Finds work that a loop does only after many rounds, such as behind a counter or for a full batch.
// After a whole run without faults, it fires each loop many times while the wall clock stands
// still. A line that acts only then is named. Nothing is judged, because hurried timers can break
// a correct program.

import { promiseHooks } from 'node:v8'
import { captureSite } from '../../../src/base/call-site.ts'
import { turn } from '../../world/event-loop-turn.ts'
import { currentExecutionContext } from '../execution-context.ts'
import type { TimerResult } from '../plan-and-result-types.ts'
import { deepenStacks, ownSites } from '../stack-traces.ts'
import { type ProbedRun, WAIT_MS_MAX } from './calendar-walk.ts'
import { type Job, type JobTimer, jobKey } from './job.ts'
import { finishRounds } from './probe.ts'
import { flagsToReach } from './reached.ts'

/** Enough lines to get from a helper to its caller. */
const SITES_MAX = 2
/** An hour for a loop of each second. */
const ROUNDS_MAX = 3_600
/** The whole search takes as many steps as this many runs. Its own run is the first of them. */
const RUNS_MAX = 3
/** An HTTP request takes as long as about this many steps. */
const CONNECTION_STEPS = 400
/** How long the asynchronous round of an interval gets, because nothing shows its end. */
const OPEN_ROUND_MS = 1_000

/** The search in one run. */
export class LateWorkSearch {
  readonly results: TimerResult[] = []
  /** The user's lines that have acted. */
  readonly #knownLines = new Set<string>()
  /** Takes the lines that act for the first time, while a loop is hurried. */
  #onNewSites: ((sites: readonly string[]) => void) | undefined

  /**
   * Call it for each effect of a program, from the start of the run.
   * @param stack that of an error. The default is the current one.
   */
  noteEffect(stack: string = currentStack()): void {
    const sites = ownSites({ stack }).filter((site) => !this.#knownLines.has(lineOf(site)))
    for (const site of sites) this.#knownLines.add(lineOf(site))
    if (sites.length > 0) this.#onNewSites?.(sites.slice(0, SITES_MAX))
  }

  /** Hurries each loop of the user, in one copy of its program. */
  async hurryLoops(run: ProbedRun): Promise<void> {
    const lastStep = RUNS_MAX * stepsOf(run)
    const loops = [...run.tracker.jobs].filter(isOwnLoop).flatMap((job) => {
      const copy = run.copyOf(job)
      return copy === undefined ? [] : { job, copy, key: jobKey(copy.program, job.sites) }
    })
    const unsearched = new Set(loops.map(({ key }) => key))

    for (const { job, copy, key } of loops) {
      if (!unsearched.has(key) || job.context.isOver) continue
      if (job.pending === undefined) await finishRounds(run)
      if (job.pending === undefined) continue

      // A loop leaves the steps that it has not needed to the later ones.
      await this.#hurry(run, job, copy, (lastStep - stepsOf(run)) / unsearched.size)
      unsearched.delete(key)
    }
  }

  async #hurry(
    run: ProbedRun,
    job: Job,
    copy: { program: string; machine: string },
    stepsMax: number,
  ): Promise<void> {
    const { context, firedCount } = job
    const passedMs = job.renewedAt - context.beganAt
    // A loop that sleeps between its rounds takes longer than its timer.
    const periodMs = Math.max(job.delayMs, (passedMs - job.setAfterMs) / firedCount)
    const hurriedCount = (): number => job.firedCount - firedCount

    this.#onNewSites = (sites) => {
      if (!run.tracker.rounds.current.some((round) => round.job === job)) return
      const dueMs = Math.round(passedMs + hurriedCount() * periodMs)
      this.results.push(resultOf(copy.program, [...sites, ...job.sites], dueMs))
    }
    job.isHeld = true
    job.pending?.hold()

    const stillAt = context.clock.wall()
    const lastStep = stepsOf(run) + stepsMax
    while (job.pending !== undefined && !context.isOver) {
      if (hurriedCount() >= ROUNDS_MAX || stepsOf(run) > lastStep) break
      run.simulation.setWallClock(copy.machine, stillAt - context.clock.wall())
      await playRound(run, job, job.pending)
      run.progress()
    }
    this.#onNewSites = undefined
  }
}

function stepsOf({ simulation: { statistics } }: ProbedRun): number {
  return statistics.steps + CONNECTION_STEPS * statistics.connections
}

/** Schedulers in packages go by the clock, so firing them does nothing. */
function isOwnLoop(job: Job): boolean {
  if (job.firedCount === 0 || job.isDeadline || job.context.isOver) return false
  return job.sites.length > 0 && !job.isOfPackage
}

/** Fires a timer, and waits for the end of its round. */
async function playRound(run: ProbedRun, job: Job, { fire, delayMs }: JobTimer): Promise<void> {
  let isAsynchronous = false
  const stopWatching = promiseHooks.onInit(() => {
    isAsynchronous ||= currentExecutionContext() !== undefined
  })
  job.context.enter(fire)
  stopWatching()

  const isOpen = isAsynchronous && job.pending !== undefined
  await turn()
  await run.pass(isOpen ? Math.min(delayMs, OPEN_ROUND_MS) : 1, () => false)
  if (job.pending === undefined) await run.pass(WAIT_MS_MAX, () => job.pending !== undefined)
}

function resultOf(program: string, sites: readonly string[], dueMs: number): TimerResult {
  const advice = `Run with ${flagsToReach(dueMs)}`
  return { program, sites, kind: 'counting', delayMs: dueMs, advice, hasRun: false, isProbed: true }
}

function currentStack(): string {
  const restore = deepenStacks()
  const site = captureSite()
  restore()
  return String(site.stack)
}

/** Drops the column, which differs between a call and the `await` before it. */
function lineOf(site: string): string {
  return site.replace(/:\d+$/, '')
}
