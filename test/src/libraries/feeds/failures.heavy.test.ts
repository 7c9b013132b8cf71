/** Feeds under power cuts, absent nodes, damage, full disks, clones and peers with bugs. */

import t from 'tap'
import { encodeFeedMessage } from '../../../../protocol/feeds/feeds.ts'
import { splitMessage } from '../../../../protocol/feeds/message-fragments.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { Farm, metric, numbers } from './farm.ts'

const large = (count) => numbers(1, count).map((number) => `${number}`.padEnd(4_000))

t.test('a reader that loses power repeats only its last five seconds', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const logger = await farm.reader()
  await sensor.append(1)
  await farm.run(7_000)
  await sensor.append(2)
  await logger.has(2)
  logger.cut()
  const again = await farm.reader()
  await again.has(1)
  t.same(again.values, [2])
})

t.test('a keeper carries entries, gaps and receipts between nodes that never meet', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor', { bytesMax: 65_536 })
  await sensor.appendEach(large(40))
  const id = await sensor.append('open', { to: 'logger' })
  await farm.open('barn', { keeper: true })
  await t.rejects(sensor.fetched(), { name: 'DeliveryError' })
  await sensor.stop()
  const logger = await farm.reader()
  await logger.has(41)
  t.has(
    logger.gaps,
    wholeList([{ writer: 'sensor', count: 41 - logger.values.length, cause: 'retention' }]),
  )
  t.has(
    logger.lyre.problems(),
    wholeList([
      { code: 'feed-gap', subject: 'farm', count: logger.gaps[0].count },
      { code: 'feed-may-repeat' },
    ]),
  )
  await logger.stop()
  await farm.until((await farm.open('sensor')).feed.delivered(id))
})

t.test('a damaged batch comes from a keeper, or is a gap', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const barn = await farm.open('barn', { keeper: true })
  await sensor.appendEach(['first', 'second', 'third'])
  await sensor.fetched()
  await barn.stop()
  await sensor.appendEach(['fourth', 'fifth'])
  await sensor.stop()
  for (const text of ['second', 'fourth']) farm.damage('sensor', text)
  const again = await farm.open('sensor')
  const logger = await farm.reader()
  await farm.run(20_000)
  t.same([logger.values, logger.codes()], [['first'], ['feed-waiting']])
  t.has(logger.lyre.problems(), wholeList([{ code: 'feed-waiting', subject: 'farm' }]))
  await farm.open('barn', { keeper: true })
  await logger.has(5)
  t.same(logger.values, ['first', 'second', 'third', 'fifth'])
  t.same(logger.gaps, [{ writer: 'sensor', count: 1, cause: 'damage' }])
  t.same(again.codes(), ['feed-damaged'])
})

t.test('a reader waits for what an absent writer has, and reads later epochs', async (t) => {
  const farm = new Farm()
  const barn = await farm.open('barn', { keeper: true, bytesMax: 65_536 })
  for (const values of [large(40), ['later']]) {
    const sensor = await farm.open('sensor')
    await sensor.appendEach(values)
    await farm.run(5_000)
    await sensor.stop()
  }
  t.ok(farm.bytesOn('barn') < 80_000)
  t.equal(metric(barn.lyre, 'lyre_feed_entries_total', { outcome: 'kept' }), 41)
  const logger = await farm.reader()
  await farm.run(20_000)
  t.same([logger.values, logger.gaps, logger.codes()], [['later'], [], ['feed-waiting']])
  await farm.open('sensor')
  await logger.has(41)
  t.same(logger.values, ['later', ...large(40)])
})

t.test('a full disk rejects an append, and a keeper tries again', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const logger = await farm.reader()
  const barn = await farm.open('barn', { keeper: true })
  farm.disk('barn').isFull = true
  const before = await sensor.append(1)
  farm.disk('sensor').isFull = true
  await t.rejects(sensor.append(2), { code: 'ENOSPC' })
  farm.disk('sensor').isFull = false
  t.not((await sensor.append(3)).slice(0, 16), before.slice(0, 16))
  await farm.until(() => barn.codes().includes('feed-unwritten'))
  farm.disk('barn').isFull = false
  await farm.until(() => barn.feed.status().entries === 2)
  t.same(logger.values, [1, 3])
})

t.test('a quiet feed saves its readers as soon as the disk has room again', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const isUnwritten = () => sensor.lyre.problems().some(({ code }) => code === 'feed-unwritten')
  await sensor.append(1)
  farm.disk('sensor').isFull = true
  await farm.reader()
  await farm.run(60_000)
  t.ok(isUnwritten())

  farm.disk('sensor').isFull = false
  await farm.run(5_000)
  t.notOk(isUnwritten())
})

t.test('a handler that throws ends read(), and its entry comes again', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const logger = await farm.open('logger')
  await sensor.appendEach([1, 2, 3])
  const seen = []
  const handler = ({ value }) => {
    if (seen.push(value) === 2) throw new Error('no database')
  }
  await t.rejects(farm.until(logger.feed.read(handler)), /no database/)
  void logger.feed.read(handler)
  await farm.until(() => seen.length === 4)
  t.same(seen, [1, 2, 2, 3])
})

