/** After close(), files call no function of the program. */

import t from 'tap'
import { offers, publish, updates } from '../../../../src/libraries/files/index.ts'
import { createFleet } from '../../../support/updates.ts'

/** Bob knows two offers. */
async function withOffers() {
  const { simulation, ada, bob } = await createFleet()
  for (const path of ['/a', '/b']) {
    simulation.disk(ada).writeFile(path, path)
    await simulation.runUntil(publish(ada, 'G', [path]))
  }
  let count = 0
  offers(bob, 'G', () => count++)
  await bob.start()
  await simulation.runUntil(() => count === 2)
  return { simulation, bob }
}

t.test('offers() that is closed in the same turn reports no known offer', async (t) => {
  const { simulation, bob } = await withOffers()
  const names = []
  offers(bob, 'G', ({ name }) => names.push(name)).close()
  await simulation.run(1_000)
  t.same(names, [])
})

t.test('a handler that closes offers() gets no further known offer', async (t) => {
  const { simulation, bob } = await withOffers()
  let count = 0
  const watcher = offers(bob, 'G', () => {
    count++
    watcher.close()
  })
  await simulation.run(1_000)
  t.equal(count, 1)
})

t.test('closed updates do not ask whether to accept an interrupted trial', async (t) => {
  const fleet = await createFleet({ trial: () => new Promise(() => {}) })
  await fleet.start()
  await fleet.offer({ 'app/main': 'one' })
  await fleet.next('trying')
  await fleet.simulation.runUntil(fleet.updates.close())
  const asked = []
  const accept = ({ name }) => asked.push(name) > 0
  await fleet.simulation.runUntil(updates(fleet.bob, 'G', { to: '/opt', accept }).close())
  t.same(asked, [])
})

t.test('closed updates report no progress and no step', async (t) => {
  for (const last of ['progress', 'trial']) {
    const calls = []
    let closing: Promise<void> | undefined
    const note = (call) => {
      if (closing !== undefined) calls.push(call)
      else if (call === last) closing = fleet.updates.close()
    }
    const fleet = await createFleet({
      onProgress: ({ bytes }) => bytes > 50 && note('progress'),
      onUpdate: ({ state }) => note(state),
      trial: () => void fleet.bob.clock.defer(() => note('trial')),
    })
    await fleet.start()
    // Small pieces arrive together, so others are being written when the first is reported.
    const names = Array.from({ length: 20 }, (_, index) => `app/${index}`)
    await fleet.offer(Object.fromEntries(names.map((name) => [name, name])))
    await fleet.simulation.runUntil(() => closing !== undefined)
    await fleet.simulation.runUntil(closing)
    t.same(calls, [], `after ${last}`)
  }
})
