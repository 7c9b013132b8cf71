/** Which conflicts a holder reports, and how long it keeps the values that have lost. */

import t from 'tap'
import { wholeList } from '../../../support/list-patterns.ts'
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

t.test('a closing waits only for an unconfirmed write, and briefly (maps.md 6)', async (t) => {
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

/** Two desks write these keys while the other is off, so that the values of `a` lose. */
async function withConflicts(t, keys) {
  const building = new Building(t)
  for (const machine of ['a', 'b']) {
    const node = await building.open(machine, { findMs: 0 })
    await building.until(Promise.all(keys.map((key) => node.map.set(key, `of ${machine}`))))
    await node.stop()
  }
  const [b, a] = await building.openAll('b', 'a')
  const conflictsAt = async ({ map }) =>
    (await building.until(map.conflicts())).map(({ key, kept, lost }) => [
      key,
      kept.value,
      lost.value,
    ])
  return { building, a, b, conflictsAt }
}

const textsOf = ({ lyre }) =>
  lyre.problems().flatMap(({ code, text }) => (code === 'map-conflict' ? text : []))
const hasLoserFile = (building, machine) =>
  building
    .disk(machine)
    .paths()
    .some((path) => path.endsWith('.conflicts'))

t.test('each node reads a loser, after a power cut too, until its key is written', async (t) => {
  const { building, a, b, conflictsAt } = await withConflicts(t, ['one', 'two'])
  a.cut()
  const back = await building.open('a')
  const laptop = await building.open('laptop', { memory: true })
  for (const node of [back, b, laptop]) {
    t.same(await conflictsAt(node), [
      ['one', 'of b', 'of a'],
      ['two', 'of b', 'of a'],
    ])
  }
  t.match(textsOf(back), wholeList([/(one, two|two, one) in the map doors.*--conflicts/]))

  await laptop.set('one', 'of b')
  t.same(await conflictsAt(laptop), [['two', 'of b', 'of a']])
  t.match(textsOf(back), wholeList([/of two in the map/]))
  await back.delete('two')
  t.same([await conflictsAt(back), back.problems()], [[], []])
  await back.stop()
  t.notOk(hasLoserFile(building, 'a'))
})

t.test('a holder that cannot save a loser keeps it in the file of the map', async (t) => {
  const { building, a, b, conflictsAt } = await withConflicts(t, [])
  const heal = building.simulation.partition([['a']])
  await a.set('k', 'of a')
  await b.set('k', 'of b')
  building.disk('a').isReadOnly = true
  heal()
  await building.until(() => a.map.get('k') === 'of b')
  await t.rejects(b.synced({ timeoutMs: 5_000 }), { missing: ['a'] })
  a.cut()
  building.disk('a').isReadOnly = false
  t.same(await conflictsAt(await building.open('a')), [['k', 'of b', 'of a']])
})

t.test('the problems name hundreds of keys, and count the rest', async (t) => {
  const keys = Array.from({ length: 400 }, (_, index) => `starter/${1_000 + index}`)
  const { a } = await withConflicts(t, keys)
  const text = textsOf(a).join()
  const named = new Set(text.match(/starter\/\d+/g)).size
  t.ok(named > 250)
  t.match(text, ` and ${400 - named} more keys`)
})

t.test('a further loser is added to the file, and returns after a power cut', async (t) => {
  const { building, a, b, conflictsAt } = await withConflicts(t, ['one', 'two'])
  const path = building
    .disk('a')
    .paths()
    .find((one) => one.endsWith('.conflicts'))
  const inodeOf = async () => (await building.until(a.lyre.disk.stat(path))).ino
  const before = await inodeOf()
  const heal = building.simulation.partition([['a']])
  await a.set('three', 'of a')
  await b.set('three', 'of b')
  heal()
  await building.until(() => a.map.get('three') === 'of b' && a.map.status().isSaved)
  t.equal(await inodeOf(), before)

  a.cut()
  b.cut()
  const again = await building.open('a')
  t.same([(await conflictsAt(again)).length, again.warnings], [3, []])
})

t.test('a damaged file of losers is reported, and the map opens', async (t) => {
  const { building, a } = await withConflicts(t, ['k'])
  await a.stop()
  const path = building.fileOf('a').replace(/v1$/, 'conflicts')
  await building.until(a.lyre.disk.writeFile(path, 'no records'))
  const back = await building.open('a')
  t.same([back.all(), back.problems()], [{ k: 'of b' }, ['map-damaged']])
})

t.test('conflicts() names a holder that does not answer', async (t) => {
  const { building, b } = await withConflicts(t, [])
  building.simulation.partition([['a']])
  await t.rejects(building.until(b.map.conflicts({ timeoutMs: 1_000 })), { missing: ['a'] })
})
