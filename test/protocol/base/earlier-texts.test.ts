/** Releases up to 0.8 send sentences where later ones send fields. */

import t from 'tap'
import {
  earlierKeyMismatchCount,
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

t.test('so do its version and the name of its peer', async (t) => {
  const read = (code, more) => readProblem({ code, subject: '', text: '', ageMs: 0, ...more })
  const text = 'the update to version 9c1e07b2 has failed: it crashed'
  t.equal(read('update-failed', { text })?.version, '9c1e07b2')
  t.equal(
    read('update-waiting', { text: 'the rollout of 9c1e07b2 has stopped' })?.version,
    '9c1e07b2',
  )
  t.equal(read('update-failed', { text, version: '41d8aa3f' })?.version, '41d8aa3f')
  t.equal(read('own-code', { text })?.version, undefined)

  t.equal(read('peer-missing', { subject: 'pump (4f1c2a)' })?.peerName, 'pump')
  t.equal(read('peer-missing', { subject: 'pump#4f1c2a', peerName: 'pump' })?.peerName, 'pump')
  t.equal(read('peer-missing', { subject: 'pump' })?.peerName, undefined)
})

t.test('saved diagnostics count other keys by the rules in their counters', async (t) => {
  const counters = {
    'refused: curve.md 4.1': 3,
    'refused: curve.md 4.4': 1,
    'refused: zre.md 2.3': 9,
  }
  t.equal(earlierKeyMismatchCount(counters), 4)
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
