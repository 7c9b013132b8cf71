/** The files of a device, as operators and several programs use them. */

import t, { type Test } from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { devices } from '../../../src/devices/index.ts'
import { ListEditor } from '../../../src/security/list-editor.ts'
import { OwnDevice } from '../../../src/security/own-device.ts'
import { simulatedDevices } from '../../support/devices.ts'

const KEY = '/etc/lyre/network.key'

async function begin(t: Test) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const network = await simulatedDevices(simulation)
  for (const name of ['reader', 'door']) network.admit(name)
  return { simulation, network }
}

t.test('a change that is refused at the limit leaves nothing on the disk', async (t) => {
  const { simulation, network } = await begin(t)
  const host = network.hostOf('laptop')
  const owner = OwnDevice.find(host, KEY, undefined) as OwnDevice
  owner.prepare(await host.ciphers())
  const role = [...owner.list.entries.values()].find(({ content }) => content.type === 'role')
  owner.list.add(
    Array.from({ length: 3_072 }, (_, index) => ({
      ...role,
      id: String(index).padStart(64, '0'),
    })) as never,
  )
  const before = simulation.disk('laptop').paths()
  t.throws(() => new ListEditor(owner).allow('reader', 'call', 'door.lock'), /the most changes/)
  t.same(simulation.disk('laptop').paths(), before)
})

t.test('a link to the network key leads to the device key too', async (t) => {
  const { simulation, network } = await begin(t)
  await simulation.runUntil(
    Promise.resolve(network.hostOf('door').disk?.symlink(KEY, '/etc/door.key')),
  )
  t.equal(network.node('door', { networkKey: '/etc/door.key' }).device?.name, 'door')
})

t.test('a program on another port obeys a revocation that its machine has saved', async (t) => {
  const { simulation, network } = await begin(t)
  const [laptop, door] = [network.node('laptop'), network.node('door')]
  const [apart, reader] = ['door', 'reader'].map((name) => network.node(name, { beaconPort: 5680 }))
  for (const node of [laptop, door, apart, reader]) await node?.start()
  await simulation.run(3_000)
  t.equal(apart?.peers().length, 1)
  await simulation.runUntil(devices(laptop).revoke('reader'))
  await simulation.run(1_000)
  t.same(apart?.peers(), [])
})
