/** The kinds of failures in diagnostics. */

import t from 'tap'
import {
  isMalformed,
  unreachableCodeOf,
} from '../../../../../src/node/diagnostics/findings/derived-codes.ts'

t.test('the code of an unreachable peer counts over the error of the system', async (t) => {
  const unreachable = 'connect ECONNREFUSED 10.2.0.9:1'
  t.equal(unreachableCodeOf({ unreachable, unreachableCode: 'list-refused' }), 'list-refused')
  t.equal(unreachableCodeOf({ unreachable, unreachableCode: 'other' }), 'refused')
})

t.test('counters of malformed messages are recognised', async (t) => {
  const counters = ['refused: zre.md 2.3', 'hello-refused', 'refused: zmtp.md 1.1', 'dial-failed']
  t.strictSame(counters.filter(isMalformed), ['refused: zre.md 2.3', 'hello-refused'])
})
