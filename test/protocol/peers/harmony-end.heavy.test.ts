// Harmony and the end of a contact: restarts, lost connections, causes, our own stop. Rules 5.1,
// 5.2 and 6.

import t from 'tap'
import { Writer } from '../../../protocol/base/bytes.ts'
import { READ_GROUP, STOPPING_GROUP } from '../../../protocol/channels/channels.ts'
import { BRIDGED_HEADER, BROWSER_HEADER, type ZreCommand } from '../../../protocol/zre/zre.ts'
import { content, helloOf, Machine, UP, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'

const PING = { type: 'ping' } as const
const PING_OK = { type: 'ping-ok' } as const
const GOODBYE = { type: 'goodbye' } as const
const ELECT = { type: 'elect', group: 'G', challenger: '0'.repeat(32) } as const

function whisper(...texts: string[]): ZreCommand {
  return { type: 'whisper', content: content(...texts) }
}

t.test('a second HELLO over a connection is a restart (harmony.md 5.1)', async (t) => {
  const machine = new Machine()
  machine.enter(1, { groups: ['A'] })
  machine.say(-1, PING)
  const anew = helloOf(1, { name: 'anew', groups: ['B'] })
  t.strictSame(machine.say(-1, anew, 1), ['exit p1 restart', 'close 1', 'hold -1'])
  t.strictSame(machine.harmony.peerGroups(), [])
  t.strictSame(machine.at(50), ['dial 2 tcp://10.0.0.1:49152'])
  t.strictSame(machine.up(2), ['send 2 hello 1', 'enter anew', 'join anew B', 'resume -1'])
  t.strictSame(machine.say(-1, whisper('hi')), ['whisper anew hi'])
})

t.test('a restart with an invalid HELLO is an exit', async (t) => {
  for (const [hello, sequence, cause] of [
    [{}, 2, 'sequence'],
    [{ endpoint: 'nowhere' }, 1, 'refused'],
  ] as const) {
    const machine = new Machine()
    machine.enter(1)
    const lines = machine.say(-1, helloOf(1, hello), sequence)
    t.strictSame(lines, [`exit p1 ${cause}`, 'close 1', 'close -1'])
  }
})

t.test('a peer that restarts while it is dialled is dialled again', async (t) => {
  const machine = new Machine()
  machine.greet(-1, 1)
  t.strictSame(machine.say(-1, helloOf(1), 1), ['close 1', 'hold -1'])
  t.equal(machine.diagnostics().dials, 0)
  t.strictSame(machine.at(50), ['dial 2 tcp://10.0.0.1:49152'])
})

t.test('a closed inbound connection is an exit at once (harmony.md 5.2)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(1_500)
  t.strictSame(machine.lost(-1), ['exit p1 link', 'close 1'])
  t.strictSame(machine.at(1_549), [])
  t.strictSame(machine.at(1_550), ['dial 2 tcp://10.0.0.1:49152'])
})

t.test('our connection stays if our HELLO was young at the exit (harmony.md 5.2)', async (t) => {
  const machine = new Machine()
  machine.enter(1, { groups: ['A'] })
  machine.at(500)
  t.strictSame(machine.lost(-1), ['exit p1 link'])
  t.strictSame(machine.harmony.peers(), [])
  t.strictSame(machine.harmony.peerGroups(), [])
  t.strictSame(machine.at(1_000), [])
  t.strictSame(machine.greet(-2, 1), ['enter p1', 'resume -2'], 'our HELLO and our link still hold')
  t.equal(machine.harmony.whisper(uuidOf(1), content('hi'), machine.now), 1)
  t.strictSame(machine.lines(), ['send 1 whisper 2'])
  t.strictSame(machine.lost(-2), ['exit p1 link lost 1'])
  t.strictSame(machine.at(2_499), [])
  t.strictSame(machine.at(2_500), ['close 1'], 'who does not greet is dialled again')
  t.strictSame(machine.at(2_600), ['dial 2 tcp://10.0.0.1:49152'])
})

