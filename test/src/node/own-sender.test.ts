/** Whose message it is depends on the entry that was called, and never on the stack. */

import t from 'tap'
import { ownSenderOf } from '../../../src/node/own-sender.ts'
import { startNodes } from '../../support/simulation.ts'

/** Each makes a mistake with a new node, whose peer is in DOOR. */
const MISTAKES = {
  'group-wildcard': ({ sender }) => sender.join('rooms/+'),
  'shout-early': ({ sender }) => sender.shout('DOOR', 'open'),
  async 'work-unsent'({ simulation, bell, sender }) {
    await simulation.run(3_000)
    simulation.pause(bell)
    sender.whisper('bell', 'ring')
  },
  async 'events-missed'({ simulation, bell, sender }) {
    sender.events()
    await simulation.run(3_000)
    for (let count = 0; count < 20; count++) bell.whisper('door', 'x')
    await simulation.run(100)
  },
}

async function warningsOf(t, act, senderOf) {
  const { simulation, nodes } = await startNodes(t, { name: 'bell', group: 'DOOR' })
  await simulation.run(3_000)
  const door = simulation.createLyre({ name: 'door', limits: { eventsMax: 10 } })
  const codes = []
  door.on('warning', ({ code }) => codes.push(code))
  await door.start()
  await act({ simulation, bell: nodes[0], sender: senderOf(door) })
  await simulation.runUntil(door.stop())
  return codes
}

for (const [code, act] of Object.entries(MISTAKES)) {
  t.test(`only the program gets ${code}, even where stacks are empty`, async (t) => {
    const { stackTraceLimit } = Error
    t.teardown(() => Object.assign(Error, { stackTraceLimit }))
    Error.stackTraceLimit = 0
    t.strictSame(await warningsOf(t, act, (lyre) => lyre), [code])
    t.strictSame(await warningsOf(t, act, ownSenderOf), [])
  })
}

t.test('a message of Lyre does not hide the next one of the program', async (t) => {
  const act = async ({ simulation, bell, sender }) => {
    await simulation.run(3_000)
    ownSenderOf(sender).whisper('bell', 'first')
    await simulation.run(1_000)
    simulation.pause(bell)
    sender.whisper('bell', 'second')
  }
  t.strictSame(await warningsOf(t, act, (lyre) => lyre), ['work-unsent'])
})
