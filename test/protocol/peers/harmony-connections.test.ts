// Harmony and its connections: which nodes it dials and when, and which accepted connections it
// believes. Rules 2 and 5.3 to 5.6.

import t from 'tap'
import { formatEndpoint, parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { decodeZre } from '../../../protocol/zre/zre.ts'
import { content, endpointOf, helloOf, line, Machine, UP, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { findVector, framesOf, loadVectors } from '../../support/vectors.ts'

const PING = { type: 'ping' } as const
const PING_OK = { type: 'ping-ok' } as const

t.test('a discovered peer is dialled, and gets HELLO first (harmony.md 2.1 and 2.6)', async (t) => {
  const machine = new Machine()
  machine.harmony.join('CHAT', machine.now)
  t.strictSame(machine.discover(1), ['dial 1 tcp://10.0.0.1:49152'])
  t.strictSame(machine.discover(1), [], 'only once')
  machine.harmony.join('NEWS', machine.now)
  t.equal(machine.harmony.whisper(uuidOf(1), content('hi'), machine.now), 0)
  t.strictSame(machine.up(1, uuidOf(1)), ['send 1 hello 1'])
  t.strictSame(machine.up(1, uuidOf(1)), [], 'an inbox is up only once')
  machine.harmony.leave('NEWS', machine.now)
  t.strictSame(machine.lines(), ['send 1 leave NEWS 2'], 'who has our HELLO counts on from there')
})

t.test('our HELLO has our endpoint, groups, name and headers', async (t) => {
  const machine = new Machine()
  machine.harmony.join('CHAT', machine.now)
  machine.harmony.join('NEWS', machine.now)
  machine.harmony.leave('CHAT', machine.now)
  machine.discover(1)
  machine.harmony.handleConnection(1, UP, 0)
  const [effect] = machine.effects()
  t.strictSame(effect?.type === 'send' && effect.command, {
    type: 'hello',
    endpoint: 'tcp://10.0.0.0:49152',
    groups: ['NEWS'],
    status: 3,
    name: 'p0',
    headers: { 'X-NODE': '0' },
  })
})

t.test('a node ignores itself, and everything while it is stopped', async (t) => {
  const machine = new Machine()
  t.strictSame(machine.discover(0), [])
  t.strictSame(machine.up(-1, uuidOf(0)), ['close -1'])
  machine.harmony.stop()
  t.strictSame(machine.discover(1), [])
  t.strictSame(machine.up(-2, uuidOf(1)), ['close -2'])
  t.equal(machine.harmony.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('a connection must send HELLO within 5 s (harmony.md 2.2)', async (t) => {
  const machine = new Machine()
  machine.up(-1, uuidOf(1))
  t.strictSame(machine.at(4_999), [])
  t.strictSame(machine.at(5_000), ['close -1'])
  t.equal(machine.count('hello-timeout'), 1)
  t.equal(machine.diagnostics().arrivals, 0)
  t.equal(machine.harmony.pollTimeout(), Number.POSITIVE_INFINITY)
})

t.test('a connection may send 64 messages before its HELLO (harmony.md 2.2)', async (t) => {
  const machine = new Machine()
  machine.up(-1, uuidOf(1))
  for (let count = 1; count <= 64; count++) t.strictSame(machine.say(-1, PING), [])
  t.strictSame(machine.say(-1, PING), ['close -1'])
  t.strictSame(machine.say(-1, PING), [], 'and is nobody from then on')
  t.equal(machine.count('before-hello'), 65)
  machine.up(-2, uuidOf(1))
  machine.say(-2, PING)
  t.strictSame(machine.say(-2, helloOf(1), 1), ['hold -2', 'dial 1 tcp://10.0.0.1:49152'])
})

t.test('a connection without the identity of a ZRE node is closed (harmony.md 2.3)', async (t) => {
  const machine = new Machine()
  t.strictSame(machine.up(-1, undefined), ['close -1'])
  t.equal(machine.count('arrival-identity'), 1)
  t.equal(machine.diagnostics().connections, 0)
})

t.test('an invalid HELLO is refused (harmony.md 2.4)', async (t) => {
  const machine = new Machine({ limits: { peerGroupsMax: 2 } })
  const refused = [
    { sequence: 2 },
    { endpoint: 'ipc:///tmp/p1' },
    { endpoint: 'tcp://10.0.0.1' },
    { endpoint: 'tcp://10.0.0.1:0' },
    { endpoint: 'tcp://10.0.0.1:65536' },
    { endpoint: '' },
    { groups: ['A', 'B', 'C'] },
  ]
  for (const [index, { sequence = 1, ...hello }] of refused.entries()) {
    const connection = -1 - index
    machine.up(connection, uuidOf(1))
    t.strictSame(machine.say(connection, helloOf(1, hello), sequence), [`close ${connection}`])
  }
  t.equal(machine.count('hello-refused'), refused.length)
  t.equal(machine.diagnostics().arrivals, 0, 'each gives back its place')
  t.strictSame(machine.diagnostics().peers, [])
})

t.test('a HELLO without an address gets that of its connection (harmony.md 2.5)', async (t) => {
  for (const [endpoint, address, expected] of [
    ['tcp://10.0.0.1:49153', '10.0.0.9', 'tcp://10.0.0.1:49153'],
    ['tcp://kitchen:49153', '10.0.0.9', 'tcp://10.0.0.9:49153'],
    ['tcp://999.1.1.1:49153', '10.0.0.9', 'tcp://10.0.0.9:49153'],
    ['tcp://10.1:49153', '10.0.0.9', 'tcp://10.0.0.9:49153'],
    ['tcp://1.2.3.4.5:49153', '10.0.0.9', 'tcp://10.0.0.9:49153'],
    ['tcp://0.0.0.0:49153', '10.0.0.9', 'tcp://10.0.0.9:49153'],
    ['tcp://[::]:49153', 'fe80::9', 'tcp://[fe80::9]:49153'],
    ['tcp://[1:2:3]:49153', 'fe80::9', 'tcp://[fe80::9]:49153'],
    ['tcp://127.0.0.1:49153', '10.0.0.9', 'tcp://10.0.0.9:49153'],
    ['tcp://127.0.0.1:49153', '127.0.0.2', 'tcp://127.0.0.1:49153'],
    ['tcp://[::ffff:127.0.0.1]:49153', '10.0.0.9', 'tcp://10.0.0.9:49153'],
    ['tcp://255.255.255.255:49153', '127.0.0.1', 'tcp://127.0.0.1:49153'],
    ['tcp://239.1.1.1:49153', '10.0.0.9', 'tcp://10.0.0.9:49153'],
    ['tcp://[ff02::1]:49153', 'fe80::9', 'tcp://[fe80::9]:49153'],
    ['tcp://[fe80::1]:49153', 'fe80::9', 'tcp://[fe80::1]:49153'],
    ['tcp://kitchen:49153', '', 'tcp://kitchen:49153'],
  ] as const) {
    const machine = new Machine()
    machine.up(-1, uuidOf(1), { address })
    t.strictSame(
      machine.say(-1, helloOf(1, { endpoint })),
      ['hold -1', `dial 1 ${expected}`],
      endpoint,
    )
  }
})

t.test('a link-local HELLO of C Zyre is dialled by its interface (harmony.md 2.12)', async (t) => {
  const { bytes } = findVector(loadVectors('zre'), 'hello-ipv6-link-local')
  const hello = decodeZre(framesOf(bytes))
  const machine = new Machine()
  const cecil = 'tcp://[fe80::98cb:5bff:fe51:d871%eth0]:49152'
  machine.discover(1, cecil)
  machine.up(-1, uuidOf(1), { address: 'fe80::98cb:5bff:fe51:d871%eth0' })
  t.strictSame(machine.say(-1, hello), ['hold -1'], 'it is where its beacon came from')
  machine.up(-2, uuidOf(2), { address: 'fe80::98cb:5bff:fe51:d871%eth1' })
  const other = cecil.replace('eth0', 'eth1')
  t.strictSame(
    machine.say(-2, hello),
    ['hold -2', `dial 2 ${other}`],
    'that of another link is another',
  )
})

t.test('an endpoint is formatted and parsed', async (t) => {
  t.strictSame(parseEndpoint(formatEndpoint('fe80::1', 1)), { host: 'fe80::1', port: 1 })
  t.strictSame(parseEndpoint('tcp://kitchen:65535'), { host: 'kitchen', port: 65_535 })
  t.equal(parseEndpoint('udp://kitchen:1'), undefined)
})

t.test('after a failure the other endpoint is dialled (harmony.md 2.6)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.discover(1, 'tcp://10.0.9.1:1')
  machine.lost(1)
  t.strictSame(machine.at(100), ['dial 2 tcp://10.0.9.1:1'])
  t.match(
    machine.diagnostics().peers,
    wholeList([{ endpoint: 'tcp://10.0.9.1:1', failureCount: 1 }]),
  )
  machine.lost(2)
  t.strictSame(machine.at(300), ['dial 3 tcp://10.0.0.1:49152'])
})

t.test('a waiting dial goes to the endpoint in the HELLO (harmony.md 2.6)', async (t) => {
  const machine = new Machine()
  machine.discover(1, 'tcp://10.0.0.1:1')
  t.strictSame(machine.greet(-1, 1), ['hold -1'], 'not while it is being dialled')
  machine.lost(1)
  t.strictSame(machine.at(100), ['dial 2 tcp://10.0.0.1:49152'])
  machine.lost(-1)
  machine.lost(2)
  const hello = { endpoint: 'tcp://10.0.7.1:7' }
  t.strictSame(machine.greet(-2, 1, hello), ['hold -2'])
  t.strictSame(machine.at(200), ['dial 3 tcp://10.0.7.1:7'])
})

t.test('a HELLO restarts a dial that was not answered for 1 s (harmony.md 2.6)', async (t) => {
  for (const was of ['tcp://10.0.0.1:1', 'tcp://10.0.0.1:49152']) {
    for (const ms of [999, 1_000]) {
      const machine = new Machine()
      machine.discover(1, was)
      machine.at(ms)
      const effects = machine.greet(-1, 1)
      if (ms < 1_000) {
        t.strictSame(effects, ['hold -1'], `${was}: it may be answered yet`)
        continue
      }
      t.strictSame(effects, ['close 1', 'hold -1'], `${was}: it was not there before`)
      t.strictSame(machine.at(ms + 100), ['dial 2 tcp://10.0.0.1:49152'])
      t.strictSame(machine.up(2, uuidOf(1)), ['send 2 hello 1', 'enter p1', 'resume -1'])
    }
  }
})

t.test('the endpoint in a HELLO counts more than a beacon (harmony.md 2.6)', async (t) => {
  // The node with the greater uuid dials again at once, the other one waits (harmony.md 2.13).
  for (const [reached, node] of [
    [false, 0],
    [true, 0],
    [true, 9],
  ] as const) {
    const machine = new Machine({ node })
    machine.discover(1, 'tcp://10.0.9.1:1')
    if (reached) machine.up(1, uuidOf(1))
    t.strictSame(
      machine.greet(-1, 1),
      ['close 1', 'hold -1'],
      'whoever is there names its uuid, or not',
    )
    t.strictSame(machine.discover(1, 'tcp://10.0.9.1:2'), [], 'and no beacon changes it')
    const waitMs = node === 9 ? 100 : 400
    t.strictSame(machine.at(waitMs - 1), [])
    t.strictSame(machine.at(waitMs), ['dial 2 tcp://10.0.0.1:49152'])
    t.strictSame(machine.up(2, uuidOf(1)), ['send 2 hello 1', 'enter p1', 'resume -1'])
    t.equal(machine.count('greeted-elsewhere'), 1)
  }
})

t.test('a connection to another uuid is closed without a word (harmony.md 2.7)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  t.strictSame(machine.up(1, uuidOf(2)), ['close 1'])
  t.match(machine.diagnostics(), {
    dials: 0,
    connections: 0,
    peers: wholeList([{ state: 'discovered', unreachable: 'another node is at its endpoint' }]),
  })
})

t.test('dials wait twice as long each time, up to 2 s (harmony.md 2.8)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  const waits: number[] = []
  for (let dial = 1; dial <= 7; dial++) {
    const before = machine.now
    machine.lost(dial)
    waits.push(machine.harmony.pollTimeout() - before)
    const dialled = () => machine.diagnostics().peers[0]?.state === 'dialling'
    while (!dialled()) machine.at(machine.harmony.pollTimeout())
    waits[dial - 1] = machine.now - before
  }
  t.strictSame(waits, [50, 100, 200, 400, 800, 1_000, 1_000], 'half of it between 0000 and 0001')
  const far = new Machine({ node: 0xfffe })
  far.discover(1)
  far.lost(1)
  far.at(99)
  t.equal(far.harmony.pollTimeout(), 100, 'all of it between fffe and 0001')
})

t.test('after 10 s of connection the next wait is the shortest (harmony.md 2.8)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.lost(1)
  machine.at(50)
  machine.lost(2)
  machine.at(150)
  machine.up(3)
  machine.greet(-1, 1)
  t.match(machine.diagnostics().peers, wholeList([{ failureCount: 2 }]))
  for (let now = 1_000; now <= 11_000; now += 1_000) {
    machine.at(now)
    machine.say(-1, PING)
  }
  t.match(machine.diagnostics().peers, wholeList([{ failureCount: 0 }]))
})

t.test('a HELLO shortens the wait to 100 ms (harmony.md 2.8)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  for (const [connection, now] of [
    [1, 50],
    [2, 150],
    [3, 350],
    [4, 750],
  ] as const) {
    machine.lost(connection)
    machine.at(now)
  }
  machine.lost(5)
  t.strictSame(machine.greet(-1, 1), ['hold -1'])
  t.strictSame(machine.at(849), [])
  t.strictSame(machine.at(850), ['dial 6 tcp://10.0.0.1:49152'])
})

