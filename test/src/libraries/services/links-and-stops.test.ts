/** Calls on slow links, and while their server stops. */

import { once } from 'node:events'
import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import {
  all,
  callContext,
  defineService,
  serve,
  use,
} from '../../../../src/libraries/services/index.ts'

const till = defineService('till', {
  print: { oneAtATime: true },
  count: { idempotent: true, oneAtATime: true },
})
const IDLE = { print() {}, count() {} }
const pause = (lyre, ms) => new Promise((resolve) => lyre.clock.schedule(ms, resolve))
const outcome = (answer) => answer.catch(({ code }) => code)
const never = () => new Promise(() => {})
const untilAborted = () => once(new EventTarget(), 'never', { signal: callContext().signal })

/** A kiosk, and two nodes of which the first serves. */
async function meet(t, handlersOf, links = {}) {
  const simulation = new Simulation({ seed: 1, links: { latencyMs: 20, ...links } })
  t.teardown(() => simulation.stop())
  const nodes = ['kiosk', 'first', 'second'].map((name) =>
    simulation.createLyre({ name, state: '/state' }),
  )
  const [kiosk, first, second] = nodes
  serve(first, till, { ...IDLE, ...handlersOf(first) })
  const remote = use(kiosk, till, { timeoutMs: 2_000 })
  await Promise.all(nodes.map((node) => node.start()))
  await simulation.run(15_000)

  const finish = (...promises) => simulation.runUntil(Promise.all(promises))
  return { simulation, kiosk, first, second, remote, finish }
}

t.test('overlapping calls succeed if a round trip takes most of their time', async (t) => {
  const handlers = () => ({ book: () => 'receipt' })
  const { simulation, remote, finish } = await meet(t, handlers, { latencyMs: 700 })
  const answers = []
  while (answers.length < 20) {
    answers.push(outcome(remote.book()))
    await simulation.run(200)
  }
  t.same(await finish(...answers), Array(20).fill('receipt'))
})

t.test('a first call after a long rest needs one round trip (calls.md 7.6)', async (t) => {
  const handlers = () => ({ book: () => 'receipt' })
  const { simulation, remote, finish } = await meet(t, handlers, { latencyMs: 900 })
  await simulation.run(400_000)
  t.same(await finish(outcome(remote.book())), ['receipt'])
})

t.test('at a stop, running calls answer and the others move on (calls.md 8.1, 8.2)', async (t) => {
  const runs = []
  const handlersOf = (lyre) => ({
    async print(text) {
      runs.push(`${text} at ${lyre.name}`)
      await pause(lyre, 300)
      return text
    },
  })
  const { simulation, first, second, remote, finish } = await meet(t, handlersOf)
  const answers = [outcome(remote.print('running')), outcome(remote.print('queued'))]
  await simulation.run(200)

  serve(second, till, { ...IDLE, ...handlersOf(second) })
  answers.push(outcome(remote.print('travelling')))
  await finish(first.stop())
  t.same(await finish(...answers), ['running', 'queued', 'travelling'])
  t.same(runs, ['running at first', 'queued at second', 'travelling at second'])
})

t.test('a call that crosses the goodbye runs once, after the restart (calls.md 8.2)', async (t) => {
  let count = 0
  const { first, remote, finish } = await meet(t, () => ({ book: () => ++count }))
  const [answer] = await finish(outcome(remote.book()), first.stop(), first.start())
  t.same([answer, count], [1, 1])
})

t.test('all() does not wait for a server that has refused it at its stop', async (t) => {
  const { simulation, kiosk, first, finish } = await meet(t, () => ({ book() {} }))
  const beganAt = simulation.now
  const replies = all(kiosk, till).book()[Symbol.asyncIterator]()
  const [reply] = await finish(replies.next(), first.stop())
  t.match(reply.value.error, { code: 'unserved', message: /first has refused/ })
  t.ok(simulation.now - beganAt < 1_000)
})

t.test(
  'a stop aborts streams at once and calls after 1 s, and waits 30 s for them (calls.md 8.3)',
  async (t) => {
    const events = []
    const hang = (name) => {
      callContext().signal.addEventListener('abort', () => events.push(`${name} aborted`))
      return never()
    }
    const { simulation, kiosk, first, remote, finish } = await meet(t, () => ({
      book: () => hang('call'),
      async *watch() {
        yield hang('stream')
      },
    }))
    first.on('stop', () => events.push('stop')).on('warning', ({ code }) => events.push(code))
    const answer = outcome(use(kiosk, till, { timeoutMs: 50_000 }).book())
    const value = outcome(remote.watch()[Symbol.asyncIterator]().next())
    await simulation.run(200)

    const beganAt = simulation.now
    const stopped = first.stop()
    t.same(await finish(value), ['exit'])
    t.same(events, ['stream aborted'])
    await simulation.run(1_000)
    t.same(events, ['stream aborted', 'call aborted', 'stop'])
    t.same(await finish(answer, stopped), ['exit', undefined])
    t.equal(Math.round((simulation.now - beganAt) / 1_000), 31)
  },
)

