/**
 * Nodes that move to other addresses or are on several networks, and the address that each peer is
 * told.
 */

import t from 'tap'
import { endpointOf, helloOf, line, Machine, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'

const PING = { type: 'ping' } as const
const PING_OK = { type: 'ping-ok' } as const

t.test('a greeted peer is tried at the endpoint reported later (harmony.md 5.5)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.up(1)
  t.strictSame(machine.discover(1, 'tcp://10.0.9.1:1'), ['send 1 ping 2'])
  t.strictSame(machine.at(1_600), ['close 1', 'dial 2 tcp://10.0.9.1:1'])
})

t.test('a greeted peer that enters has answered (harmony.md 5.5)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.up(1)
  machine.discover(1, 'tcp://10.0.9.1:1')
  machine.greet(-1, 1)
  t.strictSame(machine.at(2_000), [])
  t.match(machine.diagnostics().peers, wholeList([{ state: 'entered' }]))
})

t.test('an entered peer is asked if another endpoint is reported (harmony.md 5.5)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(900)
  t.strictSame(machine.discover(1, 'tcp://10.0.9.1:1'), ['send 1 ping 2'])
  t.strictSame(machine.discover(1, 'tcp://10.0.9.1:1'), [], 'once')
  t.match(
    machine.diagnostics().peers,
    wholeList([{ beaconMsAgo: 900 }]),
    'and that is no sign of life',
  )
  t.strictSame(machine.at(2_399), [])
  t.strictSame(machine.at(2_400), ['exit p1 link', 'close 1', 'close -1'])
  t.strictSame(machine.at(2_500), ['dial 2 tcp://10.0.9.1:1'], 'and followed')
})

t.test('an endpoint that was reported before is not new (harmony.md 5.5)', async (t) => {
  const machine = new Machine()
  machine.discover(1, 'tcp://10.0.9.1:1')
  machine.up(1)
  machine.greet(-1, 1)
  machine.at(900)
  t.strictSame(machine.discover(1), [])
  t.match(machine.diagnostics().peers, wholeList([{ beaconMsAgo: 0 }]))
})

t.test('a peer on two networks is asked when one becomes quiet (harmony.md 5.5)', async (t) => {
  const other = 'tcp://10.0.9.1:1'
  const machine = new Machine()
  machine.enter(1)

  machine.at(900)
  machine.discover(1, other)
  t.strictSame(machine.say(-1, PING_OK), [], 'it answers, so it is there too')

  for (let second = 1; second <= 10; second++) {
    machine.at(900 + 1_000 * second)
    machine.discover(1)
    t.strictSame(machine.discover(1, other), [], 'both are heard, and none is asked')
  }
  for (const at of [11_900, 12_900]) {
    machine.at(at)
    t.strictSame(machine.discover(1, other), [])
  }

  machine.at(13_900)
  t.match(machine.discover(1, other), wholeList([/^send 1 ping/]))
  machine.say(-1, PING_OK)
  for (const second of [16, 17, 18, 19]) {
    machine.at(900 + 1_000 * second)
    t.notMatch(machine.discover(1, other).join(), 'ping', 'that it is not heard at home is known')
  }

  machine.discover(1)
  for (const second of [20, 21, 22]) {
    machine.at(900 + 1_000 * second)
    const said = machine.discover(1, other).join()
    t.equal(/ping/.test(said), second === 22, 'since it was, it is asked anew')
  }

  machine.say(-1, PING_OK)
  for (let second = 23; second <= 40; second++) {
    machine.at(900 + 1_000 * second)
    machine.say(-1, PING)
    t.notMatch(machine.discover(1, other).join(), 'ping 3', 'whose octets come is not asked')
  }
})

t.test('a peer that is only on its other network is followed (harmony.md 5.5)', async (t) => {
  const other = 'tcp://10.0.9.1:1'
  const machine = new Machine()
  machine.enter(1)
  machine.at(900)
  machine.discover(1, other)
  machine.say(-1, PING_OK)
  for (const at of [1_900, 2_900]) {
    machine.at(at)
    t.strictSame(machine.discover(1, other), [])
  }
  machine.at(3_900)
  t.match(machine.discover(1, other), wholeList([/^send 1 ping/]))
  t.strictSame(machine.at(5_400), ['exit p1 link', 'close 1', 'close -1'])
  t.strictSame(machine.at(5_450), [`dial 2 ${other}`])
  machine.up(2)
  machine.up(-2, uuidOf(1), { address: '10.0.9.1' })
  t.match(machine.say(-2, helloOf(1, { endpoint: other })), wholeList(['enter p1', 'resume -2']))
  machine.at(8_500)
  machine.discover(1)
  const back = machine.at(10_000).slice(1)
  t.strictSame(back, ['exit p1 link', 'close 2', 'close -2'], 'and back, however soon')
})

