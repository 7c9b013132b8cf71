import t from 'tap'
import { NullMechanism, ZMTP_LIMITS, ZmtpConnection } from '../../../../protocol/zmtp/zmtp.ts'
import { Membership } from '../../../../src/node/security/membership.ts'
import { drawNetworkKey } from '../../../../src/node/security/network-key.ts'
import {
  type ServiceConnection,
  ServiceConnections,
} from '../../../../src/node/transport/service-connections.ts'
import { testCiphers } from '../../../support/ciphers.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { OPEN } from '../../../support/open.ts'
import { Raw } from '../../../support/raw.ts'
import { fromHex } from '../../../support/vectors.ts'
import type { WatchedStream } from '../../../support/watched-stream.ts'
import { World } from '../../../support/world.ts'

const PORT = 9_000
const AT = `tcp://127.0.0.1:${PORT}`
const MESSAGE = Uint8Array.of(7)
/** Fills a stalled stream, and is no message. */
const PING = fromHex('0407 0450494e47 0000')

/** Connections whose owner sends one message at a time, each after the previous one has left. */
class Owner {
  readonly lines: ServiceConnections
  /** Received messages and closed connections. */
  readonly told: string[] = []
  /** The number of messages that are left to send. */
  left = 0

  constructor(world: World, acceptedMax = 2, { membership } = OPEN) {
    const host = world.host()
    this.lines = new ServiceConnections(
      host,
      {
        limits: ZMTP_LIMITS,
        membership,
        acceptedMax,
        crowded: 'no place',
        begin: (isDialled) => {
          const socketType = isDialled ? 'DEALER' : 'ROUTER'
          return { socketType, mechanism: new NullMechanism({ socketType }) }
        },
        connect: (_, handlers) =>
          host.streams.connect({ address: '127.0.0.1', port: PORT }, handlers),
      },
      {
        event: ({ id: connection }, { type }) => {
          if (type === 'message') this.told.push(`${connection} ${type}`)
        },
        closed: ({ id: connection }) => this.told.push(`${connection} closed`),
        drained: (line) => this.#say(line),
        settle: () => void this.lines.pollTimeout(),
      },
    )
  }

  #say({ id: connection, zmtp, stream }: ServiceConnection): boolean {
    while (this.left > 0) {
      if (stream.backlogBytes > 0) return true
      this.left--
      zmtp.send([MESSAGE])
      this.lines.flush(connection)
    }
    return false
  }
}

/** An owner with one connection to a peer that sends any bytes. */
async function connected() {
  const world = new World()
  const raws = await Raw.listen(world, { socketType: 'ROUTER', port: PORT })
  const owner = new Owner(world)
  owner.lines.keep(AT)
  await world.settle()
  const raw = raws[0] as Raw
  const stream = world.streams[0] as WatchedStream
  return { world, owner, raw, raws, stream, lines: owner.lines }
}

/** Stops the connections, and records when that is done. */
function stopping({ world, lines }: { world: World; lines: ServiceConnections }, lingerMs: number) {
  const stop = { at: Number.NaN, done: Promise.resolve() }
  stop.done = lines.stop(lingerMs).then(() => {
    stop.at = world.now
  })
  return stop
}

t.test('all messages for a connection leave before it is closed', async (t) => {
  for (const way of ['stop', 'drop'] as const) {
    const { world, owner, raw, lines } = await connected()
    owner.left = 20
    if (way === 'stop') await Promise.all([lines.stop(1_000), world.settle()])
    else lines.drop(AT, 1_000)
    await world.settle()
    t.equal(owner.left, 0)
    t.equal(raw.messages.length, 20)
    t.equal(raw.over, 'closed by the peer')
    t.equal(world.now, 0)
    t.strictSame(owner.told, ['1 closed'])
    t.equal(world.nextAt, Number.POSITIVE_INFINITY, 'no timer is left')
    t.strictSame(lines.targets, [])
  }
})

