/** Services, their errors, validators and limits, between simulated nodes. */

import { getEventListeners } from 'node:events'
import { mock } from 'node:test'
import { format, inspect } from 'node:util'
import pino from 'pino'
import t from 'tap'
import {
  all,
  callContext,
  defineService,
  inferService,
  serve,
  use,
  watchServers,
} from '../../../../src/libraries/services/index.ts'
import { startNodes } from '../../../support/simulation.ts'

/** Ada calls, and bob serves. */
async function connect(t, limits = {}) {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob', limits })
  const [ada, bob] = nodes
  const run = (promise) => simulation.runUntil(promise)
  const failure = (promise) =>
    run(
      promise.then(
        () => t.fail('it succeeded'),
        (error) => error,
      ),
    )
  const after = (ms, value) =>
    new Promise((resolve) => bob.clock.schedule(ms, () => resolve(value)))
  return { simulation, ada, bob, run, failure, after }
}

const lamp = defineService('lamp')
const schema = (validate) => ({ '~standard': { version: 1, vendor: 'test', validate } })
const never = () => new Promise(() => {})

async function collect(stream, values = []) {
  for await (const value of stream) values.push(value)
  return values
}

t.test('a handler gets exactly the arguments, and its caller exactly the result', async (t) => {
  const { ada, bob, run } = await connect(t)
  serve(bob, lamp, {
    set: (on) => [on],
    echo: (...args) => args,
    async *each(...args) {
      yield* args
    },
  })
  const one = use(ada, lamp)
  t.strictSame(await run(one.set()), [undefined])
  const args = [undefined, { peer: 'office', at: new Date(5) }, Float32Array.of(0.5), undefined]
  t.strictSame(await run(one.echo(...args)), args)
  t.strictSame(await run(collect(one.each(...args))), args)
})

t.test('the context follows a handler through wrappers, awaits and generators', async (t) => {
  const { ada, bob, run, after } = await connect(t)
  const greet = (word) => `${word} ${callContext().peer.name}`
  serve(bob, lamp, {
    mocked: mock.fn(greet),
    wrapped: (...args) => after(10).then(() => greet(...args)),
    async *stream(word) {
      yield greet(await after(10, word))
    },
  })
  const one = use(ada, lamp)
  const answers = Promise.all([one.mocked('a'), one.wrapped('b'), collect(one.stream('c'))])
  t.same(await run(answers), ['a ada', 'b ada', ['c ada']])
  t.throws(callContext, { name: 'UsageError' })
})

t.test(
  'a failed call names service, method and peer, and has the line of its caller',
  async (t) => {
    const { ada, bob, failure } = await connect(t)
    const handlers = { hang: never, set: () => Promise.reject(new Error('too hot')) }
    serve(bob, lamp, handlers)
    const named = { service: 'lamp', peer: { name: 'bob' } }
    const switchOn = (method) => use(ada, lamp, { timeoutMs: 2_000 })[method]()
    const stack = /^\w+Error: .*lamp\.\w+.*\n +at switchOn /
    t.match(await failure(switchOn('set')), {
      ...{ ...named, method: 'set', stack },
      ...{ message: /^lamp.set failed at bob: too hot$/, reason: /^too hot$/ },
    })
    t.match(await failure(switchOn('hang')), { ...named, stack, name: 'TimeoutError' })
    const [{ error }] = await failure(
      collect(all(ada, lamp).set()).then((all) => Promise.reject(all)),
    )
    t.match(error, { ...named, stack: /exact\.heavy\.test\.ts/ })
  },
)

