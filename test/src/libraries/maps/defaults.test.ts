/** The option `defaults`. */

import t from 'tap'
import { z } from 'zod'
import { watchDescriptions } from '../../../../src/libraries/services/index.ts'
import { Building } from './building.ts'

const keys = {
  minutes: z.number().max(120).default(60),
  motto: z.string().nullable().default('Run'),
  pin: z.string(),
  'volume/*': z.number().default(5),
}

t.test('a map returns defaults only with the option, and never writes them', async (t) => {
  const building = new Building(t)
  const room = await building.open('room', { keys, defaults: true })
  const desk = await building.open('desk', { keys })
  await room.set('motto', null)
  await room.synced()
  const read = ({ map }) => ['minutes', 'motto', 'pin', 'volume/hall'].map((key) => map.get(key))
  t.strictSame(read(room), [60, null, undefined, 5])
  t.strictSame(read(desk), [undefined, null, undefined, undefined])
  t.strictSame(room.all(), { minutes: 60, motto: null })
})

t.test('a watcher gets the default while a key is unset, invalid or deleted', async (t) => {
  const building = new Building(t)
  const room = await building.open('room', { keys, defaults: true })
  const desk = await building.open('desk')
  const seen = []
  room.map.watch('min*', ({ value, isDefault }) => seen.push(isDefault ? `(${value})` : value))
  for (const minutes of [45, 450, 30, undefined]) {
    await (minutes ? desk.set('minutes', minutes) : desk.delete('minutes'))
    await desk.synced()
  }
  t.strictSame(seen, ['(60)', 45, '(60)', 30, '(60)'])
})

t.test('defaults without validators are refused', async (t) => {
  await t.rejects(new Building(t).open('room', { defaults: true }), /defaults needs/)
})

t.test('a default is described as the value that a user would store, or not at all', async (t) => {
  const building = new Building(t)
  const seconds = z.int().transform((count) => count * 1_000)
  const keys = {
    before: seconds.prefault(30),
    after: seconds.default(30_000),
    audio: z.object({ volume: z.int().default(5) }).prefault({}),
  }
  const room = await building.open('room', { keys, defaults: true })
  const { lyre } = await building.open('desk')
  const descriptions = watchDescriptions(lyre, () => {})
  await building.until(lyre.synced())
  const { settings } = descriptions.get(room.lyre.uuid)
  t.strictSame(Object.fromEntries(settings.map((each) => [each.key, each.default])), {
    before: 30,
    after: undefined,
    audio: { volume: 5 },
  })
})