t.test('a handler that outlasts the event stop still answers (calls.md 8.3)', async (t) => {
  const { simulation, kiosk, first, finish } = await meet(t, (lyre) => ({
    book: () => pause(lyre, 5_000).then(() => 'receipt'),
  }))
  const answer = outcome(use(kiosk, till).book())
  await simulation.run(200)
  t.same(await finish(answer, first.stop()), ['receipt', undefined])
})

t.test('a handler that awaits stop() does not delay it', async (t) => {
  const handlersOf = (lyre) => ({
    async quit() {
      await pause(lyre, 10)
      await lyre.stop({ lingerMs: 60_000 })
    },
  })
  const { simulation, first, remote } = await meet(t, handlersOf)
  void outcome(remote.quit())
  await simulation.run(800)
  t.equal(first.state, 'stopped')
})

t.test('a service may reuse the buffer that it has returned or yielded', async (t) => {
  const block = Buffer.alloc(200_000)
  const numbers = [...Array(20).keys()]
  const handlersOf = () => ({
    read: (number) => ({ block: block.fill(number) }),
    async *record() {
      for (const number of numbers) yield block.fill(number)
    },
  })
  const { remote, finish } = await meet(t, handlersOf, { latencyMs: 1 })
  const results = await finish(...numbers.map((number) => remote.read(number)))
  t.same(
    results.map(({ block }) => block[0]),
    numbers,
  )

  const yielded = []
  const record = async () => {
    for await (const bytes of remote.record()) yielded.push(bytes[0])
  }
  await finish(record())
  t.same(yielded, numbers)
})

t.test('a handler that finishes during a stop can still use its map', async (t) => {
  const handlersOf = (lyre) => ({
    book: () =>
      pause(lyre, 500)
        .then(() => map.set('sold', 1))
        .then(() => 'receipt'),
  })
  const { simulation, first, remote, finish } = await meet(t, handlersOf)
  const map = await simulation.runUntil(openMap(first, 'sales'))
  const answer = outcome(remote.book())
  await simulation.run(100)
  t.same(await finish(answer, first.stop()), ['receipt', undefined])
})

t.test('a cut idempotent call of any age runs elsewhere, ahead of the next one', async (t) => {
  const { simulation, kiosk, first, second, finish } = await meet(t, () => ({
    count: untilAborted,
  }))
  const remote = use(kiosk, till, { timeoutMs: 80_000 })
  const answers = [outcome(remote.count()), outcome(remote.count())]
  await simulation.run(55_000)
  let count = 0
  serve(second, till, { ...IDLE, count: () => ++count })
  t.same(await finish(...answers, first.stop()), [1, 2, undefined])
})

t.test('calls keep their order over a restart, also if some were not sent yet', async (t) => {
  const printed = []
  const { kiosk, first, finish } = await meet(t, () => ({
    print: (number) => printed.push(number),
  }))
  const numbers = [...Array(1_010).keys()]
  const remote = use(kiosk, till, { peer: 'first' })
  await finish(...numbers.map((number) => remote.print(number)), first.stop(), first.start())
  t.equal(printed.join(), numbers.join())
})

const THIN_LINK = { bandwidthBytes: 250_000 }
const camera = () => ({
  status: () => 'ok',
  picture: () => new Uint8Array(50_000),
  async *film() {
    for (;;) yield new Uint8Array(50_000)
  },
})

t.test('a stream uses a slow link, and leaves room for calls (calls.md 9.1, 9.2)', async (t) => {
  const { simulation, remote, finish } = await meet(t, camera, THIN_LINK)
  let bytes = 0
  const watch = async () => {
    for await (const frame of remote.film()) bytes += frame.length
  }
  void outcome(watch())
  await simulation.run(20_000)
  t.ok(bytes > 0.9 * 20 * THIN_LINK.bandwidthBytes)
  t.same(await finish(outcome(remote.status())), ['ok'])
})

t.test('results that have timed out do not pile up on a slow link (calls.md 9.3)', async (t) => {
  const { simulation, kiosk, remote, finish } = await meet(t, camera, THIN_LINK)
  const patient = use(kiosk, till, { timeoutMs: 4_000 })
  const answers = []
  while (answers.length < 200) {
    void outcome(remote.picture())
    answers.push(outcome(patient.status()))
    await simulation.run(100)
  }
  t.same([...new Set(await finish(...answers))], ['ok'])
})