t.test('the serving program learns of its errors', async (t) => {
  const { simulation, ada, bob, failure } = await connect(t)
  const thrown = new Error('too hot')
  const ends = []
  const handlers = {
    set: () => Promise.reject(thrown),
    odd: () => Promise.reject(Object.create(null)),
    async *level() {
      try {
        yield () => {}
      } finally {
        ends.push('level')
      }
    },
  }

  const errors = []
  const warnings = []
  bob.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  serve(bob, lamp, handlers, { onError: (error, call) => errors.push({ error, ...call }) })

  const one = use(ada, lamp)
  for (const call of [one.set, one.missing, one.odd]) await failure(call())
  t.match(await failure(collect(one.level())), {
    code: 'result',
    message: /a function cannot travel/,
  })
  t.equal(errors[0].error, thrown)
  t.same(
    errors.map(({ method, peer }) => `${method} ${peer.name}`),
    ['set ada', 'odd ada', 'level ada'],
  )
  t.same(ends, ['level'])
  t.match(warnings.splice(0), { length: 1, 0: /^method-unknown: ada has called lamp.missing/ })

  serve(bob, defineService('fan'), handlers)
  for (const pauseMs of [0, 60_000, 0]) {
    await failure(use(ada, defineService('fan')).set())
    await simulation.run(pauseMs)
  }
  t.same(
    warnings,
    new Array(2).fill('handler-failed: the handler of fan.set failed for ada: too hot'),
  )
})

t.test("an unknown method warns once a minute, except in Lyre's own services", async (t) => {
  const { simulation, ada, bob, failure } = await connect(t)
  const codes = []
  bob.on('warning', ({ code }) => codes.push(code))
  for (const service of [lamp, defineService('archive/sales')]) {
    serve(bob, service, {})
    for (let count = 0; count < 3; count++) await failure(use(ada, service).missing())
  }
  t.same(codes, ['method-unknown'])
  t.match(bob.problems(), { length: 1, 0: { subject: 'lamp.missing', severity: 'warning' } })
  await simulation.run(60_000)
  t.same(bob.problems(), [])
})

t.test('logging the result of use() makes no call', async (t) => {
  const { ada } = await connect(t)
  const one = use(ada, lamp)
  for (const text of [
    JSON.stringify({ one }),
    `${one}`,
    String(one),
    inspect(one),
    format('%s', one),
  ]) {
    t.match(text, '[service lamp]')
  }
  const log = pino({}, { write() {} })
  for (const logged of [one, one, { one }]) log.info(logged)
  t.same([typeof one.setHeader, typeof one.socket], ['function', 'function'])
  t.same(
    ada.metrics().lyre_calls_open.samples.map(({ value }) => value),
    [0, 0],
  )
})

t.test('the error of a validator names the field', async (t) => {
  const { ada, failure } = await connect(t)
  const issues = new Array(12).fill({ message: 'Required', path: [0, { key: 'colour' }] })
  const checked = defineService('lamp', { set: { arguments: schema(() => ({ issues })) } })
  t.match(await failure(use(ada, checked).set({})), {
    code: 'arguments',
    message: /^lamp.set failed: arguments\[0\].colour: Required; .*; and 2 more$/,
  })
})

for (const side of ['caller', 'server']) {
  t.test(`an asynchronous validator of the ${side} keeps order, time and signal`, async (t) => {
    const { simulation, ada, bob, run, failure, after } = await connect(t)
    const slow = schema((value) => after(value[0], { value, issues: null }))
    const checked = defineService('lamp', { on: { arguments: slow } })
    const ran = []
    const handlers = { on: (ms) => ran.push(ms), off: () => ran.push('off') }
    serve(bob, side === 'server' ? checked : lamp, handlers)
    const remote = (options) => use(ada, side === 'caller' ? checked : lamp, options)
    await run(Promise.all([remote().on(300), remote().on(1), remote().off()]))
    t.same(ran.splice(0), [300, 1, 'off'])

    const leaving = new AbortController()
    const late = [remote({ timeoutMs: 200 }).on(9_000), remote(leaving).on(9_000)].map((call) =>
      call.catch(({ name }) => name),
    )
    const behind = remote({ timeoutMs: 1_000 }).off()
    await simulation.run(300)
    leaving.abort()
    await run(behind)
    t.same(await Promise.all(late), ['TimeoutError', 'AbortError'])
    await simulation.run(10_000)
    t.same(ran, ['off'], 'cancelled calls never start')
    const refusing = schema(async () => ({ issues: [{ message: 'no' }] }))
    const fan = defineService('fan', { on: { arguments: refusing } })
    serve(bob, fan, handlers)
    const caller = use(ada, side === 'caller' ? fan : defineService('fan'))
    t.match(await failure(caller.on()), { code: 'arguments' })
  })
}

