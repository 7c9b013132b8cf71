/**
 * The checker of the work that nodes do in a calm network, with histories that are written by hand.
 */

import t from 'tap'
import type { ExitCause } from '../../../protocol/peers/peer/peer-record.ts'
import { CheckedNodes } from '../../../sim/checker/checked-nodes.ts'
import { LimitChecks } from '../../../sim/checker/resource-checks.ts'

const EMPTY = { peers: [], connections: 0, dials: 0, arrivals: 0, counters: {}, log: {} }

/**
 * Checks a node that opens a connection in the quiet time, this long after the exit of its peer,
 * and returns the findings.
 */
function checker(cause: ExitCause, afterMs: number): string[] {
  const clock = { now: 0 }
  const nodes = new CheckedNodes(clock)
  const findings: string[] = []
  const checks = new LimitChecks({ clock, nodes }, { driftPpm: 0 }, (invariant, { expected }) => {
    findings.push(`${invariant}: ${expected}`)
  })
  const simulated = { uuid: 'alice', state: 'running', lyre: { diagnostics: () => EMPTY } }
  nodes.fault({ type: 'create', node: simulated })
  const alice = nodes.withUuid('alice')
  nodes.action(alice, { type: 'start' })
  nodes.event(alice, { type: 'enter', peer: { uuid: 'bob' } }, false)
  nodes.event(alice, { type: 'exit', peer: { uuid: 'bob' }, cause }, false)
  clock.now += afterMs
  checks.beginQuiet().connection({ type: 'opened', node: simulated })
  clock.now += 12_000
  checks.checkQuiet()
  return findings
}

const NEW_CONNECTION = ['I13: no new connection in 12 s without faults']

t.test('a node may look for a peer whose link broke late in the calm', async (t) => {
  t.same(checker('link', 25_000), [])
  t.same(checker('link', 35_000), NEW_CONNECTION, 'but not for longer than the expired timeout')
})

t.test('a node may not look for a peer that has expired or said goodbye', async (t) => {
  t.same(checker('expired', 25_000), NEW_CONNECTION)
  t.same(checker('goodbye', 25_000), NEW_CONNECTION)
})