t.test('a HELLO replaces all that was known of a peer (harmony.md 4.2)', async (t) => {
  const machine = new Machine()
  machine.enter(1, { groups: ['A'], status: 200 })
  machine.say(-1, ELECT)
  machine.lost(-1)
  machine.greet(-2, 1)
  t.match(machine.harmony.peers(), wholeList([{ groups: { length: 0 } }]))
  t.strictSame(machine.say(-2, { type: 'join', group: 'B', status: 1 }), ['join p1 B'])
  t.equal(machine.count('wrong-status'), 0)
  for (let sequence = 3; sequence <= 65_534; sequence++) machine.say(-2, PING_OK)
  t.strictSame(machine.say(-2, whisper('counts modulo 65535'), 0), [
    'whisper p1 counts modulo 65535',
  ])
})

t.test('a peer has 250 ms after the loss of our connection (harmony.md 5.2)', async (t) => {
  const machine = new Machine()
  machine.enter(1, { groups: ['A'] })
  t.strictSame(machine.lost(1), [])
  t.strictSame(machine.say(-1, whisper('last words')), ['whisper p1 last words'])
  t.strictSame(machine.say(-1, PING), [], 'there is no way to answer')
  t.strictSame(machine.say(-1, PING_OK), [], 'and no answer that helps')
  t.equal(machine.whisper(1, 'waits'), 1)
  t.equal(machine.shout('A', 'waits too'), 1)
  machine.harmony.join('B', machine.now)
  machine.harmony.handleGoodbyeHint(uuidOf(1), 0)
  t.strictSame(machine.discover(1, 'tcp://10.0.9.1:1'), [])
  t.strictSame(machine.greet(-2, 1), ['hold -2'])
  t.strictSame(machine.at(249), [])
  t.strictSame(machine.at(250), ['exit p1 link', 'close -1', 'hold -2'])
  t.strictSame(machine.at(350), ['dial 2 tcp://10.0.0.1:49152'])
  t.strictSame(machine.up(2), [
    'send 2 hello 1',
    'send 2 whisper 2',
    'send 2 shout A 3',
    'enter p1',
    'resume -2',
  ])
})

t.test(
  'a peer that loses both connections right after our HELLO is dialled again (harmony.md 5.2)',
  async (t) => {
    const machine = new Machine()
    machine.enter(1)
    machine.at(500)
    t.strictSame(machine.lost(1), [])
    t.strictSame(machine.lost(-1), ['exit p1 link'])
    t.strictSame(machine.greet(-2, 1), ['hold -2'], 'it cannot enter before it has our HELLO')
    t.strictSame(machine.at(600), ['dial 2 tcp://10.0.0.1:49152'])
    t.strictSame(machine.up(2), ['send 2 hello 1', 'enter p1', 'resume -2'])
  },
)

t.test('a GOODBYE after our connection broke counts (harmony.md 5.2 and 6.1)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.lost(1)
  t.strictSame(machine.say(-1, GOODBYE), ['exit p1 goodbye', 'close -1'])
  t.strictSame(machine.at(40_000), [])
})

t.test('each cause of an exit has its reason (harmony.md 6.1 and 6.2)', async (t) => {
  const link = (connection: number, type: 'lost' | 'refused') => (machine: Machine) =>
    machine.link(connection, { type, reason: 'because' })
  const overflow = (machine: Machine) => {
    machine.stalled.add(1)
    while (machine.whisper(1, 'hi') > 0);
    return machine.settle()
  }

  for (const [cause, again, happens] of [
    ['goodbye', false, (machine) => machine.say(-1, GOODBYE)],
    ['expired', false, (machine) => machine.at(30_000)],
    ['link', true, link(-1, 'lost')],
    ['link', true, (machine) => [...machine.lost(1), ...machine.at(2_250)]],
    ['sequence', true, (machine) => machine.say(-1, PING, 9)],
    ['limit', true, overflow],
    ['refused', true, link(1, 'refused')],
    ['refused', true, link(-1, 'refused')],
  ] as [string, boolean, (machine: Machine) => string[]][]) {
    const machine = new Machine()
    machine.enter(1)
    machine.at(2_000)

    const lines = happens(machine).filter((text) => text.startsWith('exit'))
    t.strictSame(lines, [cause === 'limit' ? 'exit p1 limit lost 131072' : `exit p1 ${cause}`])
    const dials = machine.at(machine.now + 100).filter((text) => text.startsWith('dial'))
    t.equal(dials.length, again ? 1 : 0, `${cause}: dialled again or forgotten`)
    t.equal(machine.diagnostics().peers.length, again ? 1 : 0)
  }
})

