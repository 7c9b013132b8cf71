// The contact between two Lyre nodes continues when its connections break. Rules 5.7 and 5.11.

import t from 'tap'
import { FORWARDED_GROUP } from '../../../protocol/channels/channels.ts'
import { endpointOf, helloOf, Machine, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'

const PING_OK = { type: 'ping-ok' } as const
const WHISPER = { type: 'whisper', content: [] } as const
const REFUSED = { type: 'lost', reason: 'connection refused', nobodyListens: true } as const
const AGAIN = 'dial 2 tcp://10.0.0.1:49152 again'

/** Peer 1 is a Lyre node that entered over connections 1 and -1. */
function met(): Machine {
  const machine = new Machine()
  machine.enterLyre(1, { groups: ['A'] })
  machine.at(1_000)
  machine.pong(1)
  return machine
}

function exitsOf(lines: readonly string[]): string[] {
  return lines.filter((line) => /^(exit|enter|evasive)/.test(line))
}

t.test('after our connection broke, the contact continues (harmony.md 5.7)', async (t) => {
  const machine = met()
  t.strictSame(machine.lost(1), [AGAIN])
  t.equal(machine.whisper(1, 'meanwhile'), 1)
  t.strictSame(machine.settle(), [])
  t.strictSame(machine.continue(2, 1), ['send 2 whisper 2'])
  t.strictSame(exitsOf(machine.at(1_500)), [])
})

t.test('a connection is asked for a confirmation once it is up (harmony.md 5.8)', async (t) => {
  const machine = met()
  machine.whisper(1, 'unconfirmed')
  machine.settle()
  machine.lost(1)
  // The greeting of ZMTP is written while the dial is in progress.
  machine.harmony.handleWritten(2, machine.now)
  machine.at(1_200)
  machine.continue(2, 1)

  machine.now += 100
  machine.harmony.handleTimeout(machine.now)
  t.strictSame(machine.effects(), [{ type: 'zmtp-ping', connection: 2 }])
})

t.test('dials back off if a greeted peer continues and then closes (harmony.md 2.8)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.tokens.set(1, 'token')
  machine.discover(1)
  machine.up(1, uuidOf(1), { session })
  machine.lost(1)

  let connection = 1
  for (let at = 0; at < 10_000; at += 50) {
    if (machine.at(at).length === 0) continue
    machine.continue(++connection, 1)
    machine.lost(connection)
  }
  t.equal(machine.count('continued'), connection - 1)
  t.ok(connection >= 5 && connection <= 15, `${connection} dials in 10 s`)
})

t.test('a peer that continues its contact is alive (harmony.md 4.5)', async (t) => {
  const machine = met()
  machine.lost(-1)
  machine.at(4_000)
  machine.lost(1)
  machine.continue(2, 1)
  t.strictSame(exitsOf(machine.at(8_000)), [], 'its proof was a sign of life')
  t.strictSame(exitsOf(machine.at(10_000)), ['evasive p1'])
})

t.test("after a peer's connection broke, the session continues (harmony.md 5.7)", async (t) => {
  const machine = met()
  machine.say(-1, WHISPER)
  t.strictSame(machine.lost(-1), [])
  t.match(machine.harmony.sessionWith(uuidOf(1)), { received: 2 })
  t.strictSame(machine.continue(-2, 1, { told: 2 }), ['hold -2', 'resume -2'])
  t.strictSame(machine.say(-2, WHISPER, 3), ['whisper p1'])
})

t.test('a repeated message is not reported again (harmony.md 5.7)', async (t) => {
  const machine = met()
  machine.say(-1, WHISPER)
  t.match(machine.harmony.sessionWith(uuidOf(1)), { received: 2 }, 'told in the handshake')
  machine.say(-1, WHISPER)
  t.strictSame(machine.continue(-2, 1, { told: 2 }), ['close -1', 'hold -2', 'resume -2'])
  t.strictSame(machine.say(-2, WHISPER, 3), [])
  t.strictSame(machine.say(-2, WHISPER, 4), ['whisper p1'])
})

/**
 * Refuses each dial until an instant.
 * @returns the events, each with its time.
 */
function refuse(machine: Machine, first: string[], end: number, eachStep = () => {}) {
  const events: string[] = []
  for (let lines = first; machine.now < end; lines = machine.at(machine.now + 50)) {
    eachStep()
    const dial = lines.findLast((line) => line.startsWith('dial'))?.split(' ')[1]
    if (dial !== undefined) lines.push(...machine.link(Number(dial), REFUSED))
    events.push(...exitsOf(lines).map((line) => `${machine.now} ${line}`))
  }
  return events
}

