/** Nodes with device keys, in a simulation. */

import t, { type Test } from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import type { Lyre } from '../../../../src/index.ts'
import { devices } from '../../../../src/libraries/devices/index.ts'
import { openRecoveryAt } from '../../../../src/libraries/devices/recovery.ts'
import { Rights } from '../../../../src/node/devices/rights.ts'
import { simulatedDevices } from '../../../support/devices.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { FIDELITIES } from '../../../support/simulation.ts'

const DEVICE_KEY = '/etc/lyre/network.key.device'
const namesOf = (lyre: Lyre) =>
  lyre
    .peers()
    .map(({ name }) => name)
    .sort()
const problemOf = (lyre: Lyre, code: string) =>
  lyre.problems().find((one) => one.code === code)?.text

/** The owner `laptop`, and the devices `door` and `reader`. */
async function begin(
  t: Test,
  { fidelity = 'wire' as (typeof FIDELITIES)[number], enforce = true } = {},
) {
  const simulation = new Simulation({ seed: 1, fidelity })
  t.teardown(() => simulation.stop())
  const network = await simulatedDevices(simulation, { enforce })
  const id = network.admit('reader', { roles: ['reader'] })
  network.admit('door', { roles: ['door'], nodes: ['front'] })
  const start = async <Nodes extends Lyre[]>(...nodes: Nodes) => {
    for (const node of nodes) await node.start()
    await simulation.run(3_000)
    return nodes
  }
  return { simulation, network, id, start, node: network.node }
}

for (const fidelity of FIDELITIES) {
  t.test(`listed devices know each other and refuse others, by ${fidelity}`, async (t) => {
    const { simulation, network, id, start, node } = await begin(t, { fidelity })
    network.giveKey('stranger')
    const [door, reader, stranger] = await start(
      node('door', { name: 'front' }),
      node('reader', { name: 'front' }),
      node('stranger'),
    )
    t.same([namesOf(door), namesOf(reader), namesOf(stranger)], [['reader/front'], ['front'], []])
    t.same(door.peer(reader.uuid)?.device, {
      id,
      name: 'reader',
      roles: ['reader'],
      via: undefined,
    })
    t.same([reader.name, reader.device], ['reader/front', door.peer(reader.uuid)?.device])
    t.match(problemOf(door, 'forbidden'), /^(the machine at [\d.]+|a node) .* lyre pair --as NAME$/)
    if (fidelity === 'wire') t.match(problemOf(stranger, 'device-refused'), /only the network key/)
    const [laptop] = await start(node('laptop'))
    await simulation.runUntil(devices(laptop).allow('key-only', 'join'))
    await simulation.runUntil(() => door.peers().length === 3)
    t.match(door.peer(stranger.uuid), { name: 'key-only/stranger', device: undefined })
  })

  t.test(
    `a door that was off learns a revocation from its first peer, by ${fidelity}`,
    async (t) => {
      const { simulation, network, start, node } = await begin(t, { fidelity })
      network.admit('hall')
      const [laptop, hall, reader] = await start(node('laptop'), node('hall'), node('reader'))
      const spread = await simulation.runUntil(devices(laptop).revoke('reader'))
      t.same(spread, { saved: ['hall'], unsaved: [], behind: [], absent: ['door'] })
      t.same(namesOf(hall), ['laptop'])
      await simulation.run(5_000)
      t.match(problemOf(reader, 'device-refused'), /^this machine is revoked/)
      await simulation.runUntil(laptop.stop())
      simulation.cutPower('hall')
      simulation.setWallClock('door', -56 * 365 * 86_400_000)
      const [door] = await start(node('door'), simulation.restart(hall))
      t.same(
        devices(door)
          .list()
          .revoked.map(({ name }) => name),
        ['reader'],
      )
    },
  )
}

t.test('a change that no other device has saved is no success, and spreads later', async (t) => {
  const { simulation, start, node } = await begin(t)
  simulation.disk('door').isReadOnly = true
  const [laptop, door] = await start(node('laptop'), node('door'))
  await t.rejects(simulation.runUntil(devices(laptop).revoke('reader')), {
    name: 'TimeoutError',
    message: /not on door/,
  })
  t.match(problemOf(door, 'devices-unsaved'), /forgets changes.*--state/)
  t.equal(devices(door).list().revoked.length, 1, 'it obeys all the same')
  simulation.disk('door').isReadOnly = false
  await simulation.run(31_000)
  t.equal(problemOf(door, 'devices-unsaved'), undefined)
  t.match(await simulation.runUntil(devices(laptop).revoke('reader')), {
    saved: wholeList(['door']),
  })
})

