/** The API of version 5. Programs that need a process of their own use the build. */

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { inherits, promisify } from 'node:util'
import t, { type Test } from 'tap'
import * as zmq from '../../../../src/libraries/zeromq/v5-compat/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url))
const ANY_PORT = 'tcp://127.0.0.1:*'
let nameCount = 0

function open(t: Test, type: zmq.SocketType, options: Partial<zmq.NamedOptions> = {}): zmq.Socket {
  const socket = zmq.socket(type, { linger: 0, ...options })
  t.teardown(() => void socket.close())
  return socket
}

function join(bound: zmq.Socket, dialling: zmq.Socket, at = `inproc://v5-${nameCount++}`): void {
  dialling.connect(bound.bindSync(at).last_endpoint)
}

/** The next messages, with `|` between their frames. */
function collect(socket: zmq.Socket, count: number): Promise<string[]> {
  const messages: string[] = []
  return new Promise((resolve) => {
    socket.on('message', (...frames) => {
      if (messages.push(frames.join('|')) === count) resolve(messages)
    })
  })
}

function send(socket: zmq.Socket, message: string[]): Promise<Error | undefined> {
  return new Promise((resolve) => socket.send(message, 0, resolve))
}

async function run(t: Test, program: string): Promise<string> {
  const args = ['--input-type=module', '-e', `import zmq from 'lyre/zeromq/v5-compat'\n${program}`]
  const running = promisify(execFile)(process.execPath, args, { cwd: ROOT })
  t.teardown(() => void running.child.kill())
  return (await running).stdout
}

t.test('requests wait in a queue for their turn, also if the replies come later', async (t) => {
  const rep = open(t, 'rep')
  const req = open(t, 'req')
  rep.on('message', (frame) => setImmediate(() => rep.send(['got', frame])))
  req.send('a').send(2).send(Buffer.from('c'))
  join(rep, req, ANY_PORT)
  t.same(await collect(req, 3), ['got|a', 'got|2', 'got|c'])
})

t.test('frames with ZMQ_SNDMORE form one message, and callbacks come later', async (t) => {
  const pull = open(t, 'pull')
  const push = open(t, 'push')
  join(pull, push)
  const calls: string[] = []
  const reused = Buffer.from('a')
  push.send(reused, zmq.ZMQ_SNDMORE, () => calls.push('first'))
  push.send([reused.fill('b'), 'c'], 0, () => calls.push('second'))
  t.same(calls, [])
  t.same(await collect(pull, 1), ['a|b|c'])
  t.same(calls, ['first', 'second'])
})

t.test('messages beyond the high-water marks wait, and keep their order', async (t) => {
  const pull = open(t, 'pull')
  const push = open(t, 'push')
  join(pull, push)
  const sent = Array.from({ length: 5_000 }, (_, index) => String(index))
  for (const text of sent) push.send(text)
  t.equal((await collect(pull, sent.length)).join(), sent.join())
})

t.test('a paused socket emits nothing, and read() takes its messages', async (t) => {
  const pull = open(t, 'pull')
  const push = open(t, 'push')
  join(pull, push)
  pull.pause()
  const emitted = collect(pull, 1)
  t.equal(pull.read(), null)
  await send(push.send('a'), ['b'])
  await new Promise(setImmediate)
  t.equal(pull.getsockopt(zmq.ZMQ_EVENTS), zmq.ZMQ_POLLIN)
  t.same(pull.read(), [Buffer.from('a')])
  pull.resume()
  t.same(await emitted, ['b'])
})

t.test('a listener that throws causes an error event, and later messages arrive', async (t) => {
  const pull = open(t, 'pull')
  const push = open(t, 'push')
  join(pull, push)
  const messages = collect(pull, 2)
  pull.once('message', () => JSON.parse('{'))
  push.send('a').send('b')
  t.type((await once(pull, 'error'))[0], SyntaxError)
  t.same(await messages, ['a', 'b'])
})

t.test('a failure goes to the callback, or else to the error event', async (t) => {
  const router = open(t, 'router').setsockopt(zmq.ZMQ_ROUTER_MANDATORY, 1)
  t.match(await send(router, ['nobody', 'a']), { code: 'EHOSTUNREACH' })
  const failed = once(router, 'error')
  router.send(['nobody', 'a'])
  t.match(await failed, wholeList([{ code: 'EHOSTUNREACH' }]))
  t.match(await new Promise((done) => router.bind('nowhere', done)), { code: 'EINVAL' })
  t.match(await once(router.bind('nowhere'), 'error'), wholeList([{ code: 'EINVAL' }]))
})

t.test('send() throws a failure that has neither a callback nor a listener', async (t) => {
  const router = open(t, 'router').setsockopt(zmq.ZMQ_ROUTER_MANDATORY, 1)
  t.throws(() => router.send(['nobody', 'a']), { code: 'EHOSTUNREACH' })
})

