/** Nodes that are reported by a host name or by a repeater meet, or a warning says why not. */

import t, { type Test } from 'tap'
import { encodeGossip, LEASE_PROPERTY } from '../../protocol/discovery/gossip.ts'
import { MDNS_PORT } from '../../protocol/discovery/mdns.ts'
import { NullMechanism, ZMTP_LIMITS, ZmtpConnection } from '../../protocol/zmtp/zmtp.ts'
import { Simulation } from '../../sim/index.ts'
import type { MulticastDnsSocket } from '../../src/host/host.ts'
import type { Lyre } from '../../src/index.ts'
import { writeOutput } from '../../src/node/transport/zmtp-mesh-connection.ts'
import { NOTHING, nodeOf, recordsFrom } from '../support/mdns.ts'
import { meet } from './outages.ts'

function simulate(t: Test): Simulation {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  return simulation
}

function warningsOf(node: Lyre): string[] {
  const texts: string[] = []
  node.on('warning', ({ code, text }) => code === 'not-dialled' && texts.push(text))
  return texts
}

async function startHub(simulation: Simulation): Promise<Lyre> {
  const hub = simulation.createLyre(
    { beacon: false, gossipBind: 'tcp://*:5671' },
    { machine: 'hub' },
  )
  await hub.start()
  return hub
}

t.test('gossip nodes that advertise host names meet (gossip.md 3.13)', async (t) => {
  for (const nameOf of [(machine: string) => machine, () => 'localhost', () => 'unknown']) {
    const simulation = simulate(t)
    const nodes = [await startHub(simulation)]
    for (const machine of ['pi-1', 'pi-2']) {
      const own = { mailboxPort: 5681, advertise: `tcp://${nameOf(machine)}:5681` }
      const node = simulation.createLyre(
        { beacon: false, gossipConnect: 'tcp://hub:5671', ...own },
        { machine },
      )
      nodes.push(node)
      await node.start()
    }
    t.ok((await meet(simulation, nodes)) <= 1_000, nameOf('its machine'))
  }
})

t.test(
  'a host name in gossip whose node does not dial causes a warning (gossip.md 3.14)',
  async (t) => {
    const simulation = simulate(t)
    const hub = await startHub(simulation)
    const warnings = warningsOf(hub)

    const socketType = 'DEALER'
    const others = new Map([[LEASE_PROPERTY, new Uint8Array()]])
    const mechanism = new NullMechanism({ socketType, others })
    const zmtp = new ZmtpConnection({ socketType, mechanism, limits: ZMTP_LIMITS }, 0)
    const stream = simulation.createHost().streams.connect(
      { address: simulation.node(hub).address, port: 5671 },
      {
        open: () => writeOutput({ zmtp, stream }),
        receive(bytes) {
          zmtp.handleBytes(bytes, 0)
          for (let event = zmtp.pollEvent(0); event; event = zmtp.pollEvent(0)) {
            if (event.type !== 'ready') continue
            const tuple = { key: 'A'.repeat(32), value: 'tcp://pi:7', ttlMs: 60_000 }
            zmtp.send([encodeGossip({ type: 'hello' })])
            zmtp.send([encodeGossip({ type: 'publish', ...tuple })])
          }
          writeOutput({ zmtp, stream })
        },
        drain() {},
        close() {},
      },
    )

    await simulation.run(14_000)
    t.same(warnings, [])

    await simulation.run(60_000)
    t.equal(warnings.length, 1)
    t.match(warnings[0], /^gossip reports a node at "tcp:\/\/pi:7".*host name.*--advertise/)
  },
)

/**
 * Four nodes on each of two subnets, and a router that repeats multicast DNS between them while it
 * is on.
 */
async function twoSubnets(simulation: Simulation) {
  const router = { isOn: true }
  const sockets: MulticastDnsSocket[] = []
  const start = async (subnet: string) => {
    const node = simulation.createLyre({ beacon: false, mdns: true }, { subnet })
    await node.start()
    return node
  }

  const nodes: Lyre[] = []
  for (const [side, subnet] of ['one', 'two'].entries()) {
    const host = simulation.createHost({ subnet })
    const address = host.interfaces().find(({ loopback }) => !loopback)?.address as string
    sockets[side] = await host.multicastDns.open(
      { address, port: MDNS_PORT, labels: [] },
      {
        receive(packet, from) {
          if (router.isOn && from.address !== address) sockets[1 - side]?.send(packet)
        },
        fail() {},
      },
    )
    for (let count = 0; count < 4; count++) nodes.push(await start(subnet))
  }

  return { router, sockets, nodes, start }
}

t.test(
  'all nodes on both sides of a repeater meet, and so does a newcomer (mdns.md 9.3)',
  async (t) => {
    const simulation = simulate(t)
    const { nodes, start } = await twoSubnets(simulation)
    const warnings = nodes.map(warningsOf)
    t.ok((await meet(simulation, nodes)) <= 10_000)
    await simulation.run(100_000)
    t.ok((await meet(simulation, [...nodes, await start('two')])) <= 4_000)
    await simulation.run(30_000)
    t.same(warnings.flat(), [])
  },
)

t.test('they also meet if the repeater starts five minutes after them (mdns.md 8.4)', async (t) => {
  const simulation = simulate(t)
  const { router, nodes } = await twoSubnets(simulation)
  router.isOn = false
  await simulation.run(300_000)
  router.isOn = true
  t.ok((await meet(simulation, nodes)) <= 10_000)
})

t.test('a forged record makes one node dial, and the others warn (mdns.md 9.3, 9.4)', async (t) => {
  const simulation = simulate(t)
  const { sockets, nodes } = await twoSubnets(simulation)
  const warnings = nodes.map(warningsOf)
  const victim = simulation.createHost({ subnet: 'two' })
  const address = victim.interfaces().find(({ loopback }) => !loopback)?.address as string
  const callers = new Set<string>()
  await victim.streams.listen({ address, port: 1_099 }, ({ remoteAddress }) => {
    callers.add(remoteAddress)
    return { open() {}, receive() {}, drain() {}, close() {} }
  })
  await simulation.run(60_000)
  sockets[0]?.send({
    ...NOTHING,
    type: 'response',
    answers: Object.values(recordsFrom({ ...nodeOf(99), address })),
  })
  await simulation.run(200_000)
  t.equal(callers.size, 1)
  t.equal(warnings.flat().length, 3)
  t.match(warnings.flat()[0], /^10\.[\d.]+ repeats the multicast DNS of a node at tcp:.*--connect/)
})
