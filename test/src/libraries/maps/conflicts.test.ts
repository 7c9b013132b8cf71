/** Which conflicts a holder reports, and how long it keeps the values that have lost. */

import t from 'tap'
import { Building } from './building.ts'

/** So many runs push the earlier writers out of the list of an entry. */
async function setTenTimes(building, machine) {
  for (let run = 1; run <= 10; run++) {
    const node = await building.open(machine, { findMs: 0 })
    await node.set('price', run)
    await node.stop()
  }
}

for (const [end, leave] of Object.entries({
  'stops at once': (_building, till) => till.stop(),
  'loses power later': (building, till) => building.run(2_000).then(till.cut),
})) {
  t.test(`a holder that writes, ${end} and misses ten writes reports nothing`, async (t) => {
    const building = new Building(t)
    const [office, till] = await building.openAll('office', 'till')
    await till.set('price', 'old')
    await leave(building, till)
    await office.stop()
    await setTenTimes(building, 'office')

    const nodes = await building.openAll('office', 'till')
    await building.run(5_000)
    for (const node of nodes)
      t.same([node.all(), node.warnings, node.problems()], [{ price: 10 }, [], []])
  })
}

t.test('a write that never left its holder is a conflict, even after a restart', async (t) => {
  const building = new Building(t)
  const alone = await building.open('till')
  await alone.set('price', 'offer')
  alone.cut()
  await setTenTimes(building, 'office')

  const [, till] = await building.openAll('office', 'till')
  await building.run(0)
  t.same(
    till.conflicts.map(({ kept, lost }) => [kept.value, lost.value]),
    [[10, 'offer']],
  )
})

t.test('a closing waits only for an unconfirmed write, and briefly (maps.md 6.5)', async (t) => {
  const building = new Building(t)
  const closingMsOf = async ({ map }) => {
    const beganAt = building.simulation.now
    await building.until(map.close())
    return building.simulation.now - beganAt
  }
  const alone = await building.open('alone')
  await alone.set('a', 1)
  t.ok((await closingMsOf(alone)) < 100, 'no other holder is there')

  const [full, reader, synced, writer] = await building.openAll('full', 'b', 'c', 'd')
  await synced.set('a', 2)
  await synced.synced()
  building.disk(full.lyre).isReadOnly = true
  for (const node of [reader, synced]) t.ok((await closingMsOf(node)) < 100)
  await writer.set('a', 3)
  t.equal(Math.round((await closingMsOf(writer)) / 100), 5, 'the other holder cannot confirm')
})
