/** A map stays in the sealed network in which it was saved. */

import t from 'tap'
import { createCiphers } from '../../../../sim/world/ciphers.ts'
import { readHeldMap } from '../../../../src/libraries/maps/index.ts'
import { NetworkKey, succeed, withoutFormer } from '../../../../src/node/security/network-key.ts'
import { Building } from './building.ts'

/** `door` has saved a test card with the first key, and has stopped. */
async function leaveBench(t, keyOf = (key) => key) {
  const building = new Building(t)
  const bench = keyOf(await building.simulation.createNetworkKey())
  const open = (machine, networkKey) => building.open(machine, {}, { networkKey })
  const door = await open('door', bench)
  await door.set('card/0', 'test')
  await door.stop()
  const ciphers = createCiphers((count) => building.simulation.random.bytes(count))
  const rotate = (key) => succeed(ciphers, key, building.simulation.now + 2e12)
  return { building, bench, open, rotate, site: await building.simulation.createNetworkKey() }
}

const withoutId = (key) => NetworkKey.parse(key.format().replace(/ +network = .*\n/, ''))

t.test('a map of another network is held back until it is dropped', async (t) => {
  const { building, open, site } = await leaveBench(t)
  const hall = await open('hall', site)
  await hall.set('card/17', 'Ada')
  const door = await open('door', site)
  await building.run(40_000)
  t.same(
    [hall.all(), door.all(), door.problems()],
    [{ 'card/17': 'Ada' }, hall.all(), ['map-foreign']],
  )
  const held = await building.until(readHeldMap(door.lyre, 'doors', '/state'))
  t.same(held.entries, [{ key: 'card/0', value: 'test' }])
  await building.until(held.drop())
  await building.run(11_000)
  t.same(door.problems(), [])
})

t.test('a node that was started with the wrong key gets its map back', async (t) => {
  const { open, bench, site } = await leaveBench(t)
  await (await open('door', site)).stop()
  const door = await open('door', bench)
  t.same([door.all(), door.problems()], [{ 'card/0': 'test' }, []])
})

t.test('rotations hold nothing back, also if the node has missed some', async (t) => {
  const { open, bench, rotate } = await leaveBench(t)
  const key = NetworkKey.parse(withoutFormer(rotate(rotate(bench))).format())
  const door = await open('door', key)
  t.same([door.all(), door.warnings], [{ 'card/0': 'test' }, []])
})

t.test('with a key that has no id, only a rotation without the former key warns', async (t) => {
  const { open, bench, rotate } = await leaveBench(t, withoutId)
  const gentle = await open('door', rotate(bench))
  await gentle.stop()
  const sudden = await open('door', withoutFormer(rotate(bench)))
  t.same(
    [gentle.warnings, sudden.warnings, sudden.all()],
    [[], ['map-foreign'], { 'card/0': 'test' }],
  )
})

t.test('a map without a label adopts the network, and keeps it in an open one', async (t) => {
  const building = new Building(t)
  const networkKey = await building.simulation.createNetworkKey()
  const seen = []
  for (const options of [{}, { networkKey }, {}]) {
    const door = await building.open('door', {}, options)
    if (seen.length === 0) await door.set('limit', 1)
    seen.push([door.all().limit, ...door.warnings])
    await door.stop()
  }
  t.same(seen, [[1], [1], [1, 'map-foreign']])
})
