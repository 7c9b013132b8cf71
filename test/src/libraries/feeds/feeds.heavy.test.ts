/** The API of feeds, between simulated machines. */

import t from 'tap'
import {
  DeliveryError,
  findFeeds,
  listFeeds,
  openFeed,
} from '../../../../src/libraries/feeds/index.ts'
import { SIGNAL_STEPS } from '../../../../src/node/node-internals.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { Farm, metric, numbers } from './farm.ts'

t.test('a reader gets earlier and live entries once, also over its restarts', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const id = await sensor.append({ celsius: 21.5 })
  await farm.run(60_000)
  const logger = await farm.reader()
  await logger.has(1)
  t.has(
    logger.entries,
    wholeList([{ id, writer: 'sensor', value: { celsius: 21.5 }, to: undefined }]),
  )
  t.ok(logger.entries[0].ageMs >= 60_000 && logger.entries[0].ageMs < 62_000)
  await sensor.appendEach([Uint8Array.of(1, 2), null])
  await farm.run(50)
  t.strictSame(logger.values.slice(1), [Uint8Array.of(1, 2), null])
  t.equal(metric(logger.lyre, 'lyre_feed_entries_total', { outcome: 'read' }), 3)
  await logger.stop()
  await logger.reading
  await sensor.append('later')
  const again = await farm.reader()
  await farm.run(15_000)
  t.same(again.values, ['later'])
  t.same([...sensor.warnings, ...again.warnings], [])
})

t.test('a node reads its own entries, also without a state folder', async (t) => {
  const farm = new Farm()
  const node = await farm.reader('solo', { memory: true }, { state: undefined })
  const id = await node.append('note', { to: 'solo' })
  await farm.until(node.feed.delivered(id))
  t.same(node.values, ['note'])
  t.same(farm.disk('solo').paths(), [])
})

t.test('only the named node gets an entry, and only its handler confirms it', async (t) => {
  const farm = new Farm()
  const control = await farm.open('control')
  const logger = await farm.reader()
  const id = await control.append('open', { to: 'valve' })
  await t.rejects(farm.until(control.feed.fetched({ timeoutMs: 8_000 })), { name: 'TimeoutError' })
  const valve = await farm.open('valve')
  let isOpen = false
  void valve.feed.read(async () => {
    await farm.simulation.sleep(2_000)
    isOpen = true
  })
  await farm.until(control.feed.delivered(id, { timeoutMs: 4_000 }))
  t.ok(isOpen)
  t.same(logger.values, [])
  await valve.stop()
  await control.stop()
  const restarted = await farm.open('control')
  await farm.until(restarted.feed.delivered(id, { timeoutMs: 0 }))
})

t.test('an expired entry is skipped, and delivered() rejects', async (t) => {
  const farm = new Farm()
  const control = await farm.open('control')
  const absent = await control.append('open', { to: 'valve', expiresMs: 1_000 })
  await t.rejects(farm.until(control.feed.delivered(absent)), /has expired, and no reader/)
  const valve = await farm.reader('valve')
  await control.append('close', { to: 'valve', expiresMs: 60_000 })
  await valve.has(1)
  await farm.run(100)
  farm.simulation.pause(valve.lyre)
  const paused = await control.append('open', { to: 'valve', expiresMs: 1_000 })
  await farm.run(3_000)
  farm.simulation.resume(valve.lyre)
  await t.rejects(farm.until(control.feed.delivered(paused)), DeliveryError)
  t.same(valve.values, ['close'])
  t.equal(metric(valve.lyre, 'lyre_feed_entries_total', { outcome: 'expired' }), 2)
  await t.rejects(farm.until(control.feed.delivered(`${'0'.repeat(16)}-1`)), /is unknown here/)
})

t.test('after a reboot of the holder, ages are unknown and commands expire', async (t) => {
  const farm = new Farm()
  const control = await farm.open('control')
  await control.append('open', { expiresMs: 600_000 })
  await control.append('note')
  control.cut()
  await farm.open('control')
  const valve = await farm.reader('valve')
  await valve.has(1)
  t.has(valve.entries, wholeList([{ value: 'note', ageMs: undefined }]))
})

t.test('the status has the backlog of each reader, and peers can list it', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const logger = await farm.reader()
  await sensor.appendEach(numbers(1, 3))
  await logger.has(3)
  await logger.stop()
  await sensor.appendEach(numbers(4, 5))
  const visitor = farm.simulation.createLyre({ want: [] })
  t.same(listFeeds(visitor), [])
  await visitor.start()
  await farm.run(3_000)
  const readers = [{ name: 'logger', backlog: 2, isPresent: false }]
  t.has(sensor.feed.status(), { name: 'farm', roles: wholeList(['writer']), entries: 5, readers })
  t.has(listFeeds(visitor), wholeList([{ ...sensor.feed.status(), peer: { name: 'sensor' } }]))
  t.equal(metric(sensor.lyre, 'lyre_feed_backlog_entries', { reader: 'logger' }), 2)
  sensor.lyre.set('lyre/feeds/odd', { roles: 7 })
  await farm.until(sensor.feed.close())
  await farm.run(100)
  t.same(listFeeds(visitor), [])
})

t.test('a node that asks once gets the entries of a moment ago', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  await farm.run(3_000)
  await sensor.append(1)
  const visitor = farm.simulation.createLyre()
  await visitor.start()
  t.has(await farm.until(findFeeds(visitor)), {
    items: wholeList([{ entries: 1 }]),
    isComplete: true,
  })
})

