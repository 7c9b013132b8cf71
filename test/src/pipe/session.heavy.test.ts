/** A program behind `lyre pipe` that calls and serves, in virtual time. */

import t from 'tap'
import { formatLine } from '../../../src/json-lines/event-lines.ts'
import { MemoryLimit } from '../../../src/json-lines/memory-limit.ts'
import { openMap } from '../../../src/libraries/maps/index.ts'
import {
  callContext,
  defineService,
  serve,
  servers,
  use,
} from '../../../src/libraries/services/index.ts'
import { PipeSession } from '../../../src/pipe/session.ts'
import { skipDigest } from '../../support/digest.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { startNodes } from '../../support/simulation.ts'

const LAMP = defineService('lamp')

/** ada serves `store`. The output takes no line from a room while `program.isReading` is false. */
async function start(t) {
  const { simulation, nodes } = await startNodes(t, { name: 'pipe' }, { name: 'ada' })
  const [lyre, ada] = nodes

  const signals = []
  serve(ada, defineService('store'), {
    echo: (...args) => args,
    fail() {
      throw Object.assign(new Error('broken'), { code: 'EIO' })
    },
    never: () => new Promise(() => signals.push(callContext().signal)),
    async *count() {
      yield* [1, 2n]
    },
  })

  const program = { isReading: true, lines: [] }
  const replies = new MemoryLimit(1e6)
  const write = (line, room) => {
    const text = formatLine(line)
    if (!program.isReading) room.take(text.length)
    program.lines.push(JSON.parse(text))
  }
  lyre.on('warning', ({ code, text }) => program.lines.push({ event: 'warning', code, text }))
  const session = new PipeSession(lyre, { replies, write }, new AbortController().signal)

  /** @returns the lines that follow the commands. */
  const send = async (...commands) => {
    for (const command of commands) {
      const line = typeof command === 'string' ? command : JSON.stringify(command)
      const outcome = session.handleLine(Buffer.from(line))
      if (outcome !== undefined) await simulation.runUntil(outcome)
    }
    await simulation.run(500)
    return program.lines.splice(0)
  }

  return { simulation, ada, signals, session, program, replies, send }
}

/** Reads a stream to its end. */
async function collect(stream) {
  const values = []
  try {
    for await (const value of stream) values.push(value)
  } catch (error) {
    values.push(error.code)
  }
  return values
}

t.test('a call ends with a result, an error, or the end of its stream', async (t) => {
  const { send } = await start(t)
  const args = [1, { photo: { base64: 'AQID' } }]
  t.strictSame(await send({ call: 'store.echo', args, peer: 'ada' }), [
    { reply: 'call', value: args, done: true },
  ])
  t.match(
    await send({ call: 'store.fail', id: 'a' }),
    wholeList([
      {
        id: 'a',
        error: { code: 'EIO', message: /store.fail failed at ada/, reason: 'broken' },
        done: true,
      },
    ]),
  )
  t.strictSame(await send({ call: 'store.count', id: 7 }), [
    { reply: 'call', id: 7, value: 1, done: false },
    { reply: 'call', id: 7, value: 2, done: false },
    { reply: 'call', id: 7, done: true },
  ])
})

t.test('an open call holds up no command, until it is cancelled or late', async (t) => {
  const { send, signals } = await start(t)
  const never = { call: 'store.never', id: 1 }
  t.match(
    await send(never, { ...never, id: 2, timeoutMs: 750 }, never, { peers: true }),
    wholeList([{ event: 'error', message: /still open/ }, { reply: 'peers' }]),
  )
  t.match(
    await send({ cancel: 1 }, { cancel: 9 }),
    wholeList([
      { id: 1, error: { code: 'cancelled' }, done: true },
      { id: 2, error: { code: 'timeout' }, done: true },
    ]),
  )
  t.same(
    signals.map(({ aborted }) => aborted),
    [true, true],
  )
})

t.test('a wrong command still ends its call', async (t) => {
  const { send } = await start(t)
  for (const args of ['7', '[9007199254740993]', `${'['.repeat(2_000)}${']'.repeat(2_000)}`]) {
    t.match(
      await send(`{"call":"store.echo","args":${args},"id":1}`),
      wholeList([
        { event: 'error' },
        { reply: 'call', id: 1, error: { code: 'usage' }, done: true },
      ]),
    )
  }
})