t.test(
  'an endpoint that never answers is forgotten after its last dial (harmony.md 6.3)',
  async (t) => {
    const machine = new Machine()
    machine.discover(1)
    machine.at(15_000)
    machine.lost(1)
    machine.at(30_050)
    t.match(machine.diagnostics(), {
      peers: wholeList([{ uuid: uuidOf(1), failureCount: 1 }]),
      dials: 1,
    })
    t.strictSame(machine.lost(2), [])
    t.strictSame(machine.diagnostics().peers, [])
    t.equal(machine.diagnostics().dials, 0)
  },
)

t.test('a peer that never enters is unreachable, then forgotten (harmony.md 6.3)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.discover(2)
  machine.up(2)
  machine.discover(3)
  machine.link(3, { type: 'lost', reason: 'connection refused' })
  const unreachable = () => machine.diagnostics().peers.map(({ unreachable }) => unreachable)
  t.strictSame(unreachable(), [null, null, 'connection refused'])
  machine.at(4_999)
  t.match(unreachable(), wholeList([null, null, 'connection refused']))
  machine.at(5_000)
  t.match(
    unreachable(),
    wholeList(['no answer from its inbox', /its HELLO never came/, 'connection refused']),
  )
  t.equal(machine.traces.filter(({ type }) => type === 'unreachable').length, 3)
  machine.at(29_999)
  t.equal(machine.diagnostics().peers.length, 3)
  const lines = machine.at(30_000).filter((text) => !text.startsWith('dial'))
  t.strictSame(lines.slice(0, 2), ['close 1', 'close 2'])
  t.match(machine.diagnostics(), { peers: { length: 0 }, connections: 0, dials: 0 })
})

t.test('a lost peer is forgotten 30 s after its last word (harmony.md 6.3)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(4_000)
  machine.say(-1, PING)
  machine.at(8_000)
  machine.link(-1, { type: 'lost', reason: 'reset' })
  machine.at(33_900)
  t.equal(machine.diagnostics().peers.length, 1)
  machine.at(34_100)
  t.equal(machine.diagnostics().peers.length, 0)
})

t.test('a node that stops asks foreign peers what they have read (harmony.md 6.6)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.discover(2)
  machine.up(2, uuidOf(2))
  machine.greet(-2, 2)

  let watch = { awaited: () => [] }
  const ask = () => {
    watch = machine.harmony.lastDeliveries.requestConfirmations()
    return machine.lines()
  }
  const isReady = () => watch.awaited().length === 0

  t.strictSame(ask(), [], 'nothing was said')
  t.ok(isReady())

  machine.whisper(1, 'a')
  machine.whisper(2, 'a')
  machine.settle()
  t.strictSame(ask(), ['send 1 ping 3'], 'peer 2 is a Lyre: it reads everything before our GOODBYE')
  t.notOk(isReady())
  t.strictSame(ask(), [], 'once')

  machine.whisper(1, 'too late')
  machine.say(-1, { type: 'ping-ok' })
  t.ok(isReady(), 'what is said later is not waited for')
  t.strictSame(ask(), ['send 1 ping 5'])

  machine.lost(-1)
  t.ok(isReady(), 'nor is a peer that is gone')
})

t.test('a node that stops reads no more messages (harmony.md 6.5)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.up(-2, uuidOf(2))
  machine.harmony.stop()
  t.strictSame(machine.lines(), ['hold -1', 'hold -2', 'send 1 goodbye 2', 'exit p1 stop'])
  t.strictSame(machine.up(-3, uuidOf(1), { sequence: 1 }), ['close -3'], 'nor does a link go on')
  t.strictSame(machine.up(3), [], 'what we dialled is closed by who carries out the stop')
})

t.test(
  'nor does it read a peer that begins to share our connection (harmony.md 6.5)',
  async (t) => {
    const machine = new Machine()
    machine.enter(1)
    machine.harmony.stop()
    machine.lines()
    t.strictSame(machine.say(1, { type: 'ping' }), ['hold 1'])
  },
)