t.test('a peer whose process ended exits soon (harmony.md 5.7)', async (t) => {
  const machine = met()
  t.strictSame(refuse(machine, [...machine.lost(-1), ...machine.lost(1)], 5_000), [
    '4000 exit p1 link',
  ])
})

t.test('a peer whose address another machine has got may return (harmony.md 5.7)', async (t) => {
  const machine = met()
  const reset = { type: 'lost', reason: 'read ECONNRESET' } as const
  const lines = [...machine.link(-1, reset), ...machine.link(1, reset)]
  const events = refuse(machine, lines, 35_000).map((line) => line.replace(/^\d+ /, ''))
  t.strictSame(events, ['evasive p1', 'exit p1 expired'])
})

t.test('a peer that may have moved is soon dialled only every 2 s (harmony.md 5.7)', async (t) => {
  const machine = met()
  const reset = { type: 'lost', reason: 'read ECONNRESET' } as const
  refuse(machine, [...machine.link(-1, reset), ...machine.link(1, reset)], 10_000)
  const before = machine.diagnostics().counters['dial-failed']
  refuse(machine, machine.at(10_000), 20_000)
  t.equal(machine.diagnostics().counters['dial-failed'] - before, 5)
})

t.test('a peer that says goodbye and stops listening exits at once (harmony.md 5.7)', async (t) => {
  const machine = met()
  machine.harmony.handleGoodbyeHint(uuidOf(1), machine.now)
  t.strictSame(refuse(machine, [...machine.lost(-1), ...machine.lost(1)], 2_000), [
    '1250 exit p1 goodbye',
  ])
})

t.test('short resets end no contact, even without beacons (harmony.md 5.7)', async (t) => {
  const machine = met()
  machine.at(2_900)
  t.strictSame(refuse(machine, [...machine.lost(-1), ...machine.lost(1)], 4_900), [])
})

t.test('resets end no contact while beacons go on (harmony.md 5.7)', async (t) => {
  const machine = met()
  const beacon = () => {
    const node = { uuid: uuidOf(1), endpoint: endpointOf(1), source: 'beacon' } as const
    if (machine.now % 1_000 === 0) machine.harmony.handleDiscovered(node, machine.now)
  }
  t.strictSame(refuse(machine, [...machine.lost(-1), ...machine.lost(1)], 15_000, beacon), [])
})

t.test('a crash after short resets is noticed soon (harmony.md 5.12)', async (t) => {
  const machine = met()
  refuse(machine, machine.lost(1), 1_900)
  t.match(machine.continue(-2, 1), wholeList(['close -1', 'hold -2', 'resume -2']))
  t.match(machine.at(2_000).join(), 'share -2')
  t.strictSame(refuse(machine, machine.lost(-2), 6_000), ['5000 exit p1 link'])
})

t.test('a peer behind a forwarded port gets the expired timeout (harmony.md 5.20)', async (t) => {
  const machine = met()
  machine.say(-1, { type: 'join', group: FORWARDED_GROUP, status: 1 })
  const events = refuse(machine, [...machine.lost(-1), ...machine.lost(1)], 35_000)
  t.match(events.at(-1), /^31\d{3} exit p1 expired$/)
})

t.test(
  'a peer that is missing is also looked for where it was reported (harmony.md 5.7)',
  async (t) => {
    const machine = met()
    machine.discover(1, endpointOf(9), 'gossip')
    machine.lost(-1)
    machine.lost(1)
    machine.link(2, REFUSED)
    machine.at(1_250)
    machine.link(3, REFUSED)
    t.strictSame(machine.at(1_750), [`dial 4 ${endpointOf(9)} again`])
    t.strictSame(
      exitsOf(machine.at(4_000)),
      ['exit p1 link'],
      'no answer from there delays nothing',
    )
  },
)

t.test('a peer that cannot be reached expires after its time (harmony.md 4.5)', async (t) => {
  const machine = met()
  machine.lost(-1)
  machine.lost(1)
  t.strictSame(exitsOf(machine.lost(2)), [], 'one dial that fails is no silence')
  t.strictSame(exitsOf(machine.at(4_000)), [])
  t.strictSame(exitsOf(machine.at(6_000)), ['evasive p1'])
  t.strictSame(exitsOf(machine.at(32_000)), ['exit p1 expired'])
})