t.test('the state folder keeps the list, and then needs the device key', async (t) => {
  const { simulation, network, start, node } = await begin(t)
  const { disk } = network.hostOf('door')
  const [laptop, door] = await start(node('laptop'), node('door', { state: '/var/door' }))
  await simulation.runUntil(devices(laptop).revoke('reader'))
  await simulation.runUntil(door.stop())
  await simulation.runUntil(Promise.resolve(disk?.rm(`${DEVICE_KEY}-list`, { recursive: true })))
  t.equal(devices(node('door', { state: '/var/door' })).list().revoked.length, 1)
  await simulation.runUntil(laptop.stop())
  const [bare] = await start(node('door'))
  t.match(problemOf(bare, 'device-refused'), /accepts nobody/)
  await simulation.runUntil(Promise.resolve(disk?.rm(DEVICE_KEY)))
  t.throws(
    () => node('door', { state: '/var/door' }),
    /has a list of devices, but the device key .* is missing/,
  )
})

t.test('shouts without the right are dropped, with the command that allows them', async (t) => {
  const { simulation, start, node } = await begin(t)
  const [laptop, door, reader] = await start(node('laptop'), node('door'), node('reader'))
  const heard: string[] = []
  door.on('shout', ({ group }) => heard.push(group)).join('ALARM')
  await simulation.run(100)
  simulation.partition([[laptop, door], [reader]])
  await simulation.runUntil(devices(laptop).disallow('everyone', 'shout', '*', { timeoutMs: 500 }))
  t.equal(reader.shout('ALARM', 'it does not know yet'), 1)
  simulation.heal()
  await simulation.run(10_000)
  t.equal(reader.shout('ALARM', 'now it does'), 0)
  t.same(heard, [])
  for (const side of [door, reader])
    t.match(problemOf(side, 'forbidden'), /lyre allow reader shout ALARM$/)
  await simulation.runUntil(devices(laptop).allow('reader', 'shout', 'AL*'))
  reader.shout('ALARM', 'allowed')
  await simulation.run(100)
  t.same([heard, problemOf(door, 'forbidden')], [['ALARM'], undefined])
})

t.test('a node with only the network key is remembered until it is paired', async (t) => {
  const { simulation, network, start, node } = await begin(t, { enforce: false })
  for (const machine of ['timer', 'bell']) network.giveKey(machine)
  const [door, ...old] = await start(node('door'), node('timer'), node('bell'))
  const told = () =>
    door
      .problems()
      .map(({ text }) => text)
      .join()
  await simulation.runUntil(Promise.all(old.map((one) => one.stop())))
  await simulation.run(100)
  t.match(told(), 'would be locked out: bell, timer.')
  const [paired] = await start(node('reader', { name: 'timer' }))
  t.match(told(), 'would be locked out: bell.')
  await simulation.runUntil(paired.stop())
  await start(node('reader', { name: 'bell' }))
  t.notMatch(told(), /locked out|may not join/)
})

t.test('until the list is enforced, nodes only warn', async (t) => {
  const { simulation, network, start, node } = await begin(t, { enforce: false })
  network.giveKey('old')
  const [laptop, door, reader, old] = await start(
    node('laptop'),
    node('door', { name: 'front' }),
    node('reader', { name: 'cards' }),
    node('old'),
  )
  t.same(namesOf(door), ['cards', 'laptop', 'old'])
  t.match(problemOf(door, 'would-refuse'), /may not join/)
  await simulation.runUntil(old.stop())
  await simulation.run(100)
  t.match(JSON.stringify(door.problems()), /would be locked out: old\./)
  t.match(problemOf(reader, 'would-refuse'), /lyre devices set reader --node cards$/)
  await start(old)
  await simulation.runUntil(devices(laptop).enforce())
  await simulation.run(5_000)
  t.same(namesOf(door), ['laptop', 'reader/cards'])
  t.match(problemOf(reader, 'device-renamed'), /from cards to reader\/cards/)
})

t.test('a cloned SD card is reported, and a machine that boots again is not', async (t) => {
  const { simulation, start, node } = await begin(t)
  const [door, first] = await start(node('door'), node('reader'))
  simulation.cutPower('reader')
  await start(simulation.restart(first))
  await simulation.run(40_000)
  t.equal(problemOf(door, 'device-copied'), undefined)
  simulation.disk('clone').restore(simulation.disk('reader').snapshot())
  await start(node('clone', { name: 'reader' }))
  await simulation.run(25_000)
  t.match(problemOf(door, 'device-copied'), /lyre revoke reader/)
})

