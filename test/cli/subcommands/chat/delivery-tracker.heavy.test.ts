/** A message is delivered if any of its recipients has read it. */

import t from 'tap'
import { ChatDeliveryTracker } from '../../../../cli/subcommands/chat/delivery-tracker.ts'
import { Simulation } from '../../../../sim/index.ts'

/** @param messages the recipients of each message, a letter for each. */
function isDelivered(messages: string[], unread: Record<string, number>): boolean {
  const deliveries = new ChatDeliveryTracker()
  for (const letters of messages) deliveries.add([...letters].map((uuid) => ({ uuid })))
  for (const [uuid, count] of Object.entries(unread)) deliveries.settle(uuid, count)
  return deliveries.isDelivered
}

t.test('one reader is enough, even if another member has stopped reading', async (t) => {
  t.ok(isDelivered(['ab', 'ab'], { a: 2, b: 0 }))
  t.ok(isDelivered(['ab', 'ab'], { a: 0, b: 2 }))
  t.ok(isDelivered(['a', 'ab'], { a: 1, b: 0 }))
})

t.test('each message needs a reader', async (t) => {
  t.notOk(isDelivered(['ab', 'ab'], { a: 1, b: 2 }))
  t.notOk(isDelivered(['ab', 'a'], { a: 1, b: 0 }))
  t.notOk(isDelivered(['', 'a'], { a: 0 }))
})

t.test('messages of the node about files do not count as lost lines', async (t) => {
  const deliveries = new ChatDeliveryTracker()
  deliveries.add([{ uuid: 'a' }])
  for (const uuid of 'ab') deliveries.settle(uuid, 3)
  t.same([deliveries.lostAt('a'), deliveries.lostAt('b'), deliveries.outcome.lost], [1, 0, 1])
})

t.test('a line that a peer has confirmed stays delivered, whatever is lost later', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const [ada, bob] = ['ada', 'bob'].map((name) => simulation.createLyre({ name }))
  await Promise.all([ada.start(), bob.start()])
  await simulation.run(2_000)
  const deliveries = new ChatDeliveryTracker()
  deliveries.watch(ada)
  const { uuid } = bob
  const say = (line: string) => {
    ada.whisper(uuid, line)
    deliveries.add([{ uuid }])
  }
  say('read')
  await simulation.run(2_000)
  simulation.crash(bob)
  say('unread')
  ada.whisper(uuid, 'about a file')
  await simulation.run(60_000)
  t.equal(deliveries.lostAt(uuid), 1)
})
