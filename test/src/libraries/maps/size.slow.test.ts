/**
 * What maps cost in a crowd and at their limits. The names of the assertions have the figures of
 * tools/bench/README.md.
 */

import t from 'tap'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { skipDigest } from '../../../support/digest.ts'
import { memory } from '../../../support/memory.ts'
import { Building } from './building.ts'

/** Counts the messages of the map while `act` runs, and for some time after it. */
async function costOf(building, act) {
  const cost = { messages: 0, bytes: 0 }
  const unobserve = building.simulation.observe({
    message({ type, message: { content } }) {
      if (type !== 'written' || content?.length !== 2) return
      if (!Buffer.from(content[0]).includes('lyre/maps/')) return
      cost.messages++
      cost.bytes += content[0].length + content[1].length
    },
  })
  await act()
  await building.run(3_000)
  unobserve()
  return cost
}

t.test(
  'among 50 nodes, idling and a change are cheap, and a change outlives its writer',
  async (t) => {
    const building = new Building(t, { fidelity: 'message' })
    const names = Array.from({ length: 50 }, (_, index) => `door-${index}`)
    const opening = names.map((name) => openMap(building.node(name), 'doors'))
    const maps = await building.until(Promise.all(opening))
    await building.run(60_000)

    const { messages } = await costOf(building, () => building.run(297_000))
    t.ok(messages <= 500, `five idle minutes take ${messages} messages`)

    const change = await costOf(building, () => building.until(maps[0].set('limit', 20)))
    t.ok(
      change.messages >= 49 && change.messages <= 150,
      `a change takes ${change.messages} messages in 3 s`,
    )

    const laptop = await building.open('laptop', { memory: true })
    await building.run(60_000)
    const visit = await costOf(building, () => laptop.set('limit', 21))
    t.ok(visit.messages <= 150, `one from a node without a disk takes ${visit.messages}`)

    building.simulation.partition([['door-0'], ['laptop', ...names.slice(2)]])
    await building.until(maps[0].set('limit', 22))
    await building.until(() => maps[1].get('limit') === 22)
    building.simulation.cutPower('door-0')
    const diedAt = building.simulation.now
    await building.until(() => maps.every((map) => map.get('limit') === 22))
    const ms = Math.round(building.simulation.now - diedAt)
    t.ok(ms <= 15_000, `it spreads in ${ms} ms`)
  },
)

t.test('with 5,000 keys, catching up costs little more than what is missing', async (t) => {
  skipDigest(t)
  const building = new Building(t, { fidelity: 'message' })
  const hall = await building.open('hall')
  await hall.setMany(5_000, (index) => ({ holder: `holder ${index}`, doors: ['front', 'back'] }))
  const open = async () => {
    const door = await building.open('door')
    t.equal(door.map.status().keys, hall.map.status().keys)
    await door.stop()
  }
  const newcomer = await costOf(building, open)
  t.ok(newcomer.bytes < 3_000_000, `a newcomer takes ${newcomer.bytes} bytes`)
  await hall.set('card/new', 'Ada')
  const one = await costOf(building, open)
  t.ok(one.bytes < 20_000, `one key takes ${one.bytes} bytes`)
  await hall.stop()
  const alone = await building.open('door')
  t.equal(alone.map.status().keys, 5_001, 'a file that is read in slices is whole')
})

t.test(
  'a map with all its keys and bytes takes under 40 MiB, and refuses a further key',
  async (t) => {
    skipDigest(t)
    const building = new Building(t, { fidelity: 'message' })
    const before = memory('heapUsed')
    const door = await building.open('door')
    await door.setMany(50_000, (index) => String(index).padEnd(165, '.'))
    const mebibytes = (memory('heapUsed') - before) / 2 ** 20
    t.ok(mebibytes < 40, `it takes ${mebibytes.toFixed(1)} MiB`)
    await t.rejects(door.set('more', 1), {
      reason: 'full',
      message: /50000 keys, with the deleted ones/,
    })
    await t.resolves(door.delete('card/0'))
  },
)
