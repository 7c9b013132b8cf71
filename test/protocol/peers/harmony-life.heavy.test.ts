// Harmony and the life of a peer: events, sequences, silence. Rules 3 and 4.

import t from 'tap'
import { FrameReader } from '../../../protocol/zmtp/frame-reader.ts'
import { decodeIdentity, decodeZre, type ZreCommand } from '../../../protocol/zre/zre.ts'
import {
  content,
  endpointOf,
  helloOf,
  isEvent,
  Machine,
  UP,
  uuidOf,
} from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { findVector, fromHex, loadVectors } from '../../support/vectors.ts'

const PING = { type: 'ping' } as const
const PING_OK = { type: 'ping-ok' } as const
const GOODBYE = { type: 'goodbye' } as const
const ELECT = { type: 'elect', group: 'G', challenger: '0'.repeat(32) } as const

function whisper(...texts: string[]): ZreCommand {
  return { type: 'whisper', content: content(...texts) }
}

function shout(group: string, ...texts: string[]): ZreCommand {
  return { type: 'shout', group, content: content(...texts) }
}

/** The state of peer 1, if it is known. */
function state(machine: Machine): string | undefined {
  return machine.diagnostics().peers[0]?.state
}

t.test('a peer is discovered, dialling, greeted, entered, gone (harmony.md 3.1)', async (t) => {
  const machine = new Machine()
  machine.harmony.handleDiscovered(
    { uuid: uuidOf(1), endpoint: 'tcp://10.0.0.1:1', source: 'manual' },
    0,
  )
  t.match(
    machine.diagnostics().peers,
    wholeList([{ state: 'discovered', source: 'manual', name: '' }]),
  )
  machine.settle()
  t.equal(state(machine), 'dialling')
  machine.up(1)
  t.equal(state(machine), 'greeted')
  t.strictSame(machine.harmony.peers(), [], 'nobody is there before it enters')
  t.equal(machine.harmony.peer(uuidOf(1)), undefined)
  machine.greet(-1, 1)
  t.equal(state(machine), 'entered')
  t.match(machine.harmony.peer(uuidOf(1)), { name: 'p1', state: 'entered' })
  t.strictSame([machine.harmony.peerCount(), machine.harmony.peerCount('CHAT')], [1, 0])
  machine.harmony.handleMessage(-1, { type: 'goodbye', sequence: 2 }, 0)
  t.match(machine.effects().filter(isEvent), wholeList([{ type: 'exit', peer: { state: 'gone' } }]))
  t.equal(state(machine), undefined)
})

t.test('a peer enters when both directions are open (harmony.md 3.2)', async (t) => {
  const ours = new Machine()
  t.strictSame(ours.discover(1), ['dial 1 tcp://10.0.0.1:49152'])
  t.strictSame(ours.up(1), ['send 1 hello 1'])
  t.strictSame(ours.greet(-1, 1), ['enter p1', 'resume -1'])
  const theirs = new Machine()
  t.strictSame(theirs.greet(-1, 1), ['hold -1', 'dial 1 tcp://10.0.0.1:49152'])
  t.strictSame(theirs.up(1), ['send 1 hello 1', 'enter p1', 'resume -1'])
  t.equal(
    theirs.harmony.whisper(uuidOf(1), content('hi'), theirs.now),
    1,
    'and a whisper comes behind HELLO',
  )
  t.strictSame(theirs.lines(), ['send 1 whisper 2'])
})

t.test('a message sent during enter leaves in the same drain (harmony.md 3.2)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.up(1)
  machine.harmony.handleConnection(-1, { ...UP, uuid: uuidOf(1) }, 0)
  machine.harmony.handleMessage(-1, { ...helloOf(1), sequence: 1 }, 0)
  const seen: string[] = []
  for (let effect = machine.harmony.pollEffect(); effect; effect = machine.harmony.pollEffect()) {
    seen.push(effect.type)
    if (seen.at(-1) === 'enter') machine.harmony.whisper(uuidOf(1), content('hi'), machine.now)
  }
  t.strictSame(seen, ['enter', 'write', 'resume', 'write', 'zmtp-ping'])
})