t.test('an asynchronous validator of results keeps order, time and signal', async (t) => {
  const { simulation, ada, bob, failure, after } = await connect(t)
  const third = schema((value) =>
    value === 3 ? { issues: [{ message: 'no' }] } : after(60 / value, { value }),
  )
  const checked = defineService('lamp', { level: { result: third }, on: { result: schema(never) } })
  serve(bob, lamp, {
    on() {},
    async *level() {
      yield* [1, 2, 3, 4]
    },
  })

  const values = []
  t.match(await failure(collect(use(ada, checked).level(), values)), { code: 'result' })
  t.same(values, [1, 2])
  t.match(await failure(use(ada, checked, { timeoutMs: 500 }).on()), {
    message: /the validator for the result of lamp.on did not end within 500 ms/,
  })

  const leaving = new AbortController()
  const answer = use(ada, checked, leaving).on()
  await simulation.run(500)
  leaving.abort()
  await t.rejects(answer, { name: 'AbortError' })

  const last = use(ada, checked)
    .on()
    .catch(({ code }) => code)
  await simulation.run(500)
  await simulation.runUntil(ada.stop())
  t.equal(await last, 'stop')
})

t.test('calls that share a signal add one listener to it, and leave none', async (t) => {
  const { ada, bob, run } = await connect(t)
  serve(bob, lamp, { on() {} })
  const { signal } = new AbortController()
  const calls = Array.from({ length: 20 }, () => use(ada, lamp, { signal }).on())
  t.equal(getEventListeners(signal, 'abort').length, 1)
  await run(Promise.all(calls))
  t.equal(getEventListeners(signal, 'abort').length, 0)
})

t.test(
  'JSON beyond the limit of either node is refused, and bytes are not (calls.md 1.3)',
  async (t) => {
    const { ada, bob, run, failure } = await connect(t, { jsonBytesMax: 2_000 })
    const handlers = {
      size: ({ length }) => length,
      text: (length) => 'x'.repeat(length),
      async *texts(length) {
        yield 'x'.repeat(length)
      },
    }
    for (const node of [ada, bob]) serve(node, lamp, handlers)
    const toBob = use(ada, lamp)
    const toAda = use(bob, lamp)
    const message = /bytes of JSON, and the limit is 2000; .* raise limits.jsonBytesMax of bob/
    t.equal(await run(toBob.size(new Uint8Array(100_000))), 100_000)
    t.match(await failure(toBob.size('x'.repeat(3_000))), { code: 'arguments', message })
    t.match(await failure(toAda.size('x'.repeat(3_000))), { name: 'UsageError', message })
    for (const one of [toBob, toAda]) {
      t.match(await failure(one.text(3_000)), { code: 'result', message })
      t.match(await failure(collect(one.texts(3_000))), { code: 'result', message })
    }
    t.match(await failure(toBob.size(new Array(200).fill(0))), { message: /201 values/ })
  },
)

t.test('a busy server keeps few large calls, and all of them are answered', async (t) => {
  const { ada, bob, run, after } = await connect(t, { unreadBytesMax: 4_000_000 })
  let most = 0
  const convert = () => {
    most = Math.max(most, bob.metrics().lyre_call_memory_bytes.samples[0].value)
    return after(100)
  }
  serve(bob, defineService('lamp', { convert: { oneAtATime: true } }), { convert })
  await run(
    Promise.all(Array.from({ length: 40 }, () => use(ada, lamp).convert(new Uint8Array(100_000)))),
  )
  t.ok(most > 200_000 && most < 700_000, `${most} bytes`)
})

