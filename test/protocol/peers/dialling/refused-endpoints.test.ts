// Endpoints that refuse our handshake, like a node that talks only to nodes with a key.

import t from 'tap'
import { RefusedEndpoints } from '../../../../protocol/peers/dialling/refused-endpoints.ts'
import { endpointOf, helloOf, Machine, uuidOf } from '../../../support/harmony.ts'
import { wholeList } from '../../../support/list-patterns.ts'

/** The inbox at a connection answers with ERROR instead of READY. */
function refuse(machine: Machine, connection: number): string[] {
  return machine.link(connection, { type: 'refused', reason: 'it says 400' })
}

/** The seconds in which we dial a peer that sends a beacon every second and refuses every dial. */
function dialsWithin(seconds: number, peerAt = (_second: number) => 1): number[] {
  const machine = new Machine()
  const dials: number[] = []
  for (let now = 0; now < seconds * 1_000; now += 100) {
    const second = Math.floor(now / 1_000)
    const lines = machine.at(now)
    if (now % 1_000 === 0) lines.push(...machine.discover(peerAt(second), endpointOf(1)))
    for (const [word, connection] of lines.map((line) => line.split(' '))) {
      if (word !== 'dial') continue
      dials.push(second)
      refuse(machine, Number(connection))
    }
  }
  return dials
}

t.test('an endpoint that refuses us is dialled less often (harmony.md 2.16)', async (t) => {
  t.strictSame(dialsWithin(240), [0, 1, 3, 7, 15, 31, 63, 123, 183])
})

t.test('peers at one endpoint share its refusals (harmony.md 2.16)', async (t) => {
  t.equal(dialsWithin(60, (second) => 1 + second).length, 6)
})

t.test('the refusal is the reason why a peer is unreachable (harmony.md 2.16)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  refuse(machine, 1)
  machine.discover(2, endpointOf(1))
  t.match(
    machine.diagnostics().peers,
    wholeList([{ unreachable: 'it says 400' }, { unreachable: 'it says 400' }]),
  )
})

t.test('a HELLO from a refusing endpoint allows one dial (harmony.md 2.16)', async (t) => {
  const machine = new Machine()
  for (let dial = 1, now = 0; dial <= 5; dial++) {
    machine.discover(1)
    refuse(machine, dial)
    now += 1_000 * 2 ** (dial - 1)
    if (dial < 5) machine.at(now)
  }
  machine.up(-2, uuidOf(2), { address: '10.0.0.1' })
  const lines = machine.say(-2, helloOf(2, { endpoint: endpointOf(1) }))
  t.match([...lines, ...machine.at(machine.now + 100)], wholeList(['hold -2', /^dial 6/]))
  refuse(machine, 6)
  t.strictSame(machine.at(machine.now + 9_000), [], 'and then not before a while')
})

t.test('after a long connection the waits begin again (harmony.md 2.16)', async (t) => {
  const machine = new Machine()
  machine.discover(1)
  refuse(machine, 1)
  machine.at(1_000)
  machine.up(2)
  machine.greet(-1, 1)
  for (let second = 2; second < 13; second++) {
    machine.at(second * 1_000)
    machine.say(-1, { type: 'ping' })
  }
  machine.lost(-1)
  machine.lost(2)
  t.match(machine.at(12_100), wholeList([/^dial 3/]))
  refuse(machine, 3)
  t.strictSame([machine.at(13_099), machine.at(13_100)], [[], ['dial 4 tcp://10.0.0.1:49152']])
})

t.test('the oldest refusals are forgotten first, and all at a stop', async (t) => {
  const refusals = new RefusedEndpoints(2)
  for (const endpoint of ['a', 'b', 'a', 'c']) refusals.add(endpoint, '', 0)
  t.strictSame(
    ['a', 'b', 'c'].map((endpoint) => refusals.at(endpoint, 0)?.waitMs),
    [2_000, undefined, 1_000],
  )
  refusals.clear()
  t.equal(refusals.at('a', 0), undefined)
})