t.test('a revocation ends the connections of gossip', async (t) => {
  const { simulation, start, node } = await begin(t)
  const [door, laptop] = await start(node('door', { gossipBind: 'tcp://*:9000' }), node('laptop'))
  await start(
    node('reader', { beacon: false, gossipConnect: door.endpoint?.replace(/\d+$/, '9000') }),
  )
  const clientCount = () => door.diagnostics().gossip?.clients
  t.equal(clientCount(), 1)
  await simulation.runUntil(devices(laptop).revoke('reader'))
  t.equal(clientCount(), 0)
})

t.test('only the node of an owner changes the list, and mistakes change nothing', async (t) => {
  const { start, node } = await begin(t)
  const [laptop, door] = await start(node('laptop'), node('door'))
  const tab = laptop.createSibling({ via: 'tab' })
  const list = devices(laptop)
  const before = list.list()
  const mistakes = [
    [devices(door).revoke('reader'), /do this on laptop/],
    [devices(tab).revoke('reader'), /a tab cannot/],
    [list.revoke('laptop'), /recover --without laptop/],
    [list.revoke('raeder'), /The devices are: door, laptop, reader/],
    [list.set('door', { name: 'reader' }), /another device is called reader/],
    [list.set('door', { roles: ['owner'] }), /built-in role/],
    [list.allow('reader', 'call', 'door'), /such as 'door.\*'/],
    [list.allow('reader', ['set', 'open' as never], 'x'), /no right/],
    [list.disallow('everyone', 'shout', 'ALARM'), /rules only allow/],
    [list.disallow('reader', 'call', 'door.*'), /has no rule/],
  ] as const
  await Promise.all(
    mistakes.map(([changing, message]) => t.rejects(changing, { name: 'UsageError', message })),
  )
  t.same(list.list(), before)
})

t.test('after a stolen laptop has revoked everybody, the recovery key restores them', async (t) => {
  const { simulation, network, id: oldCard, start, node } = await begin(t)
  network.admit('reader', { replace: true })
  const [thief, door, reader] = await start(node('laptop'), node('door'), node('reader'))

  for (const name of ['door', 'reader'])
    devices(thief)
      .revoke(name)
      .catch(() => {})
  await simulation.run(15_000)
  t.same(namesOf(door), [])

  network.giveKey('new')
  const place = {
    host: network.hostOf('new'),
    createLyre: (options = {}) => simulation.createLyre(options, { machine: 'new' }),
  }
  const options = { networkKey: network.keyPathOf('new'), name: 'laptop', without: ['laptop'] }
  const mistyped = network.recoveryKey.replace(/^./, (digit) => (digit === 'A' ? 'B' : 'A'))
  await t.rejects(openRecoveryAt(place, { ...options, recoveryKey: mistyped }), /typing mistake/)

  const recovery = await simulation.runUntil(
    openRecoveryAt(place, { ...options, recoveryKey: network.recoveryKey.toLowerCase() }),
  )
  t.same(
    recovery.changes.map(({ kind, name }) => `${kind} ${name}`),
    [
      'grant door',
      'grant reader',
      'grant reader',
      'rules everyone',
      'revocation door',
      'revocation reader',
      'replacement reader',
    ],
  )

  const drop = recovery.changes.filter(({ kind }) => kind === 'revocation').map(({ id }) => id)
  t.match(await simulation.runUntil(recovery.commit({ drop })), {
    saved: wholeList(['door', 'reader']),
  })
  await simulation.runUntil(recovery.close())
  await simulation.run(70_000)
  t.same([namesOf(door), namesOf(reader), namesOf(thief)], [['reader'], ['door'], []])
  t.ok(Rights.of(door).formers.has(oldCard), 'a replaced card stays locked out')
})

async function recoverOn({ simulation, network }, machine: string, without: string[], drop = '') {
  const place = {
    host: network.hostOf(machine),
    createLyre: (options = {}) => simulation.createLyre(options, { machine }),
  }
  const { recoveryKey } = network
  const options = { networkKey: network.keyPathOf(machine), name: machine, without, recoveryKey }
  const recovery = await simulation.runUntil(openRecoveryAt(place, options))
  const dropped = recovery.changes.filter(({ name }) => name === drop).map(({ id }) => id)
  await simulation.runUntil(recovery.commit({ drop: dropped }))
  await simulation.runUntil(recovery.close())
}