t.test('a node that stops says GOODBYE and keeps its groups (harmony.md 6.4)', async (t) => {
  const machine = new Machine()
  machine.harmony.join('CHAT', machine.now)
  machine.enter(1, { groups: ['A'] })
  machine.discover(2)
  machine.up(2)
  machine.discover(3)
  machine.greet(-9, 1)
  machine.harmony.stop()
  t.strictSame(machine.lines().slice(2), ['send 1 goodbye 3', 'exit p1 stop', 'send 2 goodbye 2'])
  machine.harmony.finish()
  t.match(machine.diagnostics(), { peers: { length: 0 }, connections: 0, dials: 0, arrivals: 0 })
  t.strictSame(machine.harmony.peerGroups(), [])
  t.equal(machine.harmony.pollTimeout(), Number.POSITIVE_INFINITY)
  machine.harmony.handleTimeout(1)
  t.strictSame(machine.say(-1, GOODBYE), [])
  machine.harmony.start('tcp://10.0.0.0:49999')
  t.strictSame(machine.discover(1), ['dial 4 tcp://10.0.0.1:49152'])
  machine.harmony.handleConnection(4, UP, 0)
  t.match(
    machine.effects(),
    wholeList([
      {
        command: { endpoint: 'tcp://10.0.0.0:49999', groups: wholeList(['CHAT']), status: 1 },
        sequence: 1,
      },
    ]),
  )
  t.strictSame(machine.greet(-1, 1), ['enter p1', 'resume -1'])
})

t.test('a stop waits for earlier messages to present Lyre peers (harmony.md 6.7)', async (t) => {
  const machine = new Machine()
  for (const peer of [1, 2]) {
    machine.enterLyre(peer)
    machine.whisper(peer, 'last')
  }
  machine.settle()
  const watch = machine.harmony.lastDeliveries.requestConfirmations({ isEverythingAwaited: true })
  const isDelivered = () => watch.awaited().length === 0
  const mailbox = machine.harmony.mailbox(1)
  mailbox.confirm(mailbox.mark())
  machine.whisper(1, 'later')
  t.notOk(isDelivered())
  machine.say(-2, { type: 'goodbye' })
  t.ok(isDelivered())
})

t.test('a stop counts what each peer has yet to confirm (harmony.md 6.8)', async (t) => {
  const machine = new Machine()
  const { harmony } = machine
  for (const peer of [1, 2, 3, 4]) {
    machine.enterLyre(peer)
    const isOfProgram = peer !== 4
    for (let count = 0; count < peer; count++)
      harmony.whisper(uuidOf(peer), content('last'), machine.now, undefined, isOfProgram)
  }
  machine.settle()
  const watch = harmony.lastDeliveries.requestConfirmations()
  const counts = (list) => list.map(({ name, messageCount }) => `${name} ${messageCount}`)
  t.strictSame(counts(watch.awaited()), ['p1 1', 'p2 2', 'p3 3'])

  const mailbox = harmony.mailbox(1)
  mailbox.confirm(mailbox.mark())
  machine.say(-2, { type: 'goodbye' })
  t.strictSame(counts(watch.awaited()), ['p3 3'])
  t.strictSame(counts(watch.exited), ['p2 2'])
})

t.test('a peer that announces its stop confirms no later message (harmony.md 6.12)', async (t) => {
  const machine = new Machine()
  const { harmony } = machine
  const confirm = (peer) => harmony.mailbox(peer).confirm(harmony.mailbox(peer).mark())
  const announceStop = (peer) =>
    machine.say(-peer, { type: 'join', group: STOPPING_GROUP, status: 1 })
  for (const peer of [1, 2, 3]) {
    machine.enterLyre(peer)
    harmony.whisper(uuidOf(peer), content('last'), machine.now, undefined, true)
  }
  machine.settle()
  announceStop(1)
  const watch = harmony.lastDeliveries.requestConfirmations()
  const names = (list) => list.map(({ name }) => name)
  t.strictSame(names(watch.awaited()), ['p2', 'p3'])

  confirm(2)
  watch.awaited()
  for (const peer of [2, 3]) announceStop(peer)
  confirm(3)
  t.strictSame(watch.awaited(), [])
  machine.say(-3, { type: 'goodbye' })
  watch.awaited()
  t.strictSame(names(watch.exited), ['p1', 'p3'])
})

