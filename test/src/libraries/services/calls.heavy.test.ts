/** Services between simulated nodes, as programs use them. */

import t, { type Test } from 'tap'
import { decodeCallMessage, encodeCallMessage } from '../../../../protocol/services/calls.ts'
import { type LinkSettings, type Lyre, Simulation } from '../../../../sim/index.ts'
import {
  all,
  callContext,
  defineService,
  methodOf,
  type StandardSchema,
  serve,
  servers,
  use,
} from '../../../../src/libraries/services/index.ts'
import { skipDigest } from '../../../support/digest.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { FIDELITIES } from '../../../support/simulation.ts'

interface Lamp {
  set(on: boolean): boolean
  level(from: number): AsyncIterable<number>
  blink(): void
}
const lamp = defineService<Lamp>('lamp', { set: { idempotent: true } })

/** Any other service, for tests that need one method. */
interface Worker {
  work(input: unknown): unknown
}
const worker = defineService<Worker>('worker')

/** Started nodes that have found each other. */
async function createNodes<const Names extends readonly string[]>(
  t: Pick<Test, 'teardown'>,
  names: Names,
  options: { readonly fidelity?: 'wire' | 'message'; readonly links?: Partial<LinkSettings> } = {},
): Promise<{ simulation: Simulation; nodes: { [Index in keyof Names]: Lyre } }> {
  const simulation = new Simulation({ seed: 1, ...options })
  t.teardown(() => simulation.stop())
  const nodes = names.map((name) => simulation.createLyre({ name }))
  for (const node of nodes) await node.start()
  await simulation.run(2_000)
  return { simulation, nodes: nodes as { [Index in keyof Names]: Lyre } }
}

/** A promise that the test settles. */
function defer(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = () => {}
  const promise = new Promise<void>((resolved) => {
    resolve = resolved
  })
  return { promise, resolve }
}

const noLamp = {
  set: () => true,
  async *level() {},
  blink() {},
}

for (const fidelity of FIDELITIES) {
  t.test(`a node calls the methods of another one (${fidelity})`, async (t) => {
    const { simulation, nodes } = await createNodes(t, ['ada', 'bob'], { fidelity })
    const [ada, bob] = nodes
    const callers: string[] = []
    serve(bob, lamp, {
      set(on) {
        callers.push(callContext().peer.name)
        return !on
      },
      async *level(from) {
        for (let value = from; value < from + 200; value++) yield value
      },
      blink() {},
    })

    // An async function can return it, because it has no method `then`.
    const open = async () => use(ada, lamp)
    const one = await open()
    t.equal(await simulation.runUntil(one.set(true)), false)
    t.equal(await simulation.runUntil(one.blink()), undefined)
    t.same(callers, ['ada'])

    const read = async () => {
      const levels: number[] = []
      for await (const level of one.level(3)) levels.push(level)
      return levels
    }
    t.same(
      await simulation.runUntil(read()),
      Array.from({ length: 200 }, (_, index) => index + 3),
    )
    t.match(servers(ada), wholeList([{ peer: { name: 'bob' }, services: wholeList(['lamp']) }]))
  })

  t.test(`a call that was given up never starts (${fidelity})`, async (t) => {
    const { simulation, nodes } = await createNodes(t, ['ada', 'bob'], { fidelity })
    const [ada, bob] = nodes
    const worked: unknown[] = []
    serve(bob, worker, { work: (input) => worked.push(input) })
    await simulation.runUntil(use(ada, worker).work('first'))
    simulation.pause(bob)
    const late = use(ada, worker, { timeoutMs: 1_000 }).work('late')
    await t.rejects(simulation.runUntil(late), {
      name: 'TimeoutError',
      message: 'bob did not answer worker.work within 1000 ms',
    })
    await simulation.run(100)
    simulation.resume(bob)
    await simulation.runUntil(use(ada, worker).work('last'))
    t.same(worked, ['first', 'last'])
  })

  t.test(`if a peer exits, idempotent calls go to another one (${fidelity})`, async (t) => {
    const { simulation, nodes } = await createNodes(t, ['ada', 'bob', 'eve'], { fidelity })
    const [ada, bob, eve] = nodes
    const called: string[] = []
    for (const node of [bob, eve]) {
      const hang = () => {
        called.push(node.name)
        return called.length === 1 ? new Promise<never>(() => {}) : true
      }
      serve(node, lamp, { ...noLamp, set: hang })
      serve(node, worker, { work: () => new Promise(() => {}) })
    }
    await simulation.run(100)

    const answer = use(ada, lamp).set(true)
    const lost = use(ada, worker, { peer: bob.uuid }).work(1)
    const lostToo = use(ada, worker, { peer: eve.uuid }).work(1)
    await simulation.run(100)

    const [first] = called
    const victim = first === 'bob' ? bob : eve
    simulation.crash(victim, { by: 'kill' })
    await t.rejects(simulation.runUntil(victim === bob ? lost : lostToo), {
      ...{ name: 'CallError', code: 'exit', peer: { name: first } },
      message: `${first} exited before it answered worker.work`,
    })
    t.equal(await simulation.runUntil(answer), true)
    t.equal(new Set(called).size, 2)
    for (const each of [lost, lostToo]) each.catch(() => {})
  })

  t.test(`an idempotent call does not wait for a quiet peer (${fidelity})`, async (t) => {
    const { simulation, nodes } = await createNodes(t, ['ada', 'bob'], { fidelity })
    const [ada, bob] = nodes
    serve(bob, lamp, noLamp)
    await simulation.runUntil(use(ada, lamp).set(true))
    simulation.pause(bob)
    const answer = use(ada, lamp).set(true)
    const eve = simulation.createLyre({ name: 'eve' })
    serve(eve, lamp, { ...noLamp, set: () => false })
    await eve.start()
    const begunAt = simulation.now
    t.equal(await simulation.runUntil(answer), false)
    t.ok(simulation.now - begunAt < 10_000, 'long before bob expires')
  })
}