t.test('a later recovery can drop what earlier ones have kept', async (t) => {
  const world = await begin(t, { fidelity: 'message' })
  const [door] = await world.start(world.node('door'))
  world.network.giveKey('new')
  await recoverOn(world, 'new', [])
  await recoverOn(world, 'new', ['laptop'])
  await recoverOn(world, 'new', ['laptop'], 'reader')
  t.same(
    devices(door)
      .list()
      .devices.map(({ name }) => name),
    ['door', 'new'],
  )
})

t.test('a device whose grant a recovery drops hears of that, too', async (t) => {
  const world = await begin(t)
  const [door] = await world.start(world.node('door'))
  await world.simulation.runUntil(
    devices((await world.start(world.node('laptop')))[0]).revoke('reader'),
  )
  world.network.giveKey('new')
  await recoverOn(world, 'new', ['laptop'], 'door')
  t.equal(door.device, undefined)
})

t.test('a recovery takes back what later changes have repeated of dropped ones', async (t) => {
  const world = await begin(t, { fidelity: 'message' })
  const { simulation, network, start, node } = world
  network.allow('key-only', 'join')
  const [door] = await start(node('door'), node('laptop'))
  network.giveKey('new')
  await recoverOn(world, 'new', ['laptop'])
  const owner = devices((await start(node('new')))[0])
  await simulation.runUntil(owner.allow('key-only', 'shout', 'NEWS'))
  await simulation.runUntil(owner.set('reader', { nodes: ['gate'] }))
  for (const name of ['key-only', 'reader']) await recoverOn(world, 'new', ['laptop'], name)
  const { roles, revoked } = devices(door).list()
  t.same(roles.find(({ name }) => name === 'key-only')?.rules, [
    { right: 'shout', pattern: 'NEWS' },
  ])
  t.same(
    revoked.map(({ name }) => name),
    ['laptop', 'reader'],
  )
})

t.test('a thief cannot turn a recovery against another owner by swapping names', async (t) => {
  const world = await begin(t, { fidelity: 'message' })
  const [thief] = await world.start(world.node('laptop'), world.node('door'))
  for (const machine of ['desk', 'new']) world.network.giveKey(machine)
  await recoverOn(world, 'desk', [])
  for (const [from, name] of [
    ['laptop', 'x'],
    ['desk', 'laptop'],
  ]) {
    await world.simulation.runUntil(devices(thief).set(from, { name }))
  }
  await t.rejects(recoverOn(world, 'new', ['laptop']), /several owners.*began as laptop/)
})

t.test('a removal beats a recovery that has not heard of it', async (t) => {
  const world = await begin(t, { fidelity: 'message' })
  for (const machine of ['desk', 'new']) world.network.giveKey(machine)
  const [door] = await world.start(world.node('door'))
  await recoverOn(world, 'new', ['laptop'])
  await world.simulation.runUntil(door.stop())
  const [reader] = await world.start(world.node('reader'))
  for (const _ of [1, 2]) await recoverOn(world, 'desk', [])
  await world.start(door)
  const owners = devices(reader)
    .list()
    .devices.filter(({ roles }) => roles.includes('owner'))
  t.same(
    owners.map(({ name }) => name),
    ['new'],
  )
})

t.test('a recovery on a revoked machine does not make its key an owner', async (t) => {
  const world = await begin(t, { fidelity: 'message' })
  const [laptop, door] = await world.start(world.node('laptop'), world.node('door'))
  await world.simulation.runUntil(devices(laptop).revoke('reader'))
  await recoverOn(world, 'reader', [])
  t.same(
    devices(door)
      .list()
      .revoked.map(({ id }) => id),
    [world.id],
  )
  t.match(world.node('reader').device, { name: 'reader', roles: wholeList(['owner']) })
})

t.test('a renamed device counts as present while it enters again', async (t) => {
  const { simulation, start, node } = await begin(t)
  const [laptop] = await start(node('laptop'), node('door'), node('reader'))
  const spread = await simulation.runUntil(devices(laptop).set('door', { name: 'gate' }))
  t.same(spread.saved, ['gate', 'reader'])
})

t.test('a revoked machine names that as the reason of its refusals', async (t) => {
  const { simulation, start, node } = await begin(t)
  const [laptop, reader] = await start(node('laptop'), node('reader'), node('door'))
  await simulation.runUntil(devices(laptop).revoke('reader'))
  await simulation.run(15_000)
  t.match(Rights.of(reader).refusal(reader, 'shout', 'ALL'), 'because it is revoked')
})

t.test('a wrapper of a node has the rights of that node', async (t) => {
  const door = (await begin(t)).node('door')
  const wrapper = new Proxy(door, { get: (target, key) => Reflect.get(target, key) })
  t.notOk(Rights.of(wrapper).allows(door, 'call', 'pump.open'))
})