t.test('a peer that has forgotten the contact is greeted again (harmony.md 5.7)', async (t) => {
  const machine = met()
  machine.lost(1)
  const forgotten = { session: { continues: false, told: 0, read: 0 } }
  t.strictSame(machine.up(2, uuidOf(1), forgotten), ['close 2'], 'it may be somebody else')
  t.strictSame(machine.at(1_250), ['dial 3 tcp://10.0.0.1:49152 again'])
  t.strictSame(machine.up(3, uuidOf(1), forgotten), ['close 3', 'exit p1 link', 'close -1'])
  t.strictSame(machine.at(1_350), ['dial 4 tcp://10.0.0.1:49152'])
  t.strictSame(machine.up(4, uuidOf(1), forgotten), ['send 4 hello 1'])
})

t.test('beacons of a peer that moved and forgot us delay no exit (harmony.md 4.4)', async (t) => {
  const eventsWithBeaconsFrom = (endpoint: string) => {
    const machine = met()
    const forgotten = { session: { continues: false, told: 0, read: 0 } }
    machine.discover(1, endpointOf(9))
    machine.at(2_500)
    t.strictSame(machine.up(2, uuidOf(1), forgotten), ['close 2'], 'it may be somebody else')
    const events: string[] = []
    for (let at = 3_000; at <= 32_000; at += 1_000) {
      events.push(...machine.at(at))
      if (exitsOf(events).length < 2) events.push(...machine.discover(1, endpoint))
    }
    return exitsOf(events)
  }
  t.strictSame(eventsWithBeaconsFrom(endpointOf(9)), ['evasive p1', 'exit p1 expired'])
  t.strictSame(eventsWithBeaconsFrom(endpointOf(1)), ['evasive p1'], 'other beacons still count')
})

t.test('a peer that moved continues there, without an event (harmony.md 5.5)', async (t) => {
  const machine = met()
  t.strictSame(machine.discover(1, endpointOf(9)), [], 'asked by a PING of ZMTP')
  t.strictSame(machine.at(2_500), ['close 1', 'close -1', `dial 2 ${endpointOf(9)} again`])
  t.strictSame(machine.continue(2, 1), [])
  t.strictSame(exitsOf(machine.at(3_000)), [])
  const liar = met()
  liar.discover(1, endpointOf(9))
  liar.pong(1)
  t.strictSame(liar.at(2_900), [], 'it is where it was')
})

t.test(
  'a peer that moved is not gone because nobody is where it was (harmony.md 5.7)',
  async (t) => {
    const machine = met()
    machine.discover(1, endpointOf(9))
    machine.at(2_500)
    machine.continue(2, 1)
    machine.pong(2)
    machine.at(10_000)
    t.strictSame(machine.link(3, REFUSED), [])
    t.match(
      machine.at(11_000),
      wholeList([`dial 4 ${endpointOf(9)} again`]),
      'it is dialled where it was last',
    )
  },
)

t.test('a peer that moved and speaks to us is dialled where it is (harmony.md 5.5)', async (t) => {
  const machine = met()
  machine.continue(-2, 1, { told: 1 })
  machine.discover(1, endpointOf(9))
  machine.at(2_000)
  machine.say(-2, WHISPER, 2)
  t.strictSame(machine.at(2_600), ['close 1', `dial 2 ${endpointOf(9)} again`])
})

t.test('a peer that came from a new address is dialled there first (harmony.md 5.5)', async (t) => {
  const machine = met()
  machine.discover(1)
  machine.discover(1, endpointOf(9))
  machine.continue(-2, 1, { address: '10.0.0.9' })
  t.strictSame(machine.at(2_500), ['close 1', 'close -2', `dial 2 ${endpointOf(9)} again`])
})

t.test('another node at the endpoint of a peer gets no message (harmony.md 5.10)', async (t) => {
  const machine = met()
  machine.lost(1)
  machine.whisper(1, 'secret')
  t.strictSame(machine.up(2, uuidOf(2)), ['close 2'])
  t.strictSame(machine.at(1_250), ['dial 3 tcp://10.0.0.1:49152 again'])
  t.strictSame(machine.up(3, undefined), ['close 3'])
})

t.test('a dead connection is renewed when the peer asks for us (harmony.md 5.7)', async (t) => {
  const machine = met()
  machine.whisper(1, 'lost on the way')
  machine.at(1_200)
  t.strictSame(machine.say(-1, { type: 'ping' }), ['send 1 ping-ok 3'], 'it was asked a moment ago')
  machine.at(2_500)
  const lines = machine.say(-1, { type: 'ping' })
  t.strictSame(lines, ['send 1 ping-ok 4', 'close 1', AGAIN])
})