t.test('a goodbye confirms the messages that its sender has read (harmony.md 6.13)', async (t) => {
  const machine = new Machine()
  const { harmony } = machine
  const tellCount = (peer, frame) =>
    machine.say(-peer, { type: 'shout', group: READ_GROUP, content: [frame] })
  const countOf = (count) => new Writer().u64(count).finish()
  for (const peer of [1, 2, 3, 4, 5]) {
    machine.enterLyre(peer)
    harmony.whisper(uuidOf(peer), content('last'), machine.now, undefined, true)
  }
  machine.settle()
  const { writtenCount } = harmony.mailbox(1)
  const watch = harmony.lastDeliveries.requestConfirmations()
  machine.settle()
  const names = (list) => list.map(({ name }) => name)

  tellCount(1, countOf(writtenCount))
  tellCount(2, countOf(harmony.mailbox(2).writtenCount))
  tellCount(3, countOf(writtenCount - 1))
  tellCount(4, countOf(writtenCount).subarray(1))
  t.equal(watch.awaited().length, 5, 'the count alone confirms nothing')

  for (const peer of [1, 2, 3, 4, 5]) machine.say(-peer, { type: 'goodbye' })
  t.strictSame(watch.awaited(), [])
  t.strictSame(names(watch.exited), ['p3', 'p4', 'p5'])
})

t.test(
  'an exit counts the messages that crossed the announcement of a stop (harmony.md 6.12)',
  async (t) => {
    const machine = new Machine()
    const { harmony } = machine
    const confirm = (peer) => harmony.mailbox(peer).confirm(harmony.mailbox(peer).mark())
    for (const peer of [1, 2]) {
      machine.enterLyre(peer)
      harmony.whisper(uuidOf(peer), content('last'), machine.now, undefined, true)
    }
    machine.settle()
    confirm(1)
    const exits = [1, 2].map((peer) => {
      machine.say(-peer, { type: 'join', group: STOPPING_GROUP, status: 1 })
      confirm(peer)
      return machine.say(-peer, GOODBYE).find((line) => line.startsWith('exit'))
    })
    t.strictSame(exits, ['exit p1 goodbye', 'exit p2 goodbye lost 1'])
  },
)

t.test('the command STOPPING counts as the announcement (zmtp.md 11.1)', async (t) => {
  const machine = new Machine()
  const { harmony } = machine
  machine.enterLyre(1, { groups: ['A'] })
  machine.enter(2)
  harmony.lastDeliveries.announceStop()
  t.strictSame(machine.lines(), ['stopping -1'], 'only Lyre peers get it')

  harmony.handleStopping(-1, machine.now)
  machine.say(-1, { type: 'join', group: 'B', status: 1 })
  t.strictSame([machine.shout('A', 'late'), machine.shout('B', 'late')], [0, 0])
})

t.test('a resumed session carries the announcements of both sides (zmtp.md 11.2)', async (t) => {
  const machine = new Machine()
  machine.enterLyre(1, { groups: ['A'] })
  machine.join(STOPPING_GROUP)
  t.has(machine.harmony.sessionWith(uuidOf(1)), { isStopping: true })

  const session = { continues: true, told: 1, read: 1, isStopping: true }
  t.ok(machine.up(-2, uuidOf(1), { address: '10.0.0.1', session }).includes('stopping -2'))
  t.equal(machine.shout('A', 'late'), 0)
})

t.test('a peer that stops keeps its groups until its exit (harmony.md 6.12)', async (t) => {
  const machine = new Machine()
  machine.enterLyre(1, { groups: ['A'] })
  machine.say(-1, { type: 'join', group: STOPPING_GROUP, status: 1 })
  t.strictSame(machine.say(-1, { type: 'leave', group: 'A', status: 2 }), [])
  t.strictSame(machine.harmony.peer(uuidOf(1))?.groups, ['A'])
})

t.test('a peer that enters during its stop gets no shouts (harmony.md 6.12)', async (t) => {
  const machine = new Machine()
  machine.enterLyre(1, { groups: ['A', STOPPING_GROUP] })
  t.equal(machine.harmony.peerCount('A'), 0)
})

t.test('a goodbye says how many messages the program has not got (harmony.md 6.13)', async (t) => {
  const countOf = (count) => new Writer().u64(count).finish()
  const stopping = new Machine()
  stopping.enterLyre(1)
  stopping.join(STOPPING_GROUP)
  stopping.say(-1, { type: 'shout', group: 'LEFT', content: content('late') })
  stopping.harmony.lastDeliveries.countUnhandled(uuidOf(1))
  stopping.harmony.stop()
  const told = stopping.effects().find(({ command }) => command?.group === READ_GROUP)
  t.strictSame(told.command.content[1], countOf(2))

  const sender = new Machine()
  sender.enterLyre(1)
  for (const text of ['a', 'b', 'c'])
    sender.harmony.whisper(uuidOf(1), content(text), sender.now, undefined, true)
  sender.settle()
  const counts = [sender.harmony.mailbox(1).writtenCount, 2].map(countOf)
  sender.say(-1, { type: 'shout', group: READ_GROUP, content: counts })
  t.match(sender.say(-1, GOODBYE), ['exit p1 goodbye lost 2'])
  t.has(sender.diagnostics().messages, { confirmed: 1, lost: 2 })
})

