// A node is killed, and another starts at its port and says HELLO from there. Inboxes of C Zyre do
// not name themselves, so our dial for the dead peer reaches the new node, and neither side
// notices.

import t from 'tap'
import { endpointOf, helloOf, Machine, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'

/** Peer 1 has entered and was killed, and our dial for it is in flight. */
function killed(): Machine {
  const machine = new Machine()
  machine.enter(1)
  machine.lost(-1)
  machine.lost(1)
  while (machine.diagnostics().dials === 0) machine.at(machine.now + 10)
  return machine
}

/** Peer 2 says HELLO from the host and port of peer 1. */
function greet(machine: Machine): string[] {
  const lines = machine.up(-2, uuidOf(2), { address: '10.0.0.1' })
  return [...lines, ...machine.say(-2, helloOf(2, { endpoint: endpointOf(1) }))]
}

t.test('a connection made for a dead peer passes to its successor (harmony.md 2.15)', async (t) => {
  const machine = killed()
  t.strictSame(machine.up(2), ['send 2 hello 1'])
  t.strictSame(greet(machine), ['enter p2', 'resume -2'], 'without a second HELLO')
  machine.whisper(2, 'hi')
  t.strictSame(machine.join('CHAT'), ['send 2 whisper 2', 'send 2 join CHAT 3'])
  t.match(
    machine.diagnostics().peers,
    wholeList([
      {
        uuid: uuidOf(1),
        state: 'discovered',
        unreachable: 'another peer sent a HELLO from its endpoint',
      },
      { uuid: uuidOf(2), state: 'entered', epoch: 1 },
    ]),
  )
})

t.test('a successor that sent a beacon gets the connection, too (harmony.md 2.15)', async (t) => {
  const machine = killed()
  machine.up(2)
  t.strictSame(machine.discover(2, endpointOf(1)), ['send 2 ping 2'], 'peer 1 is asked')
  t.strictSame(greet(machine), ['enter p2', 'resume -2'])
  t.strictSame(machine.say(-2, { type: 'ping-ok' }), [])
  t.strictSame(machine.at(machine.now + 2_000), [], 'and nobody waits for an answer any more')
})

t.test(
  'a successor that says HELLO before our dial arrives is dialled (harmony.md 2.10)',
  async (t) => {
    const machine = killed()
    t.strictSame(greet(machine), ['hold -2', 'close 2', 'dial 3 tcp://10.0.0.1:49152'])
    t.strictSame(machine.up(3), ['send 3 hello 1', 'enter p2', 'resume -2'])
  },
)

t.test('a waiting successor takes the connection once it is up (harmony.md 2.15)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.lost(-1)
  machine.lost(1)
  t.match(machine.discover(2, endpointOf(1)), wholeList([/^dial 2/]))
  machine.at(40)
  machine.lost(2)
  machine.discover(1)
  t.strictSame(greet(machine), ['hold -2'], 'its own dial has just failed')
  t.match(machine.at(80), wholeList([/^dial 3/]), 'peer 1 is dialled first')
  t.strictSame(machine.up(3), ['send 3 hello 1'])
  t.strictSame(machine.at(140), ['enter p2', 'resume -2'])
})

t.test('messages for a dead peer are not sent to its successor (harmony.md 2.15)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.stalled.add(1)
  machine.whisper(1, 'for p1 alone')
  machine.lost(-1)
  machine.lost(1)
  while (machine.diagnostics().dials === 0) machine.at(machine.now + 10)
  machine.up(2)
  t.strictSame(greet(machine), ['hold -2', 'close 2', 'dial 3 tcp://10.0.0.1:49152'])
  t.strictSame(machine.up(3), ['send 3 hello 1', 'enter p2', 'resume -2'])
  t.match(machine.diagnostics().peers, wholeList([{ waiting: 1 }, { waiting: 0 }]))
})
