import { once } from 'node:events'
import { connect } from 'node:net'
import t from 'tap'
import * as zmq from '../../../../src/libraries/zeromq/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { ANY_PORT, eventOf, join, read, socketsOf } from '../../../support/sockets.ts'
import { catchWarnings } from '../../../support/warnings.ts'

for (const address of [ANY_PORT, 'inproc://a', ...(zmq.capability.ipc ? ['ipc://*'] : [])]) {
  t.test(`requests pass a proxy over ${address}`, async (t) => {
    const open = socketsOf(t)
    const request = open(zmq.Request)
    const reply = open(zmq.Reply)
    const proxy = new zmq.Proxy(open(zmq.Router), open(zmq.Dealer))
    await join(address, proxy.frontEnd, request)
    await join(address.replace('//a', '//b'), proxy.backEnd, reply)
    const running = proxy.run()
    await request.send(['a', null, 1])
    await reply.send([await read(reply), 'b'])
    t.equal(await read(request), 'a||1|b')
    proxy.terminate()
    await running
    t.ok(proxy.frontEnd.closed && proxy.backEnd.closed)
  })

  t.test(`small marks lose no message over ${address}`, async (t) => {
    const open = socketsOf(t)
    const push = open(zmq.Push, { sendHighWaterMark: 2, linger: -1 })
    const pull = open(zmq.Pull, { receiveHighWaterMark: 2 })
    await join(address, pull, push)
    const sizes = Array.from({ length: 1_200 }, (_, index) => (index % 50 === 0 ? 500_000 : index))
    const sending = (async () => {
      for (const size of sizes) await push.send(Buffer.alloc(size, size))
      push.close()
    })()
    const isWhole = ([frame]: Buffer[], size: number) => frame!.equals(Buffer.alloc(size, size))
    let wholeCount = 0
    for (const size of sizes) if (isWhole(await pull.receive(), size)) wholeCount++
    await sending
    t.equal(wholeCount, sizes.length)
  })

  t.test(`an XPUB learns topics, and cancels them for a peer that left ${address}`, async (t) => {
    const open = socketsOf(t)
    const publisher = open(zmq.XPublisher)
    const subscriber = open(zmq.Subscriber)
    const topic = 'a'.repeat(16_374)
    subscriber.subscribe(topic)
    await join(address, publisher, subscriber)
    t.equal(await read(publisher), `\x01${topic}`)
    await publisher.send('b')
    await publisher.send([topic, 'c'])
    t.equal(await read(subscriber), `${topic}|c`)
    subscriber.close()
    t.equal(await read(publisher), `\0${topic}`)
  })

  t.test(`a SUB sends its topics to the next publisher at ${address}`, async (t) => {
    const open = socketsOf(t)
    const first = open(zmq.XPublisher)
    const second = open(zmq.XPublisher)
    const subscriber = open(zmq.Subscriber, { reconnectInterval: 1 })
    await join(address, first, subscriber)
    subscriber.subscribe('a')
    await read(first)
    first.close()
    await second.bind(first.lastEndpoint!)
    t.equal(await read(second), '\x01a')
  })

  t.test(`each frame from ${address} has its own ArrayBuffer`, async (t) => {
    const open = socketsOf(t)
    const push = open(zmq.Push)
    const pull = open(zmq.Pull)
    await join(address, pull, push)
    const sizes = [0, 8, 100, 200, 2_000, 200_000]
    await push.send(sizes.map((size) => 'x'.repeat(size)))
    const frames = await pull.receive()
    t.ok(frames.every(Buffer.isBuffer))
    t.same(
      frames.map(({ buffer }) => buffer.byteLength),
      sizes,
    )
  })
}

t.test(
  'inproc shares large frames, and its peer may bind after the sender has closed',
  async (t) => {
    const open = socketsOf(t)
    const push = open(zmq.Push, { linger: -1 })
    const pull = open(zmq.Pull)
    const large = Buffer.alloc(1_000)
    push.connect('inproc://late')
    await push.send(large)
    push.close()
    await pull.bind('inproc://late')
    t.equal((await pull.receive())[0]!.buffer, large.buffer)
  },
)

t.test('a ROUTER with handover talks to the newer peer with an id', async (t) => {
  const open = socketsOf(t)
  const router = open(zmq.Router, { handover: true })
  const options = { routingId: 'bob', probeRouter: true, reconnectInterval: -1 }
  const older = open(zmq.Dealer, options)
  const newer = open(zmq.Dealer, options)
  const dismissed = eventOf(older, 'disconnect')
  await join(ANY_PORT, router, older)
  t.equal(await read(router), 'bob|')
  newer.connect(router.lastEndpoint!)
  await Promise.all([read(router), dismissed])
  await router.send(['bob', 'hello'])
  t.equal(await read(newer), 'hello')
})

t.test('a STREAM talks plain TCP, and closes after its last bytes', async (t) => {
  const stream = socketsOf(t)(zmq.Stream)
  await stream.bind(ANY_PORT)
  const tcp = connect(Number(stream.lastEndpoint!.split(':')[2]), '127.0.0.1')
  tcp.write('ping')
  const [id, greeting] = await stream.receive()
  t.same([greeting.length, String((await stream.receive())[1])], [0, 'ping'])
  await stream.send([id, 'pong'])
  await stream.send([id, null])
  const [[bytes]] = await Promise.all([once(tcp, 'data'), once(tcp, 'close')])
  t.equal(String(bytes), 'pong')
})

t.test('a proxy drops the topics that its front end cannot pass on', async (t) => {
  const open = socketsOf(t)
  const proxy = new zmq.Proxy(open(zmq.Pull), open(zmq.XPublisher))
  const push = open(zmq.Push)
  const subscriber = open(zmq.Subscriber)
  await join('inproc://in', proxy.frontEnd, push)
  await join('inproc://out', proxy.backEnd, subscriber)
  const running = proxy.run()
  subscriber.subscribe()
  await push.send('a')
  t.equal(await read(subscriber), 'a')
  proxy.terminate()
  await t.resolves(running)
})

t.test('the second peer of a PAIR keeps its messages until the first has gone', async (t) => {
  const warnings = catchWarnings(t)
  const open = socketsOf(t)
  const bound = open(zmq.Pair)
  const first = open(zmq.Pair)
  const second = open(zmq.Pair)
  await join(ANY_PORT, bound, first)
  await first.send('a')
  await bound.receive()
  const refused = eventOf(second, 'disconnect')
  const next = read(bound)
  second.connect(bound.lastEndpoint!)
  await second.send('b')
  await refused
  first.close()
  t.equal(await next, 'b')
  t.match(warnings, wholeList([/refused a further peer/]))
})

t.test('subscribers over inproc share no large frame', async (t) => {
  const open = socketsOf(t)
  const [publisher, ...subscribers] = [zmq.Publisher, zmq.Subscriber, zmq.Subscriber].map((Type) =>
    open(Type),
  )
  await join('inproc://a', publisher, ...subscribers)
  for (const subscriber of subscribers) subscriber.subscribe()
  await publisher.send(new Uint8Array(200))
  const [[first], [second]] = await Promise.all(subscribers.map((one) => one.receive()))
  t.ok(first.buffer !== second.buffer)
})
