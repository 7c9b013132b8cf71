/** Which server gets a call, and what its caller learns of a failure. */

import { inspect } from 'node:util'
import t from 'tap'
import * as z from 'zod'
import {
  all,
  collect,
  defineService,
  RepliesError,
  serve,
  use,
} from '../../../../src/libraries/services/index.ts'
import { startNodes } from '../../../support/simulation.ts'

const meter = defineService('meter')

/** Starts a server for each set of handlers, and the caller `ada`, who has not heard them yet. */
async function start(t, servers) {
  const names = ['ada', ...Object.keys(servers)].map((name) => ({ name }))
  const { simulation, nodes } = await startNodes(t, ...names)
  const [ada, ...others] = nodes
  for (const node of others) serve(node, meter, servers[node.name], { onError() {} })
  const until = (call) => simulation.runUntil(Promise.resolve(call))
  return { simulation, ada, until, errorOf: (call) => until(call.catch((error) => error)) }
}

t.test('a call goes to a server that has its method, if any (calls.md 2.9)', async (t) => {
  const old = { read: () => 'old' }
  const { ada, until, errorOf } = await start(t, { old, new: { calibrate: () => 'new' } })
  const remote = use(ada, meter)
  for (let count = 0; count < 4; count++) {
    t.strictSame(await until(Promise.all([remote.calibrate(), remote.read()])), ['new', 'old'])
  }
  t.match(await errorOf(remote.misspelt()), { code: 'method' })
  t.match(await errorOf(use(ada, meter, { peer: 'old' }).calibrate()), { code: 'method' })
})

t.test('use() refuses a peer that is undefined', async (t) => {
  const { ada } = await start(t, {})
  t.throws(() => use(ada, meter, { peer: undefined }), /the option peer of use\(\) is undefined/)
})

t.test('an asynchronous validator strips arguments, whose bytes arrive', async (t) => {
  const { ada, until } = await start(t, { hall: { echo: (value) => value } })
  const schema = z.tuple([z.object({ photo: z.instanceof(Uint8Array) })]).refine(async () => true)
  const remote = use(ada, defineService('meter', { echo: { arguments: schema } }))
  const photo = Uint8Array.of(1)
  t.strictSame(await until(remote.echo({ photo, pin: 1 })), { photo })
})

t.test('an awaited all() gives the replies, which collect() takes too', async (t) => {
  const { ada, until } = await start(t, { a: { off: () => 1 }, b: { off: () => 2 } })
  const call = all(ada, meter).off()
  const replies = await until(call)
  t.strictSame(replies.map(({ value }) => value).sort(), [1, 2])
  t.strictSame([await collect(replies), await collect(call)], [replies, replies])
})

t.test('an awaited all() rejects with all replies if a server fails', async (t) => {
  const off = () => Promise.reject(new Error('stuck'))
  const { ada, errorOf } = await start(t, { a: { off() {} }, b: { off } })
  const error = await errorOf(all(ada, meter).off())
  t.type(error, RepliesError)
  t.equal(error.message, 'meter.off failed at 1 of 2 servers (b): stuck')
  t.strictSame(error.replies.map(({ peer }) => peer.name).sort(), ['a', 'b'])
})

t.test('an awaited all() of a stream rejects at once, and ends the stream', async (t) => {
  let hasEnded = false
  async function* watch() {
    try {
      for (;;) yield 1
    } finally {
      hasEnded = true
    }
  }
  const { simulation, ada, errorOf } = await start(t, { a: { watch } })
  t.match(await errorOf(all(ada, meter).watch()), { name: 'UsageError', message: /for await/ })
  await simulation.run(100)
  t.ok(hasEnded)
})

async function thrownAs(t, thrown) {
  const { ada, errorOf } = await start(t, { a: { read: () => Promise.reject(thrown) } })
  return await errorOf(use(ada, meter).read())
}

t.test('a thrown error keeps its name, its fields and its cause (calls.md 5.5)', async (t) => {
  const cause = new AggregateError([new RangeError('bus down')], 'no bus')
  const fields = { name: 'TankLow', litres: 3n, at: new Date(0) }
  const error = await thrownAs(t, Object.assign(new Error('dry', { cause }), fields))
  t.match(error.cause, { ...fields, message: 'dry' })
  t.type(error.cause.cause.errors[0], RangeError)
})

t.test('stacks, credentials, machinery, and fields that cannot be sent stay behind', async (t) => {
  const thrown = new Error('no answer from https://ada:hunter2@cloud.example')
  Object.assign(thrown, {
    config: { headers: { Authorization: 'Bearer hunter2' }, retry() {}, self: thrown },
    original: { toJSON: () => ({ stack: 'hunter2', status: 401 }) },
    sent: { headers: { Authorization: 'Bearer hunter2' }, stack: 'hunter2' },
    socket: new WeakMap(),
    body: 'x'.repeat(100_000),
    kept: 1,
  })
  const { message, cause } = await thrownAs(t, thrown)
  t.notMatch(message + inspect(cause, { depth: 9 }), /hunter2|\.test\.ts/)
  t.strictSame({ ...cause }, { sent: { headers: { Authorization: '[hidden]' } }, kept: 1 })
})

t.test('nested errors and thrown objects lose their machinery and their queries', async (t) => {
  const response = { url: '/up?appid=hunter2', config: { appid: 'hunter2', retry() {} } }
  const inner = Object.assign(new Error('GET http://pi/?key=hunter2'), response)
  const { cause } = await thrownAs(t, new AggregateError([inner]))
  t.equal(cause.errors[0].message, 'GET http://pi/?key=[hidden]')
  t.strictSame({ ...cause.errors[0] }, { url: '/up?appid=[hidden]' })
  t.equal((await thrownAs(t, response)).reason, '{"url":"/up?appid=[hidden]"}')
})

t.test('the error of a validator keeps its issues', async (t) => {
  const thrown = Object.defineProperty(new Error('invalid'), 'issues', { value: [{ path: ['a'] }] })
  const { cause } = await thrownAs(t, thrown)
  t.strictSame(cause.issues, [{ path: ['a'] }])
})

t.test('a message loses the lines of a stack, but no other indented line', async (t) => {
  const text = 'a password needs\n    at least one digit'
  const frames = ['f (/app/a.js:1:2)', 'file:///app/a.js:3:4', 'new Promise (<anonymous>)']
  const stack = [...frames, 'async Promise.all (index 0)'].map((frame) => `\n    at ${frame}`)
  const { reason } = await thrownAs(t, new Error(text + stack.join('')))
  t.equal(reason, text)
})

t.test('a thrown object is readable', async (t) => {
  const thrown = { status: 422, invalid: ['seconds'] }
  const { reason, cause } = await thrownAs(t, thrown)
  t.strictSame([reason, cause], [JSON.stringify(thrown), thrown])
})