t.test('a reader without a disk has a backlog only while it is present', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor')
  const keeper = await farm.open('keeper', { keeper: true })
  const visitor = await farm.reader('visitor', { memory: true })
  const id = await sensor.append(1)
  await farm.until(sensor.feed.delivered(id))
  t.same(sensor.feed.status().readers, [{ name: 'visitor', backlog: 0, isPresent: true }])
  await visitor.stop()
  await sensor.append(2)
  await farm.run(3_000)
  t.same([sensor.feed.status().readers, keeper.feed.status().readers], [[], []])
  await sensor.stop()
  const restarted = await farm.open('sensor')
  t.same(restarted.feed.status().readers, [])
  await t.resolves(farm.until(restarted.feed.delivered(id, { timeoutMs: 0 })), 'its receipt stays')
})

t.test('a node that stops closes its feed, and opens it again', async (t) => {
  const farm = new Farm()
  const sensor = await farm.open('sensor', { syncMs: 30_000 })
  const logger = await farm.reader()
  await sensor.append(1)
  await logger.has(1)
  const waiting = t.rejects(sensor.feed.delivered(await sensor.append(0, { to: 'x' })), /closed/)
  void sensor.feed.append(2)
  await sensor.stop()
  await waiting
  t.same(logger.values, [1, 2], 'a present reader finishes')
  t.equal(farm.simulation.node(sensor.lyre).holds.timers, 0)
  await t.rejects(sensor.feed.append(3), /is closed, or its node has stopped/)
  const feed = await farm.until(openFeed(sensor.lyre, 'farm'))
  await farm.until(feed.append(3))
  await logger.has(3)
  t.same(logger.values, [1, 2, 3])
  t.same(sensor.warnings, [])
})

t.test('entries wait for syncMs no longer once a stop has begun', async (t) => {
  for (const lastValues of [[], [3]]) {
    const farm = new Farm()
    const sensor = await farm.open('sensor', { syncMs: 30_000 })
    await sensor.appendEach([1, 2])
    // The program's own handler of a signal keeps the feed open, and then exits the process.
    void SIGNAL_STEPS.stopAfterSignal(sensor.lyre, new Promise(() => {}))
    await farm.run(500)
    await sensor.appendEach(lastValues)
    sensor.cut()

    const reader = await farm.reader('sensor')
    await farm.run(1_000)
    t.same(reader.values, [1, 2, ...lastValues])
  }
})

t.test('read() ends with its signal, and a handler can close its feed', async (t) => {
  const farm = new Farm()
  const node = await farm.open('solo')
  await node.appendEach([1, 2, 3])
  const values = []
  const ending = new AbortController()
  const take = (then) => async (entry) => {
    values.push(entry.value)
    await then()
  }
  const reading = node.feed.read(
    take(() => ending.abort()),
    ending,
  )
  await t.rejects(node.feed.read(take), /has one position/)
  await farm.until(reading)
  await farm.until(node.feed.read(take(() => node.feed.close())))
  await node.stop()
  const again = await farm.reader('solo')
  await again.has(1)
  t.same([values, again.values], [[1, 2], [3]])
})

t.test('the largest entry passes a sealed network and a node with small limits', async (t) => {
  const farm = new Farm()
  const networkKey = await farm.simulation.createNetworkKey()
  const limits = { messageBytesMax: 2_048, queueBytesMax: 16_384 }
  const sensor = await farm.open('sensor', {}, { networkKey })
  const bytes = new Uint8Array(262_144).fill(7)
  await sensor.append(bytes)
  await farm.open('barn', { keeper: true }, { networkKey, limits })
  await sensor.fetched()
  await sensor.stop()
  const logger = await farm.reader('logger', {}, { networkKey })
  await logger.has(1)
  t.equal(Buffer.compare(logger.values[0], bytes), 0)
})

t.test('wrong arguments are named', async (t) => {
  const farm = new Farm()
  const { lyre, feed } = await farm.open('sensor')
  const plain = (options) => farm.simulation.createLyre(options)

  for (const [promise, message] of [
    [() => openFeed('farm'), /is a node from startLyre/],
    [() => openFeed(lyre, ''), /name of a feed/],
    [() => openFeed(lyre, 'farm'), /is open on this node/],
    [() => openFeed(plain({}), 'a'), /needs a state folder.*memory: true/],
    [() => openFeed(plain({ limits: { messageBytesMax: 900 } }), 'a', { memory: true }), /1024/],
    [() => openFeed(lyre, 'a', { maxBytes: 1 }), /no option maxBytes/],
    [() => openFeed(lyre, 'a', { bytesMax: 100 }), /bytesMax has to be a number from 65536/],
    [() => openFeed(lyre, 'a', { syncMs: '5' }), /syncMs/],
    [() => openFeed(lyre, 'a', { keeper: 'yes' }), /keeper has to be a boolean/],
    [() => feed.append(undefined), /data that JSON can hold/],
    [() => feed.append(new Uint8Array(262_145)), /too large/],
    [() => feed.append(1, { to: '' }), /to is the name of a node/],
    [() => feed.append(1, { expiresMs: Number.NaN }), /expiresMs/],
    [() => openFeed(lyre, 'a', { whenFull: 'block' }), /'delete' or 'refuse'/],
    [() => feed.read(() => {}, { from: 'begin' }), /start, now, or the id/],
    [() => feed.read(() => {}, { orderWaitMs: -1 }), /orderWaitMs/],
    [() => feed.forgetReader(), /name or the id of a reader/],
    [() => feed.read(), /takes a function/],
    [() => feed.delivered(Promise.resolve('')), /await append\(\)/],
  ]) {
    await t.rejects(promise, { name: 'UsageError', message })
  }
})
