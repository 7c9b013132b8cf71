/** Feeds in a network with a key for each device. */

import { text as textOf } from 'node:stream/consumers'
import t from 'tap'
import { decodeFeedMessage, encodeFeedMessage } from '../../../../protocol/feeds/feeds.ts'
import { splitMessage } from '../../../../protocol/feeds/message-fragments.ts'
import { readerKeyOf } from '../../../../protocol/feeds/reader-ids.ts'
import { devices } from '../../../../src/libraries/devices/index.ts'
import { loadServices } from '../../../../src/libraries/feeds/archive/archive-service.ts'
import { exportFeed, listFeeds, saveFeed } from '../../../../src/libraries/feeds/index.ts'
import { simulatedDevices } from '../../../support/devices.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { Farm, numbers } from './farm.ts'

/** Each device has a role with its name. */
async function farmOf(t, names, { enforce = true } = {}) {
  const farm = new Farm()
  t.teardown(() => farm.simulation.stop())
  const network = await simulatedDevices(farm.simulation, { enforce })
  for (const name of names) network.admit(name, { roles: [name] })
  const laptop = network.node('laptop')
  await farm.until(laptop.start())
  const keyed = { networkKey: network.keyPathOf('laptop') }
  const open = (name, options = {}, more = {}) => farm.open(name, options, { ...keyed, ...more })
  const read = (name, more = {}) => farm.reader(name, {}, { ...keyed, ...more })
  /** Gives the machine of a node a new key, and an empty state folder. */
  const replace = async ({ lyre }) => {
    const { name } = lyre
    await farm.until(lyre.stop())
    await farm.until(network.hostOf(name).disk.rm('/state', { recursive: true }))
    network.admit(name, { roles: [name], replace: true })
    await farm.until(devices(laptop).allow(name, 'set', 'new-card'))
  }
  return { farm, network, laptop, owner: devices(laptop), open, read, replace }
}

const textsOf = ({ lyre }, code) =>
  lyre.problems().flatMap((it) => (it.code === code ? it.text : []))

/**
 * A faulty member that sends messages of its own making. It answers the first WANT for each log
 * with three entries.
 */
async function faultyMember({ farm, network }) {
  const lyre = network.node('faulty')
  const channel = lyre.channel('lyre/feeds/farm')
  const seen = []
  const offered = new Map()
  const sendTo = (peer, message) =>
    channel.send(peer, splitMessage(encodeFeedMessage(message), 65_536)[0])

  const hello = { type: 'hello', isReader: true, isKeeper: false, partBytesMax: 65_536 }
  channel.on('enter', ({ peer }) => sendTo(peer, hello))
  channel.on('message', ({ peer, content }) => {
    const message = decodeFeedMessage(content[0].subarray(1))
    if (message.type === 'have') seen.push(...message.logs)
    const log = message.type === 'want' && message.from === 1 && offered.get(message.log)
    if (!log) return

    const entries = [1, 2, 3].map(() => ({ value: Uint8Array.of(48), isJson: true }))
    const age = { ms: 0, isExact: true }
    const batch = {
      epoch: log.epochRanges[0].epoch,
      epochFirst: 1,
      first: 1,
      entries,
      writtenAt: 0,
      age,
    }
    const batches = [{ ...batch, writer: log.writer }]
    sendTo(peer, { type: 'batch', id: message.id, heldMs: 0, batches })
  })

  await farm.until(lyre.start())
  await farm.until(() => seen.length > 0)

  const send = (message) => {
    for (const peer of channel.peers()) sendTo(peer, message)
  }
  const all = { first: 1, last: 3 }
  const epochRanges = [{ ...seen[0].epochRanges[0], ...all }]
  const offer = (changes) => {
    const log = { ...seen[0], epochRanges, ranges: [all], ...changes }
    offered.set(log.id, log)
    send({ type: 'have', logs: [log], removed: [] })
  }

  return {
    send,
    offer,
    origin: seen[0].origin,
    branchPositions: [{ epochRanges, ranges: [all], passed: [] }],
  }
}

