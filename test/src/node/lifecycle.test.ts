/** What start() and stop() mean for the state of a node, and for the things that end with it. */

import t from 'tap'
import { openFeed } from '../../../src/libraries/feeds/index.ts'
import { whileLeader } from '../../../src/libraries/leaders/index.ts'
import { Scope } from '../../../src/libraries/scope.ts'
import { all, defineService, serve, use } from '../../../src/libraries/services/index.ts'
import type { LyreOptions } from '../../../src/node/options/options.ts'
import { instantNode } from '../../support/instant-node.ts'
import { startNodes } from '../../support/simulation.ts'
import { World } from '../../support/world.ts'

const ALONE = { voters: 'none', leaseMs: 1_000 } as const
const lamp = defineService<{ off(): Promise<void> }>('lamp')

async function startNode(options: LyreOptions = {}) {
  const world = new World()
  const lyre = instantNode(options, world.host())
  await lyre.start()
  return { world, lyre }
}

/** Records how promises settle, so that one that hangs fails its test at once. */
function follow(promises: Record<string, PromiseLike<unknown>>): Record<string, unknown> {
  const outcomes: Record<string, unknown> = {}
  for (const [name, promise] of Object.entries(promises)) {
    const record = (outcome: unknown) => {
      outcomes[name] = outcome
    }
    promise.then(record, (error) => record(error.code))
  }
  return outcomes
}

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const collected: Item[] = []
  for await (const item of items) collected.push(item)
  return collected
}

function fail(): never {
  throw new Error('a bug of the program')
}

for (const misdeed of ['throws in its handlers', 'removes all listeners']) {
  t.test(`a library hears all events, although the program ${misdeed}`, async (t) => {
    const { world, lyre: bob } = await startNode()
    const ada = instantNode({}, world.host())
    const scope = Scope.overRestarts(ada)
    const heard: string[] = []
    const types = ['start', 'enter', 'value', 'whisper', 'exit', 'stop'] as const
    for (const type of types) {
      if (misdeed.startsWith('throws')) ada.on(type, fail)
      scope.on(ada, type, () => heard.push(type))
    }
    if (misdeed.startsWith('removes')) ada.removeAllListeners()
    bob.set('level', 1)
    await ada.start()
    await world.advance(2_000)
    bob.whisper(ada.uuid, 'hello')
    void bob.stop()
    await world.advance(2_000)
    void ada.stop()
    await world.advance(2_000)
    t.strictSame([...new Set(heard)], types)
  })
}

t.test('a library that throws keeps no event from other libraries or the program', async (t) => {
  const { world, lyre } = await startNode()
  const scope = Scope.overRestarts(lyre)
  const heard: string[] = []
  lyre.on('stop', () => heard.push('program'))
  scope.on(lyre, 'stop', fail)
  scope.on(lyre, 'stop', () => heard.push('library'))
  await lyre.stop()
  t.strictSame([heard, world.surfaced.length], [['library', 'program'], 1])
})

t.test('state follows the last call of start() or stop() at once', async (t) => {
  const { lyre } = await startNode()
  const states: string[] = []
  lyre.beforeStop(() => states.push(`hook ${lyre.state}`))
  for (const steps of [['stop'], ['stop'], ['start'], ['stop', 'start']] as const) {
    const calls = steps.map((step) => lyre[step]())
    states.push(lyre.state)
    await Promise.all(calls)
    states.push(lyre.state)
  }
  t.strictSame(states, [
    ...['stopping', 'hook stopping', 'stopped'],
    ...['stopped', 'stopped'],
    ...['starting', 'started'],
    ...['starting', 'hook starting', 'started'],
  ])
})

t.test('stop() with a wrong signal throws, and the node runs on', async (t) => {
  const { lyre } = await startNode()
  await t.rejects(lyre.stop({ signal: new AbortController() as never }), { name: 'UsageError' })
  t.equal(lyre.state, 'started')
  await lyre.stop({ signal: null as never })
  t.equal(lyre.state, 'stopped')
})

