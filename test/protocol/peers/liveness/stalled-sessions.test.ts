/**
 * Contacts whose messages do not get through, and what else a node says about its peers for a
 * status.
 */

import t from 'tap'
import { Machine, uuidOf } from '../../../support/harmony.ts'

/** Peer 1 has our HELLO, and not the whisper after it. */
function blocked(): Machine {
  const machine = new Machine({
    evasiveTimeoutMs: 60_000,
    silentTimeoutMs: 70_000,
    expiredTimeoutMs: 90_000,
  })
  machine.enterLyre(1)
  machine.at(100)
  machine.pong(1)
  machine.whisper(1, 'large')
  machine.at(1_000)
  return machine
}

/**
 * Our connection breaks at an instant, and the next one continues.
 * @returns what its handshake claims.
 */
function renew(machine: Machine, at: number, connection: number) {
  machine.at(at)
  machine.harmony.handleConnection(connection - 1, { type: 'lost', reason: 'reset' }, at)
  machine.harmony.handleTimeout(at)
  const dial = machine.effects().find(({ type }) => type === 'dial')
  t.strictSame(machine.harmony.sessionWith(uuidOf(1)).stall, dial.continues.stall)
  machine.continue(connection, 1)
  return dial.continues.stall
}

const jamsOf = ({ harmony }: Machine) =>
  harmony.stalledSessions().map(({ direction, cause }) => `${direction} ${cause}`)

t.test('a message that two links in a row do not deliver is a jam (harmony.md 5.18)', async (t) => {
  const machine = blocked()
  t.equal(renew(machine, 2_000, 2), undefined)
  t.strictSame(renew(machine, 9_000, 3), { count: 1, cause: 'breaks' })
  machine.at(11_000)
  t.strictSame(jamsOf(machine), [])
  machine.at(13_000)
  t.strictSame(jamsOf(machine), ['out breaks'])
  machine.pong(3)
  machine.at(15_000)
  t.strictSame(jamsOf(machine), [])
})

t.test('a slow link is no jam, also after several quick attempts (harmony.md 5.18)', async (t) => {
  const machine = blocked()
  for (const connection of [2, 3, 4]) renew(machine, 1_000 * connection, connection)
  machine.at(50_000)
  t.strictSame(jamsOf(machine), [])
})

t.test('the receiver believes a jam until a message arrives (harmony.md 5.18)', async (t) => {
  const machine = blocked()
  const claim = (connection: number, count: number) => {
    const session = { continues: true, told: 1, read: 1, stall: { count, cause: 'stalls' } }
    machine.up(connection, uuidOf(1), { address: '10.0.0.1', session })
    machine.at(machine.now + 4_000)
    return jamsOf(machine)
  }
  t.strictSame(claim(-2, 0), [], 'that message has arrived meanwhile')
  t.strictSame(claim(-3, 1), ['in stalls'])
  machine.say(-3, { type: 'whisper', content: [] }, 2)
  machine.at(11_000)
  t.strictSame(jamsOf(machine), [])
})

t.test('a node knows which peers are settled, and which tell their status', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(2_000)
  machine.discover(2)
  machine.up(2, uuidOf(2), { session: { continues: false, told: 0, read: 0 } })
  t.strictSame(machine.harmony.settledPeers(2_000, 2_000), [uuidOf(1)])
  t.strictSame(
    [1, 2, 3].map((peer) => machine.harmony.isLyre(uuidOf(peer))),
    [false, true, false],
  )
})