t.test('each group of the HELLO is reported as a join (harmony.md 3.3)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.up(1)
  t.strictSame(machine.greet(-1, 1, { groups: ['A', 'B', 'A'] }), [
    'enter p1',
    'join p1 A',
    'join p1 B',
    'resume -1',
  ])
  t.strictSame(machine.harmony.peers('A').length, 1)
  t.equal(machine.harmony.peerCount('A'), 1)
  t.match(
    machine.harmony.peer(uuidOf(1)),
    { groups: wholeList(['A', 'B']) },
    'a group listed twice is one',
  )
})

t.test('the description of a peer is frozen', async (t) => {
  const machine = new Machine()
  machine.enter(1, { groups: ['A'], headers: { K: 'v' } })
  const before = machine.harmony.peer(uuidOf(1))
  t.equal(machine.harmony.peer(uuidOf(1)), before, 'no copy is made for nothing')
  machine.say(-1, { type: 'join', group: 'B', status: 2 })
  t.strictSame(before, {
    uuid: uuidOf(1),
    name: 'p1',
    endpoint: 'tcp://10.0.0.1:49152',
    headers: { K: 'v' },
    groups: ['A'],
    state: 'entered',
  })
  t.ok(Object.isFrozen(before) && Object.isFrozen(before?.groups))
  t.match(machine.harmony.peer(uuidOf(1)), { groups: wholeList(['A', 'B']) })
  t.match(machine.harmony.peers('B'), wholeList([{ name: 'p1' }]))
  t.strictSame(machine.harmony.peers('C'), [])
})

t.test('no event of a peer follows its exit (harmony.md 3.4)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.harmony.handleMessage(-1, { type: 'goodbye', sequence: 2 }, 0)
  machine.harmony.handleMessage(-1, { type: 'goodbye', sequence: 3 }, 0)
  machine.harmony.handleConnection(1, { type: 'lost', reason: '' }, 0)
  machine.harmony.handleActivity(-1, 0)
  t.strictSame(machine.settle(), ['exit p1 goodbye', 'close 1', 'close -1'])
})

t.test('a shout is reported only to members of its group (harmony.md 3.5)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  t.strictSame(machine.say(-1, shout('CHAT', 'hi')), [])
  t.equal(machine.count('shout-after-leave'), 1)
  machine.harmony.join('CHAT', machine.now)
  t.strictSame(machine.say(-1, shout('CHAT', 'hi', 'there')).slice(1), ['shout p1 CHAT hi there'])
  machine.harmony.leave('CHAT', machine.now)
  t.strictSame(machine.say(-1, shout('CHAT', 'hi')).slice(1), [])
})

t.test('messages from an inbox are ignored (harmony.md 3.6)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(500)
  t.strictSame(machine.say(1, whisper('hi')), [])
  t.strictSame(machine.say(1, GOODBYE), [])
  machine.harmony.handleActivity(1, 500)
  t.equal(machine.count('message-from-inbox'), 2)
  t.match(machine.diagnostics().peers, wholeList([{ heardMsAgo: 500 }]))
})

t.test('every message has the next sequence, 0 after 65535 (harmony.md 4.1)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  const sent: number[] = []
  for (let count = 2; count <= 65_538; count++) {
    machine.harmony.whisper(uuidOf(1), [], machine.now)
    for (const effect of machine.effects()) if (effect.type === 'send') sent.push(effect.sequence)
  }
  t.strictSame([sent[0], ...sent.slice(-4)], [2, 65_535, 0, 1, 2])
  const seen = machine.say(-1, { type: 'unknown', id: 99, sequence: 2 })
  t.strictSame(seen, [])
  t.strictSame(machine.say(-1, whisper('counted')), ['whisper p1 counted'])
})