/** Three Lyre peers and a visitor have been sent data that needs one holder. */
function watchHolders() {
  const machine = new Machine()
  const { harmony } = machine
  for (const peer of [1, 2, 3]) machine.enterLyre(peer)
  machine.enterLyre(4, { headers: { [BROWSER_HEADER]: '1' } })
  const uuids = [1, 2, 3, 4].map(uuidOf)
  for (const uuid of uuids) {
    harmony.whisper(uuid, content('kept'), machine.now)
    harmony.lastDeliveries.trackLastSend(uuid, 'kept')
  }
  machine.settle()
  const goalOf = (uuid) => harmony.lastDeliveries.keptPositionOf(uuid)
  const confirm = (peer) => harmony.mailbox(peer).confirm(harmony.mailbox(peer).mark())
  return { machine, confirm, watch: harmony.lastDeliveries.watchFirst(uuids, goalOf) }
}

t.test('the first holder that stays ends the wait for data (harmony.md 6.14)', async (t) => {
  const { machine, confirm, watch } = watchHolders()
  confirm(4)
  t.strictSame(watch.awaited(), ['p1', 'p2', 'p3'], 'a tab is no holder')
  machine.say(-1, { type: 'join', group: STOPPING_GROUP, status: 1 })
  confirm(1)
  t.strictSame(watch.awaited(), ['p2', 'p3'], 'nor is a node that stops')
  confirm(2)
  t.strictSame([watch.awaited(), watch.vanished()], [[], []])
})

t.test('holders that vanish without a confirmation are named (harmony.md 6.14)', async (t) => {
  const { machine, watch } = watchHolders()
  watch.awaited()
  for (let second = 1; second <= 31; second++) machine.at(second * 1_000)
  t.strictSame([watch.awaited(), watch.vanished()], [[], ['p1', 'p2', 'p3']])
})

t.test('after a block, each peer has to answer, or enter again (harmony.md 4.18)', async (t) => {
  const machine = new Machine()
  for (const peer of [1, 2, 3]) machine.enter(peer)
  const awaited = machine.harmony.lastDeliveries.checkSessions()
  t.strictSame(machine.settle(), ['send 1 ping 2', 'send 2 ping 2', 'send 3 ping 2'])

  machine.say(-1, PING_OK)
  machine.say(-2, GOODBYE)
  machine.say(-3, helloOf(3), 1)
  t.strictSame(awaited(), [{ uuid: uuidOf(3), name: 'p3' }])
  machine.at(50)
  machine.up(4, uuidOf(3))
  t.strictSame(awaited(), [])
})

t.test('the exits of our stop count the messages that can no longer leave', async (t) => {
  const machine = new Machine()
  for (const peer of [1, 2]) {
    machine.enterLyre(peer)
    machine.harmony.whisper(uuidOf(peer), content('last'), machine.now, undefined, true)
  }
  machine.settle()
  machine.lost(2)
  machine.harmony.stop()
  t.strictSame(machine.events(), ['exit p1 stop', 'exit p2 stop lost 1'])
})

t.test('a stop traces a loss only if a message of the program is among it', async (t) => {
  const machine = new Machine()
  const { harmony } = machine
  for (const peer of [1, 2]) machine.enterLyre(peer)
  harmony.whisper(uuidOf(1), content('of a library'), machine.now)
  harmony.whisper(uuidOf(2), content('of the program'), machine.now, undefined, true)
  machine.settle()
  harmony.stop()
  machine.settle()
  harmony.finish()
  machine.settle()
  const losses = machine.traces.filter(({ type }) => type === 'lost')
  t.strictSame(
    losses.map(({ uuid }) => uuid),
    [uuidOf(2)],
  )
})

