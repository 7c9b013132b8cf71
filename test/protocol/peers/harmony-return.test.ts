// What Harmony does after a connection is lost: the contact continues, or ends if messages are
// unconfirmed.

import t from 'tap'
import type { Hello } from '../../../protocol/zre/zre.ts'
import { endpointOf, Machine, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'

const PING_OK = { type: 'ping-ok' } as const

/**
 * Peer 1 has entered over connections 1 and -1, names itself as Lyre does, and has confirmed all
 * messages.
 */
function machineWithPeer(hello: Partial<Hello> = { groups: ['A'] }): Machine {
  const machine = new Machine()
  machine.discover(1)
  machine.up(1, uuidOf(1))
  machine.greet(-1, 1, hello)
  machine.at(100)
  machine.pong(1)
  return machine
}

/** Also has three whispers: the first is confirmed, the second was written, the third waits. */
function machineInDoubt(): Machine {
  const machine = machineWithPeer()
  machine.whisper(1, 'one')
  machine.at(200)
  machine.pong(1)
  machine.whisper(1, 'two')
  machine.settle()
  machine.stalled.add(1)
  machine.whisper(1, 'three')
  machine.settle()
  return machine
}

t.test('a connection has a uuid and the sequence that was read', async (t) => {
  const machine = machineWithPeer()
  const { harmony } = machine
  t.equal(harmony.uuidAt(1), uuidOf(1))
  t.equal(harmony.uuidAt(-1), uuidOf(1))
  t.equal(harmony.uuidAt(9), undefined)
  t.strictSame(harmony.readTo(1), { connection: 1, sequence: 1 }, 'our HELLO')
  machine.whisper(1, 'one')
  machine.at(200)
  t.strictSame(harmony.readTo(-1), { connection: 1, sequence: 1 }, 'and no more, so far')
  machine.pong(1)
  t.strictSame(harmony.readTo(1), { connection: 1, sequence: 2 })
  t.equal(harmony.readTo(9), undefined)
  machine.lost(1)
  t.equal(harmony.readTo(-1), undefined, 'our link is lost')
})

t.test('a new epoch loses unconfirmed messages (harmony.md 5.9 and 5.10)', async (t) => {
  const machine = machineInDoubt()
  t.strictSame(machine.lost(1), [])
  const again = machine.at(600)
  t.strictSame(again, ['exit p1 link lost 1', 'close -1', 'dial 2 tcp://10.0.0.1:49152'])
  t.strictSame(machine.up(2, uuidOf(1)), ['send 2 hello 1'], 'and not yet what waits')
  t.strictSame(machine.join('B'), [], 'nor what comes behind it')
  t.strictSame(machine.greet(-2, 1), [
    'enter p1',
    'send 2 whisper 2',
    'send 2 join B 3',
    'resume -2',
  ])
  t.match(machine.diagnostics().messages, { sent: 3, confirmed: 1, lost: 1, unconfirmed: 1 })
})

t.test('a peer without PINGs, or without a uuid, begins a new epoch', async (t) => {
  for (const [uuid, answers] of [
    [undefined, true],
    [uuidOf(1), false],
  ] as const) {
    const machine = new Machine()
    machine.discover(1)
    machine.up(1, uuid, { answers })
    machine.greet(-1, 1)
    machine.at(100)
    if (answers) machine.pong(1)
    machine.lost(1)
    t.strictSame(machine.at(350).slice(0, 1), ['exit p1 link'], `${uuid} ${answers}`)
  }
})

t.test('a peer that moved with unconfirmed messages begins a new epoch', async (t) => {
  const machine = machineInDoubt()
  const moved = endpointOf(9)
  machine.discover(1, moved)
  t.strictSame(machine.at(1_700), ['exit p1 link lost 1', 'close 1', 'close -1'])
  t.strictSame(machine.at(1_850), [`dial 2 ${moved}`])
})

t.test('a beacon ends the wait for the next dial (harmony.md 2.8)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  for (let connection = 1; connection <= 4; connection++) {
    machine.lost(connection)
    machine.at(machine.now + 2_000)
  }
  machine.lost(5)
  const failedAt = machine.now
  machine.at(failedAt + 50)
  t.strictSame(machine.discover(1), [])
  t.strictSame(machine.at(failedAt + 99), [])
  t.strictSame(machine.at(failedAt + 100), ['dial 6 tcp://10.0.0.1:49152'])
})

