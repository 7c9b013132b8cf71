import t from 'tap'
import { describeTotals } from '../../../../cli/subcommands/sim/summary.ts'
import { Totals } from '../../../../sim/sweeps/totals.ts'

t.test('the summary of a workload names each seed that did not pass', async (t) => {
  const totals = new Totals({ first: 1, last: 30 })
  const seeds = Array.from({ length: 30 }, (_, index) => index + 1)
  const verdict = { verdict: 'failed', digest: 'ab', virtualSeconds: 1, steps: 1, events: 1 }
  for (const seed of seeds) {
    totals.add(seed, seed % 2 ? { type: 'died', reason: '' } : { type: 'ended', verdict })
  }
  const text = describeTotals(totals, { subject: {}, isInterrupted: false, wallSeconds: 1 })
  t.match(text, `\n  seeds   ${seeds.join(' ')}\n`)
})
