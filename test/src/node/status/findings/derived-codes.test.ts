/** Diagnostics that an older version saved have reasons without codes. */

import t from 'tap'
import { Simulation } from '../../../../../sim/index.ts'
import {
  isMalformed,
  unreachableCodeOf,
  withCodes,
} from '../../../../../src/node/status/findings/derived-codes.ts'
import type { Evidence } from '../../../../../src/node/status/findings/evidence.ts'
import { findingsOf } from '../../../../../src/node/status/findings.ts'

/** The evidence of a node, with reasons of many kinds. */
async function evidenceOf(): Promise<Evidence> {
  await using simulation = new Simulation({ seed: 1 })
  const ada = simulation.createLyre()
  const bob = simulation.createLyre()
  await Promise.all([ada.start(), bob.start()])
  await simulation.run(3_000)

  const { interface: choice, beacon, peers, ...more } = ada.diagnostics()
  const [chosen] = choice?.chosen ?? []
  const [peer] = peers
  if (choice === null || beacon === null || chosen === undefined || peer === undefined) {
    throw new Error('the node is not complete')
  }

  const wlan0 = { name: 'wlan0', address: '10.2.0.7' }
  const reasons = ['no answer', 'connect ECONNREFUSED 10.2.0.9:1', 'closed before the handshake']
  return {
    ...more,
    interface: {
      chosen: [{ ...chosen, reason: 'asked for as eth0', named: true }],
      skipped: [
        { ...wlan0, code: 'cannot-listen', reason: 'cannot listen at TCP port 1: EADDRINUSE' },
        { ...wlan0, code: 'ipv6-off', reason: 'IPv6 is switched off' },
        { ...wlan0, code: 'other-kind', reason: 'it has a link-local address' },
      ],
      unlisted: { count: 1, error: 'EMFILE', code: 'files-exhausted', msAgo: 0 },
    },
    beacon: {
      ...beacon,
      failures: [
        {
          ...wlan0,
          to: '10.2.0.255',
          count: 1,
          error: 'send EPERM',
          code: 'not-permitted',
          msAgo: 0,
        },
        { ...wlan0, to: '10.2.0.255', count: 1, error: 'it failed', code: 'other', msAgo: 0 },
      ],
    },
    peers: reasons.map((unreachable) => ({ ...peer, state: 'discovered', unreachable })),
  }
}

t.test('missing codes are derived from the texts of older diagnostics', async (t) => {
  const evidence: Evidence = JSON.parse(JSON.stringify(await evidenceOf()))
  const older: Evidence = JSON.parse(
    JSON.stringify(evidence, (key, value) => (/^(code|named)$/.test(key) ? undefined : value)),
  )
  t.strictNotSame(older, evidence)
  t.strictSame(withCodes(older), withCodes(evidence))
  t.strictSame(findingsOf(older), findingsOf(evidence))
  t.strictSame(older.peers.map(unreachableCodeOf), ['other', 'refused', 'handshake-lost'])
})

t.test('the code of an unreachable peer counts over its text', async (t) => {
  const [, , peer] = (await evidenceOf()).peers
  t.equal(unreachableCodeOf({ ...peer, unreachableCode: 'list-refused' }), 'list-refused')
  t.equal(unreachableCodeOf({ ...peer, unreachableCode: 'other' }), 'other')
})

t.test('counters of malformed messages are recognised', async (t) => {
  const counters = ['refused: zre.md 2.3', 'hello-refused', 'refused: zmtp.md 1.1', 'dial-failed']
  t.strictSame(counters.filter(isMalformed), ['refused: zre.md 2.3', 'hello-refused'])
})
