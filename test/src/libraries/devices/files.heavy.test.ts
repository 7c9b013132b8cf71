/** The files of a device, as operators and several programs use them. */

import t, { type Test } from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { replaceNetworkKey } from '../../../../src/index.ts'
import { devices } from '../../../../src/libraries/devices/index.ts'
import { ListEditor } from '../../../../src/node/devices/list-editor.ts'
import { OwnDevice } from '../../../../src/node/devices/own-device.ts'
import { findKey } from '../../../../src/node/security/key-file.ts'
import { simulatedDevices } from '../../../support/devices.ts'
import { wholeList } from '../../../support/list-patterns.ts'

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
  const owner = OwnDevice.find(host, findKey(host, KEY), undefined) as OwnDevice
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
  const laptop = network.node('laptop')
  const door = network.node('door')
  const [apart, reader] = ['door', 'reader'].map((name) => network.node(name, { beaconPort: 5680 }))
  for (const node of [laptop, door, apart, reader]) await node?.start()
  await simulation.run(3_000)
  t.equal(apart?.peers().length, 1)
  await simulation.runUntil(devices(laptop).revoke('reader'))
  await simulation.run(1_000)
  t.same(apart?.peers(), [])
})

/** The machines are off. The reader is revoked, and all others know that. */
async function afterRevocation(t: Test) {
  const { simulation, network } = await begin(t)
  for (const name of ['lamp', 'gate', 'bell', 'horn']) network.admit(name)
  const boot = async (name: string) => {
    const node = network.node(name)
    await node.start()
    await simulation.run(3_000)
    return node
  }

  const nodes = []
  for (const name of ['laptop', 'door', 'gate', 'lamp', 'bell', 'horn'])
    nodes.push(await boot(name))

  const before = simulation.disk('door').paths()
  await simulation.runUntil(devices(nodes[0]).revoke('reader'))
  for (const node of nodes) await simulation.runUntil(node.stop())
  const twins = simulation
    .disk('door')
    .paths()
    .filter((path) => !before.includes(path))

  const remove = (path: string) =>
    simulation.runUntil(Promise.resolve(network.hostOf('door').disk?.rm(path, { recursive: true })))
  const damage = (paths: string[], name = 'door') => {
    for (const path of paths) simulation.disk(name).damage(path)
  }
  return { simulation, network, boot, twins, remove, damage }
}

t.test('a missing or damaged file of the list is repaired from its twin', async (t) => {
  const { simulation, boot, twins, remove, damage } = await afterRevocation(t)
  const [first, second] = twins.sort().reverse()
  await boot('reader')
  for (const lose of [
    () => remove(first),
    () => remove(second),
    () => damage([first]),
    () => remove(second),
  ]) {
    await lose()
    const door = await boot('door')
    t.same([door.peers(), devices(door).list().revoked.length], [[], 1])
    t.notMatch(door.problems(), [{ text: /damaged/ }])
    await simulation.runUntil(door.stop())
  }
})

const LOSSES = {
  'has two damaged twins': ({ damage, twins }) => damage(twins),
  'has lost its list': ({ remove }) => remove(`${KEY}.device-list`),
}

for (const [loss, lose] of Object.entries(LOSSES)) {
  t.test(`a door that ${loss} believes only most devices, with whole lists`, async (t) => {
    const world = await afterRevocation(t)
    const { simulation, boot } = world
    await lose(world)
    world.damage(world.twins, 'gate')
    const thief = await boot('reader')
    for (const name of ['gate', 'lamp', 'bell']) await boot(name)
    const first = await boot('door')
    await simulation.runUntil(first.stop())
    const second = await boot('door')
    t.same([second.peers(), thief.peers()], [[], []], 'also after a restart')
    t.match(
      second.problems(),
      wholeList([
        { code: 'device-refused', text: /an owner or with most devices/ },
        { code: 'device-refused', subject: 'reader' },
      ]),
    )
    await boot('horn')
    t.notSame(second.peers(), [])
    await simulation.runUntil(second.stop())
    const host = world.network.hostOf('door')
    const { doubt } = OwnDevice.find(host, findKey(host, KEY), undefined)
    t.equal(doubt, undefined, 'its disk is whole again')
  })
}

t.test(
  'a copy of the network key, in any form and after a rotation, needs the device key too',
  async (t) => {
    const { network } = await begin(t)
    const rotated = await replaceNetworkKey(findKey(network.hostOf('laptop'), KEY), {
      acceptFormerMs: 0,
    })
    const text = rotated.format()
    for (const networkKey of [text, text.replaceAll('\n', ' '), btoa(text)]) {
      t.throws(() => network.node('door', { networkKey }), /a key for each device.*deviceKey/)
      const node = network.node('door', { networkKey, deviceKey: `${KEY}.device` })
      t.equal(node.device?.name, 'door')
    }
  },
)
