// An ambush is a crash that a disk call triggers. A program is between two calls for a few milliseconds, which a crash at a random time
// nearly always misses. An ambush also still hits the same call when the shrinker removes other faults.

import type { FaultOf, Schedule, ScheduledFault } from '../runs/faults/scheduled-fault.ts'
import type { Simulation } from '../simulation.ts'
import type { DiskRecord, HistoryObserver } from '../world/history.ts'
import type { Random } from '../world/random.ts'

type Crash = FaultOf<'crash'>

/** How long a call must not have occurred to start the count. Otherwise frequent calls (a log) would hide rare ones (a snapshot). */
const RESTS_MS = [0, 0, 2_500, 7_500]
/** Replacing a file atomically takes eight calls. */
const CALLS_MAX = 10
/** The share of crashes that wait from the beginning, when programs create their files. */
const EARLY_SHARE = 0.1
/** The resolution of virtual time. The crash comes after the call, and before the next one. */
const STRIKE_MS = 0.001

/** Adds a crash that waits for disk calls for each crash of a schedule. Programs that use no disk do not notice them. */
export function addAmbushes(
  schedule: Schedule,
  machines: readonly string[],
  random: Random,
): Schedule {
  const crashes = schedule.filter((fault) => fault.kind === 'crash')
  const ambushes = crashes.map((crash) => ({
    ...crash,
    at: random.chance(EARLY_SHARE) ? 0 : random.below(Math.floor(crash.at) + 1),
    machines: [random.pick(machines)],
    // Short sequences of calls are the most common.
    diskCalls: random.between(1, random.between(1, CALLS_MAX)),
    restedMs: random.pick(RESTS_MS),
  }))
  return [...schedule, ...ambushes].sort((one, other) => one.at - other.at)
}

/** Whether a fault waits for disk calls. */
export function isAmbush(fault: ScheduledFault): fault is Crash {
  return fault.kind === 'crash' && fault.diskCalls !== undefined
}

/** Counts the disk calls of a run, and schedules each waiting crash once it has seen enough of them. */
export class Ambushes implements HistoryObserver {
  readonly #simulation: Simulation
  readonly #strike: (crash: Crash) => void
  /** The crashes that still wait, with the calls that each has counted. */
  readonly #counts: Map<Crash, number>
  /** When each machine last made each call. */
  readonly #madeAt = new Map<string, number>()
  /** Fires the crash that the latest call has triggered, without waiting for its timer. */
  #due: (() => void) | undefined

  constructor(simulation: Simulation, crashes: readonly Crash[], strike: (crash: Crash) => void) {
    this.#simulation = simulation
    this.#strike = strike
    this.#counts = new Map(crashes.map((crash) => [crash, 0]))
  }

  /** Call this right after a blocking call. It takes no virtual time, so its crash cannot wait for a timer. */
  strikeNow(): void {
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
        const strike = () => this.#strike({ ...plain, at: simulation.now, after })
        const cancel = simulation.schedule(STRIKE_MS, strike)
        this.#due = () => {
          cancel()
          strike()
        }
      }
      // A call counts for one crash only, or all crashes would hit the same moment.
      return
    }
  }
}