t.test('a peer is asked once about each of its addresses (harmony.md 5.5)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  const others = ['tcp://[fd00::1]:1', 'tcp://10.0.9.1:1', 'tcp://[fd00:9::1]:1']
  for (const other of others) {
    machine.at(machine.now + 1_000)
    t.match(machine.discover(1, other), wholeList([/^send 1 ping/]), 'it is new')
    machine.say(-1, PING_OK)
  }
  for (let second = 5; second <= 10; second++) {
    machine.at(1_000 * second)
    machine.discover(1)
    for (const other of others) t.strictSame(machine.discover(1, other), [], 'all are heard')
  }
  t.equal(machine.count('endpoint-changed'), others.length)
  for (const second of [11, 12]) {
    machine.at(1_000 * second)
    for (const other of others) t.strictSame(machine.discover(1, other), [], 'at the others alone')
  }
  machine.at(13_000)
  t.match(
    machine.discover(1, 'tcp://10.0.9.1:1'),
    wholeList([/^send 1 ping/]),
    'and for long enough',
  )
  t.strictSame(machine.at(14_500), ['exit p1 link', 'close 1', 'close -1'])
  t.strictSame(machine.at(14_600), ['dial 2 tcp://10.0.9.1:1'])
})

t.test('each peer gets our address on its own network (harmony.md 2.11)', async (t) => {
  const home = 'tcp://192.168.0.5:1'
  const machine = new Machine()
  machine.harmony.move(
    home,
    [
      { endpoint: home, bits: 24 },
      { endpoint: 'tcp://10.0.0.5:2', bits: 24 },
      { endpoint: 'tcp://10.9.0.5:3', bits: 8 },
      { endpoint: 'tcp://[fe80::5%eth0]:4', bits: 64 },
      { endpoint: 'tcp://[fe80::6%eth1]:5', bits: 64 },
      { endpoint: 'tcp://[fd00:7::5]:6', bits: 64 },
      { endpoint: 'tcp://[fd00:8::5]:7', bits: 64 },
    ],
    0,
  )

  const told = (peer: number, endpoint: string, localAddress = '') => {
    machine.discover(peer, endpoint)
    machine.at(machine.now + 1_000)
    const up = { type: 'up', uuid: undefined, address: '', answers: true } as const
    machine.harmony.handleConnection(peer, { ...up, localAddress }, machine.now)
    for (const deed of machine.effects()) {
      if (deed.type === 'send' && deed.command.type === 'hello') return deed.command.endpoint
    }
    return undefined
  }

  t.equal(told(1, 'tcp://10.0.0.9:9'), 'tcp://10.0.0.5:2', 'the smallest network')
  t.equal(told(2, 'tcp://10.7.0.9:9'), 'tcp://10.9.0.5:3')
  t.equal(told(3, 'tcp://172.16.0.9:9'), home, 'the first where none is near')

  // As C Zyre writes it, and without the zone (harmony.md 2.12).
  t.equal(told(4, 'tcp://[fe80::9%eth1]:9'), 'tcp://fe80::6:5', 'of two links the one it is on')
  t.equal(told(5, 'tcp://[fd00:8::9]:9'), 'tcp://fd00:8::5:7')
  t.equal(told(6, 'tcp://[2001:db8::9]:9'), 'tcp://fd00:7::5:6', 'the first of its family')
  t.equal(told(7, 'tcp://[fe80::9%eth7]:9'), 'tcp://fd00:7::5:6', 'which is not link-local')
  t.equal(told(8, 'tcp://kitchen:9'), home)

  t.equal(
    told(9, 'tcp://172.16.0.10:9', '10.9.0.5'),
    'tcp://10.9.0.5:3',
    'the one it is reached by',
  )
  t.equal(told(10, 'tcp://10.0.0.10:9', '10.9.0.5'), 'tcp://10.9.0.5:3', 'whatever is near')
  t.equal(told(11, 'tcp://10.0.0.11:9', '172.16.0.5'), 'tcp://10.0.0.5:2', 'unless it has no inbox')
})

