/** Nodes that another node creates in its network. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { type Lyre, UsageError } from '../../../../src/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { FIDELITIES, startNodes } from '../../../support/simulation.ts'

function namesAt(lyre: Lyre): string[] {
  return lyre
    .peers()
    .map(({ name }) => name)
    .sort()
}

async function startSibling(parent: Lyre, name: string, options = {}): Promise<Lyre> {
  const sibling = parent.createSibling({ name, ...options })
  await sibling.start()
  return sibling
}

for (const fidelity of FIDELITIES) {
  t.test(
    `a sibling meets the peers of a sealed network without beacons, ${fidelity}`,
    async (t) => {
      const simulation = new Simulation({ seed: 1, fidelity })
      t.teardown(() => simulation.stop())
      const network = { beacon: false, networkKey: await simulation.createNetworkKey() }
      const ada = simulation.createLyre({ name: 'ada', ...network })
      await ada.start()
      const seeded = { ...network, seeds: ada.endpoint }
      await simulation.createLyre({ name: 'bob', ...seeded }).start()
      await simulation.run(1_000)
      const one = await startSibling(ada, 'one', { headers: { kind: 'tab' } })
      await startSibling(ada, 'two')
      await simulation.run(100)
      t.strictSame(namesAt(one), ['ada', 'bob', 'two'])
      const eve = simulation.createLyre({ name: 'eve', ...seeded })
      await eve.start()
      await simulation.run(300)
      t.strictSame(namesAt(eve), ['ada', 'one', 'two'], 'a later peer is met at once')
      t.equal(eve.peer(one.uuid)?.headers.kind, 'tab')
    },
  )
}

t.test('lightweight siblings send no beacons and do not meet each other', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  const one = await startSibling(ada, 'one', { lightweight: true, want: [] })
  await startSibling(ada, 'two', { lightweight: true })
  const tab = await startSibling(ada, 'tab')
  one.set('door', 'open')
  bob.values()
  await simulation.run(40_000)
  t.strictSame(namesAt(one), ['ada', 'bob', 'tab'])
  t.strictSame(namesAt(bob), ['ada', 'one', 'tab', 'two'])
  t.match(bob.values(), wholeList([{ peer: { name: 'one' }, value: 'open' }]))
  t.equal(one.diagnostics().beacon, null)
  t.not(tab.diagnostics().beacon, null)
})

t.test('a sibling meets a peer again after a long partition', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  const one = await startSibling(ada, 'one', { lightweight: true })
  await simulation.run(1_000)
  simulation.partition([[bob]])
  await simulation.run(40_000)
  t.strictSame(namesAt(one), ['ada'])
  simulation.heal()
  await simulation.run(10_000)
  t.strictSame(namesAt(one), ['ada', 'bob'])
})

t.test('a sibling has the timeouts and limits of its parent, and another port', async (t) => {
  const options = { expiredTimeoutMs: 9_000, limits: { peersMax: 7 }, mailboxPort: 50_000 }
  const [ada] = (await startNodes(t, options)).nodes as [Lyre]
  const one = await startSibling(ada, 'one')
  t.strictSame(one.timeouts, {
    evasiveTimeoutMs: 5_000,
    silentTimeoutMs: 6_000,
    expiredTimeoutMs: 9_000,
  })
  t.equal(one.limits.peersMax, 7)
  t.not(one.endpoint, ada.endpoint)
  t.throws(
    () => ada.createSibling({ state: '/x' } as never),
    /there is no option state of a sibling/,
  )
  t.throws(() => ada.createSibling({ lightweight: 'yes' } as never), UsageError)
})

t.test('a sibling runs only while its parent does', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  const exits: string[] = []
  bob.on('exit', ({ peer, cause }) => exits.push(`${peer.name} ${cause}`))
  const one = await startSibling(ada, 'one', { lightweight: true })
  await simulation.runUntil(Promise.all([one.stop(), one.start()]))
  await simulation.run(3_000)
  exits.length = 0
  const stopped = ada.stop()
  await t.rejects(ada.createSibling().start(), /start the parent first/)
  await simulation.runUntil(stopped)
  t.equal(one.endpoint, undefined)
  t.strictSame(simulation.node(ada).holds, { sockets: 0, servers: 0, connections: 0, timers: 0 })
  await simulation.run(100)
  t.strictSame(exits.sort(), ['ada goodbye', 'one goodbye'])
  await t.rejects(one.start(), /start the parent first/)
  await ada.start()
  await one.start()
  await simulation.run(3_000)
  simulation.crash(ada)
  await simulation.run(40_000)
  t.strictSame(namesAt(bob), [], 'it crashes with the process of its parent')
})

t.test('a sibling with the identity of a dead one replaces it and its kept values', async (t) => {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'ada' },
    { name: 'bob' },
    { name: 'eve' },
  )
  const [ada, bob, eve] = nodes as [Lyre, Lyre, Lyre]
  eve.values()

  const options = { identity: 'barn/plug', lightweight: true }
  const first = await startSibling(ada, 'plug', options)
  first.set('watts', 1, { keepMs: 60_000 })
  await simulation.run(2_000)

  simulation.crash(ada)
  const second = await startSibling(bob, 'plug', options)
  second.set('watts', 2, { keepMs: 60_000 })
  await simulation.run(10_000)
  t.strictSame(eve.peersByName('plug'), [eve.peerByStableId(second.stableId ?? '')])
  t.strictSame(
    eve.values().map(({ value }) => value),
    [2],
  )

  t.not(bob.createSibling({ identity: 'barn/lamp' }).stableId, second.stableId)
  t.throws(() => bob.createSibling({ identity: 7 } as never), /identity has to be a string/)
})
