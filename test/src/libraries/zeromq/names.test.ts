/** Sockets by name, in the simulator. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { runScenario } from '../../../../sim/scenarios/run.ts'
import {
  Context,
  Publisher,
  Pull,
  Push,
  Subscriber,
} from '../../../../src/libraries/zeromq/index.ts'
import { pirate } from '../../../fixtures/scenarios/pirate.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { fault, play } from '../../../support/scenarios.ts'

function network(t) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const until = (promise) => simulation.runUntil(promise, { timeoutMs: 60_000 })

  const node = async (name, options = {}) => {
    const lyre = simulation.createLyre({ name, want: [], ...options })
    await until(lyre.start())
    return Object.assign(lyre, { context: new Context({ lyre }) })
  }

  /** Binds a Pull. Its messages collect in `got`. */
  const worker = async ({ context }, address = 'lyre://jobs') => {
    const socket = new Pull({ context })
    const got = []
    await until(socket.bind(address))
    void (async () => {
      for await (const [job] of socket) got.push(String(job))
    })()
    return { got, close: () => socket.close() }
  }

  const boss = ({ context }, address = 'lyre://jobs') => {
    const socket = new Push({ context })
    socket.connect(address)
    return socket
  }

  /** Lets sockets meet, and sends so many jobs. */
  const deal = async (socket, count) => {
    await simulation.run(3_000)
    for (let job = 0; job < count; job++) await until(socket.send(`${job}`))
    await simulation.run(1_000)
  }

  return { simulation, until, node, worker, boss, deal }
}

const countsOf = (...workers) => workers.map(({ got }) => got.splice(0).length)
const problemsOf = (lyre) => lyre.problems().map(({ code, text }) => `${code}: ${text}`)

t.test('a name reaches all sockets that bind it, also later ones and own ones', async (t) => {
  const { node, worker, boss, deal } = network(t)
  const ada = await node('ada')
  const bob = await node('bob')
  ada.on('value', ({ key }) => t.fail(`the program sees ${key}`))
  const first = await worker(bob)
  const push = boss(ada)
  await deal(push, 2)
  const others = [await worker(bob), await worker(ada), await worker(await node('eve'))]
  const stranger = await worker(bob, 'lyre://jobs2')
  await deal(push, 4)
  t.same(countsOf(first, ...others, stranger), [3, 1, 1, 1, 0])
  first.close()
  await deal(boss(ada), 3)
  await deal(push, 3)
  t.same(countsOf(...others), [2, 2, 2])
})

t.test('the messages that linger at a closed socket arrive after its name is gone', async (t) => {
  const { simulation, until, node } = network(t)
  const push = new Push({ context: (await node('ada')).context })
  const pull = new Pull({ context: (await node('bob')).context, receiveHighWaterMark: 1 })
  await until(push.bind('lyre://jobs'))
  pull.connect('lyre://jobs')
  for (let count = 0; count < 50; count++) await until(push.send(new Uint8Array(100_000)))
  push.close()
  await simulation.run(2_000)
  for (let count = 0; count < 50; count++) await until(pull.receive())
  t.equal(pull.readable, false)
})

t.test(
  'a worker is found again after it has moved, and after its node has restarted',
  async (t) => {
    const { simulation, until, node, worker, boss, deal } = network(t)
    const ada = await node('ada')
    const bob = await node('bob')
    const pull = await worker(bob)
    const push = boss(ada)
    await deal(push, 1)
    simulation.moveTo(bob)
    await simulation.run(60_000)
    await deal(push, 1)
    await until(bob.stop())
    await simulation.run(2_000)
    t.equal(push.writable, false)
    await until(bob.start())
    await deal(push, 1)
    t.same([countsOf(pull), problemsOf(ada)], [[3], []])
  },
)