t.test('messages wait for room in the stream, also during stop()', async (t) => {
  const { world, owner, raw, stream, lines } = await connected()
  owner.left = 3
  stream.stall()
  stream.write(PING)
  const stop = stopping({ world, lines }, 1_000)
  await world.advance(500)
  t.equal(owner.left, 3)
  t.strictSame(owner.told, [])
  stream.flow()
  await world.settle()
  await stop.done
  t.equal(stop.at, 500)
  t.equal(raw.messages.length, 3)
})

t.test('a connection that takes nothing is closed after its time', async (t) => {
  const { world, owner, raw, stream, lines } = await connected()
  owner.left = 3
  stream.stall()
  stream.write(PING)
  const stop = stopping({ world, lines }, 1_000)
  await world.advance(999)
  t.strictSame(owner.told, [])
  await world.advance(1)
  await stop.done
  t.equal(stop.at, 1_000)
  t.equal(owner.left, 3)
  t.strictSame(owner.told, ['1 closed'])
  t.equal(raw.over, 'closed by the peer')
})

t.test('stop() shortens the time of connections dropped before', async (t) => {
  for (const [droppedMs, stoppedMs, overAt] of [
    [1_000, 0, 0],
    [1_000, 300, 300],
    [100, 1_000, 100],
  ] as const) {
    const { world, stream, lines } = await connected()
    stream.stall()
    lines.drop(AT, droppedMs)
    const stop = stopping({ world, lines }, stoppedMs)
    await world.advance(2_000)
    await stop.done
    t.equal(stop.at, overAt)
  }
})

t.test('abort() ends all waits', async (t) => {
  const { world, stream, lines } = await connected()
  stream.stall()
  const stop = stopping({ world, lines }, 1_000)
  await world.advance(10)
  lines.abort()
  await world.settle()
  await stop.done
  t.equal(stop.at, 10)
  lines.abort()
})

t.test('connections can be kept again after a drop or a stop', async (t) => {
  const { world, owner, raws, stream, lines } = await connected()
  stream.stall()
  lines.drop(AT, 1_000)
  lines.keep(AT)
  await world.settle()
  t.match(lines.targets, wholeList([{ endpoint: AT, state: 'connected' }]))
  await world.advance(1_000)
  t.strictSame(owner.told, ['1 closed'])
  t.match(lines.targets, wholeList([{ endpoint: AT, state: 'connected' }]), 'that of the new line')
  await Promise.all([lines.stop(), world.settle()])
  t.equal(raws.length, 2)
  lines.keep(AT)
  await world.settle()
  t.equal(raws.length, 3)
  await Promise.all([lines.stop(), world.settle()])
})

t.test('a busy connection lets others go first, and can be dropped', async (t) => {
  const { world, owner, raw, lines } = await connected()
  world.isLate = () => false
  const many = Array.from({ length: 300 }, () => MESSAGE)
  raw.send(...many)
  world.step()
  t.equal(owner.told.length, 256, 'what a read and a turn may have')
  await world.settle()
  t.equal(owner.told.length, 300)
  owner.told.length = 0
  raw.send(...many)
  world.step()
  lines.drop(AT)
  await world.settle()
  t.equal(owner.told.length, 257)
  t.equal(owner.told.at(-1), '1 closed')
  t.equal(raw.over, 'closed by the peer')
})

t.test('above the limit one connection is closed, and the reason counted', async (t) => {
  const world = new World()
  const { lines } = new Owner(world, 2)
  await world
    .host()
    .streams.listen({ address: '127.0.0.1', port: PORT }, (stream) => lines.accept(stream))
  const raws = [1, 2, 3].map(() => Raw.connect(world, { socketType: 'DEALER', port: PORT }))
  await world.settle()
  t.equal(lines.acceptedCount, 2)
  t.strictSame(lines.counters, { 'no place': 1 })
  t.strictSame(
    raws.map(({ over }) => over).filter((over) => over !== ''),
    ['closed by the peer'],
  )
  await Promise.all([lines.stop(), world.settle()])
})