t.test('stop() during the wait for an interface ends all that waits for the node', async (t) => {
  const world = new World()
  const lyre = instantNode({ interface: 'wlan9', awaitInterface: true }, world.host())
  const outcomes = follow({
    every: lyre.every(200, () => {}),
    events: collect(lyre.events()).then((events) => events.at(-1)),
    whileLeader: whileLeader(lyre, 'pump', () => 'led', ALONE),
    waitForPeers: lyre.waitForPeers(1),
    start: lyre.start(),
  })
  let stopCount = 0
  lyre.on('stop', () => stopCount++)
  await world.advance(500)
  await Promise.all([lyre.stop(), lyre.stop()])
  await world.settle()
  t.strictSame(outcomes, {
    every: undefined,
    events: { type: 'stop' },
    whileLeader: undefined,
    waitForPeers: 'ERR_LYRE_TIMEOUT',
    start: 'ERR_LYRE_USAGE',
  })
  t.strictSame([stopCount, world.nextAt], [1, Number.POSITIVE_INFINITY])
})

t.test('whileLeader() and every() after `stop(); start()` belong to the next run', async (t) => {
  const { world, lyre } = await startNode()
  void lyre.stop()
  void lyre.start()
  const outcomes = follow({
    whileLeader: whileLeader(lyre, 'pump', () => 'led', ALONE),
    every: lyre.every(1_000, () => {}),
  })
  await world.advance(10_000)
  t.strictSame(outcomes, { whileLeader: 'led' })
  await lyre.stop()
  await world.settle()
  t.ok('every' in outcomes)
})

t.test('whileLeader() waits for work that has outlasted the last stop, and warns', async (t) => {
  const { world, lyre } = await startNode({ lonelyAfterMs: 0 })
  const ends: (() => void)[] = []
  const codes: string[] = []
  const work = () => new Promise<void>((end) => ends.push(end))
  lyre.on('warning', ({ code }) => codes.push(code))
  void whileLeader(lyre, 'pump', work, ALONE)
  await world.advance(10_000)
  void lyre.stop()
  await world.advance(2_000)
  await lyre.start()
  void whileLeader(lyre, 'pump', work, ALONE)
  await world.advance(10_000)
  t.strictSame([ends.length, codes], [1, ['stop-hook-failed', 'work-failed']])
  ends[0]?.()
  await world.advance(10_000)
  t.equal(ends.length, 2)
})

t.test('openFeed() during stop() throws, and does not start the node again', async (t) => {
  const { world, lyre } = await startNode()
  void lyre.stop()
  const outcomes = follow({ openFeed: openFeed(lyre, 'farm', { memory: true }) })
  await world.advance(2_000)
  t.strictSame([outcomes, lyre.state], [{ openFeed: 'ERR_LYRE_USAGE' }, 'stopped'])
})

t.test('a feed opens again at once after a stop that did not wait for it', async (t) => {
  const { simulation, nodes } = await startNodes(t, { state: '/state' })
  const [lyre] = nodes
  lyre.on('warning', () => {})
  const reopened = (async () => {
    await (await openFeed(lyre, 'farm', { syncMs: 30_000 })).append('rain')
    await lyre.stop({ lingerMs: 0 })
    return openFeed(lyre, 'farm')
  })()
  t.equal((await simulation.runUntil(reopened)).name, 'farm')
})

t.test('all() that waits for a server fails at the stop, as use() does', async (t) => {
  const { world, lyre } = await startNode()
  const outcomes = follow({ use: use(lyre, lamp).off(), all: collect(all(lyre, lamp).off()) })
  void lyre.stop()
  await world.advance(1_000)
  t.strictSame([outcomes, world.nextAt], [{ use: 'stop', all: 'stop' }, Number.POSITIVE_INFINITY])
})

t.test('a server that stops during a call leaves no timer', async (t) => {
  const { world, lyre } = await startNode()
  const caller = instantNode({}, world.host())
  let finish = () => {}
  const off = () =>
    new Promise<void>((resolve) => {
      finish = resolve
    })
  serve(lyre, lamp, { off })
  await caller.start()
  follow({ off: use(caller, lamp).off() })
  await world.advance(3_000)
  void Promise.all([lyre.stop(), caller.stop()])
  await world.settle()
  finish()
  await world.settle()
  t.strictSame([lyre.state, world.nextAt], ['stopped', Number.POSITIVE_INFINITY])
})
