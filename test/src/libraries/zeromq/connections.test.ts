import { once } from 'node:events'
import { setImmediate } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { systemSocketHost } from '../../../../src/host/system/socket-host.ts'
import { SocketStream } from '../../../../src/host/system/socket-stream.ts'
import * as zmq from '../../../../src/libraries/zeromq/index.ts'
import { createContextState } from '../../../../src/libraries/zeromq/sockets/context.ts'
import { CoreSocket } from '../../../../src/libraries/zeromq/sockets/core-socket.ts'
import {
  ANY_PORT,
  compute,
  eventOf,
  join,
  mutePeer,
  read,
  socketsOf,
} from '../../../support/sockets.ts'

/** A PUSH that is connected to a PULL, and counts its writes. */
async function countingPush(t: Test) {
  const pull = socketsOf(t)(zmq.Pull)
  const counted = { writes: 0 }
  const connect: typeof systemSocketHost.connect = (...all) => {
    const stream = systemSocketHost.connect(...all)
    const write = stream.write.bind(stream)
    stream.write = (...parts) => ++counted.writes > 0 && write(...parts)
    return stream
  }

  const push = new CoreSocket(
    'PUSH',
    createContextState({ ...systemSocketHost, connect, busyMs: undefined }),
  )
  t.teardown(() => push.close())
  await pull.bind(ANY_PORT)
  push.connect(pull.lastEndpoint!)

  /** @returns the writes before the turn has ended. */
  const burst = async (count: number): Promise<number> => {
    counted.writes = 0
    for (let index = 0; index < count; index++) push.trySend([Uint8Array.of(1)])
    const { writes } = counted
    await setImmediate()
    return writes
  }

  await burst(1)
  await pull.receive()
  await setImmediate()
  return burst
}

t.test('the first 16 messages of a turn leave at once, until a turn has more', async (t) => {
  const burst = await countingPush(t)
  const writes = []
  for (const count of [1, 16, 100, 100, 1, 1, 100, 0, 1]) writes.push(await burst(count))
  t.same(writes, [1, 16, 16, 0, 0, 1, 16, 0, 1])
})

t.test('a message that arrived while we were busy beats receiveTimeout', async (t) => {
  const open = socketsOf(t)
  const push = open(zmq.Push)
  const pull = open(zmq.Pull)
  await join(ANY_PORT, pull, push)
  await push.send('first')
  await read(pull)
  await setImmediate()
  pull.receiveTimeout = 1
  const waiting = read(pull)
  await push.send('in time')
  compute(5)
  t.equal(await waiting, 'in time')
  await t.rejects(pull.receive(), { code: 'EAGAIN' })
})

t.test('a peer that answers no PING is dropped, but not because we were busy', async (t) => {
  const pull = socketsOf(t)(zmq.Pull, { heartbeatInterval: 5 })
  const types: string[] = []
  const dropped = eventOf(pull, 'disconnect').then(() => types.push('dropped'))
  await pull.bind(ANY_PORT)
  const peer = await mutePeer(t, pull, 'PUSH')
  await new Promise<void>((resolve) =>
    peer.once('data', () => {
      peer.write('\0\x01a')
      compute(20)
      resolve()
    }),
  )
  types.push(await read(pull))
  await dropped
  t.same(types, ['a', 'dropped'])
})

t.test('a paused connection is not silent, and what it has read outlives it', async (t) => {
  const pull = socketsOf(t)(zmq.Pull, {
    receiveHighWaterMark: 1,
    heartbeatInterval: 1,
    heartbeatTimeout: 30,
  })
  const dropped = eventOf(pull, 'disconnect')
  await pull.bind(ANY_PORT)
  const peer = await mutePeer(t, pull, 'PUSH')
  peer.write('\0\x01a\0\x01b\0\x01c')
  for (let count = 0; count < 50; count++) await once(peer, 'data')
  peer.destroy()
  await dropped
  t.same([await read(pull), await read(pull), await read(pull)], ['a', 'b', 'c'])
})

t.test('a message above maxMessageSize is refused when it is announced', async (t) => {
  const pull = socketsOf(t)(zmq.Pull, { maxMessageSize: 4 })
  const dropped = eventOf(pull, 'disconnect')
  await pull.bind(ANY_PORT)
  const peer = await mutePeer(t, pull, 'PUSH')
  peer.write('\x01\x02ab\0\x02cd\x01\x02ef\0\x03')
  await dropped
  t.same([await read(pull), pull.readable], ['ab|cd', false])
})

t.test('without a limit, a message may have many frames, but not 2 GiB', async (t) => {
  const open = socketsOf(t)
  const push = open(zmq.Push)
  const pull = open(zmq.Pull)
  const dropped = eventOf(pull, 'disconnect')
  await join(ANY_PORT, pull, push)
  await push.send(Array(1_100).fill(Buffer.alloc(4_097)))
  t.equal((await pull.receive()).length, 1_100)
  const peer = await mutePeer(t, pull, 'PUSH')
  peer.write(Uint8Array.of(2, 0, 0, 0, 0, 0x80, 0, 0, 0))
  await t.resolves(dropped)
})

