/** The shrinker, with runs that are only functions of their schedules. */

import t from 'tap'
import { shrink } from '../../../sim/runs/schedule-shrinker.ts'
import { wholeList } from '../../support/list-patterns.ts'

const FAILURE = { check: 'kept', at: 1e6 }

/** Pauses at 0, 1, 2 and so on. */
function pauses(count) {
  return Array.from({ length: count }, (_, at) => ({ kind: 'pause', at, ms: 1, machines: ['a'] }))
}

/** Shrinks a schedule. `fails` gets the times of the faults of a run. */
async function shrunk(schedule, fails, options) {
  const play = async (some) => (fails(some.map(({ at }) => at)) ? FAILURE : undefined)
  const result = await shrink({ schedule, failure: FAILURE }, play, options)
  return { ...result, times: result.schedule.map(({ at }) => at) }
}

const needs =
  (...wanted) =>
  (times) =>
    wanted.every((at) => times.includes(at))

t.test('three of 15 faults, and two of 500, are found within 100 runs', async (t) => {
  for (const [count, wanted] of [
    [15, [0, 7, 14]],
    [500, [3, 401]],
    [15, []],
  ]) {
    const { times, isMinimal } = await shrunk(pauses(count), needs(...wanted))
    t.same({ times, isMinimal }, { times: wanted, isMinimal: true })
  }
})

t.test('a fault that only later becomes needless is removed too', async (t) => {
  const fails = (times) => times.includes(1) && (!times.includes(0) || times.includes(2))
  t.same((await shrunk(pauses(3), fails)).times, [1])
})

t.test('faults that cannot go one by one go together', async (t) => {
  const fails = (times) => times.length === 6 || times.join() === '1,4'
  t.same((await shrunk(pauses(6), fails)).times, [1, 4])
})

t.test(
  'the failure of another check does not count, and the result is that of its run',
  async (t) => {
    const play = async (some) => ({
      check: some.some(({ at }) => at === 2) ? 'kept' : 'other',
      at: 1e6,
      count: some.length,
    })
    const result = await shrink({ schedule: pauses(5), failure: { ...FAILURE, count: 5 } }, play)
    t.match(result, { schedule: wholeList([{ at: 2 }]), failure: { check: 'kept', count: 1 } })
  },
)

t.test('a fault that only shifts the timing is removed', async (t) => {
  const [first, second] = pauses(2)
  const fails = (times) => times.join() === '0,5000' || times.some((at) => at > 4_000 && at < 4_600)
  t.same((await shrunk([first, { ...second, at: 5_000 }], fails)).times, [4_530])
})

t.test('a remaining fault hits fewer machines and ends sooner', async (t) => {
  const crash = { kind: 'crash', at: 5, by: 'power' }
  const schedule = [{ ...crash, ms: 16_000, machines: ['a', 'b', 'c'], keepPort: true }]
  const play = async ([fault]) =>
    fault?.machines.includes('b') && fault.ms > 3_000 ? FAILURE : undefined
  const result = await shrink({ schedule, failure: FAILURE }, play)
  t.strictSame(result.schedule, [{ ...crash, ms: 4_000, machines: ['b'] }])
})

t.test('a limit or a signal ends the search with the best schedule so far', async (t) => {
  const stop = new AbortController()
  const progress = ({ runs }) => runs === 5 && stop.abort()
  for (const options of [{ runsMax: 5 }, { signal: stop.signal, progress }]) {
    const { runs, times, isMinimal } = await shrunk(pauses(40), needs(0, 1, 2), options)
    t.same({ runs, isMinimal }, { runs: 5, isMinimal: false })
    t.ok(needs(0, 1, 2)(times) && times.length < 40)
  }
})
