/** Nodes that start before their machine has its address. */

import t from 'tap'
import { NetworkError } from '../../../../src/errors.ts'
import { instantNode } from '../../../support/instant-node.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { World } from '../../../support/world.ts'

/** A machine that has a link-local address until lease() is called. */
function createMachine() {
  const world = new World()
  const host = world.host()
  const [lo] = world.interfaces
  const give = (address: string, netmask: string) => {
    world.interfaces = [{ ...lo, name: 'eth0', loopback: false, address, netmask }]
  }
  const listen = async ({ address, port }, accept) => {
    if (address === world.interfaces[0].address)
      return host.streams.listen({ address: '0.0.0.0', port }, accept)
    throw new NetworkError(`cannot listen at ${address}: EADDRNOTAVAIL`)
  }
  give('169.254.7.1', '255.255.0.0')
  return {
    world,
    node: (options) => instantNode(options, { ...host, streams: { ...host.streams, listen } }),
    lease: () => give('10.9.0.1', '255.255.255.0'),
  }
}

t.test('a hub at the address of its lease opens when that comes', async (t) => {
  const { world, node, lease } = createMachine()
  const hub = node({ beacon: false, gossipBind: 'tcp://10.9.0.1:5671' })
  const warnings = []
  hub.on('warning', ({ code }) => warnings.push(code))
  await hub.start()
  await world.advance(5_000)
  t.strictSame([warnings, hub.diagnostics().gossip.bind], [['interface-awaited'], null])
  lease()
  await world.advance(3_000)
  t.equal(hub.diagnostics().gossip.bind, 'tcp://10.9.0.1:5671')
})

t.test('with a lease, a hub at another address is a mistake', async (t) => {
  const { node, lease } = createMachine()
  lease()
  await t.rejects(node({ beacon: false, gossipBind: 'tcp://10.9.0.2:5671' }).start(), /EADDRNOT/)
})

t.test('a scan begins when the lease comes', async (t) => {
  const { world, node, lease } = createMachine()
  const lyre = node({ scan: true, interface: 'eth0' })
  await lyre.start()
  lease()
  await world.advance(3_000)
  t.match(lyre.diagnostics().scan, wholeList([{ network: '10.9.0.0/24', refusal: null }]))
})
