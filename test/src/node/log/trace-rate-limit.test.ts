import t from 'tap'
import type { Trace } from '../../../../protocol/peers/effects.ts'
import { TraceRateLimit } from '../../../../src/node/log/trace-rate-limit.ts'

t.test('fifty traces of a type pass each second, others are counted', async (t) => {
  const told: Trace[] = []
  const traces = new TraceRateLimit((trace) => told.push(trace))
  for (let count = 0; count < 80; count++) traces.handleTrace({ type: 'dial' }, 10)
  traces.handleTrace({ type: 'drop' }, 10)
  t.equal(told.length, 51)
  traces.handleTrace({ type: 'dial' }, 1_009)
  t.equal(told.length, 51)
  traces.handleTrace({ type: 'dial' }, 1_010)
  t.strictSame(told.slice(51), [
    { type: 'traces-left-out', reason: '31 more of type dial' },
    { type: 'dial' },
  ])
  traces.handleTrace({ type: 'dial' }, 5_000)
  t.equal(told.length, 54, 'nothing was left out since')
})
