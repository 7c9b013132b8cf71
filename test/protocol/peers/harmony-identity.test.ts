/** Nodes that restart under another uuid, and keep their id. Rule 9. */

import t from 'tap'
import type { Headers } from '../../../protocol/zre/zre.ts'
import { ID_HEADER, INCARNATION_HEADER } from '../../../protocol/zre/zre.ts'
import { endpointOf, Machine, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'

const ID = 'c0ffee'.padEnd(32, '0')

function headersOf(incarnation: number | string, id = ID): Headers {
  return { [ID_HEADER]: id, [INCARNATION_HEADER]: String(incarnation) }
}

/** Peer 1 has entered with these headers. */
function met(headers = headersOf(3)): Machine {
  const machine = new Machine()
  machine.enterLyre(1, { headers })
  machine.at(2_500)
  return machine
}

/** Peer 2 says HELLO, and our dial reaches it. */
function greet(machine: Machine, headers: Headers): string[] {
  machine.discover(2)
  machine.at(machine.now + 10)
  const lines = machine.up(2, uuidOf(2))
  return [...lines, ...machine.greet(-2, 2, { headers })]
}

t.test('an earlier start of a node exits if it does not answer (harmony.md 9.2)', async (t) => {
  const machine = met()
  t.equal(machine.whisper(1, 'one'), 1)
  machine.stalled.add(1)
  machine.lines()
  t.equal(machine.whisper(1, 'two'), 1)
  t.strictSame(greet(machine, headersOf(4)), ['send 2 hello 1', 'enter p2', 'resume -2'])
  t.equal(machine.count('superseded'), 1)
  const [exit, ...rest] = machine.at(machine.now + 1_500)
  t.strictSame([exit, ...rest], ['exit p1 restart lost 2', 'close 1', 'close -1'])
  t.match(
    machine.diagnostics().peers,
    wholeList([{ uuid: uuidOf(2) }]),
    'it is not dialled any more',
  )
  t.strictSame(machine.diagnostics().messages.waiting, 0, 'and nothing of it goes to the newcomer')
})

t.test('a peer that answers stays, whatever others claim (harmony.md 9.2)', async (t) => {
  const machine = met()
  t.strictSame(greet(machine, headersOf(4)), ['send 2 hello 1', 'enter p2', 'resume -2'])
  machine.pong(1)
  t.strictSame(
    machine.at(machine.now + 4_000).filter((line) => line.startsWith('exit')),
    [],
  )
  t.equal(machine.diagnostics().peers.length, 2)
})

t.test('a lost earlier start exits before the new one enters (harmony.md 9.2)', async (t) => {
  const machine = met()
  t.strictSame(machine.lost(-1), [], 'it may come back')
  t.strictSame(greet(machine, headersOf(4)), [
    'send 2 hello 1',
    'exit p1 restart',
    'close 1',
    'enter p2',
    'resume -2',
  ])
})

t.test('a silent earlier start exits at once (harmony.md 9.2)', async (t) => {
  const machine = new Machine()
  machine.enter(1, { headers: headersOf(3) })
  const lines = machine.at(9_500)
  t.ok(lines.includes('silent p1'))
  t.match(greet(machine, headersOf(4)).slice(1, 2), wholeList(['exit p1 restart']))
})

t.test('a lost peer with the same incarnation gets time to answer (harmony.md 9.2)', async (t) => {
  const machine = met()
  machine.lost(-1)
  t.notMatch(greet(machine, headersOf(3)).join(), 'exit', 'it may be a copy of the same card')
  t.match(machine.at(machine.now + 1_500).join(), 'exit p1 restart')
})

t.test('only a later start with the same id replaces a peer (harmony.md 9.1)', async (t) => {
  for (const [former, later] of [
    [headersOf(3), headersOf(3, uuidOf(9))],
    [headersOf(3), headersOf(2)],
    [headersOf(3), headersOf(4, uuidOf(9))],
    [headersOf(3), headersOf('many')],
    [headersOf(3), headersOf(`1${'0'.repeat(15)}`)],
    [headersOf(3), { [INCARNATION_HEADER]: '4' }],
    [{}, headersOf(4)],
    [headersOf(0), { [ID_HEADER]: ID }],
  ] as const) {
    const machine = met(former)
    machine.lost(-1)
    t.notMatch(greet(machine, later).join(), 'exit', JSON.stringify(later))
    t.equal(machine.count('superseded'), 0)
  }
  const machine = met({ [ID_HEADER]: ID })
  machine.lost(-1)
  t.match(greet(machine, headersOf(1)).join(), 'exit p1 restart', 'no count is a count of 0')
})

t.test('a uuid that starts again replaces its lost connection (harmony.md 9.3)', async (t) => {
  const elsewhere = 'tcp://10.0.9.1:1'
  for (const [incarnation, isLater] of [
    [4, true],
    [3, false],
  ] as const) {
    const machine = met()
    t.match(machine.lost(1), wholeList([/^dial/]), 'it may come back')
    const hello = { endpoint: elsewhere, headers: headersOf(incarnation) }
    const lines = machine.greet(-2, 1, hello)
    t.equal(lines.includes('exit p1 restart'), isLater)
    if (!isLater) continue
    t.match(machine.diagnostics().peers, wholeList([{ uuid: uuidOf(1), endpoint: elsewhere }]))
    t.match(machine.at(machine.now + 200), wholeList([/^dial . tcp:..10.0.9.1:1$/]))
  }
})

t.test('an earlier start that has not entered is not asked (harmony.md 9.2)', async (t) => {
  const machine = new Machine()
  machine.greet(-1, 1, { headers: headersOf(3), endpoint: endpointOf(1) })
  t.notMatch(greet(machine, headersOf(4)).join(), 'exit')
  t.equal(machine.count('superseded'), 0)
})

t.test('the headers of our HELLO can change at each start (harmony.md 9.1)', async (t) => {
  const machine = new Machine()
  machine.harmony.stop()
  machine.harmony.start(endpointOf(0), [], headersOf(5))
  machine.discover(1)
  machine.harmony.handleConnection(
    1,
    { type: 'up', uuid: uuidOf(1), address: '', answers: true },
    machine.now,
  )
  const told = machine.effects().find((deed) => deed.type === 'send')
  t.strictSame(
    told?.type === 'send' && told.command.type === 'hello' && told.command.headers,
    headersOf(5),
  )
})
