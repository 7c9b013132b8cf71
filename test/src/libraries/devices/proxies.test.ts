/** Tabs and MQTT proxies have less rights than their machine. */

import t from 'tap'
import { idOf } from '../../../../protocol/mqtt/home-assistant-entities.ts'
import { bridgeMqtt } from '../../../../src/libraries/mqtt/index.ts'
import { callContext, defineService, serve, use } from '../../../../src/libraries/services/index.ts'
import { PeerBook } from '../../../../web/client/peer-table.ts'
import { OwnCaller, PageCalls } from '../../../../web/server/operations/page-calls.ts'
import { TabNode } from '../../../../web/server/tabs/tab-node.ts'
import { Broker } from '../../../support/broker.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { household } from '../../../support/rights.ts'

const lock = defineService('lock')

/** The owner's laptop serves the page or bridges, and the door serves the lock. */
async function start(t, rules = []) {
  const house = await household(t, ['door', 'sensor'], ['door serve lock', ...rules])
  const door = await house.node('door')
  const callers = []
  serve(door, lock, { open: () => void callers.push(callContext().peer.name) })
  door.values()
  return { ...house, door, callers }
}

async function bridged(t, rules = [], options = {}) {
  const house = await start(t, rules)
  const { simulation, laptop, until } = house
  const broker = new Broker(simulation)
  const connection = { url: 'mqtt://127.0.0.1', connect: broker.connectFor(laptop) }
  await until(bridgeMqtt(laptop, { ...connection, site: 'house', ...options }))
  const publish = (...message) => {
    broker.publish(...message)
    return simulation.run(1_500)
  }
  return { ...house, broker, publish }
}

t.test('a tab cannot take a listed name, and knows the devices', async (t) => {
  const { simulation, laptop, door, until } = await start(t)
  const book = new PeerBook(() => 0)
  const lines = { send: (line) => book.read(line), hasMemoryFor: () => true }
  const guest = new TabNode(laptop, { name: 'laptop', isReadOnly: false }, lines)
  const self = await until(guest.start())
  await simulation.run(1_500)
  t.match(self, { name: 'laptop/tab/laptop', device: { roles: wholeList(['tab']), via: 'tab' } })
  t.same(door.peer(self.uuid).device, self.device)
  t.same(book.peers.get(door.uuid).device, door.device)
})

t.test('the calls of the page are those of a tab', async (t) => {
  const { laptop, outcome, change, callers } = await start(t)
  const calls = new PageCalls(laptop, new OwnCaller(laptop))
  const open = () => outcome(calls.invoke({ id: 1, service: 'lock', method: 'open', args: [] }))
  t.match(await open(), /^forbidden: .*lyre allow tab call lock.open$/)
  await change('tab call lock.open')
  await open()
  t.same(callers, ['laptop/tab/page'])
})

t.test('calls, shouts and values from the broker need rules of the role bridge', async (t) => {
  const { laptop, door, publish, change, callers } = await bridged(
    t,
    ['-everyone set *', '-everyone shout *'],
    { calls: ['lock.*'], groups: ['CHAT'], devices: ['tele/+/SENSOR'] },
  )
  const heard = []
  door.join('CHAT')
  door.on('shout', ({ peer }) => heard.push(peer.name))
  const tryAll = async () => {
    await publish('lyre/house/node/door/call/lock/open', '[]')
    await publish('lyre/house/shout/CHAT', 'hello')
    await publish('tele/plug/SENSOR', '{"Power":45}')
    return [callers.length, heard, door.values('Power').map(({ peer }) => peer.name)]
  }
  t.same(await tryAll(), [0, [], []])
  t.match(
    laptop.refusals,
    wholeList(['lyre allow bridge shout CHAT', 'lyre allow bridge set Power', /may not set Power/]),
  )
  for (const rule of ['call lock.*', 'shout CHAT', 'set Power']) await change(`bridge ${rule}`)
  t.same(await tryAll(), [1, ['laptop/bridge/mqtt'], ['laptop/bridge/mqtt/plug']])
})

t.test('proxies keep the names of their services, and can return', async (t) => {
  const { door, publish, outcome, broker } = await bridged(t, ['bridge serve *', 'door call *'], {
    devices: ['tele/+/LWT'],
    deviceCommands: ['cmnd/+/POWER'],
    sites: ['barn'],
  })
  for (const state of ['Online', 'Offline', 'Online']) await publish('tele/plug/LWT', state)
  t.equal(await outcome(use(door, defineService('mqtt/plug')).POWER('ON')), undefined)
  const info = JSON.stringify({ uuid: 'a'.repeat(32), groups: [], methods: {} })
  broker.publish('lyre/barn/node/stable/info', info, { retain: true })
  broker.publish('lyre/barn/node/stable/status', 'online', { retain: true })
  await publish('lyre/barn/status', 'online', { retain: true })
  t.equal(door.peersByName('laptop/bridge/barn/stable').length, 1)
})

t.test(
  'kept values leave the broker at a revocation, and not by the word of a member',
  async (t) => {
    const { simulation, node, until, door, broker, revoke } = await bridged(t, [], {
      values: ['*'],
    })
    const valueTopics = () => Object.keys(broker.retained()).filter((topic) => /heat/.test(topic))
    const sensor = await node('sensor')
    const unnamed = await node('sensor', { name: undefined })
    for (const lyre of [sensor, unnamed]) lyre.set('heat', 20, { keepMs: 600_000 })
    await simulation.run(1_500)
    await until(sensor.stop())
    const channel = door.channel(`lyre/mqtt/${idOf('house')}`)
    await simulation.run(500)
    t.equal(channel.shout(['forgotten', 'sensor']), 1)
    await simulation.run(1_500)
    t.equal(valueTopics().length, 1)
    await revoke('sensor')
    await simulation.run(15_000)
    t.same(valueTopics(), [])
  },
)

t.test('in a project, a refusal names the place in its file', async (t) => {
  const { simulation, node, laptop, outcome } = await household(
    t,
    ['shop@door'],
    ['shop@door serve lock', '-everyone set *'],
  )
  const door = await node('shop@door')
  serve(door, lock, { open: () => {} })
  door.set('state', 1)
  await simulation.run(500)
  t.match(
    door.refusals,
    wholeList([`Add "set": ["state"] to the program's "may" in the project file`]),
  )

  const calls = new PageCalls(laptop, new OwnCaller(laptop))
  const call = calls.invoke({ id: 1, service: 'lock', method: 'open', args: [] })
  t.match(await outcome(call), 'Add "call": ["lock.open"] to the role tab in the project file')
})