t.test('clones and restored backups lose and repeat nothing', async (t) => {
  const farm = new Farm()
  const logger = await farm.reader()
  await farm.cron('sensor', ['old'])
  const backup = farm.disk('sensor').snapshot()
  const sensor = await farm.open('sensor')
  await sensor.appendEach(['a', 'b'])
  await sensor.fetched()
  await sensor.stop()
  const clones = []
  for (const machine of ['sensor', 'clone']) {
    farm.disk(machine).restore(backup)
    clones.push(await farm.open(machine, {}, { name: 'sensor' }))
    await clones.at(-1).append(machine)
  }
  await farm.run(20_000)
  t.same(logger.values.sort(), ['a', 'b', 'clone', 'old', 'sensor'])
  t.same(clones[1].codes(), ['state-copied'])
})

t.test('a cloned reader obeys its name, also a new one', async (t) => {
  const farm = new Farm()
  const control = await farm.open('control')
  const valve = await farm.reader('valve')
  await control.append('fan on', { to: 'fan' })
  await control.append('open', { to: 'valve' })
  await valve.has(1)
  await valve.stop()
  for (const machine of ['twin', 'fan']) farm.disk(machine).restore(farm.disk('valve').snapshot())
  const twin = await farm.reader('twin', {}, { name: 'valve' })
  const again = await farm.reader('valve')
  const fan = await farm.reader('fan')
  await control.append('close', { to: 'valve' })
  await farm.run(3_000)
  t.same([twin.values, again.values, fan.values], [['close'], ['close'], ['fan on']])
})

t.test('nonsense and floods of a peer are counted, and the feed goes on', async (t) => {
  const farm = new Farm()
  const logger = await farm.reader('logger', { keeper: true })
  const faulty = farm.simulation.createLyre({ name: 'faulty' })
  const channel = faulty.channel('lyre/feeds/farm')
  await faulty.start()
  await farm.until(() => channel.peers().length === 1)

  const send = (message) => channel.shout(splitMessage(encodeFeedMessage(message), 65_536))
  send({ type: 'hello', isReader: true, isKeeper: true, partBytesMax: 0 })
  channel.shout(Uint8Array.of(3, 2, 255))

  const ranges = [{ first: 1, last: 9 }]
  for (let round = 0; round < 33; round++) {
    const logs = numbers(1, 64).map((index) => {
      const id = `${round * 64 + index}`.padStart(16, '0')
      const epochRanges = [{ epoch: id, ...ranges[0] }]
      return {
        id,
        origin: id,
        writer: 'x',
        isOwn: true,
        epochRanges,
        ranges,
        deleted: [],
        lost: [],
      }
    })
    send({ type: 'have', logs, removed: [] })
  }

  await (await farm.open('sensor')).append('real')
  await logger.has(1)
  t.ok(metric(logger.lyre, 'lyre_feed_refused_total') > 1)
  t.same(logger.codes(), ['feed-refused'])
})

t.test('a reader that hangs and a disk that refuses are problems while they last', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const logger = await farm.open('logger')
  const codes = () =>
    [sensor, logger].flatMap(({ lyre }) => lyre.problems().map(({ code }) => code))
  let finish: ((value?: unknown) => void) | undefined
  void logger.feed.read(() => finish ?? new Promise((resolve) => (finish = resolve)))
  await sensor.append(1)
  farm.disk('sensor').isFull = true
  await t.rejects(sensor.append('x'.repeat(100_000)))
  await farm.run(35_000)
  t.same([...new Set(codes())], ['feed-unwritten', 'state-unwritten', 'reader-stuck'])
  finish()
  farm.disk('sensor').isFull = false
  await sensor.append(2)
  await farm.run(60_000)
  t.same(codes(), [])
})

t.test('short runs of a writer wait for a lost keeper once (feeds.md 5.3)', async (t) => {
  const farm = new Farm()
  const options = { bytesMax: 262_144 }
  const barn = await farm.open('barn', { keeper: true })
  const sensor = await farm.open('sensor', options)
  await sensor.appendEach(['first', ...large(10), 'second', ...large(10), 'third', ...large(10)])
  await barn.stop()
  await sensor.stop()
  for (const text of ['second', 'third']) farm.damage('sensor', text)
  const logger = await farm.reader()
  const outcomes = []
  for (const minute of numbers(1, 11)) {
    const job = await farm.open('sensor', options)
    await job.append(minute)
    const fetching = job.feed.fetched({ timeoutMs: 5_000 })
    outcomes.push(await farm.until(fetching.then(() => 'fetched', String)))
    await job.stop()
    await farm.run(60_000)
  }
  t.same([logger.values.length, logger.missed()], [42, 2])
  t.match([outcomes[1], outcomes[10]], [/TimeoutError/, 'fetched'])
})

t.test('a reader whose position is emptied or deleted warns (storage.md 6.2)', async (t) => {
  for (const act of ['truncate', 'rm']) {
    const farm = new Farm()
    const logger = await farm.reader()
    await logger.stop()
    const paths = farm.disk('logger').paths()
    for (const path of paths.filter((it) => it.includes('/position-')))
      await farm.until(logger.lyre.disk[act](path))
    t.same((await farm.open('logger')).codes(), ['feed-damaged'])
  }
})