t.test(
  'sequences may wrap at 65,535, unless the peer knows ids 8 to 10 (harmony.md 4.2)',
  async (t) => {
    for (const [first, sequences, last] of [
      [PING_OK, [65_535, 0, 1], 'counts modulo 65536'],
      [PING_OK, [0, 1], 'counts modulo 65535'],
      [ELECT, [65_535, 0, 1], 'counts modulo 65536'],
      [ELECT, [0], undefined],
      [{ type: 'leader', group: 'G', leader: '0'.repeat(32) }, [0], undefined],
    ] as const) {
      const machine = new Machine()
      machine.enter(1)
      machine.say(-1, first)
      for (let sequence = 3; sequence <= 65_534; sequence++) machine.say(-1, PING_OK)
      const lines = sequences.flatMap((sequence) => machine.say(-1, PING_OK, sequence))
      if (last === undefined) t.strictSame(lines, ['exit p1 sequence', 'close 1', 'close -1'])
      else t.strictSame([...lines, ...machine.say(-1, whisper(last))], [`whisper p1 ${last}`])
    }
  },
)

t.test('a wrong sequence is an exit, and a new dial (harmony.md 4.2 and 6.2)', async (t) => {
  for (const sequence of [0, 1, 3, 65_535]) {
    const machine = new Machine()
    machine.enter(1)
    t.strictSame(machine.say(-1, whisper('hi'), sequence), [
      'exit p1 sequence',
      'close 1',
      'close -1',
    ])
    t.strictSame(machine.at(50), ['dial 2 tcp://10.0.0.1:49152'])
    t.strictSame(machine.up(2), ['send 2 hello 1'], 'our count begins anew')
    t.strictSame(machine.greet(-2, 1), ['enter p1', 'resume -2'], 'and so does its own')
    t.strictSame(machine.say(-2, whisper('hi')), ['whisper p1 hi'])
  }
})

t.test('a wrong status is counted and followed (harmony.md 4.3, W1)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  t.strictSame(machine.say(-1, { type: 'join', group: 'GM', status: 77 }), ['join p1 GM'])
  t.equal(machine.count('wrong-status'), 1)
  t.strictSame(machine.say(-1, { type: 'leave', group: 'GM', status: 78 }), ['leave p1 GM'])
  t.equal(machine.count('wrong-status'), 1, 'it counts on from there')
})

t.test('our status counts modulo 256, that of zyre.js modulo 255 (harmony.md 4.3)', async (t) => {
  for (const [modulus, wrong] of [
    [256, 0],
    [255, 2],
  ] as const) {
    const machine = new Machine()
    machine.enter(1)
    for (let change = 1; change <= 512; change++) {
      const type = change % 2 === 1 ? 'join' : 'leave'
      machine.say(-1, { type, group: 'A', status: change % modulus })
    }
    t.equal(machine.count('wrong-status'), wrong)
    t.equal(state(machine), 'entered')
  }

  const machine = new Machine()
  machine.enter(1)
  const told: number[] = []
  for (let change = 1; change <= 257; change++) {
    if (change % 2 === 1) machine.harmony.join('A', machine.now)
    else machine.harmony.leave('A', machine.now)
    const [effect] = machine.effects()
    if (effect?.type === 'send' && 'status' in effect.command) told.push(effect.command.status)
  }
  t.strictSame(told.slice(-3), [255, 0, 1])
})

t.test('repeated joins, as of zyre.js, are reported once (harmony.md 4.9)', async (t) => {
  const machine = new Machine()
  machine.enter(1, { groups: ['CHAT'] })
  t.strictSame(machine.say(-1, { type: 'join', group: 'CHAT', status: 2 }), [])
  t.strictSame(machine.say(-1, { type: 'leave', group: 'NEWS', status: 3 }), [])
  t.strictSame(machine.say(-1, { type: 'leave', group: 'CHAT', status: 4 }), ['leave p1 CHAT'])
  t.strictSame(machine.say(-1, { type: 'leave', group: 'CHAT', status: 5 }), [])
  t.equal(machine.count('wrong-status'), 0)
})