t.test('messages for a peer that never returns are counted as lost (harmony.md 5.9)', async (t) => {
  const machine = machineInDoubt()
  machine.lost(1)
  machine.at(600)
  machine.lost(2)
  t.match(machine.diagnostics().messages, { sent: 3, confirmed: 1, lost: 1, waiting: 1 })
  machine.at(60_000)
  t.match(machine.diagnostics().messages, { sent: 3, confirmed: 1, lost: 2, waiting: 0 })
  t.match(
    machine.traces.find(({ type }) => type === 'lost'),
    { reason: '1 messages' },
  )
})

t.test('peers that have said HELLO have dials of their own (harmony.md 7.3)', async (t) => {
  const machine = new Machine({ limits: { dialsMax: 1 } })
  machine.discover(1)
  t.strictSame(machine.discover(2), [])
  t.strictSame(machine.greet(-3, 3), ['hold -3', 'dial 2 tcp://10.0.0.3:49152'])
  t.strictSame(machine.greet(-2, 2), ['hold -2'])
  t.strictSame(machine.up(2), [
    'send 2 hello 1',
    'enter p3',
    'resume -3',
    'dial 3 tcp://10.0.0.2:49152',
  ])
  t.equal(machine.diagnostics().dials, 2)
})

t.test('a peer dialled in vain gives way to any other (harmony.md 7.1, W13)', async (t) => {
  const machine = new Machine({ limits: { peersMax: 2 } })
  machine.discover(1)
  machine.discover(2)
  t.strictSame(machine.discover(3), [])

  machine.lost(2)
  t.strictSame(machine.discover(3), ['dial 3 tcp://10.0.0.3:49152'])
  t.strictSame(machine.discover(2), [])
  t.match(machine.diagnostics().counters, { 'stranger-evicted': 1, 'peers-limit': 2 })

  t.strictSame(machine.greet(-1, 1), ['hold -1'])
  t.strictSame(machine.lost(1), [])
  t.strictSame(
    machine.discover(2),
    ['close -1', 'dial 4 tcp://10.0.0.2:49152'],
    'a HELLO is no proof',
  )

  machine.up(4)
  machine.greet(-2, 2)
  machine.say(-2, PING_OK, 9)
  t.strictSame(machine.lost(3), [])
  machine.discover(4)
  machine.lost(5)
  t.strictSame(machine.greet(-5, 5).slice(0, 1), ['hold -5'])
  t.match(
    machine.diagnostics().peers.map(({ name }) => name),
    wholeList(['p2', 'p5']),
    'who has entered once stays',
  )
})

t.test('a dial gives way after 5 s if another waits (harmony.md 7.3)', async (t) => {
  const machine = new Machine({ limits: { dialsMax: 2 } })
  for (const peer of [1, 2]) t.match(machine.greet(-peer, peer), wholeList([/hold/, /dial/]))
  machine.at(4_000)
  t.strictSame(machine.greet(-3, 3), ['hold -3'])
  t.strictSame(machine.at(4_999), [])
  t.strictSame(machine.at(5_000), ['close 1', 'dial 3 tcp://10.0.0.3:49152'])
  t.strictSame(machine.up(3), ['send 3 hello 1', 'enter p3', 'resume -3'])
})

t.test('one address cannot take all dials, except on loopback (harmony.md 7.3)', async (t) => {
  const machine = new Machine({ limits: { dialsMax: 8 } })
  for (let port = 1; port <= 5; port++) machine.discover(port, `tcp://10.0.0.9:${port}`)
  t.equal(machine.diagnostics().dials, 2)
  t.strictSame(machine.at(1_000), [])
  t.strictSame(machine.discover(6), ['dial 3 tcp://10.0.0.6:49152'])
  machine.at(2_000)
  t.strictSame(machine.lost(1), ['dial 4 tcp://10.0.0.9:3'])
  t.strictSame(machine.greet(-7, 7), ['hold -7', 'dial 5 tcp://10.0.0.7:49152'])
  const local = new Machine({ limits: { dialsMax: 8 } })
  for (let port = 1; port <= 9; port++) local.discover(port, `tcp://127.0.0.9:${port}`)
  t.equal(local.diagnostics().dials, 8)
})

t.test('a peer is not forgotten while a dial to it is young (harmony.md 6.3)', async (t) => {
  const machine = new Machine({ expiredTimeoutMs: 8_000 })
  machine.discover(1)
  t.strictSame(machine.at(14_999), [])
  t.strictSame(machine.at(15_000), ['close 1'])
  t.match(machine.diagnostics(), { peers: { length: 0 }, dials: 0 })
})

