/** Methods with oneAtATime whose calls are cancelled or read slowly, between simulated nodes. */

import { EventEmitter, on, once } from 'node:events'
import { Readable } from 'node:stream'
import t from 'tap'
import { HandlerStream } from '../../../../src/libraries/services/handler-stream.ts'
import { callContext, defineService, serve, use } from '../../../../src/libraries/services/index.ts'
import { startNodes } from '../../../support/simulation.ts'

const DOOR = defineService('door', { watch: { oneAtATime: true } })

/** The hall serves `door.watch`, and ada and bob call it. */
async function start(t, watch) {
  const names = ['hall', 'ada', 'bob'].map((name) => ({ name }))
  const { simulation, nodes } = await startNodes(t, ...names)
  const [hall, ada, bob] = nodes
  const warnings = []
  hall.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  serve(hall, DOOR, { watch })
  /** Takes one value, and leaves the loop. */
  const first = async (caller) => {
    for await (const value of use(caller, DOOR, { timeoutMs: 600_000 }).watch()) return value
  }
  return { simulation, hall, ada, bob, warnings, first }
}

t.test('a generator that waits after its caller has left is reported each minute', async (t) => {
  const door = new EventEmitter()
  const { simulation, ada, bob, warnings, first } = await start(t, async function* () {
    yield 'closed'
    yield* on(door, 'change')
  })
  await simulation.runUntil(first(ada))
  const second = first(bob)
  await simulation.run(90_000)
  t.match(warnings, { length: 2, 0: /^method-blocked: door\.watch .* of ada/ })
  door.emit('change')
  t.equal(await simulation.runUntil(second), 'closed')
})

t.test('a generator that waits with its signal ends with its caller', async (t) => {
  const { simulation, ada, bob, warnings, first } = await start(t, async function* () {
    yield 'closed'
    yield* on(new EventEmitter(), 'change', { signal: callContext().signal })
  })
  await simulation.runUntil(first(ada))
  await simulation.runUntil(use(ada, DOOR).watch())
  simulation.crash(ada, { by: 'power' })
  t.equal(await simulation.runUntil(first(bob), { timeoutMs: 60_000 }), 'closed')
  t.same(warnings, [])
})

t.test('an iterator is ended once, and the next call waits for that', async (t) => {
  const story = []
  const { simulation, hall, ada, bob, first } = await start(t, () => {
    story.push('open')
    let isOpen = true
    const iterator = {
      next: async () => ({ value: 'closed' }),
      async return() {
        if (!isOpen) return
        isOpen = false
        await new Promise((resolve) => hall.clock.schedule(500, resolve))
        story.push('close')
      },
    }
    return { [Symbol.asyncIterator]: () => iterator }
  })
  for (const caller of [ada, bob]) await simulation.runUntil(first(caller))
  t.same(story, ['open', 'close', 'open'])
})

t.test('a cancelled stream does not wait for a caller that reads slowly', async (t) => {
  let count = 0
  const { simulation, hall, ada, bob, first } = await start(t, async function* () {
    while (callContext().peer.name === 'ada') yield new Uint8Array(500_000).fill(++count)
    yield 'closed'
  })
  simulation.setLink(hall, ada, { bandwidthBytes: 50_000 }, { oneWay: true })
  const stream = await simulation.runUntil(use(ada, DOOR).watch())
  const heldAt = count
  await simulation.run(1_000)
  t.ok(count <= heldAt + 1, 'the stream waits for its caller')
  await stream.return()
  t.equal(await simulation.runUntil(first(bob), { timeoutMs: 5_000 }), 'closed')
})

t.test('a caller that reads results slowly holds up only its own calls', async (t) => {
  const state = { count: 0, picture: new Uint8Array(5_000_000) }
  const { simulation, hall, ada, bob } = await start(t, () => {
    state.count++
    return callContext().peer.name === 'ada' ? state : state.count
  })
  simulation.setLink(hall, ada, { bandwidthBytes: 1_000_000 }, { oneWay: true })
  const door = use(ada, DOOR, { timeoutMs: 600_000 })
  const counts = Promise.all([1, 2, 3, 4, 5].map(async () => (await door.watch()).count))
  await simulation.run(500)
  t.equal(await simulation.runUntil(use(bob, DOOR, { timeoutMs: 1_000 }).watch()), 3)
  t.same(await simulation.runUntil(counts, { timeoutMs: 60_000 }), [1, 2, 4, 5, 6])
})

