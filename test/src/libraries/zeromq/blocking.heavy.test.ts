/**
 * A program that blocks its event loop loses nothing without a word. The peers close on the same
 * thread, right before the block.
 */

import { once } from 'node:events'
import { connect } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { systemSocketHost } from '../../../../src/host/system/socket-host.ts'
import * as zmq from '../../../../src/libraries/zeromq/index.ts'
import { createContextState } from '../../../../src/libraries/zeromq/sockets/context.ts'
import { CoreSocket } from '../../../../src/libraries/zeromq/sockets/core-socket.ts'
import { Heard } from '../../../support/heard.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { framesOf } from '../../../support/patterns.ts'
import { ANY_PORT, eventOf, mutePeer, read, socketsOf } from '../../../support/sockets.ts'

/** A socket whose clock jumps in place of a real block. */
function blocking(t: Test, type: CoreSocket['type']) {
  let blockedMs = 0
  const warnings = new Heard<string>()
  const { clock } = systemSocketHost
  const host = {
    ...systemSocketHost,
    clock: { ...clock, now: () => clock.now() + blockedMs },
    busyMs: () => blockedMs,
    warn: (text: string) => warnings.add(text),
  }
  const socket = new CoreSocket(type, createContextState(host))
  Object.assign(socket.settings, { linger: 0, reconnectInterval: 1 })
  t.teardown(() => socket.close())
  return {
    socket,
    warnings,
    bind: () => socket.bind(ANY_PORT),
    send: (text: string) => socket.send(framesOf(text)),
    block(ms = 5_000): void {
      blockedMs += ms
    },
  }
}

/** A peer whose end the other side has not read when the function returns. */
async function closingPeer(t: Test, bound: CoreSocket, type: 'PULL' | 'REQ') {
  const tcp = await mutePeer(t, bound, type)
  await setImmediate()
  await setImmediate()
  return tcp
}

for (const how of ['send', 'trySend'] as const) {
  t.test(`after a long turn, ${how}() writes nothing into a closed connection`, async (t) => {
    const { socket, block, send, warnings } = blocking(t, 'PUSH')
    const first = socketsOf(t)(zmq.Pull)
    await first.bind(ANY_PORT)
    const address = first.lastEndpoint as string
    socket.connect(address)
    await send('started')
    await read(first)
    first.close()
    block()
    await socket[how](framesOf('result'))
    const second = socketsOf(t)(zmq.Pull)
    await second.bind(address)
    t.same([await read(second), warnings.items], ['result', []])
  })
}

t.test('a bound PUSH keeps its task for the next worker, if the last has left', async (t) => {
  const { socket, bind, block, send } = blocking(t, 'PUSH')
  await bind()
  ;(await closingPeer(t, socket, 'PULL')).destroy()
  block()
  const sending = send('task')
  const worker = socketsOf(t)(zmq.Pull)
  worker.connect(socket.lastEndpoint as string)
  await sending
  t.equal(await read(worker), 'task')
})

t.test('messages that wait for a poll keep their order, also if the socket closes', async (t) => {
  const { socket, block, send } = blocking(t, 'PUSH')
  const pull = socketsOf(t)(zmq.Pull)
  await pull.bind(ANY_PORT)
  socket.connect(pull.lastEndpoint as string)
  await send('first')
  await read(pull)
  block()
  const texts = ['a', 'b', 'c']
  for (const text of texts) void send(text)
  socket.close()
  for (const text of texts) t.equal(await read(pull), text)
})

t.test('a burst after a long turn does not overflow a small queue', async (t) => {
  const { socket, bind, block } = blocking(t, 'XPUB')
  socket.settings.sendHighWaterMark = 3
  await bind()
  const subscriber = socketsOf(t)(zmq.Subscriber)
  subscriber.subscribe()
  subscriber.connect(socket.lastEndpoint as string)
  await socket.receive(String)
  block()
  const texts = [...'abcdefgh']
  for (const text of [...texts, 'end']) socket.trySend(framesOf(text))
  await setImmediate()
  socket.trySend(framesOf('end'))
  for (const text of texts) t.equal(await read(subscriber), text)
})

t.test('a request after a long turn does not get the reply of the one before', async (t) => {
  const { socket, block, send } = blocking(t, 'REQ')
  Object.assign(socket.settings, { relaxed: true, correlate: true })
  const server = socketsOf(t)(zmq.Reply)
  await server.bind(ANY_PORT)
  socket.connect(server.lastEndpoint as string)
  const echo = async () => server.send(await server.receive())
  await send('slow')
  await echo()
  while (!socket.isReadable) await setImmediate()
  block()
  void send('next')
  const reply = socket.receive(([frame]) => Buffer.from(frame as Uint8Array).toString())
  await echo()
  t.equal(await reply, 'next')
})