t.test('feeds.md 9.2, 9.3: no member writes as another, or hides its entries', async (t) => {
  const world = await farmOf(t, ['door', 'logger', 'faulty'])
  const { farm, open } = world
  const door = await open('door')
  const logger = await open('logger')
  void saveFeed(logger.lyre, logger.feed, { to: '/saved' })
  await door.append(1)
  const faulty = await faultyMember(world)
  await farm.run(2_000)

  faulty.offer({})
  faulty.offer({ id: '1'.repeat(16), origin: '1'.repeat(16), isOwn: false })
  faulty.offer({ id: '2'.repeat(16), origin: '2'.repeat(16) })
  await farm.run(1_000)
  await door.appendEach([2, 3])
  await farm.run(1_000)

  const lines = Buffer.from(farm.disk('logger').readFile('/saved/00000001.ndjson')).toString()
  const saved = lines
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  t.same(
    saved.map(({ writer, value }) => `${writer} ${value}`),
    ['door 1', ...Array(2).fill('faulty/door 0'), 'door 2', 'door 3'],
  )
  t.match(textsOf(logger, 'forbidden'), wholeList([/faulty may not keep farm/]))
})

t.test('feeds.md 9.4: no member confirms or forgets for another reader', async (t) => {
  const world = await farmOf(t, ['panel', 'valve', 'faulty'])
  const { farm, open, read } = world
  const panel = await open('panel')
  const valve = await read('valve')
  await farm.run(2_000)
  const reader = readerKeyOf('valve', valve.lyre.stableId)
  await valve.stop()
  const id = await panel.append('open', { to: 'valve' })

  const { send, origin, branchPositions } = await faultyMember(world)
  const ack = { reader, name: 'valve', origin, branchPositions }
  const forgotten = { ...ack, origin: '0'.repeat(16), branchPositions: [], isForgotten: true }
  for (const [isRelayed, each] of [
    [false, ack],
    [true, ack],
    [false, { ...ack, reader: 'faulty' }],
    [false, { ...ack, reader: 'nobody', isForgotten: true }],
    [false, forgotten],
    [false, { ...forgotten, reader: '' }],
    [false, { ...forgotten, reader: readerKeyOf(reader, '1'.repeat(16)) }],
  ]) {
    send({ type: 'done', isRelayed, ack: each })
  }

  const delivery = panel.feed.delivered(id, { timeoutMs: 1_000 })
  await t.rejects(farm.until(delivery), { name: 'TimeoutError' })
  t.match(
    panel.feed.status().readers.find(({ name }) => name === 'valve'),
    { backlog: 1 },
  )
})

t.test('feeds.md 9.7: entries wait while their writer lacks the right', async (t) => {
  const { farm, owner, laptop, open, read } = await farmOf(t, ['bed', 'logger'])
  const bed = await open('bed')
  const logger = await read('logger')
  listFeeds(laptop)
  await bed.append(1)
  await logger.has(1)
  await farm.until(owner.disallow('everyone', 'append', '*'))
  await bed.append(2)
  await farm.run(2_000)
  t.same(logger.values, [1])
  for (const node of [bed, logger])
    t.match(textsOf(node, 'forbidden'), wholeList([/allow bed append farm/]))
  t.same(logger.feed.refusedWriters, ['bed'], 'an export names it')
  t.same(
    listFeeds(laptop).flatMap(({ roles }) => roles),
    ['reader'],
  )
  await farm.until(owner.allow('bed', 'append', 'farm'))
  await logger.has(2)
  t.same(logger.values, [1, 2])
})

t.test('feeds.md 9.7: the backlog of a slow reader ends with the revocation', async (t) => {
  const { farm, owner, open } = await farmOf(t, ['bed', 'logger'])
  const bed = await open('bed')
  await farm.until(Promise.all([1, 2, 3].map((value) => bed.feed.append(value))))
  const values = []
  let finish = () => {}
  void (await open('logger')).feed.read(({ value }) => {
    values.push(value)
    return new Promise((resolve) => {
      finish = resolve
    })
  })
  await farm.until(() => values.length > 0)
  await farm.until(owner.revoke('bed'))
  finish()
  await farm.run(2_000)
  t.same(values, [1])
})

t.test('a keeper counts once it has the right, and its copies outlive a replacement', async (t) => {
  const { farm, owner, open, read, replace } = await farmOf(t, ['bed', 'nas', 'logger'])
  const bed = await open('bed')
  const nas = await open('nas', { keeper: true })
  await bed.append(1)
  await t.rejects(farm.until(bed.feed.fetched({ timeoutMs: 2_000 })), { name: 'TimeoutError' })
  for (const node of [bed, nas])
    t.match(textsOf(node, 'forbidden'), wholeList([/allow nas keep farm/]))
  await farm.until(owner.allow('nas', 'keep', 'farm'))
  await bed.fetched()
  await farm.until(owner.disallow('nas', 'keep', 'farm'))
  await replace(bed)
  const logger = await read('logger')
  await farm.run(2_000)
  t.same(logger.values, [])
  await farm.until(owner.allow('nas', 'keep', 'farm'))
  await logger.has(1)
  t.match(logger.entries, wholeList([{ writer: 'bed', value: 1 }]))
})

