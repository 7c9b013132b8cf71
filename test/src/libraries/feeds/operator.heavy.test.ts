/** Feeds in the hands of an operator: looks, renames, managed readers, and stops. */

import t from 'tap'
import { FeedFullError } from '../../../../src/libraries/feeds/index.ts'
import { Farm, numbers } from './farm.ts'

const large = (count) => numbers(1, count).map((number) => `${number}`.padEnd(4_000))
const readersOf = ({ feed }) => feed.status().readers.map((it) => `${it.name} ${it.backlog}`)

/** Reads until nothing more comes, and stops. */
async function poll(farm, options = {}, machine = 'logger', name = machine) {
  const reader = await farm.reader(machine, {}, { name }, { idleMs: 2_000, ...options })
  await farm.until(reader.reading)
  await reader.stop()
  return reader
}

t.test('a folder repeats nothing under another name, and loses no order', async (t) => {
  const farm = new Farm()
  const panel = await farm.open('panel')
  await panel.append('for all')
  for (const to of ['lamp', 'valve']) await panel.append(`first for ${to}`, { to })
  const as = async (name) => (await poll(farm, {}, 'valve', name)).values
  t.same(await as('valve'), ['for all', 'first for valve'])
  await panel.append('second for valve', { to: 'valve' })
  await panel.append('again for all')
  t.same(await as('guest'), ['again for all'])
  t.same(await as('valve'), ['second for valve'])
  t.same(await as('lamp'), ['first for lamp'])
  t.same(readersOf(panel), ['lamp 0'])
})

t.test('a peek moves no position, and leaves no reader', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  await sensor.appendEach([1, 2])
  t.same((await poll(farm, { peek: true })).values, [1, 2])
  t.same(readersOf(sensor), [])
  t.same((await poll(farm)).values, [1, 2])
  t.same((await poll(farm, { peek: true, from: 'start' })).values, [1, 2])
  t.same((await poll(farm)).values, [])
})

t.test('a reader goes back or forward to an entry, also in a forgotten epoch', async (t) => {
  const farm = new Farm()
  await farm.cron('sensor', numbers(1, 150))
  await farm.open('sensor')
  const { entries } = await poll(farm)
  for (const at of [3, 4, 149]) {
    t.same((await poll(farm, { from: entries[at - 1].id })).values, numbers(at, 150))
  }
  t.same((await poll(farm, { from: entries[147].id }, 'new')).values, [148, 149, 150])
  t.same((await poll(farm, { from: 'start' })).values, numbers(1, 150))
  await t.rejects(poll(farm, { from: `${'0'.repeat(16)}-7` }), /no present node knows the entry/)
})

t.test('a reader that begins now passes old entries and gaps, also of a late writer', async (t) => {
  const farm = new Farm()
  await farm.cron('late', ['old'])
  const sensor = await farm.open('sensor', { bytesMax: 65_536 })
  await sensor.appendEach(large(40))
  const display = await farm.reader('display', {}, {}, { from: 'now' })
  await sensor.append('new')
  await farm.run(5_000)
  await display.stop()
  t.same([display.values, display.gaps], [['new'], []])
  await (await farm.open('late')).append('later')
  t.same((await poll(farm, {}, 'display')).values, ['later'])
})

t.test('an order stays delivered when its reader goes back and finds it expired', async (t) => {
  const farm = new Farm()
  const panel = await farm.open('panel')
  const id = await panel.append('dose', { to: 'valve', expiresMs: 10_000 })
  await poll(farm, {}, 'valve')
  await farm.run(20_000)
  t.same((await poll(farm, { from: 'start' }, 'valve')).values, [])
  await t.resolves(farm.until(panel.feed.delivered(id)))
})

t.test('readers with one name are two, and a keeper passes on that one is forgotten', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const barn = await farm.open('barn', { keeper: true })
  for (const machine of ['one', 'other']) {
    await sensor.append(machine)
    await poll(farm, {}, machine, 'pi')
  }
  t.same(readersOf(sensor), ['pi 1', 'pi 0'])
  const [{ id }] = sensor.feed.status().readers
  await sensor.stop()
  const laptop = await farm.open('laptop', { memory: true })
  await farm.run(2_000)
  await farm.until(laptop.feed.forgetReader(id))
  const again = await farm.open('sensor')
  await farm.run(3_000)
  t.same([readersOf(barn), readersOf(again)], [['pi 0'], ['pi 0']])
  await poll(farm, {}, 'one', 'pi')
  t.same(readersOf(again), ['pi 0', 'pi 0'], 'it has returned')
})