t.test('calls beyond the limit wait for room, and fail if none comes', async (t) => {
  skipDigest(t)
  const { send } = await start(t)
  const calls = (call) => Array(10).fill({ call, args: ['x'.repeat(2_100_000)] })
  const echoes = await send(...calls('store.echo'))
  t.ok(echoes.length > 0 && echoes.every(({ error }) => error === undefined))
  const codes = (await send(...calls('store.never'))).flatMap(({ error }) => error?.code ?? [])
  t.same(codes, ['busy', 'busy'])
})

t.test('a result is dropped with an error if too many are unread', async (t) => {
  const { send, replies } = await start(t)
  replies.take(3e8)
  t.match(
    await send({ call: 'store.echo' }),
    wholeList([{ error: { code: 'overrun' }, done: true }]),
  )
})

t.test('the program answers with a result, an error or a stream', async (t) => {
  const { ada, send } = await start(t)
  const lamp = use(ada, LAMP)
  await send({ serve: 'lamp', methods: ['set', 'level'] })
  t.same(servers(ada)[0].methods, { lamp: ['level', 'set'] })

  const answers = [lamp.set(true, Uint8Array.of(1)), lamp.set(), lamp.level(), lamp.level()]
  const collected = Promise.all(answers.map(collect))
  t.match(
    await send(),
    wholeList([
      {
        event: 'call',
        id: 1,
        name: 'ada',
        service: 'lamp',
        method: 'set',
        args: wholeList([true, { base64: 'AQ==' }]),
      },
      ...[2, 3, 4].map((id) => ({ id })),
    ]),
  )

  const lines = await send(
    { answer: 3, value: 1, done: false },
    { answer: 2, error: { code: 'EIO', message: 'broken' } },
    { answer: 1, value: { base64: 'Ag==' } },
    { answer: 3, value: 2 },
    { answer: 4, value: null, done: false },
    { answer: 4, error: 'broken' },
  )
  t.same(
    JSON.stringify(await collected),
    JSON.stringify([[Buffer.of(2)], ['EIO'], [1, 2], [null, 'failed']]),
  )
  t.same(lines.map(({ reply, id }) => `${reply} ${id}`).sort(), [
    'answer 3',
    'answer 3',
    'answer 4',
  ])

  await send({ withdraw: 'lamp' })
  t.same(servers(ada), [])
})

t.test('the program learns when its caller gives up, and a late answer does no harm', async (t) => {
  const { ada, send } = await start(t)
  await send({ serve: 'lamp', methods: ['set'] })
  void collect(use(ada, LAMP, { timeoutMs: 100 }).set())
  t.match(await send(), wholeList([{ event: 'call' }, { event: 'cancel', id: 1 }]))
  t.match(await send({ answer: 1 }, { answer: 2 }), wholeList([{ message: /had the id 2/ }]))
})

t.test('a caller does not wait for an answer that is wrong or never comes', async (t) => {
  const { simulation, ada, session, send } = await start(t)
  await send({ serve: 'lamp', methods: ['set'] })
  const collected = Promise.all([1, 2].map(() => collect(use(ada, LAMP).set())))
  await send()
  await send('{"answer":1,"value":1e999}')
  await simulation.runUntil(session.finish())
  t.same(await simulation.runUntil(collected, { timeoutMs: 1_000 }), [['result'], ['exit']])
})

t.test('callers are refused while the program does not read', async (t) => {
  skipDigest(t)
  const { simulation, ada, program, send } = await start(t)
  await send({ serve: 'lamp', methods: ['set'] })
  program.isReading = false
  const codes = []
  for (let count = 0; count < 7; count++) {
    const answer = use(ada, LAMP, { timeoutMs: 5_000 }).set('x'.repeat(12_000_000))
    codes.push(...(await simulation.runUntil(collect(answer))))
    program.lines.length = 0
  }
  t.same(codes, [...Array(6).fill('ERR_LYRE_TIMEOUT'), 'busy'])
})

t.test('a stream waits for a slow caller, and ends if that one stalls', async (t) => {
  skipDigest(t)
  const { simulation, ada, send } = await start(t)
  await send({ serve: 'lamp', methods: ['level'] })
  const read = collect(use(ada, LAMP).level())
  const stalled = use(ada, LAMP).level()
  await send()
  const values = (answer) => Array(200).fill({ answer, value: 'x'.repeat(100_000), done: false })
  const lines = await send(...values(1), { answer: 1 }, ...values(2))
  t.equal((await simulation.runUntil(read)).length, 200)
  t.match(
    lines.filter(({ event }) => event),
    wholeList([{ event: 'cancel', id: 2 }]),
  )
  t.equal((await simulation.runUntil(collect(stalled))).at(-1), 'busy')
})

