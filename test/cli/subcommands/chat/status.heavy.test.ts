/** Topics and absence (topics.md), in a simulated network. */

import t, { type Test } from 'tap'
import { maySpeak } from '../../../../cli/subcommands/chat/rights.ts'
import { ChatStatus } from '../../../../cli/subcommands/chat/status.ts'
import { Simulation } from '../../../../sim/index.ts'
import { simulatedDevices } from '../../../support/devices.ts'

function createRoom(t: Test) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const chat = async (name: string, group = 'CHAT') => {
    const lyre = simulation.createLyre({ name })
    const shown: string[] = []
    const status = new ChatStatus(lyre, {
      topic: (_, { by, text }) => shown.push(`${by}: ${text}`),
      away: (peer, reason) => shown.push(`${peer.name} away: ${reason}`),
    })
    lyre.join(group)
    await lyre.start()
    status.enter(lyre)
    await simulation.run(2_000)
    return { lyre, status, shown, topic: () => status.topicOf('CHAT')?.text }
  }
  return { simulation, chat }
}

t.test('a topic outlives its author, and only members see it, once', async (t) => {
  const { chat } = createRoom(t)
  const ada = await chat('ada')
  const bob = await chat('bob')
  const other = await chat('other', 'OPS')
  ada.status.setTopic('CHAT', 'tea')
  const eva = await chat('eva')
  void ada.lyre.stop()
  const late = await chat('late')
  for (const { shown } of [ada, bob, eva, late]) t.same(shown, ['ada: tea'])
  t.same(other.shown, [])
})

t.test('a topic that is typed right after /join replaces the one of the room', async (t) => {
  const { simulation, chat } = createRoom(t)
  const ada = await chat('ada')
  const bob = await chat('bob', 'OPS')
  for (const text of ['x', 'y', 'z']) ada.status.setTopic('CHAT', text)
  bob.lyre.join('CHAT')
  bob.status.setTopic('CHAT', 'new')
  await simulation.run(1_000)
  t.same([ada.topic(), bob.topic()], ['new', 'new'])
})

t.test('members agree on one of the topics that they set at once', async (t) => {
  const { simulation, chat } = createRoom(t)
  const chats = [await chat('ada'), await chat('bob'), await chat('eva')]
  for (const { lyre, status } of chats) status.setTopic('CHAT', lyre.name)
  await simulation.run(1_000)
  t.equal(new Set(chats.map(({ topic }) => topic())).size, 1)
})

t.test('a member that was cut off learns of a removed topic, and of who is away', async (t) => {
  const { simulation, chat } = createRoom(t)
  const ada = await chat('ada')
  const bob = await chat('bob')
  ada.status.setTopic('CHAT', 'tea')
  await simulation.run(1_000)
  simulation.partition([[ada.lyre], [bob.lyre]])
  await simulation.run(60_000)
  ada.status.setTopic('CHAT', '')
  ada.status.setAway('lunch')
  simulation.heal()
  await simulation.run(30_000)
  t.same([ada.topic(), bob.topic(), bob.status.awayOf(bob.lyre.peers()[0])], ['', '', 'lunch'])
})

t.test('malformed messages and topics for other rooms change nothing', async (t) => {
  const { simulation, chat } = createRoom(t)
  const stranger = simulation.createLyre()
  const channel = stranger.channel('lyre/chat/status')
  for (const group of ['CHAT', 'OPS']) stranger.join(group)
  await stranger.start()
  const ada = await chat('ada')
  const topic = { type: 'topic', room: 'CHAT', text: 'x', by: 'eve', version: 1 }
  channel.shout(JSON.stringify({ ...topic, room: 'OPS' }))
  channel.shout('{')
  channel.shout(JSON.stringify({ ...topic, text: 'right' }))
  await simulation.run(1_000)
  t.same(ada.shown, ['eve: right'])
})

t.test('a device that may not shout sets no topic, also not through a third chat', async (t) => {
  const { simulation } = createRoom(t)
  const network = await simulatedDevices(simulation)
  network.disallow('everyone', 'shout', '*')
  network.allow('staff', 'shout', 'CHAT')
  const chats = []
  for (const [name, role] of Object.entries({ kiosk: 'guest', ada: 'staff', bob: 'staff' })) {
    network.admit(name, { roles: [role] })
    const lyre = network.node(name)
    const status = new ChatStatus(lyre, { topic() {}, away() {} })
    lyre.join('CHAT')
    await lyre.start()
    status.enter(lyre)
    await simulation.run(2_000)
    if (name === 'kiosk') t.notOk(maySpeak(lyre, 'CHAT'))
    if (name === 'ada') chats[0].setTopic('CHAT', 'spam')
    chats.push(status)
  }
  await simulation.run(2_000)
  t.same(
    chats.slice(1).map((status) => status.topicOf('CHAT')),
    [undefined, undefined],
  )
})
