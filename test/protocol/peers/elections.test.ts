// Elections of C Zyre nodes in our groups. zre.test.ts tests the messages.

import t from 'tap'
import { isUuid } from '../../../protocol/base/bytes.ts'
import { candidateOf } from '../../../protocol/peers/elections.ts'
import { Machine, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'

/** As C Zyre writes it. */
function nameOf(peer: number): string {
  return uuidOf(peer).toUpperCase()
}

function elect(peer: number, group = 'CHAT') {
  return { type: 'elect', group, challenger: nameOf(peer) } as const
}

function won(peer: number, group = 'CHAT') {
  return { type: 'leader', group, leader: nameOf(peer) } as const
}

/** This node and the given peers are in CHAT. */
function membersOf(...peers: readonly number[]): Machine {
  const machine = new Machine()
  machine.join('CHAT')
  for (const peer of peers) machine.enter(peer, { groups: ['CHAT'] })
  return machine
}

t.test('an election names its node by a uuid', async (t) => {
  t.ok(isUuid(candidateOf(elect(1)) ?? ''))
  t.equal(candidateOf(elect(1)), uuidOf(1))
  t.equal(candidateOf(won(2)), uuidOf(2))
  t.equal(candidateOf({ type: 'elect', group: 'CHAT', challenger: 'bob' }), undefined)
})

t.test('ELECT and LEADER are answered only to their sender (elections.md 2.1)', async (t) => {
  const machine = membersOf(1, 2)
  const answered = machine.effects().filter(({ type }) => type === 'send')
  t.strictSame(answered, [], 'we say nothing about elections ourselves (elections.md 2.2)')
  machine.harmony.handleMessage(-1, { ...elect(2), sequence: 2 }, 0)
  machine.harmony.handleMessage(-2, { ...won(2), sequence: 2 }, 0)
  t.strictSame(
    machine.effects().filter(({ type }) => type === 'send'),
    [
      {
        type: 'send',
        connection: 1,
        command: { ...elect(2), bytes: 0, referenceCount: 0 },
        sequence: 2,
      },
      {
        type: 'send',
        connection: 2,
        command: { ...won(2), bytes: 0, referenceCount: 0 },
        sequence: 2,
      },
    ],
  )
})

t.test('an election of no node, or in another group, is ignored (elections.md 2.3)', async (t) => {
  const machine = membersOf(1)
  t.strictSame(machine.say(-1, elect(1, 'OTHER')), [])
  t.strictSame(machine.say(-1, won(1, 'OTHER')), [])
  t.strictSame(machine.say(-1, { type: 'leader', group: 'CHAT', leader: '\ufffd'.repeat(255) }), [])
  t.match(machine.diagnostics().counters, { 'ignored-elect': 1, 'ignored-leader': 2 })
  t.equal(machine.harmony.leader('CHAT'), undefined)
})

t.test('at most 64 answers wait for a peer (elections.md 2.3)', async (t) => {
  const machine = membersOf(1)
  machine.stalled.add(1)
  for (let count = 0; count < 50; count++) machine.say(-1, elect(1))
  for (let count = 0; count < 50; count++) machine.say(-1, won(1))
  machine.say(-1, { type: 'ping' })
  t.match(machine.diagnostics().counters, { 'election-unanswered': 36, 'ping-unanswered': 1 })
  t.equal(machine.harmony.leader('CHAT')?.name, 'p1', 'what it says is believed all the same')
  const mailbox = machine.harmony.mailbox(1)
  while (mailbox?.poll());
  machine.stalled.clear()
  t.strictSame(machine.say(-1, elect(1)), ['send 1 elect CHAT 66'])
})

t.test('a leader is reported once, even if several peers name it (elections.md 2.4)', async (t) => {
  const machine = membersOf(1, 2)
  t.strictSame(machine.say(-1, won(1)), ['send 1 leader CHAT 2', 'leader p1 CHAT'])
  t.strictSame(machine.say(-2, won(1)), ['send 2 leader CHAT 2'])
  t.match(machine.harmony.leader('CHAT'), { uuid: uuidOf(1), name: 'p1' })
  t.strictSame(machine.say(-2, won(2)), ['send 2 leader CHAT 3', 'leader p2 CHAT'])
  t.match(machine.harmony.leader('CHAT'), { name: 'p2' })
})

t.test('only a member can become the leader (elections.md 2.4)', async (t) => {
  const machine = membersOf(1)
  machine.enter(2)
  machine.discover(3)
  for (const peer of [0, 2, 3, 4]) machine.say(-1, won(peer))
  t.equal(machine.harmony.leader('CHAT'), undefined)
})

t.test('a group has no leader after its leader left (elections.md 2.5)', async (t) => {
  const machine = membersOf(1, 2)
  const leader = () => machine.harmony.leader('CHAT')?.name
  machine.say(-1, won(1))
  t.strictSame(machine.say(-1, { type: 'leave', group: 'CHAT', status: 1 }), ['leave p1 CHAT'])
  t.equal(leader(), undefined)
  machine.say(-2, won(2))
  machine.say(-1, { type: 'join', group: 'CHAT', status: 2 })
  t.equal(leader(), 'p2', 'a member that joins or leaves changes nothing by itself')
  machine.say(-1, { type: 'leave', group: 'CHAT', status: 3 })
  t.equal(leader(), 'p2')
  machine.say(-2, { type: 'goodbye' })
  t.equal(leader(), undefined)
})

t.test('we forget the leader of a group that we leave (elections.md 2.5)', async (t) => {
  const machine = membersOf(1)
  machine.say(-1, won(1))
  machine.leave('CHAT')
  t.equal(machine.harmony.leader('CHAT'), undefined)
  machine.join('CHAT')
  t.equal(machine.harmony.leader('CHAT'), undefined)
  t.match(machine.say(-1, won(1)), wholeList([/leader/, 'leader p1 CHAT']), 'and are told again')
})
