import t from 'tap'
import { decodeLog, type LogRecord, topicOf } from '../../../../protocol/log/log.ts'
import type { PubSocketSender } from '../../../../src/node/log/pub-socket-sender.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { entryOf, NODE } from '../../../support/log.ts'
import { AT, announce, collectorAt, receiverOf, senderOf } from '../../../support/log-world.ts'
import { checkWaits, type Raw, watchedHost } from '../../../support/raw.ts'
import { fromHex } from '../../../support/vectors.ts'
import type { WatchedStream } from '../../../support/watched-stream.ts'
import { EPOCH, World } from '../../../support/world.ts'

/** A PING that promises to send again within 2.5 s. */
const PING_TTL_25 = fromHex('0407 0450494e47 0019')

function recordsOf(raw: Raw | undefined): LogRecord[] {
  return (raw?.messages ?? []).map((octets) => decodeLog([octets]) as LogRecord)
}

function textsOf(raw: Raw | undefined): string[] {
  return recordsOf(raw).map(({ text }) => text)
}

/** The newest connection, after it has subscribed to level info of version 2. */
async function subscribe(world: World, raws: readonly Raw[]): Promise<Raw> {
  await world.settle()
  const raw = raws.at(-1) as Raw
  raw.zmtp.subscribe(topicOf(2, 3))
  raw.flush()
  await world.settle()
  return raw
}

/** A sender with a connected collector that wants level info. */
async function served() {
  const world = new World()
  const raws = await collectorAt(world)
  const sender = senderOf(world)
  announce(sender)
  return { world, raws, sender, raw: await subscribe(world, raws) }
}

async function stopped(world: World, sender: PubSocketSender): Promise<void> {
  await Promise.all([world.settle(), sender.stop()])
}

t.test('a collector gets kept records first, then new ones', async (t) => {
  const world = new World()
  const raws = await collectorAt(world)
  const sender = senderOf(world)

  sender.log(entryOf('before'))
  t.ok(announce(sender))
  const raw = await subscribe(world, raws)
  sender.log(entryOf('after'))
  sender.log(entryOf('debug', { level: 4 }))
  await world.settle()

  t.match(
    recordsOf(raw),
    wholeList([
      { node: NODE, epoch: EPOCH, timeMs: EPOCH, sequence: 1, text: 'before' },
      { sequence: 2, text: 'after' },
    ]),
  )
  t.match(sender.diagnostics(), {
    records: 3,
    kept: 3,
    collectors: wholeList([
      { endpoint: AT, state: 'connected', lastError: null, sent: 2, dropped: 0 },
    ]),
  })

  await stopped(world, sender)
  t.equal(sender.pollTimeout(), Number.POSITIVE_INFINITY)
  sender.log(entryOf('too late'))
  await world.settle()
  t.equal(recordsOf(raw).length, 2)
})

t.test('records of one turn leave in one write', async (t) => {
  const { world, sender, raw } = await served()
  const before = world.streams[0]?.writeCount ?? 0
  for (let count = 0; count < 50; count++) sender.log(entryOf(String(count)))
  await world.settle()
  t.equal(world.streams[0]?.writeCount, before + 1)
  t.equal(recordsOf(raw).length, 50)
  await stopped(world, sender)
})

t.test('the level can change, also to off', async (t) => {
  const world = new World()
  const raws = await collectorAt(world)
  const sender = senderOf(world, { level: 'off' })
  announce(sender)
  await world.settle()
  t.strictSame(raws, [])
  sender.setLevel('warning')
  const raw = await subscribe(world, raws)
  for (const level of ['warning', 'info', 'off'] as const) {
    sender.setLevel(level)
    sender.log(entryOf(level))
  }
  await world.settle()
  t.strictSame(textsOf(raw), ['info'], 'what was said at once before is not lost')
  t.equal(raw.over, 'closed by the peer')
  t.match(sender.diagnostics(), { kept: 1, collectors: { length: 0 } })
  sender.setLevel('debug')
  await world.settle()
  t.equal(raws.length, 2)
  await stopped(world, sender)
})

