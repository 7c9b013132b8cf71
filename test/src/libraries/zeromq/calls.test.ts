import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import t from 'tap'
import * as zmq from '../../../../src/libraries/zeromq/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { NEEDS_PROC } from '../../../support/platform.ts'
import { ANY_PORT, compute, join, read, socketsOf } from '../../../support/sockets.ts'
import { catchWarnings } from '../../../support/warnings.ts'

t.test('the entry has the twenty names of the package zeromq', async (t) => {
  t.equal(Object.keys(zmq).length, 20)
  t.equal(zmq.version, '4.3.5')
})

/** How often a call is made before the event loop turns. */
async function callsInATurn(call) {
  let hasTurned = false
  setImmediate().then(() => {
    hasTurned = true
  })
  let count = 0
  for (; !hasTurned; count++) await call()
  return count
}

t.test('a loop of calls that never wait lets the event loop turn, also if they fail', async (t) => {
  const open = socketsOf(t)
  const push = open(zmq.Push)
  const pull = open(zmq.Pull, { receiveTimeout: 0 })
  const alone = open(zmq.Push, { sendTimeout: 0 })
  const router = open(zmq.Router, { mandatory: true })
  await join('inproc://a', pull, push)
  await join('inproc://b', router, open(zmq.Dealer))
  for (const call of [
    () => pull.receive().catch(() => {}),
    () => alone.send('a').catch(() => {}),
    () => router.send(['nobody', 'a']).catch(() => {}),
    () => push.send('a'),
  ]) {
    t.ok((await callsInATurn(call)) <= 512)
  }
})

t.test('a loop that works on each message lets the event loop turn between them', async (t) => {
  const open = socketsOf(t)
  const push = open(zmq.Push)
  const pull = open(zmq.Pull)
  await join('inproc://a', pull, push)
  for (const job of 'abcde') await push.send(job)
  t.ok((await callsInATurn(() => pull.receive().then(() => compute(6)))) <= 2)
})

t.test('only a call that really waits makes the socket busy', async (t) => {
  const push = socketsOf(t)(zmq.Push)
  push.connect('inproc://nobody')
  await Promise.all(Array.from({ length: 1_000 }, () => push.send('a')))
  const waiting = push.send('b')
  t.throws(() => push.send('c'), { code: 'EBUSY', errno: 16 })
  push.close()
  await t.rejects(waiting, { code: 'EAGAIN' })
  t.throws(() => push.send('d'), { code: 'EBADF' })
})

t.test('a small buffer can be used again while its message waits', async (t) => {
  const open = socketsOf(t)
  const push = open(zmq.Push, { sendHighWaterMark: 1 })
  const pull = open(zmq.Pull)
  push.connect('inproc://a')
  const buffer = Buffer.from('1')
  await push.send(buffer)
  const waiting = push.send(buffer.fill('2'))
  buffer.fill('3')
  await pull.bind('inproc://a')
  await waiting
  t.same([await read(pull), await read(pull)], ['1', '2'])
})

t.test('a call out of turn waits, and fails with EFSM only at its timeout', async (t) => {
  const open = socketsOf(t)
  const request = open(zmq.Request)
  const reply = open(zmq.Reply, { sendTimeout: 1 })
  await join('inproc://a', reply, request)
  await t.rejects(reply.send('early'), { code: 'EFSM' })
  await request.send('first')
  const second = request.send('second')
  await reply.send(await reply.receive())
  t.equal(await read(request), 'first')
  await second
  t.equal(await read(reply), 'second')
})

t.test('for await ends when the socket is closed', async (t) => {
  const pull = socketsOf(t)(zmq.Pull)
  setImmediate().then(() => pull.close())
  for await (const _ of pull) t.fail('there is no message')
  t.ok(pull.closed)
})

t.test('bindSync() knows the port or the failure at once', async (t) => {
  const open = socketsOf(t)
  const pull = open(zmq.Pull)
  const push = open(zmq.Push)
  pull.bindSync(ANY_PORT)
  const address = pull.lastEndpoint!
  t.match(address, /^tcp:\/\/127\.0\.0\.1:[1-9]\d+$/)
  t.throws(() => push.bindSync(address), { code: 'EADDRINUSE', address })
  await t.rejects(push.bind(address), { code: 'EADDRINUSE', message: 'Address already in use' })
  t.equal(push.lastEndpoint, null)
  pull.unbindSync(address)
  await push.bind(address)
})

