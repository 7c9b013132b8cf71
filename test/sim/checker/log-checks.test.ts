/** The checker of collected logs, with histories that are written by hand. */

import t from 'tap'
import { CheckedNodes } from '../../../sim/checker/checked-nodes.ts'
import { LOGGED_AT, LogChecks } from '../../../sim/checker/log-checks.ts'

/** Alice has logged three records at second 1, and is a peer of the collector. */
function create({ isSlow = false } = {}) {
  const clock = { now: 0, wallAheadMs: 0, wall: () => clock.now + clock.wallAheadMs }
  const nodes = new CheckedNodes(clock)
  const findings: string[] = []
  const checks = new LogChecks(clock, nodes, { isSlow }, (invariant, { expected }) => {
    findings.push(`${invariant}: ${expected}`)
  })

  const start = (uuid: string, records: number, logPort?: number) => {
    const lyre = { clock, diagnostics: () => ({ log: { records } }) }
    nodes.fault({ type: 'create', node: { uuid, state: 'running', lyre, logPort } })
    nodes.action(nodes.withUuid(uuid), { type: 'start' })
    return nodes.withUuid(uuid)
  }
  start('alice', 3)
  const collector = start('collector', 0, 9_000)
  nodes.event(collector, { type: 'enter', peer: { uuid: 'alice' } }, false)
  checks.event(collector)
  clock.now = 1_000

  let sequence = 0
  const collect = (time: number) => {
    const record = { level: 'info', sequence: ++sequence, fields: { [LOGGED_AT]: 1_000 } }
    checks.line({ event: 'record', node: { uuid: 'alice' }, time, record })
  }
  return { clock, checks, collect, findings }
}

const WRONG_TIME = ['I24: a record at its time']

t.test('the first record may have the time from before the clock was set', async (t) => {
  const { clock, collect, findings } = create()
  clock.wallAheadMs = 3_600_000
  collect(1_000)
  t.same(findings, [])
  collect(1_800_000)
  t.same(findings, WRONG_TIME, 'but no record may have a time that neither clock had')
})

t.test('a slow connection may date a record as late as its arrival', async (t) => {
  const findingsOf = (isSlow: boolean, time: number) => {
    const { clock, collect, findings } = create({ isSlow })
    clock.now = 100_000
    collect(time)
    return findings
  }
  t.same(findingsOf(true, 100_000), [])
  t.same(findingsOf(true, 101_000), WRONG_TIME, 'but not later')
  t.same(findingsOf(false, 100_000), WRONG_TIME, 'and a fast one only a minute late')
})

t.test('a backlog may outlast the calm on a slow connection if records arrive', async (t) => {
  const findingsOf = (isSlow: boolean, arrives: boolean) => {
    const { checks, collect, findings } = create({ isSlow })
    collect(1_000)
    checks.checkCalm()
    if (arrives) collect(1_000)
    checks.checkSettled()
    return findings
  }
  const missing = ['I24: 3 records that are collected or counted as lost']
  t.same(findingsOf(true, true), [])
  t.same(findingsOf(true, false), missing, 'but not if none arrives')
  t.same(findingsOf(false, true), missing, 'and not on a fast connection')
})