t.test('only a program is waited for as long as it needs (harmony.md 6.8)', async (t) => {
  const machine = new Machine()
  const kinds = [{}, { 'lyre-visitor': 'yes' }, { [BROWSER_HEADER]: '' }, { [BRIDGED_HEADER]: '' }]
  for (const [index, headers] of kinds.entries())
    machine.enterLyre(index + 1, { groups: ['A'], headers })
  machine.harmony.shout('A', content('last'), machine.now, true)
  const awaited = machine.harmony.lastDeliveries.requestConfirmations().awaited()
  t.strictSame(
    awaited.map(({ isRecipient }) => isRecipient),
    [true, false, false, false],
  )
})

t.test('an exit says goodbye only to peers that drop nothing then (harmony.md 6.9)', async (t) => {
  const machine = new Machine()
  const { harmony } = machine
  for (const peer of [1, 2, 3]) machine.enterLyre(peer)
  machine.enter(4)
  for (const peer of [1, 2]) machine.whisper(peer, 'last')
  machine.settle()

  const callees = harmony.peers().filter(({ name }) => name === 'p2' || name === 'p3')
  harmony.lastDeliveries.sayGoodbye(new Set(callees.map(({ uuid }) => uuid)))
  const next = [1, 2, 3, 4].map((connection) => harmony.mailbox(connection).poll()?.type)
  t.strictSame(next, ['goodbye', 'shout', 'goodbye', undefined])
})

t.test('a peer that announces its exit leaves a moment later (harmony.md 6.10)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.say(-1, { type: 'shout', group: '~lyre/lyre/exit\n', content: [new Uint8Array()] })
  t.equal(machine.harmony.peerCount(), 1)
  t.match(machine.at(2_000).join(), 'exit p1 goodbye')
})

t.test('an exit loses no work before an answered message (harmony.md 6.11)', async (t) => {
  const machine = new Machine()
  const { harmony } = machine
  const uuid = uuidOf(1)
  const send = (text) => {
    machine.whisper(1, text)
    return harmony.lastDeliveries.positionOf(uuid)
  }
  const seen = () => {
    const bytes = []
    const left = harmony.lastDeliveries.listUnsent((_, unreadBytes) => bytes.push(unreadBytes) < 0)
    return [left.length, ...bytes]
  }
  machine.enterLyre(1)
  const before = send('a call')
  harmony.whisper(uuid, content('work'), machine.now, undefined, true)
  const after = send('a call')
  machine.settle()

  t.strictSame(seen(), [1, Infinity])
  harmony.lastDeliveries.handleRead({ ...after, contents: 4 })
  t.strictSame(seen(), [1, Infinity], 'a position beyond all that was written proves nothing')
  harmony.lastDeliveries.handleRead(before)
  t.strictSame(seen(), [1, after.bytes - before.bytes])
  for (const position of [after, before]) harmony.lastDeliveries.handleRead(position)
  t.strictSame(seen(), [0, 0])
})

t.test('an exit returns the calls that never left (harmony.md 5.21)', async (t) => {
  const machine = new Machine()
  machine.enterLyre(1)
  machine.lost(1)
  for (const frames of [content('~lyre/lyre/calls', 'add'), content('plain'), []])
    machine.harmony.whisper(uuidOf(1), frames, machine.now)
  machine.harmony.handleMessage(-1, { ...GOODBYE, sequence: 2 }, machine.now)

  const effects = Array.from({ length: 9 }, () => machine.harmony.pollEffect())
  const index = effects.findIndex((effect) => effect?.type === 'unsent-calls')
  t.strictSame(effects[index].contents, [content('add')])
  t.match(effects[index + 1], { type: 'exit', lost: 2 })
})

t.test('messages that have not reached their socket wait again (harmony.md 5.9)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  const mailbox = machine.harmony.mailbox(1)
  const unwritten = [
    whisper('first'),
    whisper('~lyre/scores', 'of the session'),
    { type: 'shout', group: 'G', content: content('second') },
    { type: 'shout', group: '~lyre/scores', content: [] },
    PING,
  ]
  for (const command of unwritten) mailbox.push({ ...command, bytes: 0, referenceCount: 0 }, true)
  while (mailbox.poll() !== undefined);
  mailbox.push({ ...whisper('third'), bytes: 5, referenceCount: 0 })
  mailbox.path = { isUnlimited: true, takeUnwritten: () => unwritten }

  t.equal(mailbox.endSession(), 2)
  mailbox.open()
  t.strictSame(
    [mailbox.poll(), mailbox.poll(), mailbox.poll()].map((message) => message.content),
    [content('first'), content('second'), content('third')],
  )
})
