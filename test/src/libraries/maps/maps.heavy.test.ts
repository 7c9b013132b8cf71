/** The functions of `lyre/maps`. */

import t from 'tap'
import { TimeoutError } from '../../../../src/index.ts'
import { listMaps, openMap } from '../../../../src/libraries/maps/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { Building } from './building.ts'

for (const isSealed of [false, true]) {
  t.test(
    `values and deletions reach a peer ${isSealed ? 'with' : 'without'} a network key`,
    async (t) => {
      const building = new Building(t)
      const networkKey = isSealed ? await building.simulation.createNetworkKey() : undefined
      const hall = await building.open('hall', {}, { networkKey })
      const door = await building.open('door', {}, { networkKey })

      const values = { bytes: Uint8Array.of(0, 255), 'card/é': { name: 'Ada' }, nothing: null }
      for (const [key, value] of Object.entries({ gone: 1, ...values })) await hall.set(key, value)
      await hall.delete('gone')
      await hall.synced()

      t.strictSame(door.all(), values)
      t.same(
        door.map.entries('card/*').map(({ key }) => key),
        ['card/é'],
      )
      t.not(door.map.get('card/é'), door.map.get('card/é'), 'each call returns a copy')
      t.match(door.map.status(), {
        keys: 3,
        tombstones: 1,
        bytes: 20,
        holders: wholeList(['hall']),
        isCaughtUp: true,
      })
      t.match(await building.until(door.map.review()), {
        2: { key: 'gone', signer: undefined, isAllowed: true },
      })
    },
  )
}

t.test(
  'watch() gives the present entries and then the changes, also after a listener has thrown',
  async (t) => {
    const building = new Building(t)
    const door = await building.open('door')
    await door.set('card/1', 'Ada')
    const seen = []
    const stopThrowing = door.map.watch('*', () => {
      stopThrowing()
      throw new Error('a bug')
    })
    const stop = door.map.watch('card/*', ({ key, value }) => seen.push([key, value]))
    await t.rejects(building.run(1), /a bug/)
    await door.set('limit', 20)
    await door.delete('card/2')
    await door.delete('card/1')
    await building.run(1)
    stop()
    await door.set('card/3', 'Bob')
    await building.run(1)
    t.same(seen, [
      ['card/1', 'Ada'],
      ['card/1', undefined],
    ])
  },
)

t.test('writes that overlap keep their order, and close() waits for them', async (t) => {
  const building = new Building(t)
  const door = await building.open('door')
  const writes = [door.map.set('a', 1), door.map.delete('a'), door.map.set('a', 3)]
  await building.until(door.map.close())
  await Promise.all(writes)
  t.throws(() => door.map.get('a'), /the map doors is closed/)
  await t.rejects(door.map.set('a', 4), /the map doors is closed/)
  const again = await building.until(openMap(door.lyre, 'doors'))
  t.equal(again.get('a'), 3)
  await t.rejects(building.until(openMap(door.lyre, 'doors')), /is open on this node/)
})

t.test('a stop or a signal ends the opening, the waits and the map', async (t) => {
  const building = new Building(t)
  const lyre = building.node('door')
  const controller = new AbortController()
  const aborted = openMap(lyre, 'doors', { signal: controller.signal })
  building.simulation.schedule(100, () => controller.abort(new Error('enough')))
  await t.rejects(building.until(aborted), /enough/)
  const stopped = openMap(lyre, 'doors')
  building.simulation.schedule(100, () => lyre.stop())
  await t.rejects(building.until(stopped), /because the node stops/)
  await building.until(lyre.stop())
  const closer = new AbortController()
  const map = await building.until(openMap(lyre, 'doors', { signal: closer.signal }))
  const syncing = map.synced()
  closer.abort()
  await t.rejects(building.until(syncing), /was closed before other nodes answered/)
})

t.test(
  'a node without a disk writes through a holder, and passes nothing on while it only looks',
  async (t) => {
    const building = new Building(t)
    const laptop = await building.open('laptop', { memory: true })
    await t.rejects(laptop.set('limit', 1), { reason: 'no-holder' })
    const door = await building.open('door')
    await building.until(() => laptop.map.status().holders.length === 1)
    t.same(listMaps(laptop.lyre), [{ name: 'doors', nodes: ['door'] }])
    await laptop.set('limit', 2)
    door.cut()
    const blank = await building.open('blank')
    await building.run(10_000)
    t.same([laptop.all(), blank.all(), building.disk('laptop').paths()], [{ limit: 2 }, {}, []])
    blank.cut()
    t.same((await building.open('door')).all(), { limit: 2 })
  },
)