t.test('a peer that got an outdated address is greeted again (harmony.md 2.11)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  t.match(machine.up(1), wholeList([/^send 1 hello/]))
  machine.enter(2)
  machine.discover(3)
  machine.harmony.move('tcp://10.0.7.7:1', [], machine.now)
  t.strictSame(
    machine.settle(),
    ['close 1', `dial 4 ${endpointOf(1)}`],
    'not who entered, or is dialled',
  )
  const homes = ['tcp://10.0.7.7:1', 'tcp://10.0.9.7:1'].map((endpoint) => ({ endpoint, bits: 24 }))
  machine.harmony.move('tcp://10.0.7.7:1', homes, 0)
  t.strictSame(machine.settle(), [], 'no link that is not up')
  machine.up(4)
  machine.harmony.move('tcp://10.0.7.7:1', [], machine.now)
  t.strictSame(machine.settle(), [], 'and none to whom nothing changes')
})

t.test('a beacon from the address of its HELLO moves a dial (harmony.md 2.6)', async (t) => {
  const there = 'tcp://10.0.9.1:1'
  const elsewhere = 'tcp://10.0.8.1:1'
  const machine = new Machine()
  machine.discover(1)
  machine.up(-1, uuidOf(1), { address: '10.0.9.1' })
  t.strictSame(machine.say(-1, helloOf(1)), ['hold -1'])
  machine.at(999)
  t.strictSame(machine.discover(1, there), [], 'its dial has a second')
  machine.at(1_100)
  t.strictSame(machine.discover(1, elsewhere), [], 'and anybody else may tell anything')
  t.strictSame(machine.discover(1, there), ['close 1', `dial 2 ${there}`])
  machine.up(2, uuidOf(1))
  t.equal(machine.harmony.peer(uuidOf(1))?.endpoint, there)
})

for (const isReportedFirst of [true, false]) {
  const when = isReportedFirst ? 'before' : 'after'
  t.test(`one report ${when} a moved peer connects is enough (harmony.md 5.15)`, async (t) => {
    const there = 'tcp://10.0.9.1:1'
    const machine = new Machine()
    const report = () => {
      const node = { uuid: uuidOf(1), endpoint: there, source: 'gossip' } as const
      machine.harmony.handleDiscovered(node, machine.now)
      machine.settle()
    }
    machine.enterLyre(1)
    machine.lost(-1)
    machine.lost(1)
    machine.at(3_000)
    if (isReportedFirst) report()
    const session = { continues: true, told: 1, read: 1 }
    t.match(machine.up(-2, uuidOf(1), { address: '10.0.9.1', session }).join(), 'share -2')
    if (!isReportedFirst) report()
    t.equal(machine.harmony.peer(uuidOf(1))?.endpoint, there)
    machine.discover(1, 'tcp://10.0.8.1:1')
    t.equal(machine.harmony.peer(uuidOf(1))?.endpoint, there, 'and hearsay does not move it')
  })
}

t.test('a node that slept asks its peers and dials again (harmony.md 4.10)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.enter(2)
  machine.lost(2)
  machine.discover(3)
  machine.discover(4)
  machine.up(4, undefined, { answers: false })
  machine.discover(5)
  machine.lost(5)
  machine.lines()
  machine.harmony.handleWake(machine.now)
  const wanted = machine.effects().filter(({ type }) => type !== 'trace')
  t.match(wanted.map(line), wholeList(['zmtp-ping 1', 'close 3', 'send 4 ping 2']))
  t.match(machine.at(100), [`dial 6 ${endpointOf(3)}`])
})

t.test('a peer in doubt gets its full time again after a sleep (harmony.md 4.7)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  machine.at(900)
  machine.discover(1, 'tcp://10.0.9.1:1')
  machine.at(2_300)
  machine.harmony.handleWake(machine.now)
  t.notMatch(machine.at(3_700).join(), 'exit', 'its clock stood still, and the network was away')
  t.match(machine.at(3_800), wholeList(['exit p1 link', 'close 1', 'close -1']))
})

t.test('a peer known only by beacons is not silent after a sleep (harmony.md 4.7)', async (t) => {
  const machine = new Machine()
  machine.enter(1)
  for (let second = 1; second <= 10; second++) {
    machine.at(1_000 * second)
    machine.discover(1)
  }
  // The timer fires once, late.
  machine.now = 3_600_000
  machine.harmony.handleTimeout(machine.now)
  t.strictSame(machine.lines(), [])
  t.strictSame(machine.at(3_603_500), ['send 1 ping 2', 'send 1 ping 3'])
  t.strictSame(machine.at(3_604_500), ['send 1 ping 4', 'evasive p1'])
})

t.test('a report of another endpoint does not end a young dial (harmony.md 5.5)', async (t) => {
  const machine = new Machine()
  machine.enterLyre(1)
  const lines = [...machine.lost(-1), ...machine.lost(1), ...machine.at(300)]
  t.ok(lines.includes(`dial 2 ${endpointOf(1)} again`))
  t.strictSame(machine.discover(1, endpointOf(7)), [])
})