t.test(
  'we speak over the connection of a peer that we cannot dial (harmony.md 5.11)',
  async (t) => {
    const machine = new Machine()
    const session = { continues: false, told: 0, read: 0, token: 'token' }
    machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
    t.strictSame(machine.say(-1, helloOf(1)), ['hold -1', 'dial 1 tcp://10.0.0.1:49152'])
    t.strictSame(machine.at(1_000), [
      'close 1',
      'share -1',
      'send -1 hello 1',
      'enter p1',
      'resume -1',
    ])
    machine.whisper(1, 'hi')
    t.strictSame(machine.settle(), ['send -1 whisper 2'])
    t.strictSame(machine.lost(-1), ['dial 2 tcp://10.0.0.1:49152'], 'it may be possible now')
  },
)

/** Peer 1 has entered over its connection -1, because our dial had no answer. */
function metWithoutDial(): Machine {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
  machine.say(-1, helloOf(1))
  machine.at(1_000)
  return machine
}

t.test('a peer that no dial has reached exits soon after a crash (harmony.md 5.7)', async (t) => {
  const machine = metWithoutDial()
  t.strictSame(refuse(machine, machine.lost(-1), 5_000), ['4000 exit p1 link'])
})

t.test('a false report ends no peer that no dial has reached (harmony.md 5.7)', async (t) => {
  const closedEarly = { type: 'lost', reason: 'closed', isEarly: true } as const
  const noRoute = { type: 'lost', reason: 'no route' } as const

  for (const falseEndpoint of [endpointOf(9), 'tcp://10.0.0.1:50000']) {
    for (const failure of [REFUSED, closedEarly]) {
      const machine = metWithoutDial()
      machine.discover(1, falseEndpoint)
      const lines = machine.lost(-1)
      for (let next = 0; machine.now < 20_000; lines.push(...machine.at(machine.now + 100))) {
        for (; next < lines.length; next++) {
          const [type, connection, endpoint] = lines[next].split(' ')
          const loss = endpoint === falseEndpoint ? failure : noRoute
          if (type === 'dial') lines.push(...machine.link(Number(connection), loss))
        }
      }
      t.strictSame(exitsOf(lines), ['evasive p1'], `${failure.reason} at ${falseEndpoint}`)
    }
  }
})

t.test('a firewall that refuses our dials ends no contact (harmony.md 5.12)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
  machine.say(-1, helloOf(1))
  const lines = [...machine.link(1, REFUSED), ...machine.at(900)]
  t.match(lines, wholeList(['dial 2 tcp://10.0.0.1:49152']))
  machine.link(2, REFUSED)
  t.strictSame(exitsOf(machine.at(1_000)), ['enter p1'])
  machine.lost(-1)
  for (const connection of [3, 4, 5]) {
    t.strictSame(exitsOf(machine.link(connection, REFUSED)), [])
    t.match(
      machine.at(machine.now + 1_000),
      wholeList([`dial ${connection + 1} tcp://10.0.0.1:49152`]),
    )
  }
  t.match(machine.continue(-2, 1), wholeList(['hold -2', 'close 6', 'share -2', 'resume -2']))
})

t.test('a firewall may refuse dials at one address only (harmony.md 5.12)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
  machine.say(-1, helloOf(1))
  machine.link(1, REFUSED)
  machine.at(100)
  machine.lost(2)
  t.match(machine.at(1_000).join(), /share -1.*enter p1/)
  machine.lost(-1)
  for (const connection of [3, 4, 5]) {
    t.strictSame(exitsOf(machine.link(connection, REFUSED)), [])
    machine.at(machine.now + 1_000)
  }
})

t.test('a new connection of that peer replaces the shared one (harmony.md 5.11)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
  machine.say(-1, helloOf(1))
  machine.at(1_000)
  t.strictSame(machine.continue(-2, 1), ['close -1', 'hold -2', 'share -2', 'resume -2'])
  machine.whisper(1, 'hi')
  t.strictSame(machine.settle(), ['send -2 whisper 2'])
})

t.test('a count of read messages confirms the contents among them', async (t) => {
  const machine = met()
  for (const text of ['read', 'read too', 'unread']) machine.whisper(1, text)
  machine.settle()
  // The HELLO counts as a message.
  machine.harmony.mailbox(1)?.confirmCount(3, 1)
  t.match(machine.diagnostics().messages, { sent: 3, confirmed: 2, unconfirmed: 1 })
})

t.test('the next connection of that peer is used at once (harmony.md 5.11)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
  machine.say(-1, helloOf(1))
  machine.at(1_000)
  t.strictSame(machine.lost(-1), ['dial 2 tcp://10.0.0.1:49152'])
  t.match(machine.continue(-2, 1), wholeList(['hold -2', 'close 2', 'share -2', 'resume -2']))
})

