// Makes the schedule of a failed run smaller, while the same check fails. It knows nothing of
// simulations: the caller plays each schedule.

import { machinesMinOf } from './faults/schedule.ts'
import type { Schedule, ScheduledFault } from './faults/scheduled-fault.ts'
import { WHOLE_RUN_MS } from './faults/value-ranges.ts'

/** How a run failed. */
export interface Failure {
  /** The name of the check, or the invariant. */
  readonly check: string
  /** Virtual milliseconds. */
  readonly at: number
}

/** A schedule, and how a run with exactly this schedule failed. */
export interface FailedSchedule<Result extends Failure = Failure> {
  readonly schedule: Schedule
  readonly failure: Result
}

/** The smallest schedule that was found. */
export interface Shrunk<Result extends Failure = Failure> extends FailedSchedule<Result> {
  /** How many schedules were played. */
  readonly runs: number
  /**
   * Whether each remaining fault is needed for the failure. False if the search ended before that
   * was known.
   */
  readonly isMinimal: boolean
}

/** Limits of a search. */
export interface ShrinkOptions {
  /** Default: 100. */
  readonly runsMax?: number | undefined
  /** Ends the search after the current run. The result is the smallest schedule so far. */
  readonly signal?: { readonly aborted: boolean }
  /** Called after each run. */
  readonly progress?: (progress: { readonly runs: number; readonly faults: number }) => void
}

/**
 * Plays a schedule.
 * @returns undefined if no check failed.
 */
export type PlaySchedule<Result> = (schedule: Schedule) => Promise<Result | undefined>

const RUNS_MAX = 100
/** A schedule with this many faults is small enough to understand. */
const FEW = 3
/**
 * Limit on the runs that try small subsets of the faults, because there are too many subsets to try
 * all.
 */
const SUBSETS_MAX = 30
/**
 * The offsets by which faults are shifted earlier. They avoid round numbers, which programs tend to
 * use for their timers.
 */
const SHIFTS_MS = [130, 290, 470, 710, 1_130, 1_870]
/** Shorter faults are no easier to understand. */
const SHORT_MS = 1_000
/** How many times the shrinker tries to halve the duration of a fault. */
const HALVINGS = 3

/**
 * Searches for the fewest and simplest faults with which the same check fails. The same results of
 * `play` give the same search.
 * @throws any error of `play`.
 */
export async function shrink<Result extends Failure>(
  failed: FailedSchedule<Result>,
  play: PlaySchedule<Result>,
  options: ShrinkOptions = {},
): Promise<Shrunk<Result>> {
  const shrinker = new ScheduleShrinker(failed, play, options)
  await removeMany(shrinker)
  await removeEach(shrinker)
  if (shrinker.schedule.length > FEW && (await keepFew(shrinker))) await removeEach(shrinker)
  while (shrinker.schedule.length > 1 && (await removeByShift(shrinker))) await removeEach(shrinker)
  await simplify(shrinker)
  const isMinimal = await removeEach(shrinker)
  return { schedule: shrinker.schedule, failure: shrinker.failure, runs: shrinker.runs, isMinimal }
}

/** The smallest schedule so far, and what has been tried. */
class ScheduleShrinker<Result extends Failure = Failure> {
  schedule: Schedule
  failure: Result
  runs = 0
  readonly #play: PlaySchedule<Result>
  readonly #options: ShrinkOptions
  readonly #passed = new Set<string>()

  constructor(failed: FailedSchedule<Result>, play: PlaySchedule<Result>, options: ShrinkOptions) {
    this.schedule = failed.schedule
    this.failure = failed.failure
    this.#play = play
    this.#options = options
  }

  get isOver(): boolean {
    const { runsMax = RUNS_MAX, signal } = this.#options
    return this.runs >= runsMax || signal?.aborted === true
  }

  /** Whether a schedule was played, and the check did not fail. */
  hasPassed(schedule: Schedule): boolean {
    return this.#passed.has(JSON.stringify(schedule))
  }

