import t from 'tap'
import { checkLines, describeCounts } from '../../../sim/sweeps/result-formatting.ts'
import { Totals } from '../../../sim/sweeps/totals.ts'
import { wholeList } from '../../support/list-patterns.ts'

/** The totals of seeds 1 to `last`, of which these ran. */
function totalsOf(last, seeds, verdictOf = (_seed) => ({})) {
  const totals = new Totals({ first: 1, last })
  for (const seed of seeds) {
    const usual = { verdict: 'passed', digest: `d${seed}`, virtualSeconds: 1, steps: 1 }
    const checks = { checks: ['kept'], sometimes: { retry: false }, warnings: [], plan: {} }
    totals.add(seed, { type: 'ended', verdict: { ...usual, ...checks, ...verdictOf(seed) } })
  }
  return totals
}

const FAILED = { verdict: 'failed', failure: { check: 'kept', at: 0 } }

t.test('the digest depends on the runs, not on the order in which they ended', async (t) => {
  const digests = [
    [1, 2, 4],
    [4, 2, 1],
    [1, 2, 3],
  ].map((seeds) => totalsOf(4, seeds).digest)
  t.equal(digests[0], digests[1])
  t.not(digests[0], digests[2])
})

t.test('one run is enough for sometimes', async (t) => {
  const totals = totalsOf(3, [1, 2, 3], (seed) => ({ sometimes: { retry: seed === 2 } }))
  t.equal(totals.ending, 'passed')
  t.same(checkLines(totals), ['  "retry" was true in 1 of 3 runs'])
})

t.test('sometimes fails only if many seeds all ran and passed', async (t) => {
  const missed = totalsOf(2, [1, 2])
  t.same(missed.missed, ['retry'])
  t.match(describeCounts(missed, false), /^FAILED .* 2 passed, but a situation was never reached/)
  t.equal(totalsOf(1, [1]).ending, 'passed', 'one seed')
  t.equal(totalsOf(3, [1, 2]).ending, 'passed', 'a budget')
  t.same(totalsOf(2, [1, 2], () => FAILED).missed, [], 'failures')
})

t.test('many failing seeds take one line', async (t) => {
  const seeds = Array.from({ length: 500 }, (_, index) => 500 - index)
  const [line] = checkLines(totalsOf(500, seeds, () => FAILED))
  t.equal(line, '  "kept" failed with 500 seeds: 1 2 3 4 5 6 7 8 9 10 11 12 and 488 more')
})

t.test('each line that threw is named once, with its count and lowest seed', async (t) => {
  const totals = totalsOf(7, [7, 6, 5, 4, 3, 2, 1], (seed) => ({
    warnings: [`error, thrown at a.js:${seed % 6}:1: no ${seed}`],
  }))
  t.same(
    [...totals.warnings],
    [
      'error, thrown at a.js:1:1: no 1 (2 times, seed 1)',
      ...[2, 3, 4, 5, 6].map(
        (seed) => `error, thrown at a.js:${seed % 6}:1: no ${seed} (once, seed ${seed})`,
      ),
    ],
  )
})

t.test('a line has never worked if three seeds or all show it, and none refutes it', async (t) => {
  const line = { kind: 'call', program: 'a', site: 'a.js:1:1', text: 'no', refutedBy: ['line'] }
  const sweep = (...runs) =>
    totalsOf(runs.length, [...runs.keys()].map((index) => index + 1).reverse(), (seed) => {
      const run = runs[seed - 1]
      const suspicions =
        run === 'worked' ? [] : [{ ...line, count: 2, isEvident: run === 'failed' }]
      return {
        plan: {},
        work: { programs: [], proofs: run === 'worked' ? ['line'] : [], suspicions },
      }
    }).work.neverWorked

  t.match(
    sweep('fault', 'failed', 'failed', 'failed'),
    wholeList([{ count: 8, seed: 2, isFailure: false }]),
  )
  t.equal(sweep('failed', 'failed').length, 1)
  t.same(sweep('fault', 'failed', 'failed'), [])
  t.same(sweep('failed', 'failed', 'failed', 'worked'), [])
})