t.test('a socket that is announced again, or twice, has one connection', async (t) => {
  const { simulation, until, node } = network(t)
  const ada = await node('ada')
  const bob = await node('bob')
  const twin = bob.createSibling({ name: 'twin' })
  const publisher = new Publisher({ context: bob.context })
  const subscriber = new Subscriber({ context: ada.context })
  await until(Promise.all([twin.start(), publisher.bind('tcp://*:5556')]))
  subscriber.connect('lyre://news')
  subscriber.subscribe()
  for (const [lyre, value] of [
    [bob, { port: 5556 }],
    [bob, null],
    [bob, { port: 5556 }],
    [twin, { port: 5556 }],
  ]) {
    lyre.set('lyre/zeromq/news', value)
    await simulation.run(3_000)
  }
  await until(publisher.send('once'))
  await simulation.run(100)
  t.same([String(await until(subscriber.receive())), subscriber.readable], ['once', false])
})

/** A worker without heartbeats, as a Python program is that `lyre set` announces. */
async function foreignWorker({ until, node, boss }) {
  const ada = await node('ada')
  const bob = await node('bob')
  const pull = new Pull({ context: bob.context, receiveHighWaterMark: 1 })
  await until(pull.bind('tcp://*:5556'))
  bob.set('lyre/zeromq/jobs', { port: 5556 })
  return { bob, pull, push: boss(ada) }
}

t.test('a worker gets jobs only while it is announced', async (t) => {
  const { simulation, ...rest } = network(t)
  const { bob, push } = await foreignWorker(rest)
  const writable = []
  for (const value of [{ port: 5556 }, null, { port: 5556 }]) {
    bob.set('lyre/zeromq/jobs', value)
    await simulation.run(3_000)
    writable.push(push.writable)
  }
  t.same(writable, [true, false, true])
})

t.test('a busy worker without heartbeats loses no job', async (t) => {
  const { simulation, ...rest } = network(t)
  const { pull, push } = await foreignWorker(rest)
  for (let count = 0; count < 50; count++) await rest.until(push.send(new Uint8Array(100_000)))
  await simulation.run(120_000)
  for (let count = 0; count < 50; count++) await rest.until(pull.receive())
  t.equal(pull.readable, false)
})

t.test('a worker without power gets no jobs once it has expired', async (t) => {
  const { simulation, node, worker, boss, deal } = network(t)
  const ada = await node('ada')
  const bob = await node('bob')
  const pull = await worker(ada)
  const push = boss(ada)
  await worker(bob)
  await simulation.run(3_000)
  simulation.crash(bob)
  await simulation.run(ada.timeouts.expiredTimeoutMs)
  await deal(push, 4)
  t.same(countsOf(pull), [4])
})

t.test('an outsider cannot reach a sealed name, also if it knows the port', async (t) => {
  const { simulation, node, worker, boss, deal } = network(t)
  const networkKey = await simulation.createNetworkKey()
  const ada = await node('ada', { networkKey })
  const bob = await node('bob', { networkKey })
  const pull = await worker(bob, 'lyre://jobs:5556')
  await deal(boss(await node('eve'), bob.endpoint.replace(/\d+$/, '5556')), 5)
  await deal(boss(ada), 1)
  t.same(countsOf(pull), [1])
  const own = new Push({ context: ada.context, plainUsername: 'ada' })
  t.throws(() => own.connect('lyre://jobs'), { code: 'EINVAL', message: /remove the options/ })
})

t.test('a sealed socket refuses a name that it has not bound (names.md 3.1, 3.2)', async (t) => {
  const { simulation, until, node, boss } = network(t)
  const networkKey = await simulation.createNetworkKey()
  const ada = await node('ada', { networkKey })
  const bob = await node('bob', { networkKey })
  const door = new Pull({ context: bob.context })
  await until(door.bind('lyre://door:6002'))
  await until(door.bind('lyre://lamp'))
  await until(door.unbind('lyre://lamp'))
  const got = []
  void door.receive().then(([frame]) => got.push(String(frame)))

  // This value leads to the wrong port, as a wrong forwarding does.
  bob.set('lyre/zeromq/lamp:9', { port: 6002 })
  void boss(ada, 'lyre://lamp').send('toggle')
  await simulation.run(11_000)
  t.same(got, [])
  t.match(
    problemsOf(ada),
    wholeList([/lyre:\/\/lamp of bob .*:6002: a socket with another name answers/]),
  )

  await until(door.bind('lyre://lamp'))
  bob.set('lyre/zeromq/lamp', undefined)
  await simulation.run(11_000)
  t.same(got, ['toggle'], 'a socket accepts each of its names at each of its ports')
  t.same(problemsOf(ada), [])
})

