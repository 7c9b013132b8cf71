/** All targets, how a case is run, and how a failing case is reduced. */

import { callsTarget, valuesTarget } from './calls.ts'
import { certificateTarget } from './certificate.ts'
import { beaconTarget, framesTarget, zreTarget } from './codecs.ts'
import { pipeTarget, tabTarget } from './commands.ts'
import { curveTarget } from './curve.ts'
import { devicesTarget } from './devices.ts'
import { feedFilesTarget, feedsTarget } from './feeds.ts'
import { gossipTarget } from './gossip.ts'
import { harmonyTarget } from './harmony.ts'
import { jsonTarget, wordsTarget } from './json.ts'
import { leadersTarget } from './leaders.ts'
import { logTarget } from './log.ts'
import { logBatchesTarget } from './log-batches.ts'
import { mapFilesTarget, mapsTarget } from './maps.ts'
import { mdnsTarget } from './mdns.ts'
import { mqttTarget } from './mqtt.ts'
import { nodeTarget } from './node.ts'
import { offersTarget } from './offers.ts'
import { piecesTarget } from './pieces.ts'
import { Random } from './random.ts'
import { addressesTarget, plainTarget, topicsTarget, zapTarget } from './socket-formats.ts'
import { patternsTarget } from './socket-patterns.ts'
import { socketsTarget } from './sockets.ts'
import { statusTarget } from './status.ts'
import { newTally, type Tally, type Target } from './trial.ts'
import { zmtpTarget } from './zmtp.ts'

export const TARGETS: readonly Target[] = [
  beaconTarget,
  zreTarget,
  framesTarget,
  zmtpTarget,
  harmonyTarget,
  mdnsTarget,
  nodeTarget,
  gossipTarget,
  logTarget,
  curveTarget,
  certificateTarget,
  jsonTarget,
  wordsTarget,
  callsTarget,
  valuesTarget,
  pipeTarget,
  tabTarget,
  feedsTarget,
  feedFilesTarget,
  leadersTarget,
  mqttTarget,
  statusTarget,
  piecesTarget,
  devicesTarget,
  offersTarget,
  logBatchesTarget,
  addressesTarget,
  topicsTarget,
  plainTarget,
  zapTarget,
  patternsTarget,
  socketsTarget,
  mapsTarget,
  mapFilesTarget,
]

/** The most runs for reducing one failure. */
const SHRINK_RUNS_MAX = 400
/** Numbers that no step has, for the draws at the beginning and the end of a case. */
const BEGINNING = -1
const END = -2

/** A case. Its number selects the target, unless one is given. */
export type Case = { readonly seed: number; readonly number: number; readonly target?: Target }

export type Failure = {
  readonly number: number
  readonly target: string
  readonly error: string
  /** The steps that the failure needs. */
  readonly steps: readonly number[]
}

/** Converts the number of a case of one target into its number among all cases. */
export function numberOf(target: Target, index: number): number {
  return index * TARGETS.length + TARGETS.indexOf(target)
}

export function targetOf(number: number): Target {
  return TARGETS[number % TARGETS.length] as Target
}

const random = new Random()

/**
 * Millions of WireErrors occur, and their stacks would take most of the time. So errors have none
 * unless one is examined.
 */
export async function withoutStacks<T>(act: () => Promise<T>): Promise<T> {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 0
  try {
    return await act()
  } finally {
    Error.stackTraceLimit = stackTraceLimit
  }
}

/**
 * Runs one case, and throws if a rule is broken. `steps`: runs only these.
 * @returns the steps that were run.
 */
export async function runCase(
  { seed, number, target = targetOf(number) }: Case,
  { tally, steps }: { readonly tally: Tally; readonly steps?: readonly number[] | undefined },
  done: number[] = [],
): Promise<void> {
  const trial = await target.begin(random.seed(seed, number, BEGINNING), tally)
  const count = steps?.length ?? target.stepsMax
  for (let index = 0; index < count && !trial.over; index++) {
    const step = steps === undefined ? index : (steps[index] as number)
    done.push(step)
    trial.step(random.seed(seed, number, step))
  }
  await trial.end(random.seed(seed, number, END))
}

/** Repeats a failing case without some of its steps, for as long as it fails in the same way. */
export async function shrink(at: Case, first: unknown): Promise<Failure> {
  const { number, target = targetOf(number) } = at
  const fails = async (steps: readonly number[] | undefined, done: number[]) => {
    try {
      await runCase(at, { tally: newTally(), steps }, done)
      return false
    } catch (error) {
      return kind(error) === kind(first)
    }
  }
  let steps: number[] = []
  let runs = 0
  if (await fails(undefined, steps)) {
    for (let size = Math.ceil(steps.length / 2); size >= 1; size = size > 1 ? size >> 1 : 0) {
      for (let start = 0; start < steps.length && runs < SHRINK_RUNS_MAX; runs++) {
        const rest = [...steps.slice(0, start), ...steps.slice(start + size)]
        if (await fails(rest, [])) steps = rest
        else start += size
      }
    }
  }
  return { number, target: target.name, error: String(first), steps }
}

/** The counts of one target. */
export type Progress = Tally & { readonly name: string; cases: number; cpuMs: number }

/** The limits and callbacks of a long run. */
export type Plan = {
  readonly seed: number
  readonly inputs: number
  readonly seconds: number
  /** Runs only this target; all if undefined. */
  readonly target: string | undefined
  /** Called with the number of each case before it runs, so that an endless one can be reported. */
  readonly begin?: (number: number) => void
  readonly failed?: (failure: Failure) => void
  readonly progress?: (progress: readonly Progress[]) => void
}

/** The number of inputs after which the next target follows. */
const TURN_INPUTS = 100_000
/** A target that has failed this often is not run again. */
const FAILURES_MAX = 3

/** Runs cases of each target in turn, until the inputs or the time are used up. */
export async function runMany(plan: Plan): Promise<readonly Progress[]> {
  const targets = TARGETS.filter(({ name }) => (plan.target ?? name) === name)
  const shares = targets.reduce((sum, { share }) => sum + share, 0)
  const progress = targets.map(({ name }) => ({ name, cases: 0, cpuMs: 0, ...newTally() }))
  const failures = targets.map(() => new Map<string, Failure>())
  const endAt = performance.now() + plan.seconds * 1_000

  for (let goal = 0; goal < plan.inputs && performance.now() < endAt; ) {
    goal = Math.min(plan.inputs, goal + TURN_INPUTS)
    for (const [index, target] of targets.entries()) {
      const tally = progress[index] as Progress
      const failed = failures[index] as Map<string, Failure>
      const share = (goal * target.share) / shares

      const before = process.cpuUsage()
      while (tally.inputs < share && performance.now() < endAt && failed.size < FAILURES_MAX) {
        const at = { seed: plan.seed, number: numberOf(target, tally.cases++) }
        plan.begin?.(at.number)
        await runCase(at, { tally }).catch(async (error) => {
          if (failed.has(kind(error))) return
          const failure = await shrink(at, error)
          failed.set(kind(error), failure)
          plan.failed?.(failure)
        })
      }
      const { user, system } = process.cpuUsage(before)
      tally.cpuMs += (user + system) / 1_000
    }

    plan.progress?.(progress)
  }

  return progress
}

/** Removes numbers from a message, because they differ from run to run. */
function kind(error: unknown): string {
  return String(error).replaceAll(/[0-9a-f]{32}|\d+/g, '#')
}
