/** No receiver ends a sender (harmony.md 7.17), and waits take turns (links.md 5.6). */

import t from 'tap'
import { text } from '../../../src/node/events/events.ts'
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

/** Shouts 100 pictures over a slow link, each in a turn of its own. */
async function overload({ simulation, ada, bob }, pauseMs) {
  const warnings = []
  ada.on('warning', (warning) => warnings.push(warning))
  simulation.setLink(ada, bob, { bandwidthBytes: 1_000_000 })
  let sentCount = 0
  for (let count = 0; count < 100; count++) {
    sentCount += Math.min(1, ada.shout('G', PICTURE))
    await simulation.run(pauseMs)
  }
  return { warnings, sentCount }
}

for (const pauseMs of [10, 200]) {
  t.test(`a lone slow peer stays if a picture comes each ${pauseMs} ms`, async (t) => {
    const { simulation, ada, bob, seen } = await pair(t)
    const { warnings, sentCount } = await overload({ simulation, ada, bob }, pauseMs)
    t.ok(ada.problems().some(({ code }) => code === 'burst-refused'))
    await simulation.run(60_000)
    t.strictSame(seen, { received: sentCount, exits: 0 })

    await simulation.runUntil(ada.stop())
    const text = new RegExp(`^${100 - sentCount} messages were refused.* bob`)
    t.match(warnings.at(-1), { code: 'work-unsent', text })
  })
}

t.test('a slow peer is dropped if another one keeps up', async (t) => {
  const { simulation, ada, bob, seen } = await pair(t)
  const other = simulation.createLyre()
  other.on('shout', () => {}).join('G')
  await other.start()
  await simulation.run(3_000)
  const { sentCount } = await overload({ simulation, ada, bob }, 50)
  t.strictSame([sentCount, seen.exits > 0], [100, true])
})

for (const [name, wait] of [
  ['if the group is congested', (ada) => ada.congested() && ada.drained()],
  ['in any case', (ada) => ada.drained()],
  ['through many functions', (ada) => nest(50, () => ada.drained())],
]) {
  t.test(`tasks that wait ${name} take turns`, async (t) => {
    const { simulation, ada, bob } = await pair(t)
    const numbers = Array.from({ length: 60 }, (_, number) => String(number))
    const received = []
    bob.on('shout', ({ content }) => received.push(text(content.slice(0, 1))))
    const send = async (number) => {
      const waiting = wait(ada)
      if (waiting) await waiting
      ada.shout('G', [number, PICTURE])
    }
    await simulation.runUntil(Promise.all(numbers.map(send)))
    await simulation.run(1_000)
    t.strictSame(received, numbers)
  })
}

async function nest(depth, act) {
  await (depth === 0 ? act() : nest(depth - 1, act))
}

t.test('the time limit of a wait does not count the turns of other tasks', async (t) => {
  const { simulation, ada, bob, seen } = await pair(t)
  simulation.setLink(ada, bob, { bandwidthBytes: 1_000_000 })
  const send = async () => {
    await ada.drained({ group: 'G', timeoutMs: 5_000 })
    ada.shout('G', PICTURE.subarray(0, 300_000))
  }
  await simulation.runUntil(Promise.all(Array.from({ length: 60 }, send)))
  await simulation.run(3_000)
  t.equal(seen.received, 60)

  simulation.pause(bob)
  const results = await simulation.runUntil(Promise.allSettled(Array.from({ length: 60 }, send)))
  t.match(results.at(-1), { reason: { name: 'TimeoutError' } })
})

t.test('a relay whose listener waits keeps the order of its messages', async (t) => {
  const { simulation, ada, bob } = await pair(t, { group: 'IN' })
  simulation.setLink(ada, bob, { bandwidthBytes: 100_000 })
  const group = 'G'
  const relayed = []
  ada.on('shout', async ({ content }) => {
    if (ada.congested({ group })) await ada.drained({ group })
    relayed.push(text(content))
  })
  while (!ada.congested({ group })) ada.shout(group, PICTURE)
  bob.shout('IN', 'first')
  await simulation.run(100)

  // One read ends the wait, and brings a new message.
  bob.leave(group)
  bob.shout('IN', 'second')
  await simulation.run(100)
  t.strictSame(relayed, ['first', 'second'])
})

t.test('a wait that is aborted leaves its turn to the next one', async (t) => {
  const { simulation, ada } = await pair(t)
  while (!ada.congested()) ada.shout('G', PICTURE)
  const aborting = new AbortController()
  const waits = [ada.drained({ signal: aborting.signal }), ada.drained({}), ada.drained({})]
  aborting.abort()
  const results = await simulation.runUntil(Promise.allSettled(waits))
  t.strictSame(
    results.map(({ status }) => status),
    ['rejected', 'fulfilled', 'fulfilled'],
  )
})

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