t.test('a peer is not read before our own connection is up (harmony.md 2.9)', async (t) => {
  const machine = new Machine()
  t.strictSame(machine.greet(-1, 1), ['hold -1', 'dial 1 tcp://10.0.0.1:49152'])
  t.strictSame(machine.say(-1, { type: 'whisper', content: content('hi') }), [])
  t.equal(machine.count('message-while-held'), 1)
  t.strictSame(machine.up(1, uuidOf(1)), ['send 1 hello 1', 'enter p1', 'resume -1'])
  t.strictSame(machine.say(-1, { type: 'whisper', content: content('hi') }), ['whisper p1 hi'])
})

t.test('our dial continues if the peer closes its connection', async (t) => {
  const machine = new Machine()
  machine.greet(-1, 1)
  machine.greet(-2, 1)
  t.strictSame(machine.lost(-1), ['hold -2'], 'who waited is heard instead')
  t.strictSame(machine.lost(-2), [])
  t.strictSame(machine.up(1), ['send 1 hello 1'], 'our dial goes on')
  t.strictSame(machine.greet(-3, 1), ['enter p1', 'resume -3'])
})

t.test(
  'a peer is asked if another is reported at its endpoint (harmony.md 2.10 and 5.5)',
  async (t) => {
    const machine = new Machine()
    machine.enter(1)
    t.strictSame(machine.discover(2, endpointOf(1)), ['send 1 ping 2'])
    t.match(machine.diagnostics().peers[1], {
      unreachable: 'another peer is at its endpoint',
      unreachableCode: 'endpoint-taken',
    })
    machine.say(-1, PING_OK)
    t.strictSame(machine.at(1_500), ['send 1 ping 3'], 'it answered, and is asked again')
    t.strictSame(machine.at(2_999), [])
    t.strictSame(machine.at(3_000).slice(-4), [
      'exit p1 expired',
      'close 1',
      'close -1',
      'dial 2 tcp://10.0.0.1:49152',
    ])
  },
)