t.test('an audit log is a problem while a known reader keeps it full', async (t) => {
  const farm = new Farm()
  const door = await farm.open('door', { bytesMax: 65_536, whenFull: 'refuse' })
  const codes = () => door.lyre.problems().map(({ code }) => code)
  await door.append('first')
  await poll(farm, {}, 'guest')
  await t.rejects(door.appendEach(large(40)), FeedFullError)
  t.same((await poll(farm)).gaps, [])
  await farm.run(10_000)
  t.same(codes(), ['feed-behind', 'feed-full'])
  await farm.until(door.feed.forgetReader('guest'))
  await farm.run(10_000)
  t.same(codes(), [])
  await t.resolves(door.appendEach(large(5)))
})

t.test('a folder forgets its own reader until that reads again', async (t) => {
  const farm = new Farm()
  await farm.cron('door', [1])
  await poll(farm, {}, 'door', 'guest')
  const door = await farm.open('door')
  t.same(readersOf(door), ['guest 0'])
  await farm.until(door.feed.forgetReader('guest'))
  await door.stop()
  t.same(readersOf(await farm.open('door')), [])
})

t.test('a short poll gets what retention has left, and warns of the gap', async (t) => {
  const farm = new Farm()
  await (await farm.open('sensor', { bytesMax: 65_536 })).appendEach(large(40))
  const logger = await poll(farm, { idleMs: 1_000 })
  t.same([logger.values.length + logger.missed(), logger.codes()], [40, ['feed-gap']])
})

t.test('with orderWaitMs, a reader gets what a full keeper has, and the rest later', async (t) => {
  const farm = new Farm()
  const barn = await farm.open('barn', { keeper: true, bytesMax: 65_536 })
  const sensor = await farm.open('sensor')
  await sensor.appendEach(large(40))
  await farm.run(5_000)
  await sensor.stop()
  const ordered = await poll(farm)
  t.same([ordered.values, ordered.codes()], [[], ['feed-waiting']])
  const first = await poll(farm, { orderWaitMs: 5_000 })
  const count = barn.feed.status().entries
  t.same(first.values, large(40).slice(-count))
  await farm.open('sensor')
  t.same((await poll(farm)).values, large(40).slice(0, -count))
})

t.test('stop() lets a running handler finish, or warns that its entry comes again', async (t) => {
  const farm = new Farm()
  const panel = await farm.open('panel')
  const stopDuring = async (ms) => {
    const valve = await farm.open('valve')
    const id = await panel.append(ms, { to: 'valve' })
    let hasBegun = false
    void valve.feed.read(() => {
      hasBegun = true
      return farm.simulation.sleep(ms)
    })
    await farm.until(() => hasBegun)
    await valve.stop()
    await farm.run(10)
    return { id, codes: valve.codes() }
  }
  const { id, codes } = await stopDuring(20_000)
  await farm.until(panel.feed.delivered(id, { timeoutMs: 0 }))
  t.same([codes, (await stopDuring(60_000)).codes], [[], ['stop-hook-failed']])
  t.same((await poll(farm, {}, 'valve')).values, [60_000])
})

t.test('the entry of a handler that awaits stop() counts, and does not come again', async (t) => {
  const farm = new Farm()
  const office = await farm.open('office')
  await office.appendEach(['restart', 'play'])
  const kiosk = await farm.open('kiosk')
  const reading = kiosk.feed.read(() => kiosk.lyre.stop())
  await farm.until(reading, 5_000)
  await farm.run(1_000)

  const again = await farm.reader('kiosk')
  await again.has(1)
  t.same([again.values, kiosk.codes()], [['play'], []])
})

t.test('an old card with the name of a reader does not hold up an expired order', async (t) => {
  const farm = new Farm()
  const panel = await farm.open('panel')
  await panel.append('first', { to: 'valve' })
  await poll(farm, {}, 'old card', 'valve')
  const id = await panel.append('dose', { to: 'valve', expiresMs: 1 })
  await farm.reader('valve')
  await t.rejects(farm.until(panel.feed.delivered(id)), /no reader has confirmed it/)
})

t.test('entries keep the name under which they were written, also at a keeper', async (t) => {
  const farm = new Farm()
  const names = ['bed-1', 'bed-2', 'bed-1']
  for (const name of names) {
    const sensor = await farm.open('sensor', {}, { name })
    await sensor.append(name)
    await sensor.stop()
  }
  const writersAt = async (machine) =>
    (await poll(farm, {}, machine)).entries.map((it) => it.writer)
  const sensor = await farm.open('sensor')
  await farm.open('barn', { keeper: true })
  await sensor.fetched()
  t.same(await writersAt('one'), names)
  await sensor.stop()
  t.same(await writersAt('other'), names)
})

