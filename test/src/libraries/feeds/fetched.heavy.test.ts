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

/** A writer that knows the reader `dispatcher`, which has left. */
async function withAbsentReader(farm) {
  const cron = await farm.open('cron')
  const dispatcher = await farm.reader('dispatcher')
  await farm.until(cron.feed.delivered(await cron.append('monday')))
  await dispatcher.stop()
  return cron
}

t.test('an absent reader holds up the call for 60 s, and the error names it', async (t) => {
  const farm = new Farm()
  const cron = await withAbsentReader(farm)
  await farm.reader('robot')
  await farm.reader('screen', { memory: true })
  await farm.open('cache', { keeper: true, memory: true })
  await cron.append('tuesday')

  const startedAt = farm.simulation.now
  const message = /absent: dispatcher\. .* lyre feed forget farm dispatcher$/
  await t.rejects(cron.fetched(), { name: 'TimeoutError', message })
  t.equal(Math.floor((farm.simulation.now - startedAt) / 10_000), 6)
  await farm.until(cron.feed.forgetReader('dispatcher'))
  await t.resolves(cron.fetched())
})

t.test('a keeper stands in for an absent reader once it has synced', async (t) => {
  const farm = new Farm()
  const cron = await withAbsentReader(farm)
  const barn = await farm.open('barn', { keeper: true, syncMs: 30_000 })
  await farm.run(2_000)
  await cron.append('tuesday')
  await cron.fetched()
  t.same(cron.warnings, [])
  await cron.stop()
  barn.cut()

  await farm.open('barn', { keeper: true })
  const dispatcher = await farm.reader('dispatcher')
  await dispatcher.has(1)
  t.same(dispatcher.values, ['tuesday'])
})

t.test('an entry with `to` needs only its recipient, even one with memory', async (t) => {
  const farm = new Farm()
  let cron = await withAbsentReader(farm)
  await farm.reader('valve', { memory: true })
  for (const command of ['open', 'shut']) {
    await cron.append(command, { to: 'valve' })
    await t.resolves(fetchedSoon(farm, cron))
    await cron.stop()
    cron = await farm.open('cron')
  }
})

t.test('a later run also waits for the entries that an earlier one has left', async (t) => {
  const farm = new Farm()
  const first = await withAbsentReader(farm)
  await first.append('tuesday')
  for (const number of numbers(1, 10)) await first.append(number, { to: 'valve' })
  await first.stop()

  await farm.reader('valve')
  const second = await farm.open('cron')
  await t.rejects(fetchedSoon(farm, second), { message: /absent: dispatcher/ })
  await farm.reader('dispatcher')
  await t.resolves(fetchedSoon(farm, second))
})

t.test('a reader with memory counts only while the writer knows no keeper', async (t) => {
  const farm = new Farm()
  const cron = await farm.open('cron')
  const barn = await farm.open('barn', { keeper: true })
  await farm.reader('screen', { memory: true })
  await farm.run(2_000)
  await barn.stop()
  await cron.append(1)
  await t.rejects(fetchedSoon(farm, cron), { message: /keepers: barn\. .* lyre feed forget/ })
  t.same(cron.feed.status().absentKeepers, ['barn'])
  await farm.until(cron.feed.forgetReader('barn'))
  await t.resolves(fetchedSoon(farm, cron))
})

t.test('a slow reader that makes progress gets all the time that it needs', async (t) => {
  const farm = new Farm()
  const cron = await farm.open('cron')
  await cron.appendEach(numbers(1, 4))
  const { lyre, feed } = await farm.open('robot')
  void feed.read(() => new Promise((resolve) => lyre.clock.schedule(40_000, resolve)))
  await t.resolves(farm.until(cron.feed.fetched(), 200_000))
})