t.test('after the command services, an event reports each change', async (t) => {
  const { ada, send } = await start(t)
  const store = {
    name: 'ada',
    services: ['store'],
    methods: { store: ['count', 'echo', 'fail', 'never'] },
  }
  const [reply, ...events] = await send({ services: true })
  t.match(
    [reply, events.at(-1)],
    [{ reply: 'services' }, { event: 'services', servers: wholeList([store]) }],
  )
  serve(ada, LAMP, { set() {} })
  t.match((await send()).at(-1), {
    event: 'services',
    servers: wholeList([{ methods: { lamp: wholeList(['set']) } }]),
  })
})

t.test('a wrong call without an id gets a last reply too', async (t) => {
  const { send } = await start(t)
  t.match(
    await send({ call: 'store' }),
    wholeList([{ event: 'error' }, { reply: 'call', done: true }]),
  )
})

t.test('the program learns of an answer that cannot be sent', async (t) => {
  const { ada, send } = await start(t)
  await send({ serve: 'lamp', methods: ['set'] })
  const answer = use(ada, LAMP)
    .set()
    .catch(({ code }) => code)
  const [{ id }] = await send()
  const lines = await send({ answer: id, value: new Array(1_100).fill({ base64: 'AQID' }) })
  t.match(lines, wholeList([{ event: 'error', message: /the result of lamp.set cannot be sent/ }]))
  t.equal(await answer, 'result')
})

/** The program serves `lamp.set` one at a time. Its call 1 is cancelled, and another call waits. */
async function startCancelled(t, fields = {}) {
  const started = await start(t)
  const { ada, send } = started
  await send({ serve: 'lamp', methods: ['set'], oneAtATime: ['set'], ...fields })
  void collect(use(ada, LAMP, { timeoutMs: 400 }).set())
  const next = collect(use(ada, LAMP, { timeoutMs: 600_000 }).set())
  const [call, cancel, ...lines] = await send()
  t.match([call, cancel], [{ event: 'call' }, { event: 'cancel', id: 1 }])
  /** @returns the events of this time. */
  const pass = async (ms) => {
    await started.simulation.run(ms)
    return started.program.lines.splice(0).map(({ event, code }) => code ?? event)
  }
  return { ...started, next, lines, pass }
}

t.test('the next call of oneAtATime waits for the answer to a cancelled one', async (t) => {
  const { next, lines, send } = await startCancelled(t)
  t.same(lines, [])
  t.match(await send({ answer: 1 }), wholeList([{ event: 'call', id: 2 }]))
  await send({ answer: 2, value: 'on' })
  t.same(await next, ['on'])
})

t.test('a program that never answers a cancelled call gets warnings, and goes on', async (t) => {
  const { pass, send } = await startCancelled(t)
  t.same(await pass(8_500), ['method-blocked'])
  t.match(
    await send({ problems: true }),
    wholeList([{ problems: wholeList([{ code: 'method-blocked' }]) }]),
  )
  t.same(await pass(1_000), ['method-blocked', 'call'])
  t.same(await send({ problems: true }), [{ reply: 'problems', problems: [] }])
})

t.test('cancelTimeoutMs says how long a cancelled call can take', async (t) => {
  const patient = await startCancelled(t, { cancelTimeoutMs: 100_000 })
  t.same(await patient.pass(99_000), ['method-blocked'])
  t.match(
    (await startCancelled(t, { cancelTimeoutMs: 0 })).lines,
    wholeList([{ event: 'call', id: 2 }]),
  )
})

t.test('a cancelled stream keeps its method while its values come', async (t) => {
  const { pass, send } = await startCancelled(t)
  await pass(8_000)
  await send({ answer: 1, value: 1, done: false })
  t.same(await pass(8_000), [])
  t.match(await send({ answer: 1 }), wholeList([{ event: 'call', id: 2 }]))
})

