/** A burst is not the fault of its receiver (harmony.md 7.17). */

import t from 'tap'
import { startNodes } from '../../support/simulation.ts'

const PICTURE = new Uint8Array(1_000_000)

async function pair(t, options = {}, receiver = {}) {
  const { simulation, nodes } = await startNodes(t, options, {
    name: 'bob',
    group: 'G',
    ...receiver,
  })
  const [ada, bob] = nodes
  const seen = { received: 0, exits: 0 }
  bob.on('shout', () => void seen.received++)
  ada.on('exit', () => void seen.exits++)
  await simulation.run(3_000)
  return { simulation, ada, bob, seen }
}

t.test('the message that would overflow a queue throws, and the earlier ones arrive', async (t) => {
  const { simulation, ada, seen } = await pair(t)
  let count = 0
  const burst = () => {
    while (count < 100) count += ada.shout('G', PICTURE)
  }
  t.throws(burst, { name: 'UsageError', message: /bob .*drained\(\)/ })
  await simulation.run(10_000)
  t.strictSame(seen, { received: count, exits: 0 })
})

for (const [name, pauseMs, hasOther, isRefused] of [
  ['a burst over several turns throws', 10, false, true],
  ['a peer whose queue fills slowly is dropped', 200, false, false],
  ['a slow peer is dropped if another one keeps up', 50, true, false],
]) {
  t.test(name, async (t) => {
    const { simulation, ada, bob, seen } = await pair(t)
    ada.on('warning', () => {})
    if (hasOther) {
      const other = simulation.createLyre()
      other.on('shout', () => {}).join('G')
      await other.start()
      await simulation.run(3_000)
    }
    simulation.setLink(ada, bob, { bandwidthBytes: 1_000_000 })

    let count = 0
    const send = async () => {
      for (; count < 100 && seen.exits === 0; count++) {
        ada.shout('G', PICTURE)
        await simulation.sleep(pauseMs)
      }
    }
    const error = await simulation.runUntil(send().catch((error) => error))
    t.strictSame([error?.name, seen.exits], isRefused ? ['UsageError', 0] : [undefined, 1])
  })
}

t.test('a steady publisher goes on if its only receiver suddenly stops', async (t) => {
  const { simulation, ada, bob, seen } = await pair(t, { limits: { queueBytesMax: 1_000_000 } })
  ada.on('warning', () => {})
  const publish = async () => {
    for (let count = 0; seen.exits === 0; count++) {
      if (count === 100) simulation.pause(bob)
      ada.shout('G', new Uint8Array(50_000))
      await simulation.sleep(40)
    }
  }
  await t.resolves(simulation.runUntil(publish()))
})

t.test('a burst never throws under an overflow policy', async (t) => {
  const { ada } = await pair(t, { overflow: { G: 'drop-oldest' } })
  for (let count = 0; count < 100; count++) ada.shout('G', PICTURE)
  t.equal(ada.peers().length, 1)
})

t.test('a burst never throws because of a visitor', async (t) => {
  const { ada } = await pair(t, {}, { headers: { 'lyre-visitor': 'yes' } })
  ada.on('warning', () => {})
  t.doesNotThrow(() => {
    for (let count = 0; count < 100; count++) ada.shout('G', PICTURE)
  })
})

t.test('a burst in a listener becomes a problem, and does not end the process', async (t) => {
  const { simulation, ada, bob } = await pair(t)
  ada.on('warning', () => {})
  ada.on('whisper', () => {
    for (let count = 0; count < 100; count++) ada.shout('G', PICTURE)
  })
  bob.whisper(ada.uuid, 'send all')
  await simulation.run(10_000)
  t.match(ada.problems(), { length: 1, 0: { code: 'burst-refused' } })
})
