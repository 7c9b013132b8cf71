/**
 * What nodes write besides the messages of their programs, and that a slow link keeps its
 * connections.
 */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'
import { Told } from '../support/simulation.ts'

/** The messages by which a node subscribes to the values of a peer. */
const OPENING_COUNT = 2
const FAST_WIFI = { bandwidthBytes: 100_000, chunkBytes: 8_000 }

/**
 * Nodes that have met. `writes()` counts what is written to all connections within some seconds.
 */
async function village(count: number, links = {}, options = {}) {
  const simulation = new Simulation({ seed: 3, fidelity: 'wire', links })
  const lyres = Array.from({ length: count }, (_, index) =>
    simulation.createLyre({ name: `n${index}`, ...options }),
  )
  for (const lyre of lyres) await lyre.start()
  await simulation.run(20_000)
  const writes = async (seconds: number) => {
    let count = 0
    const end = simulation.observe({
      octets: ({ type }) => {
        if (type === 'written') count++
      },
    })
    await simulation.run(1_000 * seconds)
    end()
    return count
  }
  return { simulation, lyres, writes, told: new Told(simulation) }
}

t.test(
  'each idle node causes two messages a second, also after an outage (harmony.md 4.13)',
  async (t) => {
    const { simulation, lyres, writes, told } = await village(24, { loss: 0.1 })
    const before = (await writes(30)) / 30
    t.ok(before <= 2.5 * lyres.length, `${before} a second`)
    t.same(told.all, [])
    simulation.partition([lyres.slice(0, 12)])
    await simulation.run(10_000)
    simulation.heal()
    await simulation.run(20_000)
    const after = (await writes(30)) / 30
    t.ok(after <= 2.5 * lyres.length, `${after} a second over shared connections`)
  },
)

t.test('a hub passes the renewals of a second on in one write (gossip.md 4.4)', async (t) => {
  await using simulation = new Simulation({ seed: 3, fidelity: 'wire' })
  const hub = simulation.createLyre({ beacon: false, gossipBind: 'tcp://*:5671' })
  await hub.start()
  const gossipConnect = [hub.endpoint.replace(/\d+$/, '5671')]
  for (let count = 0; count < 30; count++) {
    await simulation.createLyre({ beacon: false, gossipConnect }).start()
    await simulation.run(330)
  }
  await simulation.run(10_000)
  let count = 0
  simulation.observe({
    octets({ type, sender }) {
      if (type === 'written' && sender.lyre === hub) count++
    },
  })
  await simulation.run(20_000)
  // Each client also gets a PONG every 2 s, and the hub's own lease. Single renewals would be 3
  // more.
  t.ok(count / 20 / 30 < 2.5, `${count / 20 / 30} a second for each client`)
})

t.test('an occasional message and its confirmation take two writes (harmony.md 5.8)', async (t) => {
  const { lyres, writes } = await village(2)
  const [ada, bob] = lyres
  ada.whisper(bob.uuid, 'hi')
  t.equal(await writes(2), 2)
  t.match(ada.diagnostics().messages, { sent: OPENING_COUNT + 1, confirmed: OPENING_COUNT + 1 })
})

for (const [count, bytes, chunkBytes] of [
  [1, 600_000, 1_448],
  [3_000, 200, 1_448],
  [2, 300_000, 65_536],
]) {
  t.test(
    `${count} x ${bytes} bytes cross a slow link over one connection (zmtp.md 8.7)`,
    async (t) => {
      const { simulation, lyres, told } = await village(2, {
        bandwidthBytes: 20_000,
        chunkBytes,
      })
      const [ada, bob] = lyres
      const { connections } = simulation.statistics
      for (let sent = 0; sent < count; sent++) ada.whisper(bob.uuid, new Uint8Array(bytes))
      await simulation.run(80_000)
      t.match(ada.diagnostics().messages, { confirmed: OPENING_COUNT + count })
      t.equal(simulation.statistics.connections, connections)
      t.notMatch(told.all.join(), 'evasive')
    },
  )
}

t.test('short timeouts make progress be reported more often (zmtp.md 8.7)', async (t) => {
  const timeouts = { evasiveTimeoutMs: 300, silentTimeoutMs: 600, expiredTimeoutMs: 1_500 }
  const { simulation, lyres, told } = await village(2, FAST_WIFI, timeouts)
  const [ada, bob] = lyres
  ada.whisper(bob.uuid, new Uint8Array(500_000))
  await simulation.run(7_000)
  t.match(ada.diagnostics().messages, { confirmed: OPENING_COUNT + 1 })
  t.notMatch(told.all.join(), 'evasive')
})

t.test(
  'a pause does not restart a large message that has come far (harmony.md 5.16)',
  async (t) => {
    const { simulation, lyres } = await village(2, FAST_WIFI)
    const [ada, bob] = lyres
    const { connections } = simulation.statistics
    ada.whisper(bob.uuid, new Uint8Array(2_000_000))
    await simulation.run(15_000)
    simulation.stall(ada, bob, { ms: 5_000 })
    await simulation.run(12_000)
    t.match(ada.diagnostics().messages, { confirmed: OPENING_COUNT + 1 })
    t.equal(simulation.statistics.connections, connections)
  },
)

t.test(
  'a killed program exits within seconds, also with long timeouts (harmony.md 5.7)',
  async (t) => {
    const timeouts = {
      evasiveTimeoutMs: 30_000,
      silentTimeoutMs: 35_000,
      expiredTimeoutMs: 120_000,
    }
    const { simulation, lyres, told } = await village(2, {}, timeouts)
    simulation.crash(lyres[1], { by: 'kill' })
    await simulation.run(5_000)
    t.same(told.take('n0', 'n1'), ['exit link'])
  },
)

t.test('a large message goes on after each short outage (harmony.md 5.17)', async (t) => {
  const { simulation, lyres } = await village(2, { bandwidthBytes: 10_000, chunkBytes: 1_448 })
  const [ada, bob] = lyres
  let count = 0
  bob.on('whisper', () => count++)
  ada.whisper(bob.uuid, new Uint8Array(400_000))
  for (let round = 0; round < 4; round++) {
    await simulation.run(18_000)
    simulation.partition([[ada], [bob]])
    await simulation.run(8_000)
    simulation.heal()
  }
  t.equal(count, 1)
})

t.test('a large message reaches a firewalled node after a reset (harmony.md 4.4)', async (t) => {
  const simulation = new Simulation({
    seed: 3,
    links: { bandwidthBytes: 10_000, chunkBytes: 1_448 },
  })
  const laptop = simulation.createLyre({ name: 'laptop' }, { machine: 'laptop' })
  const camera = simulation.createLyre({ name: 'camera' })
  simulation.setMachine('laptop', { firewall: true })
  for (const lyre of [laptop, camera]) await lyre.start()
  await simulation.run(10_000)

  const events = []
  for (const type of ['whisper', 'evasive']) laptop.on(type, () => events.push(type))
  camera.whisper(laptop.uuid, new Uint8Array(600_000))
  await simulation.run(1_000)
  simulation.reset(laptop, camera)
  await simulation.run(70_000)
  t.strictSame(events, ['whisper'])
})