t.test('a call that gives up behind a cancelled one never reaches the program', async (t) => {
  const { ada, send } = await start(t)
  const served = { serve: 'lamp', methods: ['set'], oneAtATime: ['set'] }
  const call = () => void collect(use(ada, LAMP, { timeoutMs: 100 }).set())
  await send(served)
  call()
  await send()
  await send({ withdraw: 'lamp' }, served)
  call()
  const lines = [...(await send()), ...(await send({ answer: 1 }))]
  t.notOk(
    lines.some(({ event }) => event === 'call'),
    'also if the service is served again',
  )
})

t.test('a wrong answer frees the method, unless more answers may follow', async (t) => {
  const { send } = await startCancelled(t)
  const events = async (line) => (await send(line)).map(({ event }) => event)
  t.same(await events('{"answer":1,"value":NaN,"done":false}'), ['error'])
  t.ok((await events('{"answer":1,"value":NaN}')).includes('call'))
})

t.test('a call behind a cancelled one fails at the end of input', async (t) => {
  const { simulation, session, next } = await startCancelled(t)
  await simulation.runUntil(session.finish())
  t.same(await simulation.runUntil(next, { timeoutMs: 1_000 }), ['unserved'])
})

t.test('an answer with a misspelt key does not free the method', async (t) => {
  const { send } = await startCancelled(t)
  const lines = await send({ answer: 1, value: 1, don: false })
  t.notOk(lines.some(({ event }) => event === 'call'))
})

t.test('a method that no peer can call is refused', async (t) => {
  const { send } = await start(t)
  t.match(
    await send({ serve: 'lamp', methods: ['set', 'toString'] }),
    wholeList([{ event: 'error', message: /peers cannot call lamp.toString/ }]),
  )
})

t.test('a program begins and ends a problem of its own', async (t) => {
  const { send } = await start(t)
  const probe = { report: 'unplugged', subject: 'probe' }
  t.match(
    await send({ ...probe, text: 'check the cable', severity: null }, { problems: true }),
    wholeList([
      { problems: wholeList([{ code: 'unplugged', subject: 'probe', text: 'check the cable' }]) },
    ]),
  )
  t.match(
    await send({ ...probe, severity: 'fatal' }),
    wholeList([{ event: 'error', message: /severity/ }]),
  )
  t.same(await send({ ...probe, text: null }, { problems: true }), [
    { reply: 'problems', problems: [] },
  ])
})

t.test('a program reads, watches and changes a map, and each command has a reply', async (t) => {
  const { simulation, send } = await start(t)
  t.match(
    await send({ mapGet: 'doors' }),
    wholeList([
      { reply: 'mapGet', error: { code: 'no-holder' } },
      { event: 'warning', code: 'map-behind' },
    ]),
  )

  const door = simulation.createLyre({ name: 'door', state: '/state' })
  const map = await simulation.runUntil(openMap(door, 'doors'))
  const bytes = { base64: '/w==' }
  const lines = await send(
    { mapWatch: 'doors', key: 'card/*' },
    { mapSet: 'doors', key: 'card/1', value: bytes, expiresMs: 60_000 },
    { mapSet: 'doors', key: 'limit', value: null },
    { mapDelete: 'doors', key: 'card/1' },
    { mapGet: 'doors' },
    { mapSynced: 'doors', nodes: ['door', 'hall'], timeoutMs: 1_000 },
    { mapDelete: 'doors', key: '*' },
    { mapClose: 'doors' },
  )

  t.match(
    lines,
    wholeList([
      { reply: 'mapWatch', holders: wholeList(['door']) },
      { event: 'map', map: 'doors', key: 'card/1', value: bytes, writer: 'pipe' },
      { reply: 'mapSet', key: 'card/1', error: undefined },
      { reply: 'mapSet', key: 'limit', error: undefined },
      { event: 'map', key: 'card/1', value: undefined },
      { reply: 'mapDelete', error: undefined },
      { reply: 'mapGet', entries: wholeList([{ key: 'limit' }]) },
      { reply: 'mapSynced', error: { code: 'timeout', missing: wholeList(['hall']) } },
      { reply: 'mapDelete', error: { code: 'usage' } },
      { reply: 'mapClose' },
    ]),
  )
  t.equal(map.get('limit'), null)

  await send({ mapGet: 'doors' })
  await simulation.runUntil(door.stop())
  await simulation.run(1_000)
  t.match(
    await send({ mapGet: 'doors' }, { mapWatch: 'doors', key: 'none' }),
    wholeList([
      { error: { code: 'no-holder' }, entries: undefined },
      { reply: 'mapWatch', isCaughtUp: false },
    ]),
  )
})