t.test(
  'a peer that claims to have unwritten messages is dialled again (harmony.md 5.11)',
  async (t) => {
    const machine = met()
    machine.continue(-2, 1, { read: 99 })
    machine.lost(1)
    const lines = machine.at(2_100)
    t.strictSame(lines, ['close 2', 'close -2', 'dial 3 tcp://10.0.0.1:49152 again'])
  },
)

t.test('a delayed handshake replaces no newer connection (harmony.md 5.7)', async (t) => {
  const machine = met()
  t.match(machine.continue(-3, 1), wholeList(['close -1', 'hold -3', 'resume -3']))
  t.strictSame(machine.continue(-2, 1), ['close -2'])
  t.strictSame(machine.say(-3, WHISPER, 2), ['whisper p1'])
})

t.test('a peer can connect again while it reads what we send (harmony.md 5.7)', async (t) => {
  const machine = met()
  Object.assign(machine.harmony.mailbox(1) ?? {}, { resendable: { token: 'token', confirmed: 2 } })
  machine.lost(-1)
  t.strictSame(
    machine.continue(-2, 1, { read: 1 }),
    ['hold -2', 'resume -2'],
    'it read more since then',
  )
  machine.lost(1)
  t.strictSame(machine.continue(-3, 1, { read: 1 }), ['close -3'], 'it has to say what it has read')
})

t.test(
  'after a connection that broke at once, we wait before we dial (harmony.md 5.7)',
  async (t) => {
    const machine = met()
    machine.lost(1)
    machine.continue(2, 1)
    t.strictSame(machine.lost(2), [])
    t.strictSame(machine.at(machine.now + 300), ['dial 3 tcp://10.0.0.1:49152 again'])
  },
)

t.test(
  'connections that break soon are dialled four times a second (harmony.md 2.8)',
  async (t) => {
    const machine = met()
    machine.lost(1)
    const dialledAt = machine.now
    machine.continue(2, 1)
    machine.at(dialledAt + 100)
    t.strictSame(machine.lost(2), [])
    t.strictSame(machine.at(dialledAt + 249), [])
    t.strictSame(machine.at(dialledAt + 250), ['dial 3 tcp://10.0.0.1:49152 again'])
  },
)

t.test('a contact continues after an unconfirmed second HELLO (harmony.md 5.7)', async (t) => {
  const machine = met()
  const forgotten = { session: { continues: false, told: 0, read: 0 } }
  machine.lost(-1)
  machine.lost(1)
  machine.up(2, uuidOf(1), forgotten)
  machine.at(1_300)
  t.strictSame(exitsOf(machine.up(3, uuidOf(1), forgotten)), ['exit p1 link'])
  machine.at(2_000)
  const session = { continues: false, told: 0, read: 0, token: 'new' }
  machine.tokens.set(4, 'new')
  t.strictSame(machine.up(4, uuidOf(1), { session }), ['send 4 hello 1'])
  machine.up(-2, uuidOf(1), { address: '10.0.0.1', session })
  t.match(machine.say(-2, helloOf(1)), wholeList(['enter p1', 'resume -2']))
  machine.at(2_100)
  t.strictSame(machine.lost(4), ['dial 5 tcp://10.0.0.1:49152 again'])
  t.strictSame(machine.continue(5, 1, { read: 1 }), [])
})

t.test(
  'an invented node at the endpoint of a peer does not displace it (harmony.md 2.10)',
  async (t) => {
    const machine = met()
    machine.lost(-1)
    machine.discover(2, endpointOf(1))
    const lines = machine.at(2_600)
    t.strictSame(lines, ['close 1', AGAIN])
  },
)

t.test(
  'the former address of a peer that has moved ends no contact (harmony.md 5.7)',
  async (t) => {
    const machine = met()
    machine.lost(1)
    machine.continue(-2, 1, { address: '10.0.0.20' })
    t.match(machine.at(2_000).join(), 'share -2')
    t.strictSame(refuse(machine, machine.lost(-2), 20_000), ['6000 evasive p1'])
  },
)

t.test('a peer that may lack our HELLO cannot know the contact (harmony.md 5.7)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.tokens.set(-1, 'token')
  machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
  machine.say(-1, helloOf(1))
  t.strictSame(exitsOf(machine.at(1_000)), ['enter p1'])
  t.match(machine.continue(-2, 1, { read: 0 }).join(), 'share -2')
  machine.lost(-2)
  const lines = [2, 3, 4].flatMap((dial) => [
    ...machine.at(500 * dial + 500),
    ...machine.up(dial, uuidOf(1), { session }),
  ])
  t.strictSame(
    lines.filter((line) => /^(close|exit)/.test(line)),
    ['close 2', 'close 3', 'close 4'],
  )
  machine.at(16_000)
  machine.up(5, uuidOf(1), { session })
  machine.at(17_000)
  t.strictSame(
    exitsOf(machine.up(6, uuidOf(1), { session })),
    ['exit p1 link'],
    'unless it stays away',
  )
})

