import t from 'tap'
import { encodeBeacon } from '../../../../protocol/discovery/beacon.ts'
import type { Address, DatagramHandlers, Datagrams } from '../../../../src/host/host.ts'
import { BeaconDiscovery } from '../../../../src/node/discovery/beacon-discovery.ts'
import { OPEN } from '../../../support/open.ts'
import { World, whereabouts } from '../../../support/world.ts'

const PORT = 5_670
/** The socket that sends beacons asks for any port. */
const SENDER = 0
const LAPTOP: Address = { address: '10.1.0.9', port: 40_000 }

/**
 * Starts the beacons of a node at 10.1.0.1/16.
 * @param others unused addresses of its machine.
 */
async function start(others: readonly string[] = []) {
  const world = new World()
  const [lo] = world.interfaces
  const eth0 = { ...lo, name: 'eth0', address: '10.1.0.1', netmask: '255.255.0.0', loopback: false }
  world.interfaces = [lo, eth0]

  const sockets = new Map<number, DatagramHandlers>()
  const sent: { via: number; to: Address }[] = []
  const datagrams: Datagrams = {
    async open({ port }, handlers) {
      sockets.set(port, handlers)
      return { send: (_, to) => sent.push({ via: port, to }), async close() {} }
    },
  }

  const node = {
    reachability: 'unreached' as 'connected' | 'unreached' | 'untried',
    heard: [] as string[],
    hear(via: number, from: Address): void {
      sockets.get(via)?.receive(encodeBeacon({ uuid: 'b'.repeat(32), port: 7 }), from)
    },
    replies(): typeof sent {
      sent.length = 0
      beacon.handleTimeout(Math.min(500, beacon.pollTimeout()))
      return sent
    },
  }

  const beacon = new BeaconDiscovery(
    { ...world.host(), datagrams },
    { uuid: 'a'.repeat(32), port: PORT, intervalMs: 1_000, ...OPEN },
    {
      alive: (_, endpoint) => node.heard.push(endpoint),
      goodbye() {},
      reachability: () => node.reachability,
    },
  )
  const unused = others.map((address) => ({ ...eth0, address }))
  await beacon.start({ ...whereabouts(world, 49_152), unused })
  return node
}

t.test('an unreached node gets a reply from the beacon port (beacon.md 3.1)', async (t) => {
  const node = await start()
  node.hear(PORT, LAPTOP)
  t.strictSame(node.replies(), [{ via: PORT, to: LAPTOP }])
})

t.test('a machine with two addresses replies from that of the node (beacon.md 3.1)', async (t) => {
  const node = await start(['10.1.0.2'])
  node.hear(PORT, LAPTOP)
  t.strictSame(node.replies(), [{ via: SENDER, to: LAPTOP }])
})

t.test('the state of the dial decides when the reply is due (beacon.md 3.1)', async (t) => {
  for (const later of ['connected', 'unreached', 'untried'] as const) {
    const node = await start()
    node.reachability = 'untried'
    node.hear(PORT, LAPTOP)
    node.reachability = later
    t.equal(node.replies().length, later === 'unreached' ? 1 : 0, later)
  }
})

t.test('a reply from the subnet reports its node, and gets none (beacon.md 3.1)', async (t) => {
  const node = await start()
  node.hear(SENDER, LAPTOP)
  node.hear(SENDER, { ...LAPTOP, address: '10.2.0.9' })
  t.strictSame(node.heard, ['tcp://10.1.0.9:7'])
  t.strictSame(node.replies(), [])
})

t.test('replies go only to single nodes on other machines nearby (beacon.md 3.1)', async (t) => {
  const node = await start()
  for (const address of ['10.2.0.9', '10.1.0.1', '10.1.255.255']) {
    node.hear(PORT, { ...LAPTOP, address })
  }
  for (const port of [0, PORT]) node.hear(PORT, { ...LAPTOP, port })
  t.strictSame(node.replies(), [])
})
