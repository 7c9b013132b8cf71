/** What fetched() counts. */

import t from 'tap'
import { wholeList } from '../../../support/list-patterns.ts'
import { Farm, numbers } from './farm.ts'

const large = (count) => numbers(1, count).map((number) => `${number}`.padEnd(4_000))
const fetchedSoon = (farm, { feed }) => farm.until(feed.fetched({ timeoutMs: 20_000 }))

for (const [what, options] of [
  ['only looks', { peek: true }],
  ['skips the entries', { from: 'now' }],
]) {
  t.test(`a reader that ${what} has not fetched them`, async (t) => {
    const farm = new Farm()
    const sensor = await farm.open('sensor')
    await sensor.append(1)
    await farm.run(1_000)
    await farm.reader('guest', {}, {}, options)
    await farm.run(1_000)
    await sensor.append(2)
    await t.rejects(fetchedSoon(farm, sensor), { name: 'TimeoutError' })
    await farm.reader()
    await t.resolves(fetchedSoon(farm, sensor))
  })
}

t.test('the writer warns of a keeper that has room for only a part', async (t) => {
  const farm = new Farm()
  await farm.open('barn', { keeper: true, bytesMax: 65_536 })
  const sensor = await farm.open('sensor')
  await sensor.appendEach(large(40))
  await t.rejects(fetchedSoon(farm, sensor), { name: 'TimeoutError' })
  t.match(sensor.warnings, wholeList([{ code: 'feed-waiting', text: /barn has deleted/ }]))
  await farm.reader()
  await t.resolves(fetchedSoon(farm, sensor))
})

t.test('entries that were fetched once stay so when the keeper deletes them', async (t) => {
  const farm = new Farm()
  await farm.open('barn', { keeper: true, bytesMax: 65_536 })
  for (const values of [large(40), ['after a restart']]) {
    const sensor = await farm.open('sensor')
    for (const value of values) {
      await sensor.append(value)
      await fetchedSoon(farm, sensor)
    }
    t.same(sensor.warnings, [])
    await sensor.stop()
  }
})

t.test('a reader that has finished all and left has fetched it', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const logger = await farm.open('logger')
  await sensor.append(1, { to: 'logger' })
  const ending = new AbortController()
  await farm.until(logger.feed.read(() => ending.abort(), { signal: ending.signal }))
  await logger.stop()
  await t.resolves(fetchedSoon(farm, sensor))
})

t.test('the own reader of a writer does not count', async (t) => {
  const farm = new Farm()
  const solo = await farm.reader('solo')
  await solo.append(1)
  await t.rejects(fetchedSoon(farm, solo), { name: 'TimeoutError' })
})

t.test('an entry that has expired before its reader came is fetched', async (t) => {
  const farm = new Farm()
  const panel = await farm.open('panel')
  await panel.append('dose', { expiresMs: 1 })
  await farm.run(1_000)
  await farm.reader()
  await t.resolves(fetchedSoon(farm, panel))
})

t.test('entries that were deleted before another node got them are an error, once', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor', { keepMs: 1_000 })
  await sensor.appendEach([1, 2])
  await farm.run(5_000)
  await t.rejects(fetchedSoon(farm, sensor), { name: 'DeliveryError', message: /^2 entries/ })
  await farm.reader()
  await farm.run(5_000)
  await sensor.append(3)
  await farm.run(5_000)
  await t.resolves(fetchedSoon(farm, sensor))
})
