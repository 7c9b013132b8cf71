/** Calls around the crash of their server, and around a sleep or a block of their caller. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { all, defineService, serve, use } from '../../../../src/libraries/services/index.ts'

const till = defineService('till')
const outcome = (answer) => answer.catch(({ code, name }) => code ?? name)

async function meet(t) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const booked = []
  const startServer = async () => {
    const server = simulation.createLyre({ name: 'server' }, { machine: 'office' })
    serve(server, till, { book: (sale) => booked.push(sale) && sale })
    await server.start()
    return server
  }
  const kiosk = simulation.createLyre({ name: 'kiosk' })
  const remote = use(kiosk, till)
  const [server] = await Promise.all([startServer(), kiosk.start()])
  await simulation.run(5_000)

  const kill = async () => {
    simulation.crash(server, { by: 'kill' })
    await simulation.run(500)
  }
  const pause = async (ms, by) => {
    simulation.pause(kiosk, { by })
    await simulation.run(ms)
    simulation.resume(kiosk)
  }
  const finish = (...answers) => simulation.runUntil(Promise.all(answers.map(outcome)))
  return { simulation, kiosk, server, remote, booked, startServer, kill, pause, finish }
}

t.test('calls that never left go to the next server, in order (calls.md 2.10)', async (t) => {
  const { remote, booked, startServer, kill, finish } = await meet(t)
  await kill()
  const answers = [1, 2, 3].map((sale) => outcome(remote.book(sale)))
  await startServer()
  t.same(await finish(...answers), [1, 2, 3])
  t.same(booked, [1, 2, 3])
})

t.test('without a next server, such a call fails as one that was just made', async (t) => {
  const { remote, kill, finish } = await meet(t)
  await kill()
  t.same(await finish(remote.book(1)), ['unserved'])
})

t.test('a call that may have reached its server fails with exit', async (t) => {
  const { simulation, server, remote, booked, startServer, kill, finish } = await meet(t)
  simulation.pause(server)
  const answer = outcome(remote.book(1))
  await simulation.run(100)
  await kill()
  await startServer()
  t.same([await finish(answer), booked], [['exit'], []])
})

t.test('all() reaches the next server in place of a killed one', async (t) => {
  const { kiosk, booked, startServer, kill, finish } = await meet(t)
  await kill()
  const answer = outcome(Promise.resolve(all(kiosk, till).book(1)))
  await startServer()
  t.match([await finish(answer), booked], [[{ length: 1 }], { length: 1 }])
})

t.test('without a next server, all() fails as if it had just been called', async (t) => {
  const { kiosk, kill, finish } = await meet(t)
  await kill()
  t.same(await finish(Promise.resolve(all(kiosk, till).book(1))), ['unserved'])
})

t.test('a call does not start late after a sleep of its server', async (t) => {
  const { simulation, kiosk, server, booked, finish } = await meet(t)
  simulation.pause(server, { by: 'suspend' })
  t.same(await finish(use(kiosk, till, { timeoutMs: 2_000 }).book(1)), ['ERR_LYRE_TIMEOUT'])
  simulation.crash(kiosk, { by: 'kill' })
  await simulation.run(2_000)
  simulation.resume(server)
  await simulation.run(10_000)
  t.same(booked, [])
})

t.test('the timeout of a call that never left counts on through a sleep', async (t) => {
  const { simulation, kiosk, remote, booked, startServer, kill, finish } = await meet(t)
  await kill()
  const answer = outcome(remote.book(1))
  simulation.pause(kiosk, { by: 'suspend' })
  await startServer()
  await simulation.run(3_600_000)
  simulation.resume(kiosk)
  t.notSame(await finish(answer), [1])
  await simulation.run(10_000)
  t.same(booked, [])
})

for (const by of ['stop', 'suspend']) {
  t.test(`a call after a pause by ${by} waits for its server (harmony.md 4.18)`, async (t) => {
    const { remote, pause, finish } = await meet(t)
    await pause(40_000, by)
    t.same(await finish(remote.book(1)), [1])
  })
}

t.test('a call from just before a block runs once, before later ones', async (t) => {
  const { kiosk, booked, pause, finish } = await meet(t)
  const remote = use(kiosk, till, { timeoutMs: 60_000 })
  const first = outcome(remote.book(1))
  await pause(40_000, 'stop')
  t.same(await finish(first, remote.book(2)), [1, 2])
  t.same(booked, [1, 2])
})

t.test('a call after a block does not wait for another peer that has vanished', async (t) => {
  const { simulation, remote, pause, finish } = await meet(t)
  const laptop = simulation.createLyre()
  await laptop.start()
  await simulation.run(3_000)
  simulation.crash(laptop)
  await pause(40_000, 'stop')
  const wokeAt = simulation.now
  await finish(remote.book(1))
  t.ok(simulation.now - wokeAt < 2_000)
})