t.test(
  'a write without a disk times out while no holder stores it, and still arrives',
  async (t) => {
    const building = new Building(t)
    const full = await building.open('full')
    const laptop = await building.open('laptop', { memory: true })
    building.disk('full').isFull = true
    const error = await laptop.set('limit', 1).catch((error) => error)
    t.type(error, TimeoutError)
    t.same(error.missing, ['full'])
    full.cut()
    const door = await building.open('door')
    await t.resolves(building.until(() => door.map.get('limit') === 1))
  },
)

t.test('a write without a disk rejects if it loses', async (t) => {
  const building = new Building(t)
  const door = await building.open('door')
  const laptop = await building.open('laptop', { memory: true })
  building.simulation.stall('door', 'laptop', { ms: 1_000 })
  await door.delete('card/1')
  await t.rejects(laptop.set('card/1', 'Eve'), { reason: 'conflict' })
})

t.test('wrong arguments are refused, and nothing is written', async (t) => {
  const building = new Building(t)
  const { map, lyre } = await building.open('door')
  const small = building.node('small', { limits: { messageBytesMax: 70_000 } })

  for (const [call, message] of [
    [() => openMap('doors'), /the first argument of openMap\(\) is a node/],
    [() => openMap(lyre, 'a/b'), /the name of a map has 1 to 128 bytes without \//],
    [() => openMap(lyre, 'a', { memroy: true }), /there is no option memroy/],
    [() => openMap(lyre, 'a', { memory: 'false' }), /memory has to be a boolean/],
    [() => openMap(lyre, 'a', { findMs: -1 }), /findMs has to be a number/],
    [() => openMap(building.node('b', { state: undefined }), 'a'), /needs a state folder/],
    [() => openMap(small, 'a'), /messageBytesMax of at least/],
    [() => map.delete('card/*'), /a key of a map is a string without \*/],
    [() => map.set('\ud800', 1), /a key of a map/],
    [() => map.set(17, 1), /a key of a map/],
    [() => map.set('a', undefined), /use delete\(\)/],
    [() => map.set('a', new Map([[1, 2]])), /an instance of Map is no JSON data/],
    [() => map.set('a', 1, { expires: 5 }), /there is no option expires/],
    [() => map.set('a', 1, { expiresMs: 0 }), /expiresMs has to be a number from 1/],
    [() => map.synced({ nodes: 'door-1' }), /nodes has to be a list/],
    [() => map.synced({ nodes: [] }), /nodes has to be a list/],
    [() => map.synced({ timeoutMs: '5' }), /timeoutMs has to be a number/],
    [async () => map.entries(/card/), /a pattern is a key/],
    [async () => map.watch('a'), /takes a pattern and a function/],
  ]) {
    await t.rejects(call, { name: 'UsageError', message })
  }

  await t.rejects(map.set('é'.repeat(128), 1), { reason: 'too-large' })
  await t.rejects(map.set('a', new Uint8Array(65_537)), { reason: 'too-large' })
  t.match(map.status(), { keys: 0, tombstones: 0 })
})

t.test('a full map refuses values and says so, until some are deleted', async (t) => {
  const building = new Building(t)
  const door = await building.open('door')
  await t.rejects(
    door.setMany(129, () => new Uint8Array(65_536)),
    { reason: 'full', keys: ['card/128'] },
  )
  await door.set('card/0', new Uint8Array(65_536))
  t.same([door.map.status().bytes, door.problems()], [8 * 2 ** 20, ['map-full']])
  await door.delete('card/0')
  t.same([door.warnings, door.problems()], [['map-full'], []])
})

t.test(
  'a peer that sends nonsense, or never answers, is reported and delays nothing for good',
  async (t) => {
    const building = new Building(t)
    const faulty = building.node('faulty')
    const channel = faulty.channel('lyre/maps/doors')
    channel.on('enter', ({ peer }) => {
      channel.send(peer, 'nonsense')
      channel.send(peer, Uint8Array.of(1, 1, 3, ...new Uint8Array(16).fill(7)))
    })
    await faulty.start()
    const hall = await building.open('hall')
    await hall.set('limit', 20)
    const door = await building.open('door')
    t.same([door.all(), door.warnings], [{ limit: 20 }, ['map-invalid', 'map-behind']])
    await building.run(60_000)
    t.same(door.problems(), ['map-behind'])
    await building.until(faulty.stop())
    await building.run(1_000)
    t.same(door.problems(), [])
  },
)

t.test('a text that cannot be a key has no value', async (t) => {
  const { map } = await new Building(t).open('door')
  for (const key of ['card/17\r', 'card/12*', 'x'.repeat(300)]) t.equal(map.get(key), undefined)
})
