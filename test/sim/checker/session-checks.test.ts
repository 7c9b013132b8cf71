/** The checker of sessions, with histories that are written by hand. */

import t from 'tap'
import { encodeMark, LOG_CHANNEL } from '../../../protocol/channels/channels.ts'
import { CheckedNodes } from '../../../sim/checker/checked-nodes.ts'
import { MessageChecks } from '../../../sim/checker/delivery-checks.ts'
import { RecentFaults } from '../../../sim/checker/recent-faults.ts'
import { SessionChecks } from '../../../sim/checker/session-checks.ts'

const LOGS = [encodeMark({ type: 'message', name: LOG_CHANNEL }), new Uint8Array(100)]

/**
 * Whether the checker objects if alice stops, and bob lets her expire without a goodbye.
 * @param logs the fate of her whisper with logs, if she sends one: `waiting`, `arrived`, or
 *   `dropped` with an earlier session.
 */
function missesGoodbye({
  isSlow = false,
  hasWifi = false,
  whispers = false,
  powerSaveMs = 0,
  logs,
}) {
  const clock = { now: 0 }
  const nodes = new CheckedNodes(clock)
  const recentFaults = new RecentFaults(clock, { hasWifi })
  const conditions = { travelMs: 1, isSlow }
  const findings: string[] = []
  const report = (invariant: string) => findings.push(invariant)
  const messages = new MessageChecks({ clock, nodes, recentFaults }, conditions, report)
  const checks = new SessionChecks({ clock, nodes, recentFaults, messages }, conditions, report)

  const [alice, bob] = ['alice', 'bob'].map((uuid) => {
    nodes.fault({ type: 'create', node: { uuid, machine: uuid, lyre: {} } })
    nodes.action(nodes.withUuid(uuid), { type: 'start' })
    return nodes.withUuid(uuid)
  })
  nodes.event(bob, { type: 'enter', peer: { uuid: 'alice' } }, false)
  recentFaults.fault({ type: 'machine', machine: 'bob', settings: { powerSaveMs } })

  clock.now = 10_000
  const whisper = { type: 'whisper', uuid: 'bob', content: [new Uint8Array(100)], count: 1 }
  if (whispers) messages.action(alice, whisper)
  if (logs) messages.action(alice, { ...whisper, content: LOGS })
  if (logs === 'arrived') messages.event(bob, { type: 'whisper', peer: alice, content: LOGS })
  if (logs === 'dropped') messages.event(alice, { type: 'enter', peer: bob })
  nodes.action(alice, { type: 'stop' })
  nodes.event(alice, { type: 'stop' }, false)

  clock.now = 40_000
  checks.event(bob, { type: 'exit', peer: { uuid: 'alice' }, cause: 'expired', lost: 0 })
  return findings.includes('I17')
}

t.test('a goodbye may get lost behind a message on a slow connection', async (t) => {
  t.equal(missesGoodbye({ isSlow: true, whispers: true }), false)
  t.equal(missesGoodbye({ isSlow: true }), true, 'but not without a message')
  t.equal(missesGoodbye({ whispers: true }), true, 'and not on a fast connection')
})

t.test('a goodbye may get lost behind logs on a slow connection', async (t) => {
  t.equal(missesGoodbye({ isSlow: true, logs: 'waiting' }), false)
  t.equal(missesGoodbye({ isSlow: true, logs: 'arrived' }), true, 'but not if they have arrived')
  t.equal(missesGoodbye({ isSlow: true, logs: 'dropped' }), true, 'or were of an earlier session')
  t.equal(missesGoodbye({ logs: 'waiting' }), true, 'and not on a fast connection')
})

t.test('a goodbye may get lost on WiFi while a radio saves power', async (t) => {
  t.equal(missesGoodbye({ hasWifi: true, powerSaveMs: 3_000 }), false)
  t.equal(missesGoodbye({ hasWifi: true }), true, 'but not if the radio stays awake')
  t.equal(missesGoodbye({ powerSaveMs: 3_000 }), true, 'and not on cables')
})

/** Whether the checker objects if bob still sees alice, who has crashed at 10 s. */
function missesExit({ enteredAt, checkedAt }) {
  const clock = { now: 0 }
  const nodes = new CheckedNodes(clock)
  const findings: string[] = []
  const run = { clock, nodes, recentFaults: new RecentFaults(clock, {}) }
  const checks = new SessionChecks(run, {}, (invariant) => findings.push(invariant))
  const [alice, bob] = ['alice', 'bob'].map((uuid) => {
    const lyre = { peers: () => [{ uuid: 'alice' }], peerGroups: () => [] }
    nodes.fault({ type: 'create', node: { uuid, machine: uuid, state: 'running', lyre } })
    nodes.action(nodes.withUuid(uuid), { type: 'start' })
    return nodes.withUuid(uuid)
  })

  clock.now = enteredAt
  nodes.event(bob, { type: 'enter', peer: { uuid: 'alice' } }, false)
  Object.assign(alice, { state: 'crashed', endedAt: 10_000 })
  clock.now = checkedAt
  checks.checkCalm()
  return findings.includes('I8')
}

t.test('a crashed peer whose HELLO was read late gets the time to expire', async (t) => {
  t.equal(missesExit({ enteredAt: 57_000, checkedAt: 80_000 }), false)
  t.equal(missesExit({ enteredAt: 57_000, checkedAt: 91_000 }), true, 'but no longer')
  t.equal(missesExit({ enteredAt: 9_000, checkedAt: 30_000 }), true, 'and only such a peer')
})
