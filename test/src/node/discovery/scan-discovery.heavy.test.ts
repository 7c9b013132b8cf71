/** Scans between simulated nodes, on a network that drops broadcasts. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { findingsOf } from '../../../../src/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'

function createNetwork(t, bits = 24) {
  const simulation = new Simulation({ seed: 1, links: { broadcast: false } })
  t.teardown(() => simulation.stop())
  simulation.createSubnet('lan', { bits })
  /** The datagrams of scans, and their answers. Broadcasts come from higher ports. */
  const unicasts = []
  simulation.observe({
    datagram: ({ type, at, from, to }) => {
      if (type === 'sent' && from.port < 30_000) unicasts.push({ at, to })
    },
  })
  const start = async (options, place = {}) => {
    const lyre = simulation.createLyre(options, place)
    await lyre.start()
    return lyre
  }
  return { simulation, unicasts, start }
}

const namesOf = (lyre) =>
  lyre
    .peers()
    .map(({ name }) => name)
    .sort()
const findingOf = (lyre, code) => findingsOf(lyre.diagnostics()).find((one) => one.code === code)

t.test('without the option, nothing is scanned, and a finding suggests it', async (t) => {
  const { simulation, unicasts, start } = createNetwork(t)
  const ada = await start({})
  const wide = await start({}, { subnet: 'wide' })
  await start({})
  await simulation.run(20_000)
  t.strictSame([unicasts, ada.peers(), ada.diagnostics().scan], [[], [], null])
  t.match(findingOf(ada, 'only-own-beacons').remedy, 'start the nodes with --scan')
  t.notMatch(findingOf(wide, 'only-own-beacons').remedy, 'scan')
})

t.test('a scan finds a node that does not scan, and they stay peers', async (t) => {
  const { simulation, start } = createNetwork(t)
  const bob = await start({ name: 'bob' })
  const ada = await start({ name: 'ada', scan: true })
  const troubles = []
  for (const lyre of [ada, bob]) lyre.on('evasive', ({ peer }) => troubles.push(peer.name))
  await simulation.run(1_000)
  t.match(findingOf(ada, 'scan-unfinished').seen, /has reached 2\d of 253 addresses of 10.0.0.0.24/)
  await simulation.run(12_000)
  t.strictSame([namesOf(ada), namesOf(bob)], [['bob'], ['ada']])
  t.match(
    ada.diagnostics().scan,
    wholeList([{ name: 'eth0', refusal: null, rounds: 1, sent: 261 }]),
  )
  t.ok(findingOf(ada, 'scan-done'))
  await simulation.run(120_000)
  t.strictSame([troubles, namesOf(ada)], [[], ['bob']])
})

t.test('a peer that restarts is found long before the next round', async (t) => {
  const { simulation, start } = createNetwork(t)
  const bob = await start({ name: 'bob' })
  const ada = await start({ scan: true })
  await simulation.run(13_000)
  await simulation.runUntil(bob.stop())
  await simulation.restart(bob).start()
  await simulation.run(3_000)
  t.strictSame(namesOf(ada), ['bob'])
})

t.test('all nodes of two machines meet, whatever else runs there (scan.md 3.1, 3.2)', async (t) => {
  const { simulation, start } = createNetwork(t, 28)
  const networkKey = await simulation.createNetworkKey()
  const nodes = []
  for (const machine of ['a', 'b']) {
    for (const name of [`${machine}1`, `${machine}2`]) {
      nodes.push(await start({ name, networkKey, scan: machine === 'b' }, { machine }))
    }
    // This node has opened the port last, so it gets all datagrams of a scan.
    await start({ name: 'outsider' }, { machine })
    await simulation.run(2_000)
  }
  for (const lyre of nodes) {
    t.strictSame(
      namesOf(lyre),
      ['a1', 'a2', 'b1', 'b2'].filter((name) => name !== lyre.name),
    )
  }
})

t.test(
  'a scan follows its node to other subnets, except to large ones (scan.md 2.2)',
  async (t) => {
    const { simulation, unicasts, start } = createNetwork(t, 28)
    simulation.createSubnet('attic', { bits: 28 })
    simulation.createSubnet('campus', { bits: 21 })
    const ada = await start({ scan: true, lonelyAfterMs: 0 })
    const warnings = []
    ada.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
    await start({ name: 'bob' }, { subnet: 'attic' })
    simulation.moveTo(ada, '10.2.0.9')
    await simulation.run(3_000)
    unicasts.length = 0
    await simulation.run(20_000)
    t.strictSame(unicasts, [])
    t.equal(warnings.length, 1)
    t.match(
      warnings[0],
      /^scan-refused: scan refuses 10.2.0.0.21 on eth0, because .* larger than .22/,
    )
    t.match(findingOf(ada, 'scan-refused'), { severity: 'warning' })
    simulation.moveTo(ada, '10.1.0.9')
    await simulation.run(4_000)
    t.strictSame(namesOf(ada), ['bob'])
    t.ok(unicasts.every(({ to }) => to.address.startsWith('10.1.0.')))
  },
)

t.test('a start fails only if the node is on a network and can scan nowhere', async (t) => {
  const { simulation, start } = createNetwork(t, 22)
  for (const [options, network] of [
    [{}, '10.1.0.0/16 on eth0'],
    [{ interface: '127.0.0.1' }, '127.0.0.0/8 on lo'],
  ]) {
    await t.rejects(start({ scan: true, ...options }, { subnet: 'wide' }), {
      name: 'UsageError',
      message: new RegExp(
        `^scan refuses ${network}, because the subnet is larger than /22.*--connect`,
      ),
    })
  }
  const both = await start({ scan: true }, { subnet: ['lan', 'wide'] })
  t.match(both.diagnostics().scan, wholeList([{ addresses: 1_021 }, { refusal: /larger than/ }]))
  const early = simulation.createLyre({ scan: true })
  simulation.unplug(early)
  await early.start()
  simulation.plug(early)
  await simulation.run(3_000)
  t.match(early.diagnostics().scan, wholeList([{ network: '10.0.0.0/22', refusal: null }]))
})

t.test('nodes that start together share the pace, and all meet', async (t) => {
  const { simulation, unicasts, start } = createNetwork(t, 26)
  const nodes = []
  for (let count = 0; count < 16; count++) nodes.push(await start({ scan: true }))
  await simulation.run(5_000)
  t.ok(unicasts.length < 550, `${unicasts.length} datagrams in 5 s`)
  await simulation.run(15_000)
  t.ok(nodes.every((lyre) => lyre.peers().length === 15))
})

t.test('a simulated subnet has no more addresses than its size', async (t) => {
  const { simulation, start } = createNetwork(t, 30)
  const ada = await start({})
  await start({})
  t.throws(() => simulation.createLyre(), /the subnet lan has no free address/)
  t.throws(() => simulation.moveTo(ada, '10.0.0.9'), /on no subnet; there are 10.0.0.0.30/)
  t.throws(() => simulation.createSubnet('lan', { bits: 24 }), /exists already/)
  t.throws(() => simulation.createSubnet('other', { bits: 8 }), /from 16 to 30, not 8/)
})
