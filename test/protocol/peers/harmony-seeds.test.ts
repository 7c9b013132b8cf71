/** Seeds: nodes of which Harmony knows only the endpoint. Rule 8. */

import t from 'tap'
import { endpointOf, helloOf, Machine, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'

const AT = endpointOf(1)
const FOUND = `seed ${AT} 0001`

/**
 * A seed that is dialled over connection 1, and whose inbox does not name itself, as with libzmq.
 */
function greeted(): Machine {
  const machine = new Machine()
  machine.seed(AT)
  machine.up(1)
  return machine
}

t.test(
  'a seed is dialled without a uuid, and no peer before it has one (harmony.md 8.1)',
  async (t) => {
    const machine = new Machine()
    t.strictSame(machine.seed(AT), [`dial 1 ${AT}`])
    t.strictSame(machine.seed(AT), [], 'only once')
    t.strictSame(machine.diagnostics().peers, [])
    t.equal(machine.diagnostics().dials, 1)
    t.strictSame(machine.up(1, uuidOf(1)), [FOUND, 'send 1 hello 1'])
    t.match(
      machine.diagnostics().peers,
      wholeList([{ uuid: uuidOf(1), endpoint: AT, source: 'seed' }]),
    )
    t.strictSame(machine.greet(-1, 1, { groups: ['A'] }), ['enter p1', 'join p1 A', 'resume -1'])
    t.equal(machine.whisper(1, 'hi'), 1)
    t.strictSame(machine.lines(), ['send 1 whisper 2'])
  },
)

t.test(
  'a seed without a uuid is the peer that says HELLO from there (harmony.md 8.2)',
  async (t) => {
    const machine = new Machine()
    machine.seed(AT)
    t.strictSame(machine.up(1), ['send 1 hello 1'])
    machine.join('A')
    t.strictSame(machine.diagnostics().peers, [])
    t.strictSame(
      machine.greet(-2, 2, { endpoint: AT }),
      ['hold -2'],
      'it says it is there, and comes from elsewhere',
    )
    t.match(machine.greet(-1, 1), wholeList([FOUND, 'enter p1', 'resume -1']))
    t.match(
      machine.diagnostics().peers,
      wholeList([
        { uuid: uuidOf(2), state: 'discovered' },
        { uuid: uuidOf(1), state: 'entered', connections: { inbound: -1, outbound: 1 } },
      ]),
    )
    t.strictSame(machine.say(-1, { type: 'whisper', content: [] }), ['whisper p1'])
  },
)

t.test('the HELLO of a seed may come from another of its addresses (harmony.md 8.2)', async (t) => {
  const seed = 'tcp://127.0.0.1:49152'
  const machine = new Machine()
  machine.harmony.move('tcp://10.0.0.7:1', [{ endpoint: 'tcp://10.0.0.7:1', bits: 24 }], 0)
  machine.seed(seed)
  machine.up(1)
  machine.up(-1, uuidOf(7), { address: '10.0.0.7' })
  const { status, groups, name, headers } = { status: 0, groups: [], name: 'p7', headers: {} }
  const hello = { type: 'hello', endpoint: endpointOf(7), status, groups, name, headers } as const
  t.match(machine.say(-1, hello), wholeList([`seed ${seed} 0007`, 'enter p7', 'resume -1']))
})

t.test('a seed may have an IPv6 address (harmony.md 8.2)', async (t) => {
  const home = { endpoint: 'tcp://[fd00:7::7]:1', bits: 64 }
  for (const { seed, from } of [
    { seed: 'tcp://[::1]:49152', from: 'fd00:7::7' },
    { seed: 'tcp://[fd00:7::1]:49152', from: 'fd00:7::1' },
    { seed: 'tcp://[fe80::1%eth0]:49152', from: 'fe80::1%eth0' },
  ]) {
    const machine = new Machine()
    machine.harmony.move('tcp://[fd00:7::7]:1', [home], 0)
    machine.seed(seed)
    machine.up(1)
    // C Zyre writes it without brackets and without a zone.
    const endpoint = `tcp://${from.replace('%eth0', '')}:49152`
    machine.up(-1, uuidOf(7), { address: from })
    const lines = machine.say(-1, helloOf(7, { endpoint }))
    t.match(lines, wholeList([`seed ${seed} 0007`, 'enter p7', 'resume -1']))
  }
  const machine = new Machine()
  machine.harmony.move('tcp://[fd00:7::7]:1', [home], 0)
  t.match(
    machine.seed(home.endpoint),
    wholeList([`seed ${home.endpoint} 0000`]),
    'it is we ourselves',
  )
})

t.test(
  'a HELLO that comes before the seed is reached identifies it (harmony.md 8.2)',
  async (t) => {
    const machine = new Machine()
    machine.seed(AT)
    t.strictSame(machine.greet(-1, 1), [FOUND, 'hold -1'])
    t.strictSame(machine.up(1, uuidOf(1)), ['send 1 hello 1', 'enter p1', 'resume -1'])
  },
)

t.test('a second connection to a peer is closed without a word (harmony.md 8.3)', async (t) => {
  const other = 'tcp://10.0.9.1:1'
  const machine = new Machine()
  machine.enter(1)
  t.strictSame(machine.seed(AT), [FOUND], 'it is there, and is not dialled')
  t.strictSame(machine.seed(other), [`dial 2 ${other}`])
  t.match(machine.up(2, uuidOf(1)), wholeList([`close 2`, `seed ${other} 0001`]))
  t.strictSame(machine.say(-1, { type: 'ping-ok' }), [])
  t.match(machine.diagnostics().peers, wholeList([{ endpoint: AT, state: 'entered' }]))
  t.equal(machine.diagnostics().connections, 2)
})

t.test('a seed that is this node is not dialled (harmony.md 8.3)', async (t) => {
  const machine = new Machine()
  t.strictSame(machine.seed(endpointOf(0)), [`seed ${endpointOf(0)} 0000`], 'it need not be asked')
  machine.seed(AT)
  t.strictSame(machine.up(1, uuidOf(0)), ['close 1', `seed ${AT} 0000`], 'but a way back to us can')
  machine.harmony.move(AT, [{ endpoint: endpointOf(7), bits: 8 }], 0)
  t.strictSame(machine.seed(endpointOf(7)), [`seed ${endpointOf(7)} 0000`])
  t.strictSame(machine.diagnostics().peers, [])
})

t.test('a seed is not dialled where another node is (harmony.md 8.3)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  machine.seed(AT)
  t.strictSame(machine.at(10), [`seed ${AT} another node is dialled there`])
  machine.up(1, uuidOf(1))
  machine.greet(-1, 1)
  t.strictSame(machine.seed(AT), [FOUND])
})