t.test('a handler that stops its node after an await does not wait for itself', async (t) => {
  for (const isStopping of [false, true]) {
    const farm = new Farm()
    const { lyre, feed, append } = await farm.open('solo')
    await append(1)
    const reading = feed.read(async () => {
      await farm.simulation.sleep(1_000)
      await lyre.stop()
    })
    await farm.run(500)
    if (isStopping) void lyre.stop()
    await t.resolves(farm.until(reading, 3_000))
  }
})

t.test('a stop without time, or with an aborted signal, waits for no handler', async (t) => {
  for (const options of [{ lingerMs: 0 }, { signal: AbortSignal.abort() }]) {
    const farm = new Farm()
    const { lyre, feed, append } = await farm.open('solo')
    await append(1)
    void feed.read(() => farm.simulation.sleep(10_000))
    await farm.run(500)
    await t.resolves(farm.until(lyre.stop(options), 200))
  }
})

t.test('an audit log waits for a reader from the start of its read()', async (t) => {
  for (const isPresent of [true, false]) {
    const farm = new Farm()
    const door = await farm.open('door', { bytesMax: 65_536, whenFull: 'refuse' })
    if (isPresent) void (await farm.open('audit')).feed.read(() => new Promise(() => {}))
    else await poll(farm, {}, 'audit')
    await farm.reader('display')
    await door.appendEach(large(10))
    await farm.run(10_000)
    await t.rejects(door.appendEach(large(10)), FeedFullError)
    t.match(readersOf(door)[0], /^audit/)
  }
})

t.test('a reader without an entry is forgotten on request, and after a rename', async (t) => {
  const farm = new Farm()
  const door = await farm.open('door')
  for (const name of ['first', 'second']) await poll(farm, {}, 'one', name)
  await poll(farm, {}, 'guest')
  await door.append(1)
  t.same(readersOf(door), ['second 1', 'guest 1'])
  await farm.until(door.feed.forgetReader('guest'))
  await door.stop()
  t.same(readersOf(await farm.open('door')), ['second 1'])
})

t.test(
  'a renamed reader counts each deleted order for its new name beside later losses',
  async (t) => {
    const farm = new Farm()
    const door = await farm.open('door', { keepMs: 4_000 })
    const before = await farm.reader()
    await door.append('open', { to: 'valve' })
    await door.append('close', { to: 'valve' })
    await door.append(1)
    await before.has(1)
    await before.stop()
    await door.appendEach([2, 3])
    await farm.run(20_000)
    const after = await farm.reader('logger', {}, { name: 'valve' })
    await farm.run(10_000)
    t.equal(after.missed(), 4)
  },
)

t.test('a folder knows its reader before the first entry', async (t) => {
  const farm = new Farm()
  await poll(farm)
  t.equal((await farm.open('logger')).feed.readerName, 'logger')
})

for (const small of ['keeper', 'writer']) {
  t.test(`a reader that begins now passes nothing new that a small ${small} lacks`, async (t) => {
    const farm = new Farm()
    const sensor = await farm.open('sensor', small === 'writer' ? { bytesMax: 65_536 } : {})
    if (small === 'keeper') await farm.open('barn', { keeper: true, bytesMax: 65_536 })
    const { feed } = await farm.open('display')
    await farm.run(2_000)
    let count = 0
    feed.on('gap', (gap) => (count += gap.count))
    const handler = () => (count++ === 0 ? farm.simulation.sleep(2_000) : undefined)
    const reading = feed.read(handler, { from: 'now', idleMs: 5_000 })
    await farm.run(100)
    await sensor.appendEach(large(100))
    await farm.until(reading)
    t.equal(count, 100)
  })
}

t.test('a reader that begins now waits for nothing old that holders lack', async (t) => {
  const farm = new Farm()
  await farm.open('barn', { keeper: true, bytesMax: 65_536 })
  const gone = await farm.open('gone')
  const brief = await farm.open('brief', { keepMs: 1_000 })
  await gone.appendEach(large(40))
  await brief.append('old')
  await farm.run(5_000)
  await gone.stop()
  const display = await poll(farm, { from: 'now' })
  t.same([display.values, display.codes()], [[], []])
})

t.test('a poll outlasts a pause of its writer, and warns if the writer is gone', async (t) => {
  for (const returns of [true, false]) {
    const farm = new Farm()
    await (await farm.open('sensor')).appendEach(large(200))
    const logger = await farm.open('logger')
    let count = 0
    const handler = () => {
      if (count++ > 0) return
      farm.simulation.unplug('sensor')
      if (returns) farm.simulation.schedule(6_000, () => farm.simulation.plug('sensor'))
    }
    await farm.until(logger.feed.read(handler, { idleMs: 1_000 }))
    t.same([count === 200, logger.codes().includes('feed-waiting')], [returns, !returns])
  }
})