t.test('a peer that sends PINGs and does not read gets no answers (harmony.md 4.8)', async (t) => {
  const machine = machineWithPeer()
  machine.stalled.add(1)
  for (let count = 0; count < 100; count++) machine.say(-1, { type: 'ping' })
  t.equal(machine.count('ping-unanswered'), 36)
})

t.test('waiting messages go only to a peer that names itself (harmony.md 5.10)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.stalled.add(1)
  machine.whisper(1, 'secret')
  machine.settle()
  machine.lost(1)
  t.strictSame(machine.at(350), ['exit p1 link', 'close -1', 'dial 2 tcp://10.0.0.1:49152'])
  machine.up(2)
  t.strictSame(machine.greet(-2, 1, { endpoint: endpointOf(5) }), ['close 2', 'hold -2'])
  t.strictSame(machine.at(450), [`dial 3 ${endpointOf(5)}`])
  t.strictSame(machine.up(3), ['send 3 hello 1', 'send 3 whisper 2', 'enter p1', 'resume -2'])
})

t.test('a dial that ends makes room for an earlier peer at once (harmony.md 7.3)', async (t) => {
  const machine = new Machine({ limits: { dialsMax: 2 } })
  machine.discover(1, 'tcp://10.0.0.9:1')
  machine.discover(2, 'tcp://10.0.0.8:1')
  machine.discover(3, 'tcp://10.0.0.9:2')
  machine.discover(4, 'tcp://10.0.0.7:1')
  t.strictSame(machine.at(5_000), [
    'close 1',
    'dial 3 tcp://10.0.0.7:1',
    'close 2',
    'dial 4 tcp://10.0.0.9:2',
  ])
})

t.test('a peer that does not say HELLO is greeted again (harmony.md 5.5)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.up(1)
  machine.up(-1, uuidOf(1))
  t.strictSame(machine.say(-1, { type: 'ping' }, 700), [])
  t.strictSame(machine.say(-1, { type: 'ping' }, 701), [])
  t.strictSame(machine.at(1_600), ['close 1', 'dial 2 tcp://10.0.0.1:49152'])
  t.strictSame(machine.up(2), ['send 2 hello 1'])
  t.strictSame(machine.greet(-2, 1), ['enter p1', 'resume -2'])
})

t.test(
  'after an exit no message leaves before the next enter (harmony.md 5.9 and 5.10)',
  async (t) => {
    const machine = new Machine()
    machine.enter(1)
    machine.stalled.add(1)
    machine.whisper(1, 'kept')
    machine.settle()
    machine.stalled.clear()
    t.strictSame(machine.lost(-1), ['exit p1 link'], 'its link is kept, since our HELLO is new')
    t.strictSame(machine.join('B'), [])
    machine.lost(1)
    t.strictSame(machine.at(100), ['dial 2 tcp://10.0.0.1:49152'])
    t.strictSame(machine.up(2), ['send 2 hello 1'])
    t.strictSame(machine.greet(-2, 1), ['enter p1', 'send 2 whisper 2', 'resume -2'])
    t.match(machine.diagnostics().messages, { sent: 1, unconfirmed: 1, lost: 0 })
  },
)

t.test('a peer is not doubted because another was at its endpoint (harmony.md 2.10)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.lost(-1)
  machine.lost(1)
  machine.at(1_000)
  machine.greet(-2, 2, { endpoint: endpointOf(1) })
  const again = machine.diagnostics().peers
  for (const { uuid, connections } of again) {
    if (uuid === uuidOf(1) && connections.outbound !== 0) machine.lost(connections.outbound)
  }
  const dialled = [...machine.at(1_200), ...machine.at(1_300)].find((text) => /^dial/.test(text))
  const connection = Number(dialled?.split(' ')[1])
  machine.up(connection, uuidOf(2))
  const lines = machine.at(20_000)
  t.notMatch(lines.join(), /exit p2/)
  machine.discover(1)
  t.match(machine.at(21_000).join(), /ping/, 'but a beacon of it is')
  machine.at(21_100)
  machine.say(-2, { type: 'ping-ok' })
  t.notMatch(machine.at(24_000).join(), /ping/, 'until who is there has spoken')
})

t.test('a goodbye hint keeps the messages that wait for a peer (harmony.md 5.3)', async (t) => {
  const machine = machineInDoubt()
  machine.lost(1)
  machine.at(600)
  machine.harmony.handleGoodbyeHint(uuidOf(1), machine.now)
  t.strictSame(machine.settle(), [])
  machine.up(2, uuidOf(1))
  t.match(machine.greet(-2, 1), wholeList(['enter p1', 'send 2 whisper 2', 'resume -2']))
})