  /**
   * Keeps a schedule if the same check fails with it.
   * @returns whether it did.
   */
  async attempt(schedule: Schedule): Promise<boolean> {
    if (this.isOver || this.hasPassed(schedule)) return false
    const failure = await this.#play(schedule)
    const fails = failure?.check === this.failure.check
    this.runs++
    if (fails) {
      this.schedule = schedule
      this.failure = failure
    } else if (this.#options.signal?.aborted !== true) this.#passed.add(JSON.stringify(schedule))
    this.#options.progress?.({ runs: this.runs, faults: this.schedule.length })
    return fails
  }

  /** Tries to keep only some faults. */
  async keep(isKept: (fault: ScheduledFault, index: number) => boolean): Promise<boolean> {
    const schedule = this.schedule.filter(isKept)
    return schedule.length < this.schedule.length && (await this.attempt(schedule))
  }
}

/**
 * Tries bulk removals, because a workload has hundreds of faults: those after the failure, all,
 * each kind, then long ranges.
 */
async function removeMany(shrinker: ScheduleShrinker): Promise<void> {
  await shrinker.keep(({ at }) => at <= shrinker.failure.at)
  await shrinker.keep(() => false)
  for (const kind of new Set(shrinker.schedule.map((fault) => fault.kind))) {
    await shrinker.keep((fault) => fault.kind !== kind)
  }
  for (let size = shrinker.schedule.length >> 1; size > 1; size >>= 1) {
    for (let from = 0; from < shrinker.schedule.length && !shrinker.isOver; ) {
      if (!(await shrinker.keep((_, index) => index < from || index >= from + size))) from += size
    }
  }
}

/**
 * Removes single faults until none can go. One pass is not enough, because each removal changes the
 * rest of the run.
 * @returns whether each remaining fault is known to be needed.
 */
async function removeEach(shrinker: ScheduleShrinker): Promise<boolean> {
  for (let isStable = false; !isStable; ) {
    isStable = true
    for (const fault of [...shrinker.schedule].reverse()) {
      if (shrinker.isOver) break
      if (await shrinker.keep((other) => other !== fault)) isStable = false
    }
  }
  const { schedule } = shrinker
  return schedule.every((fault) => shrinker.hasPassed(schedule.filter((other) => other !== fault)))
}

/**
 * Tries to keep only a small subset of the faults, the latest first. This helps with races, where
 * removing any single fault shifts the timing and hides the failure.
 */
async function keepFew(shrinker: ScheduleShrinker): Promise<boolean> {
  const latest = [...shrinker.schedule].reverse()
  const runsMax = shrinker.runs + SUBSETS_MAX
  for (let size = 1; size <= FEW; size++) {
    for (const some of subsets(latest, size)) {
      if (shrinker.isOver || shrinker.runs >= runsMax) return false
      if (await shrinker.keep((fault) => some.includes(fault))) return true
    }
  }
  return false
}

/**
 * Tries to remove one fault while starting the others a little earlier. This drops a fault that
 * only shifts the timing of a race, and would mislead whoever reads the schedule.
 */
async function removeByShift(shrinker: ScheduleShrinker): Promise<boolean> {
  const { schedule } = shrinker
  for (const ms of SHIFTS_MS) {
    const shifted = schedule.map((fault) => ({ ...fault, at: Math.max(0, fault.at - ms) }))
    for (const fault of shifted) {
      if (shrinker.isOver) return false
      if (await shrinker.attempt(shifted.filter((other) => other !== fault))) return true
    }
  }
  return false
}

function* subsets(faults: Schedule, size: number): Generator<Schedule> {
  if (size === 0) yield []
  else {
    for (const [index, fault] of faults.entries()) {
      for (const rest of subsets(faults.slice(0, index), size - 1)) yield [...rest, fault]
    }
  }
}

/**
 * Simplifies each fault: fewer machines, no reuse of the port or uuid after a crash, and a shorter
 * duration.
 */
async function simplify(shrinker: ScheduleShrinker): Promise<void> {
  for (let index = 0; index < shrinker.schedule.length && !shrinker.isOver; index++) {
    const current = (): ScheduledFault => shrinker.schedule[index] as ScheduledFault
    const change = (fault: ScheduledFault): Promise<boolean> =>
      shrinker.attempt(shrinker.schedule.map((old, at) => (at === index ? fault : old)))
    const fault = current()
    if (fault.kind === 'crash' && (fault.keepPort || fault.keepUuid)) {
      const { keepPort: _port, keepUuid: _uuid, ...plain } = fault
      await change(plain)
    }
    // Try to drop each machine, except the first of a stall (its sender) and those of a partition
    // (a smaller side is no simpler).
    const spare = fault.kind === 'partition' ? [] : fault.machines.slice(machinesMinOf(fault) - 1)
    for (const name of spare) {
      const machines = current().machines.filter((other) => other !== name)
      if (machines.length >= machinesMinOf(fault)) await change({ ...current(), machines })
    }
    if (fault.ms === WHOLE_RUN_MS) continue
    for (let count = 0; count < HALVINGS && current().ms >= 2 * SHORT_MS; count++) {
      if (!(await change({ ...current(), ms: Math.round(current().ms / 2) }))) break
    }
  }
}