t.test('a peer that proves our token has our last HELLO (harmony.md 5.11)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0 }
  machine.discover(1)
  machine.up(1, uuidOf(1), { session })
  machine.lost(1)
  machine.at(200)
  machine.tokens.set(2, 'second')
  t.strictSame(machine.up(2, uuidOf(1), { session }), ['send 2 hello 1'])
  t.strictSame(machine.say(2, helloOf(1)), ['enter p1'])
  machine.lost(2)
  machine.at(1_300)
  t.strictSame(machine.continue(-1, 1), ['hold -1', 'close 3', 'share -1', 'resume -1'])
})

t.test('a forgotten peer may count our earlier HELLO (harmony.md 5.19)', async (t) => {
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  const exitsAfter = (forget: (machine: Machine) => void, greeted = 1) => {
    const machine = new Machine()
    machine.tokens.set(1, 'ours')
    machine.discover(greeted)
    t.strictSame(machine.up(1, uuidOf(greeted), { session }), ['send 1 hello 1'])

    forget(machine)
    machine.settle()
    machine.tokens.set(-1, 'token')
    machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
    machine.say(-1, helloOf(1))
    t.match(machine.at(machine.now + 2_000).join(), 'send -1 hello 1')
    return exitsOf(machine.continue(-2, 1, { read: 1 }))
  }

  const hint = (peer: number) => (machine: Machine) =>
    machine.harmony.handleGoodbyeHint(uuidOf(peer), machine.now)
  const expire = (machine: Machine) => machine.at(50_000)
  const restart = ({ harmony }: Machine) => {
    harmony.stop()
    harmony.start(endpointOf(100))
  }

  t.strictSame(exitsAfter(hint(1)), ['exit p1 link'], 'after a goodbye beacon')
  t.strictSame(exitsAfter(expire), ['exit p1 link'], 'after the expired timeout')
  t.strictSame(exitsAfter(restart), ['exit p1 link'], 'after this node has stopped')
  t.strictSame(exitsAfter(hint(2), 2), [], 'a peer that got only one HELLO continues')
})

t.test('a HELLO that is repeated over our connection is no restart (harmony.md 5.7)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.tokens.set(1, 'ours')
  machine.discover(1)
  machine.up(1, uuidOf(1), { session })
  machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
  machine.lost(1)
  machine.at(1_000)
  t.strictSame(exitsOf(machine.continue(2, 1, { told: 0 })), [])
  t.strictSame(exitsOf(machine.say(-1, helloOf(1))), ['enter p1'], 'it was late')
  t.strictSame(machine.say(-1, WHISPER), ['whisper p1'])
  t.match(machine.harmony.sessionWith(uuidOf(1)), { token: 'token' })
  t.strictSame(machine.say(2, helloOf(1)), ['close -1'])
  t.match(machine.harmony.sessionWith(uuidOf(1)), { token: 'ours' }, 'that of this connection')
  t.strictSame(machine.say(2, WHISPER, 2), [])
  t.strictSame(machine.say(2, WHISPER, 3), ['whisper p1'])
})

t.test('another HELLO over our connection is a restart (harmony.md 5.7)', async (t) => {
  const machine = met()
  machine.lost(1)
  machine.continue(2, 1, { told: 1 })
  t.strictSame(machine.say(2, helloOf(1)), ['close -1', 'exit p1 restart', 'enter p1'])
})

t.test('a peer ends if another node took its port (harmony.md 5.7)', async (t) => {
  const machine = met()
  machine.lost(-1)
  machine.lost(1)
  machine.link(2, { type: 'lost', reason: 'reset' })
  t.strictSame(machine.discover(2, endpointOf(1)), [`dial 3 ${endpointOf(1)}`])
  machine.up(3, uuidOf(2), { session: { continues: false, told: 0, read: 0, token: 'new' } })
  t.strictSame(exitsOf(machine.at(4_000)), [], 'the two may have swapped addresses')
  t.strictSame(exitsOf(machine.at(4_500)), ['exit p1 link'])
})