t.test('a sealed service refuses an address whose handshakes fail too often', async (t) => {
  const world = new World()
  const host = world.host()
  const membership = new Membership(host, drawNetworkKey(testCiphers))
  const { lines } = new Owner(world, 200, { membership })
  t.throws(() => lines.keep(AT), /before prepare/, 'and not in the clear')
  lines.drop(AT)
  await membership.prepare()
  const connect = async (count: number) => {
    for (let left = count; left > 0; left--) {
      Raw.connect(world, { socketType: 'DEALER', port: PORT })
    }
    await world.settle()
  }
  await host.streams.listen({ address: '127.0.0.1', port: PORT }, (stream) => lines.accept(stream))
  await connect(100)
  t.strictSame(lines.counters, { 'refused: zmtp.md 2.4': 100 }, 'they do not encrypt')
  await connect(1)
  t.match(lines.counters, { 'refused: zmtp.md 2.4': 100, 'handshakes-flood': 1 })
  await world.advance(1_000)
  await connect(1)
  t.match(lines.counters, { 'refused: zmtp.md 2.4': 101, 'handshakes-flood': 1 })
  await Promise.all([lines.stop(), world.settle()])
})

/** This number of accepted connections, and their other ends. */
async function accepted(count: number) {
  const world = new World()
  const { lines } = new Owner(world, count)
  await world
    .host()
    .streams.listen({ address: '127.0.0.1', port: PORT }, (stream) => lines.accept(stream))
  const raws = Array.from({ length: count }, () =>
    Raw.connect(world, { socketType: 'DEALER', port: PORT }),
  )
  await world.settle()
  return { world, lines, raws }
}

t.test('reading one connection does not check all others', async (t) => {
  const { world, lines, raws } = await accepted(100)
  let lookCount = 0
  const { pollTimeout } = ZmtpConnection.prototype
  t.teardown(() => Object.assign(ZmtpConnection.prototype, { pollTimeout }))
  ZmtpConnection.prototype.pollTimeout = function () {
    lookCount++
    return pollTimeout.call(this)
  }
  for (const raw of raws) raw.send(MESSAGE)
  await world.settle()
  t.equal(lookCount, 100, 'once for each that was read')
  lines.handleTimeout(lines.pollTimeout() - 1, world.now)
  t.equal(lookCount, 100)
})

t.test('each deadline is handled on time', async (t) => {
  const { world, lines, raws } = await accepted(3)
  t.equal(lines.pollTimeout(), 5_000, 'of the handshakes')
  lines.handleTimeout(5_000, 5_000)
  t.equal(lines.pollTimeout(), Number.POSITIVE_INFINITY, 'which are done')
  // The peers promise to send again within 2.5 s and within 0.5 s.
  raws[0]?.stream.write(fromHex('0407 0450494e47 0019'))
  raws[1]?.stream.write(fromHex('0407 0450494e47 0005'))
  await world.settle()
  t.equal(lines.pollTimeout(), 500)
  world.now = 400
  raws[1]?.send(MESSAGE)
  await world.settle()
  lines.handleTimeout(500, 500)
  t.equal(lines.acceptedCount, 3)
  t.equal(lines.pollTimeout(), 900)
  lines.handleTimeout(900, 900)
  t.strictSame([lines.acceptedCount, lines.pollTimeout()], [2, 2_500])
  await Promise.all([lines.stop(), world.settle()])
})

t.test('an endpoint is dialled again on time', async (t) => {
  const world = new World()
  const { lines } = new Owner(world)
  lines.keep(AT)
  t.equal(lines.pollTimeout(), 5_000)
  await world.settle()
  const at = lines.pollTimeout()
  t.ok(at >= 50 && at <= 100, `${at} ms`)
  lines.handleTimeout(at, at)
  t.match(lines.targets, wholeList([{ state: 'dialling' }]))
  await Promise.all([lines.stop(), world.settle()])
})