t.test('without a server, a call waits, and then says so', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
  const [ada, bob] = nodes
  const unserved = { code: 'unserved', message: 'no peer serves lamp.set' }
  await t.rejects(simulation.runUntil(use(ada, lamp, { findMs: 700 }).set(true)), unserved)
  await t.rejects(
    simulation.runUntil(all(ada, lamp, { findMs: 0 }).set(true)[Symbol.asyncIterator]().next()),
    unserved,
  )
  const answer = use(ada, lamp).set(true)
  await simulation.run(3_000)
  const serving = serve(bob, lamp, noLamp)
  t.throws(() => serve(bob, lamp, noLamp), { name: 'UsageError' })
  t.equal(await simulation.runUntil(answer), true)
  serving.stop()
  serving.stop()
  await t.rejects(simulation.runUntil(use(ada, lamp, { findMs: 1 }).set(true)), {
    code: 'unserved',
  })
})

t.test('leaving a loop and aborting a call end it over there', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
  const [ada, bob] = nodes
  const told: string[] = []
  const ended = defer()
  serve(bob, lamp, {
    ...noLamp,
    async *level(from) {
      const { signal } = callContext()
      try {
        for (let value = from; ; value++) yield value
      } finally {
        told.push(`left, ${signal.aborted}`)
        ended.resolve()
      }
    },
  })
  serve(bob, worker, {
    work: () => {
      callContext().signal.addEventListener('abort', () => told.push('aborted'))
      return new Promise(() => {})
    },
  })

  const read = async () => {
    for await (const level of use(ada, lamp).level(1)) if (level === 500) break
  }
  await simulation.runUntil(read())
  await simulation.runUntil(ended.promise)

  const leaving = new AbortController()
  const { signal } = leaving
  const work = use(ada, worker, { signal }).work(1)
  await simulation.run(100)
  leaving.abort(new Error('enough'))
  await t.rejects(work, { message: 'enough' })
  await t.rejects(use(ada, worker, { signal }).work(1), { message: 'enough' })
  await simulation.run(100)
  t.same(told, ['left, true', 'aborted'])
})