t.test(
  'a missing peer ends when a new node enters from its machine (harmony.md 5.7)',
  async (t) => {
    const afterEntryFrom = (address: string) => {
      const machine = met()
      const endpoint = `tcp://${address}:50000`
      machine.lost(-1)
      machine.lost(1)
      machine.link(2, REFUSED)
      machine.at(1_250)
      machine.link(3, REFUSED)
      machine.at(1_300)
      machine.discover(2, endpoint)
      machine.up(4, uuidOf(2))
      machine.up(-2, uuidOf(2), { address })
      return exitsOf(machine.say(-2, helloOf(2, { endpoint })))
    }
    t.strictSame(afterEntryFrom('10.0.0.1'), ['enter p2', 'exit p1 link'])
    t.strictSame(afterEntryFrom('10.0.0.2'), ['enter p2'])
  },
)

t.test('a peer that is followed elsewhere frees its endpoint (harmony.md 5.5)', async (t) => {
  const machine = met()
  machine.discover(1, 'tcp://10.0.9.1:1')
  machine.at(2_000)
  machine.say(-1, WHISPER)
  t.strictSame(machine.at(2_500), ['close 1', 'dial 2 tcp://10.0.9.1:1 again'])
  t.strictSame(machine.discover(2, endpointOf(1)), [`dial 3 ${endpointOf(1)}`])
})

t.test('a peer that sends over our connection keeps its endpoint (harmony.md 5.11)', async (t) => {
  const machine = met()
  machine.continue(-2, 1, { address: '10.0.9.1' })
  machine.say(1, helloOf(1))
  machine.discover(1, 'tcp://10.0.9.1:1')
  t.equal(machine.harmony.peer(uuidOf(1))?.endpoint, endpointOf(1))

  t.strictSame(exitsOf(machine.say(1, { type: 'goodbye' })), ['exit p1 goodbye'])
  t.strictSame(machine.discover(2, endpointOf(1)), [`dial 2 ${endpointOf(1)}`], 'and then frees it')
})

t.test('a present peer is not unreachable while its endpoint is taken', async (t) => {
  const machine = met()
  machine.lost(-1)
  machine.lost(1)
  machine.lost(2)
  machine.discover(2, endpointOf(1))
  machine.up(3)
  machine.at(1_500)
  t.ok(machine.count('endpoint-taken') > 0)
  t.has(machine.diagnostics().peers[0], { uuid: uuidOf(1), unreachable: null })
})

t.test('a peer behind a forwarded port ends once it is evasive (harmony.md 5.7)', async (t) => {
  const machine = met()
  const lines = [...machine.lost(-1), ...machine.lost(1)]
  for (let at = 1_000, next = 0; at < 7_000; at += 100) {
    for (; next < lines.length; next++) {
      const [, connection] = /^dial (\d+)/.exec(lines[next]) ?? []
      const closed = { type: 'lost', reason: 'closed', isEarly: true } as const
      if (connection) lines.push(...machine.link(Number(connection), closed))
    }
    lines.push(...machine.at(at))
  }
  t.strictSame(exitsOf(lines), ['evasive p1', 'exit p1 link'])
})

t.test(
  'stop() has to wait for the next connection if messages wait (harmony.md 6.6)',
  async (t) => {
    const machine = met()
    const isReady = () =>
      machine.harmony.lastDeliveries.requestConfirmations().awaited().length === 0
    t.equal(isReady(), true)
    machine.lost(1)
    t.equal(isReady(), true)
    machine.whisper(1, 'hi')
    t.equal(isReady(), false)
    machine.continue(2, 1)
    t.equal(isReady(), true)
  },
)

t.test('a peer that cannot dial us speaks over our connection (harmony.md 5.11)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.up(1, uuidOf(1), { session: { continues: false, told: 0, read: 0 } })
  t.strictSame(machine.say(1, helloOf(1, { groups: ['A'] })), ['enter p1', 'join p1 A'])
  t.strictSame(machine.say(1, WHISPER), ['whisper p1'])
  t.strictSame(machine.say(1, PING_OK), [])
})

t.test('a long message over our new connection is a sign of life (harmony.md 4.4)', async (t) => {
  const eventsDuring = ({ isUnfinished }) => {
    const machine = met()
    machine.lost(-1)
    machine.lost(1)
    const lines = machine.continue(2, 1)
    for (let at = 2_000; at <= 7_000; at += 1_000) {
      machine.harmony.handleActivity(2, at, isUnfinished)
      lines.push(...machine.at(at))
    }
    return exitsOf(lines)
  }
  t.strictSame(eventsDuring({ isUnfinished: true }), [])
  t.strictSame(eventsDuring({ isUnfinished: false }), ['evasive p1'], 'a peer that only answers')
})

t.test('the parts of a handshake are no sign of life (harmony.md 4.4)', async (t) => {
  const machine = met()
  machine.lost(-1)
  machine.lost(1)
  const lines = []
  for (let at = 2_000; at <= 7_000; at += 1_000) {
    machine.harmony.handleActivity(2, at, true)
    lines.push(...machine.at(at))
  }
  t.strictSame(exitsOf(lines), ['evasive p1'])
})

