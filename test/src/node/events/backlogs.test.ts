/** A slow program slows its senders (links.md 8). */

import t from 'tap'
import { BEHIND_MESSAGES } from '../../../../src/node/events/backlog.ts'
import { startNodes } from '../../../support/simulation.ts'

const READERS = {
  'an async listener': (lyre, handle) => void lyre.on('shout', handle),
  async 'a loop over events()'(lyre, handle) {
    for await (const event of lyre.events()) if (event.type === 'shout') await handle()
  },
}

/** Bob handles each message only when `release()` says so. */
async function flood(t, read) {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob', group: 'G' })
  const [ada, bob] = nodes
  const codes = []
  bob.on('warning', ({ code }) => codes.push(code))
  let release = () => {}
  const released = new Promise((resolve) => {
    release = resolve
  })
  void read(bob, () => released)
  await simulation.run(3_000)

  for (let count = 0; count < BEHIND_MESSAGES + 100; count++) ada.shout('G', 'reading')
  await simulation.run(2_000)
  return { simulation, ada, bob, codes, release }
}

for (const [name, read] of Object.entries(READERS)) {
  t.test(`the sender waits until ${name} has caught up`, async (t) => {
    const { simulation, ada, codes, release } = await flood(t, read)
    t.ok(ada.congested({ group: 'G' }))
    release()
    await simulation.runUntil(ada.drained({ group: 'G' }), { timeoutMs: 1_000 })
    t.strictSame(codes, [])
  })

  t.test(`${name} that handles nothing is reported, and releases a lone sender`, async (t) => {
    const { simulation, ada, bob, codes, release } = await flood(t, read)
    await simulation.run(31_000)
    t.strictSame([ada.congested(), codes], [true, ['events-unhandled']])
    await simulation.runUntil(ada.drained(), { timeoutMs: 270_000 })

    release()
    await simulation.run(1_000)
    t.strictSame(bob.problems(), [])
  })
}

t.test('a peer to which the program sends nothing is no reason to give up', async (t) => {
  const { simulation, ada } = await flood(t, READERS['an async listener'])
  const bystander = simulation.createLyre()
  bystander.channel('other')
  ada.channel('other')
  ada.set('level', 1)
  await Promise.all([bystander.start(), simulation.run(40_000)])
  t.ok(ada.congested({ group: 'G' }))

  ada.whisper(bystander.uuid, 'picture')
  t.notOk(ada.congested({ group: 'G' }))
})

t.test('a sender waits no longer for a program that has exited', async (t) => {
  const { simulation, ada, bob } = await flood(t, READERS['an async listener'])
  await simulation.runUntil(Promise.all([bob.stop(), ada.drained()]), { timeoutMs: 5_000 })
  t.notOk(ada.congested())
})
