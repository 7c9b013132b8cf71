/** An edit keeps what it does not change, and a writer can ask before it writes. */

import t from 'tap'
import { z } from 'zod'
import { wholeList } from '../../../support/list-patterns.ts'
import { Building } from './building.ts'

const OLDER = { keys: { 'card/*': z.object({ name: z.string(), at: z.object({}).optional() }) } }
const ADA = { name: 'Ada', pin: '4711' }

t.test('update() keeps the expiry, and the fields that its validator hides', async (t) => {
  const building = new Building(t)
  const door = await building.open('door')
  await door.set('card/17', ADA, { expiresMs: 60_000 })
  const desk = await building.open('desk', { ...OLDER, memory: true })
  await building.run(20_000)
  await building.until(desk.map.update('card/17', (card) => ({ ...card, name: 'Ada L.' })))
  t.same([door.all(), desk.warnings], [{ 'card/17': { name: 'Ada L.', pin: '4711' } }, []])
  await building.run(41_000)
  t.same(door.all(), {})
})

t.test('update() strips a new field, and keeps a stored one that it moves', async (t) => {
  const building = new Building(t)
  const door = await building.open('door')
  await door.set('guests', [ADA])
  const desk = await building.open('desk', { schema: z.array(z.object({ name: z.string() })) })
  const add = (guests) => [{ name: 'Eve', pin: '1234' }, ...guests]
  await building.until(desk.map.update('guests', add))
  await building.run(1_000)
  t.same(door.all(), { guests: [{ name: 'Eve' }, ADA] })
})

t.test('set() of an expiring key has to say what the expiry is to be', async (t) => {
  const building = new Building(t)
  const door = await building.open('door')
  await door.set('card/17', 'Ada', { expiresMs: 60_000 })
  await t.rejects(door.set('card/17', 'Eve'), { reason: 'expiring', keys: ['card/17'] })
  t.same(door.all(), { 'card/17': 'Ada' })
  await building.run(61_000)
  await door.set('card/17', 'Eve')
  t.same(door.all(), { 'card/17': 'Eve' })
})

t.test('updates that overlap build on each other, also in several batches', async (t) => {
  const building = new Building(t)
  const { map } = await building.open('door')
  const writes = [map.set('count', 0)]
  while (writes.length <= 2_100) writes.push(map.update('count', (count) => count + 1))
  const failing = map.update('absent', () => 1).catch(({ reason }) => reason)
  await building.until(Promise.all([...writes, failing]))
  t.same([map.get('count'), await failing], [2_100, 'no-value'])
})

t.test('update() brings no key back, and writes nothing that is wrong', async (t) => {
  const building = new Building(t)
  const door = await building.open('door', OLDER)
  const update = (key, change) => building.until(door.map.update(key, change))
  await door.set('card/1', { name: 'Ada' })
  await t.rejects(
    update('card/2', () => ADA),
    { reason: 'no-value', keys: ['card/2'] },
  )
  await t.rejects(update('card/1', { name: 'Eve' }), /takes a key, and a function/)
  await t.rejects(
    update('card/1', () => {}),
    /return the new value/,
  )
  await t.rejects(
    update('card/1', async (card) => card),
    /at once/,
  )
  await t.rejects(
    update('card/1', () => ({ name: 1 })),
    /card\/1 is invalid/,
  )
  t.same(door.all(), { 'card/1': { name: 'Ada' } })
})

t.test('set() warns only of what the program could not know that it removes', async (t) => {
  const building = new Building(t)
  const door = await building.open('door')
  const desk = await building.open('desk', OLDER)
  const texts = []
  desk.lyre.on('warning', ({ text }) => texts.push(text))

  const replace = async (key, [stored, storedOptions], [value, options]) => {
    await door.set(key, stored, storedOptions)
    await door.synced()
    await desk.set(key, value, options)
    await building.run(10)
  }

  const hour = { expiresMs: 3_600_000 }
  await replace('card/1', [ADA], [{ name: 'Eve' }])
  await replace('card/2', [{ name: 'Ada', at: { door: 1 } }], [{ name: 'Ada', at: {} }])
  await replace(
    'card/3',
    [{ name: 'Ada', at: {} }, hour],
    [ADA, { expiresMs: Number.POSITIVE_INFINITY }],
  )

  t.match(texts, {
    length: 2,
    0: /card\/1 .* its field pin,/,
    1: /field at.door, /,
  })
})

t.test(
  'check() names the holders that would hide a value, and those that are silent',
  async (t) => {
    const building = new Building(t)
    await building.open('door-1', OLDER)
    const [, silent] = await building.openAll('nas', 'door-2')
    const laptop = await building.open('laptop', { memory: true })
    building.simulation.pause(silent.lyre)
    const large = Array.from({ length: 3 }, (_, at) => ({
      key: `plan/${at}`,
      value: 'x'.repeat(60_000),
    }))
    const entries = [...large, { key: 'card/1', value: { name: 1 } }]
    t.match(await building.until(laptop.map.check(entries, { timeoutMs: 1_000 })), {
      refusals: { length: 1, 0: { node: 'door-1', key: 'card/1', reason: /value.name/ } },
      unknown: wholeList(['door-2']),
    })
    t.same(laptop.all(), {})
    building.simulation.resume(silent.lyre)
  },
)
