/** The warnings of traps. Each names its line in this file, and a correct program gets none. */

import { on, once } from 'node:events'
import t from 'tap'
import { openFeed } from '../../../../src/libraries/feeds/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

/** Starts a node beside a member of DOOR, and collects its warnings. */
async function begin(t, options = {}) {
  const { simulation, nodes } = await startNodes(t, { name: 'bell', group: 'DOOR', want: [] })
  await simulation.run(3_000)
  const lyre = simulation.createLyre(options)
  const codes = []
  lyre.on('warning', ({ code, text }) => {
    codes.push(/\(at .*usage-warnings\.heavy\.test\.ts:\d+:\d+\)$/.test(text) ? code : text)
  })
  await lyre.start()
  return { simulation, lyre, bell: nodes[0], codes }
}

for (const [name, options, act, expected] of [
  ['only sets values', {}, (lyre) => lyre.set('own', 1), ['values-unread']],
  [
    'only opens a feed',
    {},
    (lyre) => void openFeed(lyre, 'log', { memory: true }),
    ['values-unread'],
  ],
  ['has the option want', { want: '*' }, (lyre) => lyre.set('own', 1), []],
  ['listens to values', {}, (lyre) => lyre.on('value', () => {}), []],
  ['has asked for values', {}, (lyre) => void lyre.findValues('level'), []],
]) {
  t.test(`a node that ${name} gets ${expected[0] ?? 'no warning'}`, async (t) => {
    const { simulation, lyre, bell, codes } = await begin(t, options)
    act(lyre)
    void bell.every(250, () => bell.set('level', simulation.now))
    await simulation.run(40_000)
    t.strictSame(codes, expected)
  })
}

/** Sends ten whispers without waiting for their receiver, and then pauses. */
async function whisperQuickly(simulation, from, to) {
  for (let index = 0; index < 10; index++) {
    from.whisper(to.uuid, 'picture')
    await simulation.run(100)
  }
  await simulation.run(20_000)
}

for (const [name, eventsMax, handle, expected] of [
  ['is too slow', 2, (simulation) => simulation.sleep(1_000), ['events-missed']],
  ['hangs', 2, () => new Promise(() => {}), ['events-missed']],
  ['has ended', 5, () => 'break', []],
  ['was aborted', 5, (_, reading) => reading.abort(), []],
]) {
  t.test(`a loop over events() that ${name} causes ${expected[0] ?? 'no warning'}`, async (t) => {
    const { codes } = await readWhispers(t, eventsMax, handle)
    t.strictSame(codes, expected)
  })
}

t.test('a loop over events() that is slow, but catches up, causes no warning', async (t) => {
  const seen = await readWhispers(t, 12, (simulation) => simulation.sleep(1_000))
  t.strictSame(seen, { codes: [], whisperCount: 10 })
})

async function readWhispers(t, eventsMax, handle) {
  const { simulation, lyre, bell, codes } = await begin(t, { limits: { eventsMax } })
  await simulation.run(3_000)
  const reading = new AbortController()
  let whisperCount = 0
  void (async () => {
    for await (const { type } of lyre.events({ signal: reading.signal })) {
      if ((await handle(simulation, reading)) === 'break') break
      if (type === 'whisper') whisperCount++
    }
  })()

  await whisperQuickly(simulation, bell, lyre)
  return { codes, whisperCount }
}

t.test('missed events are printed without a handler, and their count stays true', async (t) => {
  const printed = t.capture(console, 'warn', () => {}).args
  const { simulation, lyre, bell } = await begin(t, { limits: { eventsMax: 1 } })
  lyre.removeAllListeners('warning')
  await simulation.run(3_000)
  const events = lyre.events()
  await whisperQuickly(simulation, bell, lyre)

  t.match(printed(), {
    length: 1,
    0: wholeList([/^lyre: a loop over events\(\).*eventBytesMax.*feed/]),
  })
  await simulation.runUntil(lyre.stop())
  let count = 0
  for await (const event of events) count += event.type === 'overrun' ? event.count : 1
  t.equal(count, 14, 'with enter, join, exit and stop')
})

t.test('only a program itself is warned that a node emits no error', async (t) => {
  const { simulation, lyre, codes } = await begin(t, { networkKey: false })
  void once(lyre, 'stop')
  on(lyre, 'shout')
  await simulation.run(1)
  t.strictSame(codes, [])
  lyre.on('error', () => {})
  await simulation.run(1)
  t.match(codes, wholeList([/never emits the event error/]))
})

for (const [code, wrong, right] of [
  ['group-wildcard', (lyre) => lyre.join('rooms/+/door'), (lyre) => lyre.join('#general/c++')],
  ['group-wildcard', (lyre) => lyre.shout('rooms/#', 'x'), (lyre) => lyre.shout('C#', 'x')],
  ['group-wildcard', (lyre) => lyre.join('orders.*'), (lyre) => lyre.join('*')],
  ['group-wildcard', (lyre) => lyre.join('orders.>'), (lyre) => lyre.join('a->b')],
  ['group-wildcard', (lyre) => lyre.join('a/**'), (lyre) => lyre.join('a*b')],
  ['level-unknown', (lyre) => lyre.log('loud', 'x'), (lyre) => lyre.log('warn', 'x')],
]) {
  t.test(`${wrong} warns once of ${code}`, async (t) => {
    const { simulation, lyre, codes } = await begin(t)
    await simulation.run(3_000)
    for (const [act, expected] of [
      [right, []],
      [wrong, [code]],
      [wrong, [code]],
    ]) {
      act(lyre)
      await simulation.run(100)
      t.strictSame(codes, expected)
    }
  })
}
