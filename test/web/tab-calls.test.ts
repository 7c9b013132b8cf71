/** A tab that serves a method with oneAtATime. Its node is a bare bridge. */

import { Readable } from 'node:stream'
import { mock } from 'node:test'
import { setImmediate as settle } from 'node:timers/promises'
import t from 'tap'
import { defineService } from '../../src/libraries/services/index.ts'
import { TabCalls } from '../../web/client/tab-calls.ts'
import { servicesOf } from '../../web/client/tab-services.ts'
import { CallBridge } from '../../web/shared/call-bridge.ts'
import { wholeList } from '../support/list-patterns.ts'

const MOTOR = defineService('motor', { move: { oneAtATime: true } })

/** Each move lasts until the test calls `end()`. */
function start(handlerOf) {
  const story = []
  const ends = []
  const node = new CallBridge((step) => tab.bridge.handleStep(step))
  const tab = new TabCalls(async ({ call }) => call && node.handleStep(call))

  const work = (name) => {
    story.push(name)
    return new Promise((resolve) => ends.push(resolve))
  }
  const contexts = { run: (_, act) => act() }
  const handlers = { move: handlerOf(work), stop: work }
  const serve = () => servicesOf(tab).serve({ service: MOTOR, handlers, contexts })

  /** @returns a function that cancels the call. */
  const call = async (name, method = 'move') => {
    const leaving = new AbortController()
    const options = { peer: { uuid: 'A', name: 'ada' } }
    const request = { service: 'motor', method, args: [name], options }
    node.call(() => request, { signal: leaving.signal }).catch(() => {})
    await settle()
    return () => leaving.abort()
  }

  const end = async () => {
    ends.shift()()
    await settle()
  }

  return { tab, story, serving: serve(), serve, call, end }
}

t.test('a call waits for the handler of a cancelled one, and can give up', async (t) => {
  const { story, call, end } = start((work) => work)
  for (const name of ['first', 'second']) (await call(name))()
  await call('third')
  t.same(story, ['first'])
  await end()
  t.same(story, ['first', 'third'])
})

t.test('a call waits until a cancelled generator has cleaned up', async (t) => {
  const { story, call, end } = start(
    (work) =>
      async function* (name) {
        try {
          // The last of these values uses up the credit of the stream.
          yield* new Array(15).fill(0)
          yield await work(name)
        } finally {
          await work('clean up')
        }
      },
  )
  const cancel = await call('first')
  cancel()
  await call('second')
  await end()
  t.same(story, ['first', 'clean up'])
  await end()
  t.same(story, ['first', 'clean up', 'second'])
})

t.test('a handler keeps its method if the node and the service are replaced', async (t) => {
  const { tab, story, serving, serve, call, end } = start((work) => work)
  await call('first')
  tab.bridge.reset(new Error('the node is gone'))
  serving.stop()
  serve()
  await call('second')
  t.same(story, ['first'])
  await end()
  t.same(story, ['first', 'second'])
})

t.test(
  'a later call of another method does not overtake a call whose method is free',
  async (t) => {
    const { story, call } = start((work) => work)
    await Promise.all([call('move'), call('stop', 'stop')])
    t.same(story, ['move', 'stop'])
  },
)

t.test('the console names a handler that blocks its method', async (t) => {
  const { call, end } = start((work) => work)
  const warn = mock.method(console, 'warn', () => {})
  t.teardown(() => warn.mock.restore())
  const cancel = await call('first')
  cancel()
  const schedule = mock.method(globalThis, 'setTimeout', (act) => act())
  await call('second').finally(() => schedule.mock.restore())
  t.match(warn.mock.calls, wholeList([{ arguments: wholeList([/^lyre: motor\.move .* of ada/]) }]))
  await end()
})

t.test('a call waits until the silent Readable of a cancelled one is destroyed', async (t) => {
  const { story, call, end } = start((work) => (name) => {
    story.push(name)
    return new Readable({ read() {}, destroy: (_, done) => work('clean up').then(done) })
  })
  const cancel = await call('first')
  cancel()
  await call('second')
  t.same(story, ['first', 'clean up'])
  await end()
  t.same(story, ['first', 'clean up', 'second'])
})
