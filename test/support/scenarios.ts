import { planScenario, runScenario } from '../../sim/scenarios/run.ts'
import { scenario } from '../../sim/scenarios/scenario.ts'
import { Totals } from '../../sim/sweeps/totals.ts'
// saveFeed() loads this on demand. From source, that would start a compiler in a simulated program.
import '../../src/libraries/services/index.ts'

/** Runs a scenario for ten virtual seconds under these faults. */
export function play(define, schedule = [], { watch = {}, seed = 1, calmMs = 10_000 } = {}) {
  return runScenario(scenario(define), { seed, stormMs: 0, calmMs, schedule }, watch)
}

/**
 * Runs a scenario under the faults that a seed draws.
 * @returns what has failed, if anything.
 */
export async function failureOf(played, seed) {
  return (await runScenario(played, planScenario(played, { seed }))).failure
}

/** The totals of the seeds from 1 to `last`, played in this thread. */
export async function totalsOf(played, last, options = {}) {
  const totals = new Totals({ first: 1, last })
  for (let seed = 1; seed <= last; seed++) {
    const verdict = await runScenario(played, planScenario(played, { seed, ...options }))
    totals.add(seed, { type: 'ended', verdict })
  }
  return totals
}

/** The first failure among the seeds from 1 to `last`, for a scenario with a planted bug. */
export async function findFailure(played, last) {
  for (let seed = 1; seed <= last; seed++) {
    const failure = await failureOf(played, seed)
    if (failure !== undefined) return failure
  }
  return undefined
}

/**
 * Runs one program called `ada`.
 * @returns the verdict.
 */
export function playProgram(main, schedule = [], options = {}) {
  const define = ({ program, always }) => {
    program('ada', main)
    always('nothing', () => true)
  }
  return play(define, schedule, options)
}

/** What a program passes to `see`. The run has to pass. */
export async function seenBy(main, schedule = [], options = {}) {
  const seen = []
  const see = (...values) => void seen.push(...values)
  const { failure } = await playProgram((context) => main(see, context), schedule, options)
  if (failure !== undefined) throw new Error(`${failure.text}\n${failure.stack}`)
  return seen
}

export function fault(kind, at, ms, more = {}) {
  const how = kind === 'power' || kind === 'kill' ? { kind: 'crash', by: kind } : { kind }
  return { ...how, at, ms, machines: ['ada'], ...more }
}

/**
 * Adds the check that each problem ends with its cause. Losses stay, and so does the report of a
 * crash loop.
 */
export function checkProblemsEnd({ eventually, problems }) {
  const stays = ({ count, code }) => count !== null || code === 'peer-restarting'
  eventually('no problem is left', () => problems().every(stays))
}