t.test(
  'a greeted peer gives way to another at its endpoint (harmony.md 2.10 and 5.5)',
  async (t) => {
    const machine = new Machine()
    machine.discover(1)
    machine.discover(2, endpointOf(1))
    t.strictSame(machine.at(200), [], 'while it is dialled, the other waits')
    t.strictSame(machine.up(1), ['send 1 hello 1'])
    t.strictSame(machine.at(349), [])
    t.strictSame(machine.at(350), ['send 1 ping 2'])
    t.strictSame(machine.at(1_850), ['close 1', 'dial 2 tcp://10.0.0.1:49152'])
    t.match(machine.diagnostics().peers[0], { state: 'discovered', unreachable: /never came/ })
  },
)

t.test('a reported peer gives way to one that says HELLO (harmony.md 2.10)', async (t) => {
  const machine = new Machine()
  for (let peer = 2; peer < 40; peer++) machine.discover(peer, endpointOf(1))
  t.strictSame(machine.greet(-1, 1), ['hold -1', 'close 1', 'dial 2 tcp://10.0.0.1:49152'])
  t.strictSame(machine.up(2, uuidOf(1)), ['send 2 hello 1', 'enter p1', 'resume -1'])
  const other = new Machine()
  other.discover(2, endpointOf(1))
  other.greet(-1, 9, { endpoint: endpointOf(1) })
  t.strictSame(other.at(100), [], 'from elsewhere it is hearsay, too')
})