t.test('a collector that does not read is closed 1 s after level off', async (t) => {
  const world = new World()
  await collectorAt(world)
  const sender = senderOf(world)
  announce(sender)
  await world.settle()
  const stream = world.streams[0] as WatchedStream
  stream.stall()
  sender.setLevel('off')
  t.strictSame(sender.diagnostics().collectors, [])
  await world.advance(999)
  t.ok(stream.owner)
  await world.advance(1)
  t.notOk(stream.owner)
  sender.forget(AT)
  announce(sender, 'tcp://127.0.0.1:9001')
  sender.setLevel('info')
  sender.setLevel('off')
  await world.settle()
  t.strictSame(sender.diagnostics().collectors, [], 'also one that was being dialled')
  await stopped(world, sender)
})

t.test('an address that a peer may not name is not dialled', async (t) => {
  const world = new World()
  const sender = senderOf(world)
  t.notOk(sender.announce('1', 'tcp://10.0.0.9:9000', ['127.0.0.1']))
  t.notOk(sender.announce('1', 'tcp://localhost:9000', ['127.0.0.1']))
  await world.settle()
  t.strictSame(world.streams, [])
})

t.test('four collectors are served, and the next when one has left', async (t) => {
  const world = new World()
  const ports = [1, 2, 3, 4, 5].map((index) => 9_000 + index)
  const raws = await Promise.all(ports.map((port) => collectorAt(world, port)))
  const sender = senderOf(world)
  for (const port of ports) announce(sender, `tcp://127.0.0.1:${port}`)
  await world.settle()
  t.strictSame(
    raws.map(({ length }) => length),
    [1, 1, 1, 1, 0],
  )
  sender.forget(`tcp://127.0.0.1:${ports[1]}`)
  await world.settle()
  t.equal(raws[1]?.[0]?.over, 'closed by the peer')
  t.equal(raws[4]?.length, 1)
  await stopped(world, sender)
})

t.test('a missing collector is dialled less and less often', async (t) => {
  const world = new World()
  const { host, dials } = watchedHost(world)
  const sender = senderOf(world, {}, host)
  sender.log(entryOf('before'))
  announce(sender)
  await world.advance(60_000)
  checkWaits(t, dials)
  t.match(
    sender.diagnostics().collectors,
    wholeList([{ state: 'waiting', lastError: /nobody listens/ }]),
  )
  const { lines } = await receiverOf(world)
  await world.advance(5_100)
  t.strictSame(lines(), ['before'])
  sender.forget(AT)
  const count = dials.length
  await world.advance(60_000)
  t.equal(dials.length, count, 'who is gone is not dialled')
  await stopped(world, sender)
})

t.test('a sleep does not count as silence of a collector (zmtp.md 5.4)', async (t) => {
  for (const wakes of [false, true]) {
    const { world, sender, raw } = await served()
    raw.stream.write(PING_TTL_25)
    await world.settle()
    ;(raw.stream as WatchedStream).stall()
    // After a long sleep, the node may wake up less than a second behind the deadline of a
    // collector.
    world.now += wakes ? 3_000 : 3_600_000
    if (wakes) sender.handleWake(world.now)
    await world.advance(2_499)
    t.strictSame(sender.diagnostics().counters, {})
    await world.advance(1)
    t.match(sender.diagnostics().counters, { 'refused: zmtp.md 5.4': 1 })
    await stopped(world, sender)
    sender.handleWake(world.now)
    t.equal(sender.pollTimeout(), Number.POSITIVE_INFINITY, 'who is stopped wakes to nothing')
  }
})

t.test('a collector that does not read takes no memory, and gets a gap', async (t) => {
  const { world, sender, raw } = await served()
  const ours = world.streams[0]
  if (ours === undefined) throw new Error('there is no stream')
  ours.stall()
  const text = 'x'.repeat(1_000)
  for (let count = 0; count < 20_000; count++) {
    sender.log(entryOf(text))
    if (count % 100 === 0) await world.settle()
  }
  await world.settle()
  const { kept, keptBytes, collectors, records } = sender.diagnostics()
  t.ok(ours.backlogBytes < 400_000, `${ours.backlogBytes} octets wait`)
  t.ok(keptBytes <= 1_048_576 && kept <= 4_096)
  const { sent = 0, dropped = 0 } = collectors[0] ?? {}
  t.ok(dropped > 15_000, `${dropped} records were dropped`)
  t.equal(sent + dropped + kept, records)
  ours.flow()
  await world.settle()
  const sequences = recordsOf(raw).map((record) => record.version === 2 && record.sequence)
  t.equal(sequences.at(-1), records)
  t.equal(sequences.length, sent + kept)
  await stopped(world, sender)
})