t.test('feeds.md 9.1, 9.5: the way to an enforced list loses and doubles nothing', async (t) => {
  const { farm, owner, open, read } = await farmOf(t, ['pi', 'nas'], { enforce: false })
  const sensor = { name: 'sensor' }
  const logger = { name: 'logger' }
  const before = [await farm.open('pi', {}, sensor), await farm.reader('nas', {}, logger)]
  await before[0].append(1)
  await before[1].has(1)
  await before[1].stop()
  await before[0].append(2)
  await before[0].stop()
  const writer = await open('pi', {}, sensor)
  const reader = await read('nas', logger)
  await writer.append(3)
  await reader.has(2)
  await farm.until(owner.enforce())
  await writer.append(4)
  await farm.until(writer.feed.delivered(await writer.append(5, { to: 'nas/logger' })))
  await writer.fetched()
  t.same(reader.values.toSorted(), [2, 3, 4, 5])
  t.equal(reader.entries.at(-1).writer, 'pi/sensor')
  t.match(writer.feed.status().readers, { length: 1, 0: { name: 'nas/logger', backlog: 0 } })

  const order = await writer.append(6, { to: 'logger' })
  await farm.run(500)
  t.match(textsOf(writer, 'feed-waiting'), wholeList([/--node logger$/]))
  t.match(textsOf(reader, 'feed-waiting'), wholeList([/lyre devices set nas --node logger$/]))
  await farm.until(owner.set('nas', { nodes: ['logger'] }))
  await farm.until(writer.feed.delivered(order))
  t.same(reader.values.toSorted(), [2, 3, 4, 5, 6])
})

t.test('a reader skips and reports what a keeper has of a revoked writer', async (t) => {
  const { farm, owner, open, read } = await farmOf(t, ['bed', 'pump', 'nas', 'logger'])
  await open('nas', { keeper: true })
  await farm.until(owner.allow('nas', 'keep', 'farm'))
  for (const name of ['bed', 'pump']) {
    const writer = await open(name)
    await writer.append(name)
    await writer.fetched()
  }
  await farm.until(owner.revoke('bed'))
  const logger = await read('logger')
  await farm.run(10_000)
  t.same(logger.values, ['pump'])
  t.match(
    textsOf(logger, 'feed-withheld'),
    wholeList([/entries of bed, because that device is revoked: 1/]),
  )
})

t.test('the history of a revoked writer is counted, and shown on request', async (t) => {
  const { farm, owner, open } = await farmOf(t, ['door', 'nas', 'logger'])
  const nas = await open('nas', { keeper: true })
  await farm.until(owner.allow('nas', 'keep', 'farm'))
  const door = await open('door')
  await door.append('expired', { expiresMs: 1 })
  await farm.until(Promise.all(numbers(1, 226).map(() => door.feed.append('x'.repeat(2_000)))))
  await door.fetched()
  await nas.append('mine')
  await farm.until(owner.revoke('door'))
  const logger = await open('logger')
  const { lyre, feed } = logger
  const events = []
  feed.on('withheld', (event) => events.push(event))

  const ending = new AbortController()
  const peeking = feed.read(() => {}, { peek: true, signal: ending.signal })
  await farm.run(10_000)
  t.match(logger.warnings, { length: 1, 0: { text: /226 so far.*--revoked show/ } })
  t.same(textsOf(logger, 'feed-withheld'), [], 'a peek loses nothing')
  ending.abort()
  await farm.until(peeking)
  await farm.until(feed.read(() => {}, { idleMs: 0 }))
  t.same(events, Array(2).fill({ device: 'door', count: 226 }))

  const options = { to: '/saved', revoked: 'show', from: 'start', idleMs: 0 } as const
  await farm.until(saveFeed(lyre, feed, options))
  const text = Buffer.from(farm.disk('logger').readFile('/saved/00000001.ndjson')).toString()
  const saved = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  t.same(saved.map(({ writer, isRevoked }) => `${writer} ${isRevoked}`).sort(), [
    ...Array(226).fill('door true'),
    'nas undefined',
  ])
  await t.rejects(
    feed.read(() => {}, { revoked: true }),
    /'show' or 'skip', not true/,
  )
})