t.test('errors arrive as a code and a text', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
  const [ada, bob] = nodes
  serve(bob, worker, {
    work(input) {
      if (input === 'code') throw Object.assign(new Error('too hot'), { code: 'HOT' })
      if (input === 'text') throw 'no error'
      return input === 'symbol' ? Symbol() : Promise.reject(new Error('later'))
    },
  })

  const one = use(ada, worker)
  for (const [input, error] of [
    ['code', { code: 'HOT', reason: 'too hot', peer: { name: 'bob' } }],
    ['text', { code: 'failed', reason: 'no error' }],
    ['symbol', { code: 'result', message: /result of worker\.work cannot be sent/ }],
    ['other', { code: 'failed', reason: 'later' }],
  ] as const) {
    await t.rejects(simulation.runUntil(one.work(input)), { name: 'CallError', ...error })
  }

  const strange = use(ada, defineService<Record<string, () => unknown>>('worker'))
  for (const method of ['sleep', 'toString', 'constructor', '__proto__']) {
    await t.rejects(simulation.runUntil(methodOf(strange, method)()), {
      code: 'method',
    })
  }

  await t.rejects(one.work(Symbol()), { name: 'UsageError', message: /cannot be sent/ })
  t.throws(() => use(ada, worker, { timeoutMs: -1 }), { name: 'UsageError' })
  t.throws(() => defineService(''), { name: 'UsageError' })
})

t.test('a node serves at most 1,024 services', async (t) => {
  skipDigest(t)
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
  const [ada, bob] = nodes
  const serveNumber = (number) => serve(bob, defineService(`${'x'.repeat(251)}${number}`), {})
  for (let number = 0; number < 1_024; number++) serveNumber(number)
  t.throws(() => serveNumber(1_024), { name: 'UsageError', message: /at most 1024 services/ })
  const last = defineService(`${'x'.repeat(251)}1023`)
  t.equal(servers(ada, last).length, 0)
  await simulation.run(3_000)
  t.equal(servers(ada, last).length, 1)
})

t.test('all servers answer, each for itself', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob', 'eve'])
  const [ada, bob, eve] = nodes
  const broken = () => {
    throw new Error('broken')
  }
  const collect = async (replies: AsyncIterable<{ peer: { name: string }; value?: unknown }>) => {
    const found: string[] = []
    for await (const { peer, value = 'failed' } of replies) found.push(`${peer.name} ${value}`)
    return found.sort()
  }
  const replies = collect(all(ada, lamp).set(true))
  serve(bob, lamp, noLamp)
  t.same(await simulation.runUntil(replies), ['bob true'], 'it waits for the first one')
  const levels = async function* () {
    yield 7
  }
  serve(eve, lamp, { ...noLamp, set: broken, level: levels })
  await simulation.run(100)
  t.same(await simulation.runUntil(collect(all(ada, lamp).set(true))), ['bob true', 'eve failed'])
  t.same(await simulation.runUntil(collect(all(ada, lamp).level(1))), ['eve 7'])
})

t.test('validators check arguments on both sides, and results where they arrive', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
  const [ada, bob] = nodes

  const schema = (
    fits: (value: unknown) => boolean,
    isLate = false,
    convert = (value: unknown) => value,
  ): StandardSchema => {
    const check = (value: unknown) =>
      fits(value) ? { value: convert(value) } : { issues: [{ message: 'that is wrong' }] }
    const validate = (value: unknown) => (isLate ? Promise.resolve(check(value)) : check(value))
    return { '~standard': { version: 1, vendor: 'test', validate } }
  }

  for (const isLate of [false, true]) {
    const isNumber = ([input]: readonly unknown[]) => typeof input === 'number'
    const checked = defineService<Worker>(`checked ${isLate}`, {
      work: {
        arguments: schema((args) => isNumber(args as unknown[]), isLate),
        result: schema(
          (result) => result !== 3,
          isLate,
          (result) => `<${result}>`,
        ),
      },
    })
    serve(bob, checked, { work: (input) => input })

    const unchecked = use(ada, defineService<Worker>(checked.name))
    const one = use(ada, checked)
    t.equal(await simulation.runUntil(one.work(2)), '<2>')
    const wrong = { name: 'CallError', message: 'that is wrong' }
    await t.rejects(one.work('x'), { ...wrong, code: 'arguments', peer: undefined })
    await t.rejects(simulation.runUntil(unchecked.work('x')), {
      ...{ ...wrong, code: 'arguments' },
      peer: { name: 'bob' },
    })
    await t.rejects(simulation.runUntil(one.work(3)), { ...wrong, code: 'result' })
  }
})

