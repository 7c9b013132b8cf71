/** The checker of problems, with faults at chosen times. */

import t from 'tap'
import { ProblemChecks } from '../../../sim/checker/problem-report-checks.ts'
import { RecentFaults } from '../../../sim/checker/recent-faults.ts'

const SPLIT = { type: 'partition', sides: [['alice'], ['bob']] }
const HEAL = { type: 'heal' }
const UNPLUG = { type: 'cable', machine: 'bob', isUp: false }
const PLUG = { ...UNPLUG, isUp: true }

/**
 * The second at which the checker misses the report of a session that stalls from second 10 on.
 * The keys of `faults` are seconds.
 */
function missedAt(faults): number | undefined {
  const clock = { now: 0 }
  const recentFaults = new RecentFaults(clock, {})
  const findings = []
  const checks = new ProblemChecks({ clock, nodes: {}, recentFaults }, {}, (invariant) => {
    findings.push(invariant)
  })
  const pair = ['alice', 'bob'].map((machine) => ({ simulated: { machine } }))
  const messages = { stalledPairs: (since) => (since >= 10_000 ? [[...pair, 10_000]] : []) }

  for (let second = 0; second < 200; second++) {
    clock.now = second * 1_000
    if (second in faults) recentFaults.fault(faults[second])
    checks.checkStorm(messages)
    if (findings.includes('I22')) return second
  }
}

t.test('nodes have a minute to report a stalled session', async (t) => {
  t.equal(missedAt({}), 70)
  t.equal(missedAt({ 1: SPLIT, 9: HEAL }), 70, 'also after an earlier outage')
  t.equal(missedAt({ 20: { ...SPLIT, sides: [['carol']] } }), 70, 'or while others are cut off')
})

t.test('the time in which two nodes cannot connect does not count', async (t) => {
  t.equal(missedAt({ 20: SPLIT, 50: HEAL }), 100, 'in a partition')
  t.equal(missedAt({ 20: UNPLUG, 50: PLUG }), 100, 'without a cable')
  const stall = { type: 'stall', from: 'alice', to: 'bob', untilAt: 50_000 }
  t.equal(missedAt({ 20: stall }), 100, 'while their link stalls')
  t.equal(missedAt({ 20: SPLIT, 30: UNPLUG, 40: HEAL, 50: PLUG }), 100, 'once if outages overlap')
})