t.test('a collector with too many topics is closed and dialled again', async (t) => {
  const world = new World()
  const raws = await collectorAt(world)
  const sender = senderOf(world)
  announce(sender)
  await world.settle()
  for (let index = 0; index <= 64; index++) raws[0]?.zmtp.subscribe(Uint8Array.of(index))
  raws[0]?.flush()
  await world.settle()
  t.equal(raws[0]?.over, 'closed by the peer')
  const { counters, collectors } = sender.diagnostics()
  t.strictSame(counters, { 'refused: zmtp.md 7.6': 1 })
  t.match(
    collectors,
    wholeList([{ state: 'waiting', lastError: 'more than 64 topics (zmtp.md 7.6)' }]),
  )
  await world.advance(1_000)
  t.equal(raws.length, 2)
  raws[1]?.stream.write(Uint8Array.of(2, 0, 0, 0, 0, 0, 0, 1, 1))
  await world.settle()
  t.match(sender.diagnostics().counters, { 'refused: zmtp.md 3.3': 1 })
  await stopped(world, sender)
})

t.test('cancelled topics are not sent', async (t) => {
  const { world, sender, raw } = await served()
  raw.zmtp.cancel(topicOf(2, 3))
  raw.flush()
  await world.settle()
  sender.log(entryOf('unheard'))
  await world.settle()
  t.strictSame(textsOf(raw), [])
  await stopped(world, sender)
})

t.test('stop() sends the last records first', async (t) => {
  const world = new World()
  const { lines } = await receiverOf(world)
  const sender = senderOf(world)
  announce(sender)
  await world.settle()
  sender.log(entryOf('last words'))
  await Promise.all([world.settle(), sender.stop(1_000)])
  await world.advance(100)
  t.strictSame(lines(), ['last words'])
})

/** More records than a stream takes at once, and fewer than the ring holds. */
const MANY = 600
const LONG = 'x'.repeat(1_500)

t.test('many waiting records still leave after stop() or level off', async (t) => {
  for (const way of ['stop', 'off'] as const) {
    const { world, sender, raw } = await served()
    for (let count = 0; count < MANY; count++) sender.log(entryOf(LONG))
    sender.log(entryOf('last words'))
    if (way === 'stop') await Promise.all([world.settle(), sender.stop(1_000)])
    else sender.setLevel('off')
    await world.settle()
    t.equal(raw.messages.length, MANY + 1)
    t.equal(textsOf(raw).at(-1), 'last words')
    t.equal(raw.over, 'closed by the peer', 'as soon as all has left')
    t.equal(world.now, 0)
    await stopped(world, sender)
  }
})

t.test('after level off only records of the earlier topics leave (log.md 5.8)', async (t) => {
  const { world, sender, raw } = await served()
  sender.log(entryOf('a detail', { level: 4 }))
  for (let count = 0; count < MANY; count++) sender.log(entryOf(LONG))
  const ours = world.streams[0] as WatchedStream
  ours.stall()
  sender.setLevel('off')
  raw.zmtp.subscribe(topicOf(2, 4))
  raw.flush()
  await world.settle()
  ours.flow()
  await world.settle()
  t.ok(raw.messages.length > 100)
  t.strictSame(new Set(textsOf(raw)), new Set([LONG]))
  t.equal(raw.over, 'closed by the peer')
  await stopped(world, sender)
})

t.test('stop() after level off waits no longer than lingerMs', async (t) => {
  for (const lingerMs of [0, 300]) {
    const world = new World()
    await collectorAt(world)
    const sender = senderOf(world)
    announce(sender)
    await world.settle()
    const stream = world.streams[0] as WatchedStream
    stream.stall()
    sender.setLevel('off')
    let isOver = false
    const over = sender.stop(lingerMs).then(() => {
      isOver = true
    })
    await world.settle()
    t.equal(isOver, lingerMs === 0)
    await world.advance(lingerMs)
    await over
    t.equal(world.now, lingerMs)
  }
})

t.test('stop() does not wait for a collector that does not read', async (t) => {
  const world = new World()
  const raws = await collectorAt(world)
  const sender = senderOf(world)
  announce(sender)
  await subscribe(world, raws)
  const ours = world.streams[0]
  if (ours !== undefined) ours.stall()
  let isOver = false
  const over = sender.stop(1_000).then(() => {
    isOver = true
  })
  await world.advance(999)
  t.notOk(isOver)
  await world.advance(1)
  await over
  t.equal(raws[0]?.over, 'closed by the peer')
})