t.test('a loop that awaits the callback of send() lets the event loop turn', async (t) => {
  const publisher = open(t, 'pub')
  let count = 0
  const turned = new Promise((resolve) => setImmediate(() => resolve(count)))
  for (; count < 600; count++) await send(publisher, ['a'])
  t.ok((await turned) < 600)
})

t.test('close() lets the messages beyond the high-water marks linger', async (t) => {
  const push = open(t, 'push', { hwm: 1, linger: -1 })
  const pull = open(t, 'pull')
  join(pull, push, ANY_PORT)
  push.send('a').send('b').send('c').close()
  t.same(await collect(pull, 3), ['a', 'b', 'c'])
})

t.test('close() fails the callbacks of waiting and later messages', async (t) => {
  const push = open(t, 'push')
  const waiting = send(push, ['a'])
  t.equal(push.close().closed, true)
  t.match(await waiting, { code: 'EAGAIN' })
  t.match(await send(push.send('dropped'), ['b']), { code: 'EBADF' })
})

t.test('options have numbers and names', async (t) => {
  const dealer = open(t, 'xreq', { identity: 'me' })
  t.equal(dealer.getsockopt(zmq.ZMQ_IDENTITY), 'me')
  t.equal(dealer.setsockopt('backlog', 7).backlog, 7)
  t.equal(dealer.setsockopt(zmq.ZMQ_IPV4ONLY, 0).getsockopt(zmq.ZMQ_IPV6), 1)
  t.equal(dealer.getsockopt(zmq.ZMQ_TYPE), zmq.types.dealer)
  for (const option of [zmq.ZMQ_FD, zmq.ZMQ_ROUTER_RAW, 'constructor']) {
    t.throws(() => dealer.getsockopt(option), { code: 'EINVAL' })
  }
  t.throws(() => dealer.setsockopt(zmq.ZMQ_TCP_ACCEPT_FILTER, '127.0.0.1'), { code: 'ENOTSUP' })
  t.throws(() => zmq.socket('constructor' as 'req'), /Invalid socket type/)
})

t.test('sockets with keys of curveKeypair() talk, and a monitor reports that', async (t) => {
  const server = zmq.curveKeypair()
  const client = zmq.curveKeypair()
  const pull = open(t, 'pull', { curve_server: 1, curve_secretkey: server.secret }).monitor()
  const push = open(t, 'push', { curve_serverkey: server.public, curve_secretkey: client.secret })
  const events = Promise.all(['listen', 'accept', 'disconnect'].map((name) => once(pull, name)))
  await once(pull.bind(ANY_PORT), 'bind')
  push.connect(pull.last_endpoint).send('a')
  t.same([await collect(pull, 1), pull.mechanism], [['a'], 2])
  push.close()
  t.same(await events, Array(3).fill([0, pull.last_endpoint]))
})

t.test('a monitor reports that close() has released the address', async (t) => {
  const pull = open(t, 'pull').monitor()
  await once(pull.bind(ANY_PORT), 'bind')
  const address = pull.last_endpoint
  t.same(await once(pull.close(), 'close'), [0, address])
})

t.test('a program inherits from Socket with call(), and with a class', async (t) => {
  function Old(this: zmq.Socket): void {
    zmq.Socket.call(this, 'pair')
  }
  inherits(Old, zmq.Socket)
  class Modern extends zmq.Socket {}
  const old = Reflect.construct(Old, []) as zmq.Socket
  const modern = new Modern('pair')
  t.teardown(() => void [old.close(), modern.close()])
  join(old, modern)
  modern.send('a')
  t.same(await collect(old, 1), ['a'])
})

t.test('a proxy passes subscriptions one way, and messages the other way', async (t) => {
  const sub = open(t, 'sub')
  const xpub = open(t, 'xpub')
  const xsub = open(t, 'xsub')
  const pub = open(t, 'xpub')
  const captured = open(t, 'pull')
  const capture = open(t, 'push')
  join(xpub, sub)
  join(xsub, pub)
  join(captured, capture)
  t.throws(() => zmq.proxy(xsub, xpub), /wrong socket order/)
  zmq.proxy(xpub, xsub, capture)
  sub.subscribe('a')
  await once(pub, 'message')
  pub.send('b').send('a1')
  t.same(await Promise.all([collect(sub, 1), collect(captured, 1)]), [['a1'], ['a1']])
})

t.test('an open socket keeps the process alive, unless unref() was called', async (t) => {
  const closeAfter = (calls: string, ms: number): Promise<string> =>
    run(
      t,
      `const socket = zmq.socket('pull'); ${calls}
      setTimeout(() => console.log(socket.close().closed), ${ms}).unref()`,
    )
  const programs = [
    closeAfter('', 20),
    closeAfter('socket.unref()', 20_000),
    closeAfter('socket.unref(); socket.ref()', 20),
  ]
  t.same(await Promise.all(programs), ['true\n', '', 'true\n'])
})