t.test('an unanswered dial gives way to a peer that says HELLO (harmony.md 2.10)', async (t) => {
  for (const lateMs of [800, 1_000]) {
    // The peer said HELLO, and then its machine lost power.
    const machine = new Machine()
    machine.discover(1)
    machine.greet(-1, 1)
    machine.at(lateMs)
    machine.up(-2, uuidOf(2), { address: '10.0.0.1' })
    const done = machine.say(-2, helloOf(2, { endpoint: endpointOf(1) }))
    const expected = ['close 1', 'dial 2 tcp://10.0.0.1:49152']
    t.strictSame(done, ['hold -2', ...(lateMs < 1_000 ? [] : expected)], `after ${lateMs} ms`)
  }
})

t.test('a goodbye by beacon is only a hint (harmony.md 5.3, W5)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(900)
  const hint = () => {
    machine.harmony.handleGoodbyeHint(uuidOf(1), machine.now)
    return machine.settle()
  }
  t.strictSame(hint(), ['send 1 ping 2'])
  t.strictSame(hint(), [], 'once')
  t.strictSame(machine.say(-1, PING_OK), [])
  t.strictSame(machine.at(1_400), [])
  t.strictSame(hint(), ['send 1 ping 3'], 'who answered can be asked again')
  t.strictSame(machine.at(2_899), [])
  t.strictSame(machine.at(2_900), ['exit p1 goodbye', 'close 1', 'close -1'])
  t.strictSame(hint(), [])
})