t.test('a peer reported at the endpoint of a seed gives way (harmony.md 8.3)', async (t) => {
  const machine = new Machine()
  machine.seed(AT)
  t.strictSame(machine.discover(1), [], 'one link to each place')
  t.strictSame(machine.up(1, uuidOf(1)), [FOUND, 'send 1 hello 1'])
  t.strictSame(machine.greet(-1, 1), ['enter p1', 'resume -1'])
  t.equal(machine.diagnostics().peers.length, 1)

  const slow = greeted()
  slow.discover(1)
  t.match(slow.greet(-1, 1), wholeList([FOUND, 'enter p1', 'resume -1']))
  t.equal(slow.diagnostics().peers.length, 1)
})

t.test('a peer that has said HELLO is dialled where the seed is (harmony.md 8.3)', async (t) => {
  const inside = 'tcp://172.17.0.2:49152'
  const machine = new Machine()
  t.strictSame(machine.greet(-1, 1, { endpoint: inside }), ['hold -1', `dial 1 ${inside}`])
  machine.seed(AT)
  t.strictSame(machine.at(10), [`dial 2 ${AT}`])
  t.strictSame(machine.up(2, uuidOf(1)), ['close 2', FOUND, 'close 1', `dial 3 ${AT}`])
  t.strictSame(machine.up(3, uuidOf(1)), ['send 3 hello 1', 'enter p1', 'resume -1'])
  t.match(machine.diagnostics().peers, wholeList([{ endpoint: AT, state: 'entered' }]))
})

t.test('a seed without a HELLO is closed after 5 s (harmony.md 8.4)', async (t) => {
  const machine = greeted()
  t.strictSame(machine.at(4_999), [])
  t.match(machine.at(5_000), wholeList(['close 1', /^seed .* its HELLO never came/]))
  t.equal(machine.diagnostics().connections, 0)
  t.equal(machine.harmony.pollTimeout() < 10_000, true)
  machine.at(100_000)
  t.equal(machine.harmony.pollTimeout(), Number.POSITIVE_INFINITY, 'nothing is left behind')
})

t.test('a seed that cannot be reached is no peer, and is forgotten (harmony.md 8.4)', async (t) => {
  const machine = new Machine()
  machine.seed(AT)
  t.strictSame(machine.lost(1), [`seed ${AT} closed`])
  t.equal(machine.diagnostics().dials, 0)
  machine.seed(AT)
  const silent = machine.at(60_000)
  t.match(silent, wholeList(['close 2', `seed ${AT} no answer from its inbox`]))
})

t.test('a seed does not take the place of a peer (harmony.md 7.1)', async (t) => {
  const machine = new Machine({ limits: { peersMax: 1 } })
  machine.enter(1)
  t.strictSame(machine.seed(endpointOf(2)), [`seed ${endpointOf(2)} we know too many peers`])
  machine.harmony.stop()
  machine.lines()
  t.strictSame(machine.seed(endpointOf(2)), [])
})

t.test('a peer at the endpoint of a failed seed is dialled (harmony.md 8.3)', async (t) => {
  const machine = greeted()
  machine.discover(1)
  const lines = machine.at(8_000)
  t.match(lines, wholeList(['close 1', /^seed .* never came/, `dial 2 ${AT}`]))
})

t.test('a node that stops says GOODBYE to a greeted seed (harmony.md 6.4)', async (t) => {
  const machine = greeted()
  machine.harmony.stop()
  t.strictSame(machine.lines(), ['send 1 goodbye 2'])
})

t.test('a Zyre that restarts over the connection of a seed enters (harmony.md 8.3)', async (t) => {
  // The libzmq inbox replaced our first connection by the second, and its node restarts the
  // contact.
  const machine = new Machine()
  machine.enter(1)
  machine.seed('tcp://10.0.9.1:49152')
  machine.up(2)
  machine.at(100)
  machine.lost(-1)
  machine.lost(1)
  machine.at(400)
  machine.up(-2, uuidOf(1), { address: '10.0.9.1' })
  const { groups, name, headers } = { groups: [], name: 'p1', headers: {} }
  const hello = { type: 'hello', endpoint: AT, status: 0, groups, name, headers } as const
  t.match(
    machine.say(-2, hello),
    wholeList(['close 3', 'seed tcp://10.0.9.1:49152 0001', 'enter p1', 'resume -2']),
  )
  t.equal(machine.diagnostics().connections, 2)
})