t.test('wrong addresses fail with the codes of libzmq', async (t) => {
  const pull = socketsOf(t)(zmq.Pull)
  for (const [address, code] of [
    ['jobs', 'EINVAL'],
    ['udp://127.0.0.1:1', 'EPROTONOSUPPORT'],
    ['tcp://no-interface:1', 'ENODEV'],
  ] as const) {
    await t.rejects(pull.bind(address), { code, address })
  }
  t.throws(() => pull.disconnect('inproc://a'), { code: 'ENOENT' })
})

t.test('ipc removes no file that is not a socket', { skip: !zmq.capability.ipc }, async (t) => {
  const open = socketsOf(t)
  const first = open(zmq.Pull)
  await first.bind('ipc://*')
  first.close()
  const path = first.lastEndpoint!.slice('ipc://'.length)
  writeFileSync(path, 'data')
  t.teardown(() => rmSync(path))
  await t.rejects(open(zmq.Pull).bind(`ipc://${path}`), { code: 'EADDRINUSE' })
  t.throws(() => open(zmq.Pull).bindSync(`ipc://${path}`), { code: 'EADDRINUSE' })
  t.equal(readFileSync(path, 'utf8'), 'data')
  await t.rejects(open(zmq.Pull).bind(`ipc://${path}${'a'.repeat(108)}`), { code: 'ENAMETOOLONG' })
})

t.test('an abstract name of ipc is that of libzmq, or refused', NEEDS_PROC, async (t) => {
  const name = `@lyre-${process.pid}`
  await socketsOf(t)(zmq.Pull)
    .bind(`ipc://${name}`)
    .then(
      () => t.match(readFileSync('/proc/net/unix', 'utf8'), ` ${name}\n`),
      (error) => t.match(error, { code: 'EPROTONOSUPPORT', message: /Node\.js 22/ }),
    )
})

t.test('an ipc server removes only its own file', { skip: !zmq.capability.ipc }, async (t) => {
  const open = socketsOf(t)
  const first = open(zmq.Pull)
  const second = open(zmq.Pull)
  const push = open(zmq.Push)
  await first.bind('ipc://*')
  await second.bind(first.lastEndpoint!)
  first.close()
  push.connect(second.lastEndpoint!)
  await push.send('a')
  t.equal(await read(second), 'a')
  second.close()
  t.notOk(existsSync(second.lastEndpoint!.slice('ipc://'.length)))
})

t.test('options are honoured, ignored or refused, and never misspelt', async (t) => {
  const open = socketsOf(t, new zmq.Context({ maxSockets: 1, ioThreads: 4 }))
  t.throws(() => open(zmq.Dealer, { socksProxy: 'proxy:1' }), /support the option socksProxy/)
  t.throws(() => open(zmq.Dealer, { lingre: 0 } as never), TypeError)
  t.throws(() => open(zmq.Dealer, { linger: '0' } as never), TypeError)
  t.throws(() => open(zmq.Dealer, { curveServerKey: 'short' }), { code: 'EINVAL' })
  const dealer = open(zmq.Dealer, { rate: 5, routingId: 'ä' })
  t.same([dealer.rate, dealer.routingId, dealer.linger, dealer.type], [5, 'ä', -1, 5])
  const warnings = catchWarnings(t)
  t.throws(() => open(zmq.Dealer), { code: 'EMFILE' })
  t.match(warnings, wholeList([/reached its maxSockets/]))
})

t.test('events tell the life of a connection, and end with the socket', async (t) => {
  const open = socketsOf(t)
  const pull = open(zmq.Pull)
  const push = open(zmq.Push)
  const { events } = pull
  await join(ANY_PORT, pull, push)
  const types: string[] = []
  for await (const { type } of events) {
    types.push(type)
    if (type === 'handshake') push.close()
    if (type === 'disconnect') pull.close()
  }
  t.equal(types.join(' '), 'bind accept handshake disconnect close end')
})