t.test('a connection that closes after the hint is a goodbye (harmony.md 5.3)', async (t) => {
  for (const connection of [1, -1]) {
    const machine = new Machine()
    machine.enter(1)
    machine.harmony.handleGoodbyeHint(uuidOf(1), 0)
    const lines = [...machine.lost(connection), ...machine.at(250)]
    t.strictSame(lines, ['exit p1 goodbye', `close ${-connection}`])
    t.strictSame(machine.diagnostics().peers, [])
  }
})

t.test('a hint ends a peer that neither entered nor said HELLO', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.harmony.handleGoodbyeHint(uuidOf(1), 0)
  t.strictSame(machine.settle(), ['close 1'])
  t.match(machine.diagnostics(), { peers: { length: 0 }, dials: 0, connections: 0 })
  machine.greet(-1, 1)
  machine.harmony.handleGoodbyeHint(uuidOf(1), 0)
  t.strictSame(machine.settle(), [])
})

t.test('a second connection in the name of a peer waits (harmony.md 5.4, W4)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  t.strictSame(machine.greet(-2, 1), ['hold -2', 'send 1 ping 2'])
  t.strictSame(machine.greet(-3, 1), ['close -3'], 'only one can wait')
  t.strictSame(machine.say(-2, PING), [], 'unread')
  t.strictSame(machine.say(-1, PING_OK), ['close -2'])
  t.equal(machine.diagnostics().arrivals, 0)
  t.strictSame(machine.at(1_000), [])
  t.strictSame(machine.greet(-4, 1), ['hold -4', 'send 1 ping 3'], 'the next one can wait again')
  t.strictSame(machine.at(2_499), [])
  t.strictSame(machine.at(2_500), ['exit p1 restart', 'close 1', 'close -1', 'hold -4'])
  t.strictSame(machine.at(2_600), ['dial 2 tcp://10.0.0.1:49152'])
  t.strictSame(machine.up(2), ['send 2 hello 1', 'enter p1', 'resume -4'])
  t.strictSame(machine.greet(-5, 1), ['hold -5', 'send 2 ping 2'], 'and it can be asked as well')
})

t.test('a second connection that closes makes way for the next (harmony.md 5.4)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.say(-1, PING_OK)
  machine.greet(-2, 1)
  t.strictSame(machine.lost(-2), [])
  t.strictSame(machine.greet(-3, 1), ['hold -3'])
  machine.at(1_400)
  t.strictSame(machine.lost(-1), ['exit p1 restart', 'enter p1', 'resume -3'], 'our HELLO is new')
  machine.at(1_500)
  t.strictSame(machine.greet(-4, 1), ['hold -4', 'send 1 ping 3'])
  t.strictSame(machine.lost(-3), ['exit p1 restart', 'close 1', 'hold -4'], 'and is so only once')
})

