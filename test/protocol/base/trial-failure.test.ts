/** The output of programs stays apart from the words around it. */

import t from 'tap'
import { joinFailures, readReasonParts } from '../../../protocol/base/trial-failure.ts'

t.test('joined failures keep their outputs out of the summary', async (t) => {
  const one = { reason: 'one said a', reasonParts: { summary: 'one', outputs: [['a']] } }
  const two = { reason: 'two said b', reasonParts: { summary: 'two', outputs: [['b']] } }
  t.strictSame(joinFailures(one, ', then ', two), {
    reason: 'one said a, then two said b',
    reasonParts: { summary: 'one, then two', outputs: [['a'], ['b']] },
  })
  t.strictSame(joinFailures('late: ', { reason: 'one' }), { reason: 'late: one' })
})

t.test('parts of another shape are ignored', async (t) => {
  const parts = { summary: 'one', outputs: [['a']] }
  t.same(readReasonParts(parts), parts)
  for (const wrong of [null, { outputs: [] }, { summary: '' }, { summary: '', outputs: [[1]] }])
    t.equal(readReasonParts(wrong), undefined)
})
