/** Releases up to 0.7 send sentences where later ones send fields. */

import t from 'tap'
import {
  earlierReasonParts,
  earlierSkipCode,
  earlierUnreachableCode,
  isEarlierNamed,
} from '../../../protocol/base/earlier-texts.ts'
import { readProblem } from '../../../protocol/status/status.ts'

t.test('the output in a reason is told from the words around it', async (t) => {
  const then = '; then the previous version failed, too: '
  t.same(earlierReasonParts(`one. It printed: a; b | c${then}two, and printed: d; going back`), {
    summary: `one${then}two; going back`,
    outputs: [['a; b', 'c'], ['d']],
  })
  t.equal(earlierReasonParts('its disk is full'), undefined)
})

t.test('the cause of a problem comes from its text only if the field is missing', async (t) => {
  const text = 'a node without a listed device key may not join. If it belongs to you, ...'
  const problem = { code: 'would-refuse', subject: '', text, ageMs: 0 }
  t.equal(readProblem(problem)?.cause, 'no-device-key')
  t.equal(readProblem({ ...problem, cause: 'another' })?.cause, 'another')
  t.equal(readProblem({ ...problem, text: 'pi may not call fan.' })?.cause, undefined)
})

t.test('the reasons in saved diagnostics get codes', async (t) => {
  const unreachable = [
    'the peer says: the list of devices refuses this connection',
    'another peer is at its endpoint',
    'closed before the handshake was done',
    'no answer from its inbox',
  ]
  t.same(unreachable.map(earlierUnreachableCode), [
    'list-refused',
    'endpoint-taken',
    'handshake-lost',
    'other',
  ])

  const skipped = ['cannot listen at TCP port 1', 'IPv6 is switched off', 'it is down']
  t.same(skipped.map(earlierSkipCode), ['cannot-listen', 'ipv6-off', 'other-kind'])
  t.same(['asked for as eth0', 'it has a private address'].map(isEarlierNamed), [true, false])
})