t.test('a second connection also waits before the peer enters (harmony.md 5.4)', async (t) => {
  const machine = new Machine()
  machine.greet(-1, 1)
  t.strictSame(machine.greet(-2, 1, { endpoint: 'tcp://10.0.9.1:1' }), ['hold -2'])
  machine.lost(1)
  t.strictSame(machine.at(100), ['dial 2 tcp://10.0.9.1:1'], 'where it says it is, is tried')
  t.strictSame(machine.up(2), ['send 2 hello 1', 'send 2 ping 2', 'enter p1', 'resume -1'])
  t.strictSame(machine.at(1_600).slice(0, 1), ['exit p1 restart'])
})

t.test('a waiting second connection closes with its peer', async (t) => {
  const machine = new Machine()
  machine.greet(-1, 1)
  machine.greet(-2, 1)
  t.strictSame(machine.at(40_000), ['close 1', 'close -1', 'close -2'])
  t.match(machine.diagnostics(), { peers: { length: 0 }, dials: 0, arrivals: 0, connections: 0 })
})

t.test('a peer that restarts while another claims its uuid is asked again', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.greet(-2, 1)
  t.strictSame(machine.say(-1, helloOf(1), 1), ['exit p1 restart', 'close 1', 'hold -1'])
  t.strictSame(machine.at(50), ['dial 2 tcp://10.0.0.1:49152'])
  t.strictSame(machine.up(2), ['send 2 hello 1', 'send 2 ping 2', 'enter p1', 'resume -1'])
  t.strictSame(machine.say(-1, PING_OK), ['close -2'])
})

t.test('data in the last second counts as an answer (harmony.md 5.6)', async (t) => {
  for (const [heardAt, expected] of [
    [500, ['exit p1 goodbye', 'close 1', 'close -1']],
    [501, []],
  ] as const) {
    const machine = new Machine()
    machine.enter(1)
    machine.harmony.handleGoodbyeHint(uuidOf(1), 0)
    machine.at(heardAt)
    machine.harmony.handleActivity(-1, heardAt)
    t.strictSame(machine.at(1_500), expected)
  }
})

t.test("a HELLO with another peer's endpoint does no harm (harmony.md 2.10, W6)", async (t) => {
  const machine = new Machine()
  machine.enter(1)
  t.strictSame(machine.greet(-2, 2, { endpoint: endpointOf(1) }), ['hold -2', 'send 1 ping 2'])
  machine.say(-1, PING_OK)
  t.equal(machine.harmony.whisper(uuidOf(1), content('still there'), machine.now), 1)
  t.strictSame(machine.lines(), ['send 1 whisper 3'])
})

t.test('the addresses of a peer are those of its connections (log.md 5.7)', async (t) => {
  const machine = new Machine()
  t.strictSame(machine.harmony.addresses(uuidOf(1)), [])
  machine.discover(1)
  t.strictSame(machine.harmony.addresses(uuidOf(1)), [], 'it may be anybody')
  machine.up(1)
  machine.greet(-1, 1)
  t.strictSame(
    machine.harmony.addresses(uuidOf(1)),
    ['10.0.0.1'],
    'whose inbox does not say who it is',
  )
  machine.discover(2, 'tcp://10.1.0.2:49152')
  machine.up(2, uuidOf(2))
  machine.greet(-2, 2, { endpoint: 'tcp://10.1.0.2:49152' })
  t.strictSame(machine.harmony.addresses(uuidOf(2)), ['10.1.0.2', '10.0.0.2'])
})

t.test('a refused connection is traced with its reason', async (t) => {
  const machine = new Machine()
  machine.up(-1, uuidOf(1))
  machine.say(-1, helloOf(1, { endpoint: 'nowhere' }))
  machine.link(-2, { type: 'refused', reason: 'not the greeting of ZMTP' })
  machine.link(-3, { type: 'lost', reason: 'closed' })
  machine.effects()
  t.strictSame(
    machine.traces.map(({ type, reason }) => `${type}: ${reason}`),
    ['arrival-closed: its HELLO has no tcp endpoint', 'refused: not the greeting of ZMTP'],
  )
})

t.test('a trace has the actions and their reasons', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(2_000)
  machine.lost(-1)
  t.strictSame(
    machine.traces.map(({ type }) => type),
    ['discovered', 'dial', 'drop'],
  )
  machine.harmony.handleDiscovered({ uuid: uuidOf(2), endpoint: 'x', source: 'manual' }, 0)
  t.strictSame(machine.effects().map(line), ['trace discovered'])
})
