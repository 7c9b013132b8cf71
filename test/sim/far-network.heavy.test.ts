/** Networks that are far away, or hand out new addresses. */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'

const HUB = 'tcp://10.0.0.1:5671'

function createSimulation(t, options = {}): Simulation {
  const simulation = new Simulation({ seed: 1, ...options })
  t.teardown(() => simulation.stop())
  return simulation
}

async function startAll(simulation: Simulation, all: readonly object[]) {
  const lyres = all.map((options) => simulation.createLyre(options))
  for (const lyre of lyres) await lyre.start()
  return lyres
}

function meet(simulation: Simulation, lyres, timeoutMs: number): Promise<unknown> {
  const haveMet = () => lyres.every((lyre) => lyre.peers().length === lyres.length - 1)
  return simulation.runUntil(haveMet, { timeoutMs })
}

t.test('with long timeouts, nodes meet over a round trip of 6 s (harmony.md 2.17)', async (t) => {
  const simulation = createSimulation(t, { links: { latencyMs: 3_000 } })
  const slow = { evasiveTimeoutMs: 20_000, silentTimeoutMs: 30_000, expiredTimeoutMs: 120_000 }
  const lyres = await startAll(simulation, [
    { ...slow, beacon: false, gossipBind: 'tcp://*:5671' },
    { ...slow, beacon: false, gossipConnect: HUB },
  ])
  await t.resolves(meet(simulation, lyres, 60_000))
})

t.test('gossip tells a new address before the old one looks like a crash', async (t) => {
  const simulation = createSimulation(t)
  const client = { beacon: false, gossipConnect: HUB }
  const lyres = await startAll(simulation, [{ beacon: false, gossipBind: HUB }, client, client])
  await meet(simulation, lyres, 5_000)
  const exits = []
  for (const lyre of lyres) {
    lyre.join('ALL')
    lyre.on('exit', ({ cause }) => exits.push(cause))
    void lyre.every(200, () => lyre.shout('ALL', 'x'))
  }
  for (const host of [3, 4, 5, 6]) {
    await simulation.run(20_700)
    simulation.moveTo(lyres[2], `10.0.0.${host + 1}`)
    simulation.moveTo(lyres[1], `10.0.0.${host}`)
  }
  await simulation.run(20_000)
  t.same(exits, [])
})

t.test('a seed address whose node has moved away finds the next one (seeds.md 2.5)', async (t) => {
  const simulation = createSimulation(t)
  const server = { beacon: false, mailboxPort: 5_681 }
  const lyres = await startAll(simulation, [
    server,
    { beacon: false, seeds: 'tcp://10.0.0.1:5681' },
  ])
  const [old, client] = lyres
  await meet(simulation, lyres, 5_000)
  simulation.moveTo(old, '10.0.0.9')
  await simulation.run(15_000)
  t.equal(client.peer(old.uuid).endpoint, 'tcp://10.0.0.9:5681')
  const next = simulation.createLyre(server)
  simulation.moveTo(next, '10.0.0.1')
  await next.start()
  await t.resolves(simulation.runUntil(() => client.peers().length === 2, { timeoutMs: 15_000 }))
})

t.test(
  'without beacons, a round trip of 1.9 s makes no peer evasive (harmony.md 4.14)',
  async (t) => {
    const simulation = createSimulation(t, { links: { latencyMs: 950 } })
    const lyres = await startAll(simulation, [
      { beacon: false, mailboxPort: 5_681 },
      { beacon: false, seeds: 'tcp://10.0.0.1:5681' },
    ])
    await meet(simulation, lyres, 20_000)
    await simulation.run(10_000)
    let count = 0
    for (const lyre of lyres) lyre.on('evasive', () => count++)
    await simulation.run(200_000)
    t.equal(count, 0)
  },
)
