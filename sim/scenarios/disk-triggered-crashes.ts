// Crashes that are triggered by disk calls. The gap between two calls lasts only milliseconds, so a
// crash at a random time nearly always misses it. A triggered crash also keeps hitting the same
// call when the shrinker removes other faults.

import type { FaultOf, Schedule, ScheduledFault } from '../runs/faults/scheduled-fault.ts'
import type { Simulation } from '../simulation.ts'
import type { DiskRecord, HistoryObserver } from '../world/history.ts'
import type { Random } from '../world/random.ts'

type Crash = FaultOf<'crash'>

/**
 * Counting starts at a disk call not made for this long, so that frequent calls (a log) do not hide
 * rare ones (a snapshot).
 */
const RESTS_MS = [0, 0, 2_500, 7_500]
/** Replacing a file atomically takes eight calls. */
const CALLS_MAX = 10
/** The share of triggered crashes that are armed from time 0, when programs create their files. */
const EARLY_SHARE = 0.1
/**
 * The delay from the triggering call to the crash: the resolution of virtual time, so that the
 * crash precedes the next call.
 */
const FIRE_DELAY_MS = 0.001

/**
 * For each crash of a schedule, adds one that disk calls trigger. Programs that use no disk do not
 * notice them.
 */
export function addDiskTriggeredCrashes(
  schedule: Schedule,
  machines: readonly string[],
  random: Random,
): Schedule {
  const crashes = schedule.filter((fault) => fault.kind === 'crash')
  const triggered = crashes.map((crash) => ({
    ...crash,
    at: random.chance(EARLY_SHARE) ? 0 : random.below(Math.floor(crash.at) + 1),
    machines: [random.pick(machines)],
    // Short sequences of calls are the most common.
    diskCalls: random.between(1, random.between(1, CALLS_MAX)),
    restedMs: random.pick(RESTS_MS),
  }))
  return [...schedule, ...triggered].sort((one, other) => one.at - other.at)
}

/** Whether a fault is a crash that disk calls trigger. */
export function isDiskTriggered(fault: ScheduledFault): fault is Crash {
  return fault.kind === 'crash' && fault.diskCalls !== undefined
}

/**
 * Counts the disk calls of a run, and schedules each waiting crash once it has seen enough of them.
 */
export class CrashTriggers implements HistoryObserver {
  readonly #simulation: Simulation
  readonly #fire: (crash: Crash) => void
  /** The crashes that still wait, with the calls that each has counted. */
  readonly #counts: Map<Crash, number>
  /** When each machine last made each call. */
  readonly #madeAt = new Map<string, number>()
  /** Fires the crash that the latest call has triggered, without waiting for its timer. */
  #due: (() => void) | undefined

  constructor(simulation: Simulation, crashes: readonly Crash[], fire: (crash: Crash) => void) {
    this.#simulation = simulation
    this.#fire = fire
    this.#counts = new Map(crashes.map((crash) => [crash, 0]))
  }

  /**
   * Fires a triggered crash at once. Call it after each blocking disk call: those take no virtual
   * time, so a timer would be too late.
   */
  fireNow(): void {
    this.#due?.()
  }

  disk({ at, machine, call, paths, file }: DiskRecord): void {
    this.#due = undefined
    if (this.#counts.size === 0) return

    const words = `${call}(${paths})`
    const restedMs = at - (this.#madeAt.get(`${machine} ${words}`) ?? Number.NEGATIVE_INFINITY)
    this.#madeAt.set(`${machine} ${words}`, at)

    for (const [crash, count] of this.#counts) {
      const { diskCalls = 1, restedMs: restMs = 0, ...plain } = crash
      if (at < crash.at || !crash.machines.includes(machine)) continue
      if (count === 0 && restedMs < restMs) continue

      this.#counts.set(crash, count + 1)
      if (count + 1 >= diskCalls) {
        this.#counts.delete(crash)
        const after = `${call}(${file ?? paths})`
        const simulation = this.#simulation
        const fire = () => this.#fire({ ...plain, at: simulation.now, after })
        const cancel = simulation.schedule(FIRE_DELAY_MS, fire)
        this.#due = () => {
          cancel()
          fire()
        }
      }

      // Count each call towards one crash only. Otherwise all crashes would hit the same moment.
      return
    }
  }
}