t.test('a dead connection that carried only our HELLO is renewed (harmony.md 5.13)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.tokens.set(1, 'token')
  machine.discover(1)
  machine.up(1, uuidOf(1), { session })
  machine.at(1_000)
  machine.pong(1)
  t.strictSame(machine.at(6_900), ['send 1 ping 2'], 'the peer may be slow')
  t.strictSame(machine.at(8_000), ['close 1', AGAIN])
  t.strictSame(machine.continue(2, 1), [])
  t.strictSame(machine.at(9_000), [])
})

t.test('our sleep does not make a greeted peer late (harmony.md 4.7)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.tokens.set(1, 'token')
  machine.discover(1)
  machine.up(1, uuidOf(1), { session })
  machine.at(500)
  machine.now = 61_000
  machine.harmony.handleWake(machine.now)
  t.strictSame(machine.settle(), [])
  t.strictSame(machine.at(64_000), ['close 1', AGAIN], 'its time goes on from there')
})

t.test('a peer that lost its first connection can greet again (harmony.md 5.4)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
  machine.say(-1, helloOf(1))
  machine.lost(-1)
  machine.up(-2, uuidOf(1), { address: '10.0.0.1', session: { ...session, token: 'new' } })
  t.strictSame(machine.say(-2, helloOf(1)), ['hold -2', 'close 1', 'hold -2'])
  t.match(machine.at(2_000).join(), /share -2,send -2 hello 1,enter p1,resume -2/)
})

t.test(
  'a peer that greets again ends our HELLO on a shared connection (harmony.md 5.4)',
  async (t) => {
    const machine = met()
    machine.continue(-2, 1)
    machine.lost(1)
    machine.up(-3, uuidOf(1), { session: { continues: false, told: 0, read: 0, token: 'new' } })
    machine.say(-3, helloOf(1))
    t.match(machine.at(2_000).join(), 'share -2')
    t.strictSame(
      exitsOf(machine.at(2_500)),
      ['exit p1 restart'],
      'our old HELLO ended with that connection',
    )
    t.match(machine.at(4_000).join(), 'send -3 hello 1,enter p1')
  },
)

t.test('a connection whose HELLO has not come can be continued (harmony.md 5.14)', async (t) => {
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  const again = { ...session, continues: true }
  for (const [lateMs, closed] of [
    [100, ['close -1']],
    [20_000, []],
  ] as const) {
    const machine = new Machine()
    machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
    machine.at(lateMs)
    t.strictSame(machine.harmony.sessionWith(uuidOf(1)), { token: 'token', received: 0 })
    t.strictSame(machine.up(-2, uuidOf(1), { address: '10.0.0.1', session: again }), closed)
    t.strictSame(machine.say(-2, helloOf(1)), ['hold -2', 'dial 1 tcp://10.0.0.1:49152'])
  }
})

t.test('a connection without a HELLO is forgotten in the end (harmony.md 7.5)', async (t) => {
  const machine = new Machine()
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.up(-1, uuidOf(1), { address: '10.0.0.1', session })
  machine.at(40_000)
  t.equal(machine.harmony.sessionWith(uuidOf(1)), undefined)
  t.equal(machine.harmony.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('a peer is not forgotten soon after our HELLO (harmony.md 6.3)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  for (let connection = 1; machine.now < 28_000; connection++) {
    machine.lost(connection)
    machine.at(machine.now + 2_000)
  }
  const { outbound } = machine.diagnostics().peers[0]?.connections ?? { outbound: 0 }
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  t.match(machine.up(outbound, uuidOf(1), { session }), wholeList([/hello/]))
  t.notMatch(machine.at(31_000).join(), /close/, 'it may have entered')
})

t.test(
  'a node is unreached from its dial until either side connects (beacon.md 3.1)',
  async (t) => {
    const machine = new Machine()
    const { harmony } = machine
    const uuid = uuidOf(1)
    t.equal(harmony.reachability(uuid), 'untried', 'unknown')

    harmony.handleDiscovered({ uuid, endpoint: 'tcp://10.0.0.1:49152', source: 'beacon' }, 0)
    machine.at(0)
    t.equal(harmony.reachability(uuid), 'unreached', 'the dial gets no answer')
    machine.link(1, REFUSED)
    t.equal(harmony.reachability(uuid), 'unreached', 'the dial is refused')

    machine.up(-1, uuid, { address: '10.0.0.1' })
    machine.say(-1, helloOf(1))
    t.equal(harmony.reachability(uuid), 'connected')
  },
)