t.test('our joins go to all peers that have our HELLO (harmony.md 4.9)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.discover(2)
  machine.up(2)
  machine.discover(3)
  t.ok(machine.harmony.join('CHAT', machine.now))
  t.notOk(machine.harmony.join('CHAT', machine.now))
  t.strictSame(machine.lines(), ['send 1 join CHAT 2', 'send 2 join CHAT 2'])
  t.strictSame(machine.harmony.ownGroups(), ['CHAT'])
  t.equal(machine.harmony.ownGroupCount, 1)
  t.ok(machine.harmony.isIn('CHAT'))
  t.notOk(machine.harmony.isIn('NOBODY'))
  t.ok(machine.harmony.leave('CHAT', machine.now))
  t.notOk(machine.harmony.leave('CHAT', machine.now))
  t.strictSame(machine.lines(), ['send 1 leave CHAT 3', 'send 2 leave CHAT 3'])
})

t.test('a shout goes to the peers of its group, a whisper to one', async (t) => {
  const machine = new Machine()
  machine.enter(1, { groups: ['CHAT'] })
  machine.enter(2, { groups: ['CHAT', 'NEWS'] })
  t.equal(machine.harmony.shout('CHAT', content('hi'), machine.now), 2)
  t.equal(machine.harmony.shout('NEWS', content('hi'), machine.now), 1)
  t.equal(machine.harmony.shout('NONE', content('hi'), machine.now), 0)
  t.equal(machine.harmony.whisper(uuidOf(2), content('hi'), machine.now), 1)
  t.equal(machine.harmony.whisper(uuidOf(3), content('hi'), machine.now), 0)
  t.strictSame(machine.lines(), [
    'send 1 shout CHAT 2',
    'send 2 shout CHAT 2',
    'send 2 shout NEWS 3',
    'send 2 whisper 4',
  ])
})

t.test('data is a sign of life, a beacon only for half the timeout (harmony.md 4.4)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  const told: string[] = []
  for (let now = 500; now <= 46_500; now += 1_000) {
    for (const text of machine.at(now)) {
      if (!text.startsWith('send') && machine.now > 0) told.push(`${text} before ${now}`)
    }
    machine.discover(1)
  }
  t.strictSame(told.slice(0, 3), [
    'evasive p1 before 20500',
    'silent p1 before 21500',
    'exit p1 expired before 45500',
  ])
  machine.harmony.stop()
  const busy = new Machine()
  busy.enter(1)
  for (let now = 500; now <= 60_500; now += 1_000) {
    t.strictSame(busy.at(now), [])
    busy.harmony.handleActivity(-1, now)
  }
})

t.test('a quiet peer is pinged, evasive, silent, expired (harmony.md 4.5 and 4.6)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  const quietCounts: number[] = []
  const told = Object.fromEntries(
    Array.from({ length: 31 }, (_, second) => {
      const lines = machine.at(second * 1_000)
      quietCounts.push(machine.harmony.quietCount())
      return [second, lines] as const
    }).filter(([, lines]) => lines.length > 0),
  )
  t.match(told, {
    3: wholeList(['send 1 ping 2']),
    4: wholeList(['send 1 ping 3']),
    5: wholeList(['send 1 ping 4', 'evasive p1']),
    6: wholeList(['send 1 ping 5', 'silent p1']),
    7: wholeList(['send 1 ping 6']),
    29: wholeList(['send 1 ping 28']),
    30: wholeList(['exit p1 expired', 'close 1', 'close -1']),
  })
  t.strictSame(quietCounts, [...Array(5).fill(0), ...Array(25).fill(1), 0])
  t.strictSame(machine.diagnostics().peers, [])
})

t.test('a node that reads a long message sends PINGs meanwhile (harmony.md 4.11)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(200)
  machine.pong(1)
  const asked: number[] = []
  for (let now = 1_000; now <= 10_000; now += 1_000) {
    machine.now = now
    machine.harmony.handleActivity(-1, now)
    machine.harmony.handleTimeout(now)
    if (machine.effects().some(({ type }) => type === 'zmtp-ping')) asked.push(now)
  }
  t.strictSame(asked, [4_000, 7_000, 10_000])
})