t.test('a loop over two sockets keeps up with a program that is busy in each turn', async (t) => {
  const { socket: pull, block } = blocking(t, 'PULL')
  const push = new CoreSocket('PUSH', pull.context)
  t.teardown(() => push.close())
  await pull.bind('inproc://busy')
  push.connect('inproc://busy')
  let turnCount = 0
  let isDone = false
  const busy = (async () => {
    for (; !isDone; turnCount++) block((await setImmediate(6)) as number)
  })()
  await setImmediate()
  for (let count = 0; count < 100; count++) {
    await push.send(framesOf('wind'))
    await pull.receive(String)
  }
  isDone = true
  await busy
  t.ok(turnCount < 100, `${turnCount} turns for 100 messages`)
})

t.test('a result leaves before the program gets its next job', async (t) => {
  const { socket, block, send } = blocking(t, 'DEALER')
  const peer = socketsOf(t)(zmq.Dealer)
  await peer.bind(ANY_PORT)
  socket.connect(peer.lastEndpoint as string)
  await peer.send('job')
  while (!socket.isReadable) await setImmediate()
  block()
  void send('result')
  t.equal(await socket.receive(() => socket.context.sendHold.isHolding), false)
})

t.test('a program that stays busy waits for only one poll', async (t) => {
  const { socket, block, send } = blocking(t, 'PUB')
  block()
  void send('wind')
  for (let turn = 0; turn < 2; turn++) {
    block()
    await setImmediate()
  }
  t.notOk(socket.context.sendHold.isHolding)
})

t.test('a task that dies with the queue of its worker is reported', async (t) => {
  const { socket, bind, block, warnings } = blocking(t, 'PUSH')
  await bind()
  ;(await closingPeer(t, socket, 'PULL')).destroy()
  block()
  socket.trySend(framesOf('task'))
  t.match(await warnings.next('a warning'), /closed its connection while this program blocked/)
})

t.test('a server warns if a client has given up on its heartbeats', async (t) => {
  const { socket, bind, block, warnings } = blocking(t, 'REP')
  await bind()
  const tcp = await closingPeer(t, socket, 'REQ')
  tcp.write(Buffer.from('\x04\x07\x04PING\0\0', 'latin1'))
  tcp.destroy()
  block()
  t.match(await warnings.next('a warning'), /answered no heartbeat/)
})

t.test('a publisher warns if a block has kept a subscriber from connecting', async (t) => {
  const { socket, block, send, warnings } = blocking(t, 'PUB')
  const subscriber = socketsOf(t)(zmq.Subscriber)
  await subscriber.bind(ANY_PORT)
  socket.connect(subscriber.lastEndpoint as string)
  block()
  await Promise.all([send('news'), eventOf(subscriber, 'handshake')])
  t.match(await warnings.next('a warning'), /has missed the messages/)
})

t.test('a publisher in an endless loop warns once, without the event loop', async (t) => {
  const { socket, bind, block, warnings } = blocking(t, 'PUB')
  await bind()
  for (let count = 0; count < 10; count++) {
    block(1_000)
    socket.trySend(framesOf('wind'))
  }
  t.match(warnings.items, { length: 1, 0: /never returns to the event loop/ })
})

t.test('a peer with ZMTP 2.0 is named as the cause', async (t) => {
  const { socket, bind, warnings } = blocking(t, 'SUB')
  await bind()
  const tcp = connect(Number(socket.lastEndpoint?.split(':')[2]), '127.0.0.1').resume()
  tcp.write(Buffer.from('ff00000000000000017f0101', 'hex'))
  await once(tcp, 'close')
  t.match(warnings.items, wholeList([/ZMTP before 3.0/]))
})

t.test('a subscriber warns if its block has kept it from a publisher', async (t) => {
  const { socket, block, warnings } = blocking(t, 'SUB')
  const publisher = socketsOf(t)(zmq.Publisher)
  await publisher.bind(ANY_PORT)
  socket.connect(publisher.lastEndpoint as string)
  block()
  t.match(await warnings.next('a warning'), /its peer has dropped what it sent/)
})

t.test('a peer that has come and gone during a block is reported', async (t) => {
  const { socket, bind, block, warnings } = blocking(t, 'PULL')
  await bind()
  connect(Number(socket.lastEndpoint?.split(':')[2]), '127.0.0.1')
    .resume()
    .end()
  block()
  t.match(await warnings.next('a warning'), /given up its handshake/)
})

t.test('a subscriber warns if its publisher has restarted during a block', async (t) => {
  const { socket, block, warnings } = blocking(t, 'SUB')
  const publisher = socketsOf(t)(zmq.Publisher)
  await publisher.bind(ANY_PORT)
  const address = publisher.lastEndpoint as string
  socket.settings.reconnectInterval = 50
  const events = new Heard<string>()
  socket.monitors.add(({ type }) => events.add(type))
  socket.connect(address)
  await events.next('the handshake', (type) => type === 'handshake')
  publisher.close()
  block()
  await socketsOf(t)(zmq.Publisher).bind(address)
  t.match(await warnings.next('a warning'), /its peer has dropped what it sent/)
})