t.test('a stream of large values goes on while its caller takes them', async (t) => {
  const { ada, bob, run } = await connect(t)
  serve(bob, lamp, {
    async *film() {
      for (let count = 0; count < 8; count++) yield new Uint8Array(1_500_000)
    },
  })
  t.equal((await run(collect(use(ada, lamp).film()))).length, 8)
})

t.test('servers list their methods, and a program can watch them change', async (t) => {
  const { simulation, ada, bob } = await connect(t)
  class Base {
    off() {}
  }
  class Lamp extends Base {
    level = 1
    on = () => {}
  }

  const seen = []
  const unwatch = watchServers(ada, (list) =>
    seen.push(list.map(({ methods }) => ({ ...methods }))),
  )

  const serving = serve(bob, lamp, new Lamp())
  await simulation.run(2_000)
  serving.stop()
  await simulation.run(100)
  serve(bob, lamp, {})
  await simulation.run(100)
  await simulation.runUntil(bob.stop())
  await simulation.run(100)

  unwatch()
  await bob.start()
  await simulation.run(3_000)
  t.same(seen, [[{ lamp: ['off', 'on'] }], [], [{ lamp: [] }], []])
})

t.test(
  'calls are counted by method and outcome, but not by names that a peer makes up',
  async (t) => {
    const { simulation, ada, bob, run, failure } = await connect(t)
    serve(bob, lamp, { on() {}, hang: never })
    const one = use(ada, lamp, { timeoutMs: 2_000 })
    await run(one.on())
    for (const call of [one.hang, one.invented]) await failure(call())
    const counts = (node) =>
      node
        .metrics()
        .lyre_calls_total.samples.map(({ labels, value }) =>
          [...Object.values(labels), value].join(),
        )
    t.same(counts(ada), [
      'out,lamp,on,ok,1',
      'out,lamp,hang,timeout,1',
      'out,lamp,invented,failed,1',
    ])
    t.same(counts(bob), ['in,lamp,on,ok,1', 'in,lamp,hang,cancelled,1', 'in,,,failed,1'])
    await simulation.run(21_000)
    t.equal(bob.metrics().lyre_calls_open.samples[0].value, 0, 'the call that hangs is forgotten')
  },
)

t.test('a timeout of the node has the line of its caller', async (t) => {
  const { ada, failure } = await connect(t)
  const awaitCrowd = () => ada.waitForPeers(9, { timeoutMs: 100 })
  t.match(await failure(awaitCrowd()), {
    stack: /^TimeoutError: .* of 9 peers.*\n(.*\n)? +at awaitCrowd /,
  })
})

t.test('a value of a stream is parsed only when a loop waits for it', async (t) => {
  const { simulation, ada, bob, run } = await connect(t)
  let readCount = 0
  const result = schema((value) => ({ value, count: readCount++ }))
  serve(bob, lamp, {
    async *level() {
      yield* [1, new Array(2_000).fill(0), 3]
    },
  })
  const levels = await run(use(ada, defineService('lamp', { level: { result } })).level())
  for (const count of [0, 1, 2]) {
    await simulation.run(100)
    t.equal(readCount, count)
    await run(levels.next())
  }
})

t.test('an inferred service validates, and its streams need no further option', async (t) => {
  const { ada, bob, run } = await connect(t)
  const doubled = schema((value) => ({ value: value * 2 }))
  const counter = inferService('counter', { count: { result: doubled, stream: true } })
  const warnings = []
  bob.on('warning', ({ text }) => warnings.push(text))
  serve(bob, counter, {
    async *count(...args) {
      yield args.length
    },
  })
  t.same([await run(collect(use(ada, counter).count('one'))), warnings], [[2], []])
  t.throws(() => inferService('counter'), { name: 'UsageError' })
})