t.test('a sign of life ends the silence, without an event (harmony.md 4.5)', async (t) => {
  for (const sign of ['octets', 'message', 'beacon']) {
    for (const [now, before] of [
      [5_000, 'evasive'],
      [7_000, 'silent'],
    ] as const) {
      const machine = new Machine()
      machine.enter(1)
      machine.at(now)
      t.equal(state(machine), before)
      if (sign === 'octets') machine.harmony.handleActivity(-1, now)
      else if (sign === 'message') t.strictSame(machine.say(-1, PING_OK), [])
      else t.strictSame(machine.discover(1), [])
      t.equal(state(machine), 'entered', sign)
    }
  }
  const late = new Machine()
  late.enter(1)
  for (let now = 1_000; now <= 21_000; now += 1_000) {
    late.at(now)
    late.discover(1)
  }
  t.equal(state(late), 'silent', 'a beacon counts for so long only')
})

t.test('gossip is no sign of life, and hurries no dial (gossip.md 5.2)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(5_000)
  t.strictSame(machine.discover(1, endpointOf(1), 'gossip'), [])
  t.equal(state(machine), 'evasive')
  t.equal(machine.harmony.quietMs(uuidOf(1), 5_000), 5_000)
  t.equal(machine.harmony.quietMs(uuidOf(2), 5_000), Number.POSITIVE_INFINITY)
  const lost = new Machine()
  lost.discover(1, endpointOf(1), 'gossip')
  const dials: number[] = []
  for (let connection = 1; connection <= 6; connection++) {
    lost.lost(connection)
    while (lost.diagnostics().dials === 0) {
      lost.at(lost.now + 100)
      lost.discover(1, endpointOf(1), 'gossip')
    }
    dials.push(lost.now)
  }
  const waits = dials.map((at, index) => at - (dials[index - 1] ?? 0))
  t.ok((waits.at(-1) ?? 0) >= 1_000, `they come after ${waits} ms`)
})

t.test('a refusal ends the dials to a node that gossip has given up (gossip.md 5.3)', async (t) => {
  const isKnownAfter = (source, { toldAt = 0, nobodyListens = true }) => {
    const machine = new Machine()
    machine.discover(1, endpointOf(1), source)
    machine.at(toldAt)
    machine.discover(1, endpointOf(1), source)
    machine.at(3_000)
    machine.link(1, { type: 'lost', reason: 'refused', nobodyListens })
    return machine.diagnostics().peers.length === 1
  }
  t.notOk(isKnownAfter('gossip', {}))
  t.ok(isKnownAfter('gossip', { toldAt: 2_000 }))
  t.ok(isKnownAfter('gossip', { nobodyListens: false }), 'the network may come back')
  t.ok(isKnownAfter('beacon', {}), 'beacons may be rare')
})

t.test('a node that is awake anyway sweeps up to a tenth early (harmony.md 4.6)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(2_000)
  const { harmony } = machine
  const dueAt = harmony.pollTimeout()
  harmony.handleTick(dueAt - 101)
  t.equal(harmony.pollTimeout(), dueAt)
  harmony.handleTick(dueAt - 100)
  harmony.handleTimeout(dueAt - 100)
  t.equal(harmony.pollTimeout(), dueAt + 900)
})

t.test('sweeps are more frequent if the evasive timeout is short (harmony.md 4.6)', async (t) => {
  const timeouts = { evasiveTimeoutMs: 100, silentTimeoutMs: 101, expiredTimeoutMs: 170 }
  const machine = new Machine(timeouts)
  machine.enter(1)
  t.equal(machine.harmony.pollTimeout(), 40)
  t.strictSame(machine.at(80), ['send 1 ping 2'], 'asked before it is evasive')
  t.strictSame(machine.at(120), ['send 1 ping 3', 'evasive p1', 'silent p1'])
  t.strictSame(machine.at(200).slice(1), ['exit p1 expired', 'close 1', 'close -1'])
})

t.test('a timer that fires early does nothing', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  for (let now = 0; now < 1_000; now += 100) machine.harmony.handleTimeout(now)
  t.strictSame(machine.lines(), [])
  t.equal(machine.harmony.pollTimeout(), 1_000)
})