t.test('a wait for a name is reported with its cause, until that is gone', async (t) => {
  const { simulation, until, node, worker, boss } = network(t)
  const ada = await node('ada')
  const bob = await node('bob')
  const push = boss(ada)
  await simulation.run(11_000)
  t.match(problemsOf(ada), wholeList([/^socket-unbound: .*lyre:\/\/jobs, but no socket/]))
  bob.set('lyre/zeromq/jobs', { port: 9 })
  await until(new Publisher({ context: bob.context }).bind('lyre://jobs'))
  await simulation.run(11_000)
  t.match(
    problemsOf(ada).sort(),
    wholeList([/^socket-unreachable: .* of bob/, /^socket-unreachable/]),
  )
  t.match(problemsOf(ada).join(), /a PUB, which does not fit a PUSH/)
  t.match(problemsOf(ada).join(), /:9: its port does not answer/)
  await worker(bob)
  push.close()
  t.same(problemsOf(ada), [])
})

t.test('a taken port fails bind(), or is a problem if the node starts later', async (t) => {
  const { simulation, until, node, worker } = network(t)
  const bob = await node('bob')
  const first = await worker(bob, 'lyre://jobs:5556')
  await t.rejects(worker(bob, 'lyre://jobs:5556'), { code: 'EADDRINUSE' })
  const twin = bob.createSibling({ name: 'twin' })
  await worker({ context: new Context({ lyre: twin }) }, 'lyre://jobs:5556')
  await until(twin.start())
  await simulation.run(100)
  t.match(problemsOf(twin), wholeList([/cannot listen for lyre:\/\/jobs.*already in use/]))
  first.close()
  await simulation.run(3_000)
  t.same([problemsOf(twin), twin.ownValues()[0].value], [[], { port: 5556, type: 'PULL' }])
})

t.test('a name without a node, and a wrong node, are refused with advice', async (t) => {
  const push = new Push()
  t.teardown(() => push.close())
  t.throws(() => push.connect('lyre://jobs'), { code: 'EPROTONOSUPPORT', message: /new Context/ })
  t.throws(() => new Context({ lyre: Promise.resolve() }), /await startLyre/)
})

t.test('in a scenario, the default context uses the machine of its program', async (t) => {
  const got = []
  const { failure, warnings } = await play(
    ({ program, eventually }) => {
      program('ada', async ({ restarts }) => {
        const pull = new Pull()
        await pull.bind('tcp://*:5555')
        void pull.receive().then(([job]) => got.push(`${restarts} ${job}`))
      })
      program('bob', () => {
        const push = new Push()
        push.connect('tcp://ada:5555')
        setInterval(() => push.send('job'), 1_000)
      })
      eventually('both starts get a job', () => got.length === 2)
    },
    [fault('kill', 3_000, 500)],
  )
  t.same({ failure, warnings, got }, { failure: undefined, warnings: [], got: ['0 job', '1 job'] })
})

t.test('a Lazy Pirate takes a late answer for the next one, unless it correlates', async (t) => {
  const schedule = [fault('pause', 3_000, 2_500, { machines: ['server'] })]
  const plan = { seed: 1, stormMs: 8_000, calmMs: 5_000, schedule }
  const failureOf = async (correlate) => (await runScenario(pirate({ correlate }), plan)).failure
  t.match(await failureOf(false), { text: /each answer fits its question/ })
  t.equal(await failureOf(true), undefined)
})