t.test('a stream that its caller does not read is reported while calls wait', async (t) => {
  const { simulation, ada, bob, warnings, first } = await start(t, async function* () {
    while (true) yield 'closed'
  })
  const stream = await simulation.runUntil(use(ada, DOOR).watch())
  await simulation.run(30_000)
  const second = first(bob)
  await simulation.run(9_000)
  t.same(warnings, [])
  await simulation.run(90_000)
  t.match(warnings, { length: 2, 0: /^method-blocked: door\.watch .* ada does not read/ })
  await stream.return()
  t.equal(await simulation.runUntil(second), 'closed')
})

t.test('stop() aborts an idempotent handler, and its call runs again after start()', async (t) => {
  const { simulation, hall, ada } = await start(t, () => {})
  const lamp = defineService('lamp', { level: { idempotent: true } })
  const signals = []
  const level = () => {
    const { signal } = callContext()
    return signals.push(signal) === 1 ? once(new EventTarget(), 'never', { signal }) : 7
  }
  serve(hall, lamp, { level })
  const answer = use(ada, lamp).level()
  await simulation.run(500)
  await simulation.runUntil(hall.stop())
  t.ok(signals[0].aborted)
  await simulation.runUntil(hall.start())
  t.equal(await simulation.runUntil(answer), 7)
})

for (const moment of ['before it is returned', 'while it has no data', 'while it flows']) {
  t.test(`the next call waits until a Readable is destroyed, if cancelled ${moment}`, async (t) => {
    const story = []
    const { simulation, hall, ada, bob, warnings, first } = await start(t, async () => {
      const pass = (ms) => new Promise((resolve) => hall.clock.schedule(ms, resolve))
      if (story.push('open') > 1) return Readable.from(['closed'])
      if (moment === 'before it is returned') await pass(300)
      return new Readable({
        objectMode: true,
        read() {
          if (moment === 'while it flows') this.push('closed')
        },
        destroy: (error, done) => pass(300).then(() => story.push('close') && done(error)),
      })
    })
    const leaving = new AbortController()
    use(ada, DOOR, { signal: leaving.signal })
      .watch()
      .catch(() => {})
    await simulation.run(100)
    leaving.abort()
    await simulation.runUntil(first(bob), { timeoutMs: 5_000 })
    t.same([story, warnings], [['open', 'close', 'open'], []])
  })
}

t.test('a web stream that waits is cancelled when its caller leaves', async (t) => {
  let cancelCount = 0
  const source = { start: (stream) => stream.enqueue('closed'), cancel: () => void cancelCount++ }
  const { simulation, ada, bob, first } = await start(t, () => new ReadableStream(source))
  await simulation.runUntil(first(ada))
  t.equal(await simulation.runUntil(first(bob), { timeoutMs: 5_000 }), 'closed')
  t.ok(cancelCount > 0)
})

t.test('a Readable that fails before it is read fails its call, not the server', async (t) => {
  const failing = new Readable()
  const stream = new HandlerStream(failing)
  failing.destroy(new Error('no such file'))
  await new Promise((resolve) => failing.on('close', resolve))
  await t.rejects(stream.next(), /no such file/)
})

t.test('an iterator has ended when return() resolves, also if next() is pending', async (t) => {
  for (const hasReturn of [true, false]) {
    let count = 0
    const { simulation, ada, bob, first } = await start(t, () => {
      count++
      const values = [{ value: 'closed' }, new Promise(() => {})]
      const iterator = { next: async () => values.shift() }
      if (hasReturn) iterator.return = async () => ({ done: true })
      return { [Symbol.asyncIterator]: () => iterator }
    })
    await simulation.runUntil(first(ada))
    first(bob).catch(() => {})
    await simulation.run(500)
    t.equal(count, hasReturn ? 2 : 1, 'without return(), only next() shows the end')
  }
})