t.test('a node that slept does not count that time as silence (harmony.md 4.7)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.greet(-2, 1)
  machine.discover(3)
  machine.up(-4, uuidOf(4))
  machine.at(900)
  machine.lines()
  machine.harmony.handleTimeout(100_000)
  machine.now = 100_000
  t.strictSame(machine.lines(), [], 'neither the quiet, nor the asked, nor the awaited')
  t.equal(state(machine), 'entered')
  t.match(machine.diagnostics(), { arrivals: 2, dials: 1 })
  t.strictSame(machine.at(101_499).slice(-1), [])
  t.strictSame(machine.at(101_500), ['exit p1 restart', 'close 1', 'close -1', 'hold -2'])
  t.ok(machine.at(104_000).includes('close -4'), 'its time goes on from there')
})

t.test('our sleep is no part of a round trip (harmony.md 4.7)', async (t) => {
  const machine = new Machine()
  machine.enterLyre(1)
  machine.at(900)
  machine.now = 100_000
  machine.link(1, { type: 'pong', roundTripMs: 99_900 })
  machine.greet(-2, 1)
  t.match(machine.at(102_000).join(), 'exit p1 restart')
})

t.test('a dial does not time out because we slept (harmony.md 4.7)', async (t) => {
  const machine = new Machine({ limits: { dialsMax: 1 } })
  machine.discover(1)
  machine.discover(2)
  machine.harmony.handleTimeout(6_000)
  t.strictSame(machine.lines(), [])
  machine.now = 6_000
  t.strictSame(machine.at(9_999), [])
  t.strictSame(machine.at(10_000), ['close 1', 'dial 2 tcp://10.0.0.2:49152'])
})

t.test('a sweep that is a little late counts as silence', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(3_000)
  machine.harmony.handleTimeout(5_000)
  t.strictSame(machine.lines(), ['send 1 ping 3', 'evasive p1'])
})

t.test('a PING is answered, an unknown id is not (harmony.md 4.8)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  t.strictSame(machine.say(-1, PING), ['send 1 ping-ok 2'])
  t.strictSame(machine.say(-1, { type: 'unknown', id: 11, sequence: 3 }), [])
  t.match(machine.diagnostics().counters, { 'ignored-unknown': 1 })
})

t.test('a written message is followed by a PING within 100 ms (harmony.md 5.8)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  t.match(machine.diagnostics().peers, wholeList([{ roundTripMs: null, unconfirmed: 0 }]))
  const asked = () => machine.effects().filter(({ type }) => type === 'zmtp-ping').length
  const wait = (ms: number) => {
    machine.now += ms
    machine.harmony.handleTimeout(machine.now)
    return asked()
  }
  t.equal(wait(99), 0)
  t.equal(wait(1), 1, 'its HELLO')
  t.equal(machine.whisper(1, 'a'), 1)
  t.equal(machine.whisper(1, 'b'), 1)
  t.equal(asked(), 0)
  t.equal(wait(100), 0, 'one question at a time')
  machine.link(1, { type: 'pong', roundTripMs: 0.4 })
  t.match(machine.diagnostics().peers, wholeList([{ roundTripMs: 0.4, unconfirmed: 2 }]))
  t.equal(wait(100), 1, 'the next one is about the rest')
  machine.pong(1)
  t.match(machine.diagnostics(), {
    peers: wholeList([{ unconfirmed: 0 }]),
    messages: { confirmed: 2 },
  })
  t.equal(wait(2_000), 0, 'and then there is nothing to ask')
})

t.test('a peer without PINGs of ZMTP gets one of ZRE after content (harmony.md 5.8)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.up(1, undefined, { answers: false })
  machine.greet(-1, 1)
  t.strictSame(machine.at(1_000), [], 'no content, no question')
  machine.whisper(1, 'a')
  machine.whisper(1, 'b')
  t.strictSame(machine.settle(), ['send 1 whisper 2', 'send 1 whisper 3'])
  t.strictSame(machine.at(1_099), [])
  t.strictSame(machine.at(1_100), ['send 1 ping 4'])
  machine.whisper(1, 'c')
  t.strictSame(
    machine.at(1_300),
    ['send 1 whisper 5', 'send 1 ping 6'],
    'the first answer is missing',
  )
  machine.say(-1, PING_OK)
  t.match(machine.diagnostics().messages, { confirmed: 2, unconfirmed: 1 })
  machine.say(-1, PING_OK)
  t.match(machine.diagnostics().messages, { confirmed: 3, unconfirmed: 0 })
  t.strictSame(machine.at(3_000), [], 'and then there is nothing to ask')
})