t.test('large results wait until there is room for them', async (t) => {
  skipDigest(t)
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'], {
    links: { bandwidthBytes: 10_000_000 },
  })
  const [ada, bob] = nodes
  serve(bob, worker, { work: (size) => ({ picture: new Uint8Array(size as number) }) })
  const one = use(ada, worker, { timeoutMs: 600_000 })
  const pictures = Promise.all(Array.from({ length: 100 }, () => one.work(1_000_000)))
  const results = await simulation.runUntil(pictures, { timeoutMs: 600_000 })
  t.ok(results.every((result) => (result as { picture: Uint8Array }).picture.length === 1_000_000))
  const inputs = Promise.all(
    Array.from({ length: 100 }, () => use(ada, sink).work(new Uint8Array(1_000_000))),
  )
  serve(bob, sink, { work: (input) => (input as Uint8Array).length })
  t.same(new Set(await simulation.runUntil(inputs, { timeoutMs: 600_000 })), new Set([1_000_000]))
})
const sink = defineService<Worker>('sink')

t.test('a busy server gets fewer calls, and a method can take one at a time', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob', 'eve', 'joe'])
  const [ada, bob, eve, joe] = nodes
  const printer = defineService<Worker>('printer', { work: { oneAtATime: true } })
  const story: string[] = []
  const work = (node: Lyre) => async (input: unknown) => {
    story.push(`${node.name} begins ${input}`)
    await new Promise<void>((resolve) => void node.clock.schedule(5_000, resolve))
    story.push(`${node.name} ends ${input}`)
    return node.name
  }

  serve(bob, printer, { work: work(bob) })
  t.same(servers(ada), [], 'from now on, it learns who serves what')
  await simulation.run(100)

  const others = [1, 2].map((input) => use(joe, printer).work(input))
  await simulation.run(3_000)
  t.same(story, ['bob begins 1'])

  serve(eve, printer, { work: work(eve) })
  await simulation.run(100)
  t.equal(await simulation.runUntil(use(ada, printer).work(3)), 'eve')
  await simulation.runUntil(Promise.all(others))
  t.same(
    story.filter((line) => line.startsWith('bob')),
    ['bob begins 1', 'bob ends 1', 'bob begins 2', 'bob ends 2'],
  )
})

t.test('if the node stops, its calls fail, and it can serve after the next start', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
  const [ada, bob] = nodes
  serve(bob, worker, { work: (input) => input || new Promise(() => {}) })
  await simulation.run(100)
  const pending = use(ada, worker).work(0)
  const failed = t.rejects(pending, { name: 'CallError' })
  await simulation.run(100)
  await simulation.runUntil(ada.stop())
  await failed
  await ada.start()
  t.equal(await simulation.runUntil(use(ada, worker).work(1)), 1)
  await simulation.runUntil(bob.stop())
  await bob.start()
  t.equal(await simulation.runUntil(use(ada, worker).work(2)), 2)
})

t.test('a call that is too large fails at once, and holds up no other', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
  const [ada, bob] = nodes
  const one = use(ada, worker)
  const message = /the arguments of worker\.work cannot be sent: .* too large/
  const tooLarge = new Uint8Array(2 ** 26)
  await t.rejects(one.work(tooLarge), { name: 'UsageError', message })
  const small = one.work(1)
  serve(bob, worker, { work: (input) => input })
  t.equal(await simulation.runUntil(small), 1)
})

