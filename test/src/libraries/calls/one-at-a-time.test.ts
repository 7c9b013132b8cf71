/** Methods with oneAtATime whose calls are cancelled, between simulated nodes. */

import { EventEmitter, on } from 'node:events'
import t from 'tap'
import { callContext, defineService, serve, use } from '../../../../src/libraries/calls/index.ts'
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
  const { simulation, hall, ada, bob, first } = await start(t, async function* () {
    while (callContext().peer.name === 'ada') yield new Uint8Array(500_000)
    yield 'closed'
  })
  simulation.setLink(hall, ada, { bandwidthBytes: 50_000 }, { oneWay: true })
  const stream = await simulation.runUntil(use(ada, DOOR).watch())
  t.ok(hall.congested({ peer: ada }))
  await stream.return()
  t.equal(await simulation.runUntil(first(bob), { timeoutMs: 5_000 }), 'closed')
})