t.test('a feed waits neither for a revoked reader nor for a replaced one', async (t) => {
  const { farm, owner, open, read, replace } = await farmOf(t, ['bed', 'stolen', 'broken'])
  let bed = await open('bed')
  const readers = [await read('stolen'), await read('broken')]
  await bed.append(1)
  for (const reader of readers) await reader.has(1)
  await farm.run(10_000)
  const expected = () => bed.feed.status().readers.map(({ name }) => name)
  t.same(expected().sort(), ['broken', 'stolen'])
  await farm.until(owner.revoke('stolen'))
  await replace(readers[1])
  await farm.run(3_000)
  t.same(expected(), [])
  const successor = await read('broken')
  await successor.has(1)
  await farm.run(10_000)
  for (const { lyre } of [successor, bed]) await farm.until(lyre.stop())
  bed = await open('bed')
  t.same(expected(), ['broken'], 'the reader of the new card stays, also over a restart')
})

for (const history of ['was upgraded late', 'was rolled back meanwhile']) {
  t.test(`a writer that ${history} keeps its entries for the successor of a reader`, async (t) => {
    const { farm, network, open, read, replace } = await farmOf(t, ['bed', 'logger'])
    const disk = farm.disk('bed')
    const records = () => disk.paths().filter((path) => path.includes('/replaced-'))
    let bed = await open('bed', { whenFull: 'refuse' })
    const broken = await read('logger')
    await bed.append(1)
    await farm.run(10_000)
    const before = new Map(records().map((path) => [path, disk.readFile(path)]))

    await replace(broken)
    const successor = await read('logger')
    const id = successor.lyre.stableId.slice(0, 8).toLowerCase()
    await successor.has(1)
    await successor.stop()
    await bed.append(2)
    await bed.stop()

    // Lyre 0.4 saves acknowledgements, but leaves the state `replaced` alone.
    for (const path of records()) await farm.until(network.hostOf('bed').disk.rm(path))
    if (history !== 'was upgraded late') for (const file of before) disk.writeFile(...file)
    bed = await open('bed')
    t.match(bed.feed.status().readers, { length: 1, 0: { id, backlog: 1 } })
    t.match(textsOf(bed, 'feed-waiting'), wholeList([`logger (${id})`]))

    await bed.stop()
    bed = await open('bed')
    t.match(bed.feed.status().readers, wholeList([{ id }]))
    t.same(textsOf(bed, 'feed-waiting'), [])
  })
}

t.test('a feed that was closed during a replacement forgets the old reader', async (t) => {
  const { farm, network, open, read, replace } = await farmOf(t, ['bed', 'logger'])
  const bed = await open('bed')
  const broken = await read('logger')
  await bed.append(1)
  await broken.has(1)
  await bed.stop()
  await farm.until(network.node('bed').start())
  await replace(broken)
  t.same((await open('bed')).feed.status().readers, [])
})

t.test(
  'a new key passes on the entries in the state folder of the one that it replaces',
  async (t) => {
    const { farm, network, owner, open, read } = await farmOf(t, ['bed', 'logger'])
    const bed = await open('bed')
    await bed.append(1)
    await farm.until(bed.lyre.stop())
    network.admit('bed', { replace: true })
    await open('bed')
    await farm.until(owner.spread())
    const logger = await read('logger')
    await logger.has(1)
    t.same(logger.values, [1])
  },
)

t.test('a renamed machine has two names in an archive, and each entry once', async (t) => {
  await loadServices()
  const { farm, owner, open } = await farmOf(t, ['tank', 'logger'])
  const probe = await open('tank', {}, { name: 'tank/probe' })
  const { lyre, feed } = await open('logger')
  const ending = new AbortController()
  const saving = saveFeed(lyre, feed, { to: '/saved', signal: ending.signal })
  await probe.append(1)
  await farm.run(2_000)

  await farm.until(owner.set('tank', { name: 'cellar' }))
  await farm.run(5_000)
  await probe.append(2)
  await farm.run(2_000)
  t.equal(probe.lyre.name, 'cellar/tank/probe')
  ending.abort()
  await farm.until(saving)
  void saveFeed(lyre, feed, { to: '/saved', from: 'start', serve: true })
  await farm.run(2_000)

  const said: string[] = []
  const onCoverage = ({ writer, count }) => said.push(`${count} of ${writer}`)
  const entries = exportFeed(lyre, { feed: 'farm', onCoverage, onWarning: (it) => said.push(it) })
  await farm.until(textOf(entries.csv()))
  t.same(said, ['1 of cellar/probe', '1 of tank/probe'])
})