t.test(
  'a result that is too large is an error, and the next call waits for its turn',
  async (t) => {
    const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
    const [ada, bob] = nodes
    const printer = defineService<Worker>('printer', { work: { oneAtATime: true } })
    let running = 0
    serve(bob, printer, {
      async work(input) {
        t.equal(++running, 1)
        await new Promise<void>((resolve) => void bob.clock.schedule(100, resolve))
        running--
        return input === 0 ? new Uint8Array(2 ** 26) : input
      },
    })
    const one = use(ada, printer)
    const results = Promise.allSettled([0, 1, 2, 3].map((input) => one.work(input)))
    const [first, ...others] = await simulation.runUntil(results)
    const message = /the result of printer\.work cannot be sent: .* too large/
    t.match(first, { reason: { code: 'result', message } })
    t.match(others, wholeList([{ value: 1 }, { value: 2 }, { value: 3 }]))
  },
)

t.test('a peer that ignores how slowly its values are taken is cancelled', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
  const [ada, bob] = nodes
  const raw = bob.channel('lyre/calls')
  const announcement = { type: 'services', id: 0, running: 0, value: ['lamp'] } as const
  raw.on('enter', ({ peer }) => raw.send(peer, encodeCallMessage(announcement)))

  const told: (string | undefined)[] = []
  raw.on('message', ({ peer, content }) => {
    const message = decodeCallMessage(content)
    told.push(message?.type)
    if (message?.type !== 'call') return
    const { id } = message
    raw.send(peer, encodeCallMessage({ type: 'stream', id }))
    for (let value = 0; value < 65; value++) {
      raw.send(peer, encodeCallMessage({ type: 'value', id, value }))
    }
  })

  const levels = (await simulation.runUntil(
    use(ada, lamp).level(0) as unknown as Promise<AsyncIterable<number>>,
  )) as AsyncIterable<number>
  await simulation.run(100)

  let count = 0
  const read = async () => {
    for await (const _ of levels) count++
  }
  await t.rejects(read(), {
    code: 'result',
    message: 'bob sent more values than it was asked for',
  })
  t.same([count, told], [64, ['call', 'cancel']])
})

t.test('a loop can begin after the answer arrived', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
  const [ada, bob] = nodes
  serve(bob, worker, {
    work(input) {
      if (input === 0) throw new Error('broken')
      return input
    },
  })
  await simulation.run(100)
  const one = use(ada, worker)
  for (const input of [1, 0]) {
    const answer = one.work(input) as unknown as Promise<unknown> & AsyncIterable<unknown>
    await simulation.runUntil(answer.catch(() => {}))
    const values: unknown[] = []
    const read = async () => {
      for await (const value of answer) values.push(value)
    }
    if (input === 0) await t.rejects(read(), { message: 'broken' })
    else await read()
    t.same(values, input === 0 ? [] : [1])
  }
})

t.test('a call to one peer says if it is no peer, or does not serve that', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob'])
  const [ada, bob] = nodes
  t.throws(() => use(ada, worker, { peer: '' }), { name: 'UsageError', message: /or its name/ })
  await t.rejects(simulation.runUntil(use(ada, worker, { peer: bob.uuid }).work(1)), {
    code: 'unserved',
    message: 'bob does not serve worker.work',
  })
})

t.test('a call can go to a peer by its name', async (t) => {
  const { simulation, nodes } = await createNodes(t, ['ada', 'bob', 'eve'])
  const [ada, ...others] = nodes
  for (const node of others) serve(node, worker, { work: () => node.name })
  for (const peer of ['eve', 'bob', 'eve']) {
    t.equal(await simulation.runUntil(use(ada, worker, { peer }).work(1)), peer)
  }
  const nobody = use(ada, worker, { peer: 'joe', findMs: 100 }).work(1)
  await t.rejects(simulation.runUntil(nobody), { code: 'unserved' })
})
