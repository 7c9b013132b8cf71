/** Many nodes that start together or lose their network together. */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'

/** Nodes that start one after the other within `spreadMs`, and run until all have met. */
async function crowd(count: number, world = {}, { spreadMs = 0, options = (_hub) => ({}) } = {}) {
  const simulation = new Simulation({ seed: 1, fidelity: 'message', ...world })
  const told = { exit: 0, evasive: 0, shout: 0 }
  simulation.react((_, { type }) => {
    if (type in told) told[type]++
  })
  const lyres = []
  while (lyres.length < count) {
    await simulation.run(spreadMs / count)
    const lyre = simulation.createLyre(options(lyres[0]))
    lyres.push(lyre)
    lyre.join('ALL')
    await lyre.start()
  }
  const startedAt = simulation.now
  const hasMet = () => lyres.every((lyre) => lyre.peers().length === count - 1)
  while (!hasMet() && simulation.now - startedAt < 60_000) await simulation.run(250)
  return { simulation, lyres, told, metMs: simulation.now - startedAt }
}

t.test('100 nodes on 802.11g survive their boot and an outage (harmony.md 4.15)', async (t) => {
  const { simulation, lyres, told, metMs } = await crowd(100, { wifi: 'g' }, { spreadMs: 20_000 })
  t.ok(metMs <= 45_000, `they have met ${metMs} ms after the last start`)
  await simulation.run(5_000)
  simulation.switch('lan', false)
  lyres[0].shout('ALL', 'lights off')
  await simulation.run(8_000)
  simulation.switch('lan', true)
  await simulation.run(30_000)
  simulation.airtime({ reset: true })
  await simulation.run(5_000)
  t.match(told, { exit: 0, shout: 99 })
  t.ok(simulation.airtime().mean < 0.5)
})

t.test('nodes that boot into full air do not take it for the way (harmony.md 7.13)', async (t) => {
  const { told, metMs } = await crowd(100, { wifi: 'g' }, { spreadMs: 10_000 })
  t.ok(metMs <= 25_000, `they have met ${metMs} ms after the last start`)
  t.equal(told.exit, 0)
})

t.test('50 nodes with 60 ms of latency meet within 5 s (harmony.md 7.13)', async (t) => {
  const { metMs, told } = await crowd(50, { links: { latencyMs: 60 } })
  t.ok(metMs <= 5_000, `${metMs} ms`)
  t.match(told, { exit: 0, evasive: 0 })
})

t.test('a node meets 40 seeds with 60 ms of latency within 2 s (harmony.md 7.13)', async (t) => {
  const simulation = new Simulation({ seed: 1, links: { latencyMs: 60 } })
  const others = Array.from({ length: 40 }, () => simulation.createLyre({ beacon: false }))
  for (const other of others) await other.start()
  const lyre = simulation.createLyre({
    beacon: false,
    seeds: others.map(({ endpoint }) => endpoint),
  })
  await lyre.start()
  await simulation.run(2_000)
  t.equal(lyre.peers().length, 40)
})

t.test('with gossip, heartbeats grow with the number of nodes (harmony.md 10.3)', async (t) => {
  const options = (hub) => ({
    beacon: false,
    ...(hub === undefined
      ? { gossipBind: 'tcp://*:5671' }
      : { gossipConnect: hub.endpoint.replace(/\d+$/, '5671') }),
  })
  const shares = []
  for (const count of [20, 40]) {
    const { simulation, lyres, told } = await crowd(count, { wifi: 'n' }, { options })
    await simulation.run(20_000)
    simulation.airtime({ reset: true })
    await simulation.run(20_000)
    shares.push(simulation.airtime().byPurpose.heartbeats.mean)
    t.match(told, { exit: 0, evasive: 0 })
    simulation.crash(lyres.at(-1))
    await simulation.run(6_500)
    t.equal(told.evasive, count - 1, 'all notice a machine without power')
    await simulation.run(25_000)
    t.equal(told.exit, count - 1)
  }
  t.ok(shares[1] <= 2.3 * shares[0], shares.join())
})
