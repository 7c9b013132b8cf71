/** A program whose node stops gets a message, or its sender counts it as lost. */

import t from 'tap'
import { SIGNAL_STEPS } from '../../../../src/node/node-internals.ts'
import { startNodes } from '../../../support/simulation.ts'

/** A till whose loop takes `handleMs` for each of 50 orders, which have all arrived. */
async function openShop(t, handleMs) {
  const { simulation, nodes } = await startNodes(t, {}, { name: 'till', group: 'ORDERS' })
  const [shop, till] = nodes
  const seen = []
  till.on('stop', () => seen.push('stop')).on('warning', () => {})
  void (async () => {
    for await (const { type } of till.events()) {
      if (type !== 'shout') continue
      await simulation.sleep(handleMs)
      seen.push('order')
    }
  })()
  await simulation.run(3_000)

  const exit = new Promise((resolve) => shop.on('exit', resolve))
  for (let index = 0; index < 50; index++) shop.shout('ORDERS', 'tea')
  await simulation.run(10)
  const signal = () => {
    SIGNAL_STEPS.noteSignal(till)
    return simulation.runUntil(till.stop().then(() => simulation.now))
  }
  return { simulation, shop, till, seen, signal, exit: () => simulation.runUntil(exit) }
}

t.test('after a signal, a loop handles the waiting messages before the event stop', async (t) => {
  const { seen, signal, exit } = await openShop(t, 200)
  await signal()
  t.strictSame(seen, [...Array(50).fill('order'), 'stop'])
  t.match(await exit(), { lost: 0, peer: { groups: ['ORDERS'] } })
})

for (const [name, handleMs, endMs] of [
  ['takes longer than a second', 5_000, 3_000],
  ['needs more than 30 s', 900, 32_000],
]) {
  t.test(`the messages of a loop that ${name} count as lost`, async (t) => {
    const { simulation, seen, signal, exit } = await openShop(t, handleMs)
    const beganAt = simulation.now
    t.ok((await signal()) - beganAt < endMs)
    const handledCount = seen.indexOf('stop')
    t.equal((await exit()).lost, 50 - handledCount - 1, 'the loop has one in its hands')
  })
}

t.test('a stop() of the program waits for no loop, because the process goes on', async (t) => {
  const { simulation, till, seen } = await openShop(t, 200)
  await simulation.runUntil(till.stop())
  t.strictSame(seen, ['stop'])
  await simulation.run(20_000)
  t.equal(seen.length, 51)
})

t.test('a node that uploads during its stop drops no message in silence', async (t) => {
  const { simulation, nodes } = await startNodes(t, { group: 'FILMS' }, { group: 'COMMANDS' })
  const [office, camera] = nodes
  await simulation.run(3_000)
  simulation.setLink(camera, office, { bandwidthBytes: 500_000 })
  let sentCount = 0
  let handledCount = 0
  camera.on('shout', () => handledCount++)
  office.every(100, () => {
    sentCount += office.shout('COMMANDS', 'zoom')
  })
  const exit = new Promise((resolve) => office.on('shout', () => {}).on('exit', resolve))

  camera.shout('FILMS', new Uint8Array(5_000_000))
  void camera.stop()
  const { lost, peer } = await simulation.runUntil(exit)
  t.equal(handledCount + lost, sentCount)
  t.ok(sentCount < 20, 'the office learns of the stop before the film has arrived')
  t.strictSame(peer.groups, ['COMMANDS'])
})