t.test('messages wait for a late peer, unless immediate is set', async (t) => {
  const open = socketsOf(t)
  const first = open(zmq.Pull)
  const second = open(zmq.Pull)
  const push = open(zmq.Push, { reconnectInterval: 1, reconnectMaxInterval: 4 })
  const immediate = open(zmq.Push, { immediate: true })
  await join(ANY_PORT, first, push, immediate)
  first.close()
  await push.send('a')
  t.notOk(immediate.writable)
  const intervals: number[] = []
  for await (const event of push.events) {
    if (event.type === 'connect:retry' && intervals.push(event.interval) === 4) break
  }
  t.same(intervals.slice(-2), [4, 4])
  await second.bind(first.lastEndpoint!)
  t.equal(await read(second), 'a')
})

for (const address of [ANY_PORT, 'inproc://a']) {
  t.test(`unbind() keeps the messages that have arrived at ${address}`, async (t) => {
    const open = socketsOf(t)
    const push = open(zmq.Push)
    const pull = open(zmq.Pull)
    await join(address, pull, push)
    await push.send('a')
    while (!pull.readable) await setImmediate()
    await pull.unbind(pull.lastEndpoint!)
    t.ok(pull.readable)
  })
}

t.test('with conflate, receive() first reads what waits in the system', async (t) => {
  const open = socketsOf(t)
  const push = open(zmq.Push)
  const pull = open(zmq.Pull, { conflate: true })
  await join(ANY_PORT, pull, push)
  await push.send('first')
  await pull.receive()
  await push.send('old')
  while (!pull.readable) await setImmediate()
  await push.send('new')
  compute(100)
  t.equal(await read(pull), 'new')
})

t.test('a socket warns once of a peer that it refuses again and again', async (t) => {
  const warnings: string[] = []
  const host = { ...systemSocketHost, warn: (message: string) => warnings.push(message) }
  const router = new CoreSocket('ROUTER', createContextState(host))
  t.teardown(() => router.close())
  await router.bind(ANY_PORT)
  // It keeps the process alive.
  router.receive(String).catch(() => {})
  let refusedCount = 0
  await new Promise<void>((resolve) => {
    router.monitors.add(({ type }) => type === 'disconnect' && ++refusedCount === 2 && resolve())
    for (const _ of 'ab') {
      socketsOf(t)(zmq.Dealer, { routingId: 'a', reconnectInterval: 1 }).connect(
        router.lastEndpoint!,
      )
    }
  })
  t.match(warnings.join('|'), /^[^|]*routingId is in use[^|]*$/)
})

for (const address of [ANY_PORT, ...(zmq.capability.ipc ? ['ipc://*'] : [])]) {
  t.test(
    `a failed write to ${address} loses nothing that has arrived`,
    { skip: process.platform !== 'linux' },
    async (t) => {
      const dealer = socketsOf(t)(zmq.Dealer, { receiveHighWaterMark: 1 })
      const dropped = eventOf(dealer, 'disconnect')
      await dealer.bind(address)
      const peer = await mutePeer(t, dealer, 'DEALER')
      peer.write('\0\x01a')
      while (!dealer.readable) await setImmediate()
      await once(peer.end('\0\x01b'), 'finish')
      await once(peer.destroy(), 'close')
      const answer = async () => {
        for (const reply of 'xyz') await dealer.send(reply)
      }
      // Once the connection has dropped, a further send() waits for another peer.
      await Promise.race([answer(), dropped])
      await dropped
      t.same([await read(dealer), dealer.readable], ['a', true])
    },
  )
}

t.test('empty frames count against maxMessageSize', async (t) => {
  const open = socketsOf(t)
  const push = open(zmq.Push)
  const pull = open(zmq.Pull, { maxMessageSize: 16_000 })
  const dropped = eventOf(pull, 'disconnect')
  await join(ANY_PORT, pull, push)
  for (const count of [1_000, 1_001]) await push.send(Array(count).fill(''))
  await dropped
  t.same([(await pull.receive()).length, pull.readable], [1_000, false])
})

t.test('a dial that meets itself is no connection', async (t) => {
  const seen: string[] = []
  const self = { localPort: 7, remotePort: 7, localAddress: '::1', remoteAddress: '::1' }
  const stream = new SocketStream()
  stream.attach({
    ...self,
    on() {},
    once() {},
    resume() {},
    resetAndDestroy: () => seen.push('reset'),
  })
  stream.start({ open: () => seen.push('open') })
  stream.handleEvent('connect', undefined)
  t.same(seen, ['reset'])
})