t.test('the captured messages of a C Zyre node are accepted (harmony.md 4.1)', async (t) => {
  const { hex } = findVector(loadVectors('zre'), 'stream-bob-to-alice')
  const identity = fromHex(hex.slice(hex.indexOf('01a80a'), hex.indexOf('01a80a') + 34))
  const reader = new FrameReader()
  reader.add(fromHex(hex.slice(hex.indexOf('0028aaa101'))))

  const machine = new Machine()
  machine.join('VOTE')
  const lines = machine.up(-1, decodeIdentity(identity), { address: '10.78.0.2' })
  while (reader.next(1_000)) {
    const message = decodeZre([reader.body()])
    lines.push(...machine.say(-1, message, message.sequence))
    if (message.type === 'hello') lines.push(...machine.up(1))
  }

  t.strictSame(lines, [
    'hold -1',
    'dial 1 tcp://10.78.0.2:6001',
    'send 1 hello 1',
    'enter bob',
    'resume -1',
    'send 1 elect VOTE 2',
    'join bob VOTE',
    'send 1 elect VOTE 3',
    'send 1 leader VOTE 4',
    'leave bob VOTE',
    'exit bob goodbye',
    'close 1',
    'close -1',
  ])
  t.strictSame(machine.diagnostics().counters, {})
})

t.test('frames behind a JOIN are never read as another message (W3)', async (t) => {
  const { hex } = findVector(loadVectors('zre'), 'join-with-extra-frames')
  const reader = new FrameReader()
  reader.add(fromHex(hex))
  const frames: Uint8Array[] = []
  while (reader.next(1_000)) frames.push(reader.body())
  t.throws(() => decodeZre(frames), { name: 'WireError' })
  const machine = new Machine()
  machine.enter(1)
  t.strictSame(machine.link(-1, { type: 'refused', reason: 'zre.md 2.4' }), [
    'exit p1 refused',
    'close 1',
  ])
})

t.test('a machine without pending effects is idle', async (t) => {
  const machine = new Machine()
  t.ok(machine.harmony.idle)
  machine.harmony.handleDiscovered(
    { uuid: uuidOf(1), endpoint: 'tcp://10.0.0.1:49152', source: 'beacon' },
    0,
  )
  t.notOk(machine.harmony.idle, 'there is a trace')
  while (machine.harmony.pollEffect());
  t.ok(machine.harmony.idle)
})

t.test('a node has met a peer from its first enter until it stops', async (t) => {
  const machine = new Machine()
  t.equal(machine.harmony.hasMetPeer, false)
  machine.enter(1)
  t.equal(machine.harmony.hasMetPeer, true)
  machine.harmony.stop()
  t.equal(machine.harmony.hasMetPeer, false)
})

t.test('a third connection in the name of a peer is closed, with its reason', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.greet(-2, 1)
  machine.up(-3, uuidOf(1))
  machine.harmony.handleMessage(-3, { ...helloOf(1), sequence: 1 }, 0)
  const closing = machine.effects().find(({ type }) => type === 'close')
  t.match(closing, { connection: -3, reason: /another connection claims to be this peer/ })
})

t.test('the trace says if a peer exits because its connection stays away', async (t) => {
  const machine = new Machine()
  machine.enterLyre(1)
  for (const connection of [-1, 1]) machine.lost(connection)
  machine.greet(-2, 1)
  machine.at(10_000)
  t.match(
    machine.traces.find(({ type }) => type === 'drop'),
    { reason: /connection did not come back/ },
  )
})

t.test('a dial goes on if a peer that has not entered loses its own connection', async (t) => {
  const machine = new Machine()
  machine.greet(-1, 1)
  t.strictSame([...machine.lost(-1), ...machine.at(6_000)], [])
})
