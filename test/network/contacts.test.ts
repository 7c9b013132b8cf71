/**
 * Contacts between two machines continue while connections break, or if only one side can connect.
 */

import t, { type Test } from 'tap'
import { type Link, type Machine, Network } from './network.ts'
import { hearEachOther, meet, pour, settle, type Talker, talk } from './talker.ts'

t.jobs = 2

interface Machines {
  readonly a: Machine
  readonly b: Machine
  /** The link of the first machine. */
  readonly link: Link
}

function createMachines(t: Test): Machines {
  const network = new Network(t)
  const one = network.segment('one')
  const a = network.machine('a')
  const b = network.machine('b')
  const link = a.plug(one, { name: 'eth0', address: '10.1.0.1/24' })
  b.plug(one, { name: 'eth0', address: '10.1.0.2/24' })
  return { a, b, link }
}

/** Both stop sending. Everything has arrived, and neither node saw an exit. */
async function nothingIsLost(t: Test, alice: Talker, bob: Talker): Promise<void> {
  t.equal(await settle(t, alice, bob), 0, 'nothing is lost')
  t.same([alice.story(bob), bob.story(alice)], [['enter'], ['enter']], 'and nobody exits')
}

for (const { how, what } of [
  { how: 'DROP', what: 'does not answer' },
  { how: 'REJECT', what: 'refuses connections' },
] as const) {
  t.test(`a node behind a firewall that ${what} talks`, { buffered: true }, async (t) => {
    const { a, b } = createMachines(t)
    a.refuseConnections(how)
    const alice = await a.node({ name: 'alice' })
    const bob = await b.node({ name: 'bob' })
    const from = performance.now()
    await meet(alice, bob)
    t.comment(`they met after ${Math.round(performance.now() - from)} ms`)
    await talk(alice, bob)
    await pour(alice, bob)
    a.breakConnections()
    await hearEachOther(alice, bob)
    await nothingIsLost(t, alice, bob)
  })
}

t.test('a machine that admits only replies finds the others', { buffered: true }, async (t) => {
  const { a, b } = createMachines(t)
  a.refuseConnections('DROP')
  a.refuseBroadcasts()
  const alice = await a.node({ name: 'alice' })
  const bob = await b.node({ name: 'bob' })
  await meet(alice, bob)
  await talk(alice, bob)
  await nothingIsLost(t, alice, bob)
})

t.test('a machine can change its address under load', { buffered: true }, async (t) => {
  const { a, b, link } = createMachines(t)
  const alice = await a.node({ name: 'alice' })
  const bob = await b.node({ name: 'bob' })
  await meet(alice, bob)
  await pour(alice, bob)
  for (const address of ['10.1.0.77', '10.1.0.78', '10.1.0.79']) {
    link.address(`${address}/24`)
    const from = performance.now()
    await alice.waits('it knows its address', ({ diagnostics }) => {
      return diagnostics.endpoint?.startsWith(`tcp://${address}:`) === true
    })
    const pauseMs = await hearEachOther(alice, bob)
    const tookMs = Math.round(performance.now() - from)
    t.comment(`${address}: they talk again after ${tookMs} ms, and paused for ${pauseMs} ms`)
  }
  await nothingIsLost(t, alice, bob)
})

t.test('connections can break under load', { buffered: true }, async (t) => {
  const { a, b } = createMachines(t)
  const alice = await a.node({ name: 'alice' })
  const bob = await b.node({ name: 'bob' })
  await meet(alice, bob)
  await pour(alice, bob)
  for (let count = 0; count < 20; count++) {
    const machine = count % 2 === 0 ? a : b
    machine.breakConnections()
    await hearEachOther(alice, bob)
  }
  await nothingIsLost(t, alice, bob)
})

t.test('connections can be dropped without a sign under load', { buffered: true }, async (t) => {
  const { a, b } = createMachines(t)
  const alice = await a.node({ name: 'alice' })
  const bob = await b.node({ name: 'bob' })
  await meet(alice, bob)
  await pour(alice, bob)
  a.dropConnections()
  t.comment(`they paused for ${await hearEachOther(alice, bob)} ms`)
  const reports = [await alice.report(), await bob.report()]
  t.ok(
    reports.some(({ diagnostics }) => diagnostics.counters.stalled > 0),
    'a sender noticed it',
  )
  await nothingIsLost(t, alice, bob)
})

t.test('a firewall can reset everything while beacons go on', { buffered: true }, async (t) => {
  const { a, b } = createMachines(t)
  const alice = await a.node({ name: 'alice' })
  const bob = await b.node({ name: 'bob' })
  await meet(alice, bob)
  await talk(alice, bob)
  const ends = [a.resetPackets(), b.resetPackets()]
  await alice.beacons(2)
  for (const end of ends) end()
  await hearEachOther(alice, bob)
  await nothingIsLost(t, alice, bob)
})
