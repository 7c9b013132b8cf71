/** Subscriptions for live values between simulated nodes. */

import t from 'tap'
import { decodeValues, encodeValue, encodeValues } from '../../../../protocol/values/values.ts'
import { Random } from '../../../../sim/world/random.ts'
import { createLyre } from '../../../../src/index.ts'
import { startNodes } from '../../../support/simulation.ts'

function listen(lyre) {
  const heard = []
  lyre.on('value', ({ key, value, previous }) => heard.push(`${key} ${previous} -> ${value}`))
  return heard
}

function keysOf(lyre) {
  return lyre
    .values()
    .map(({ key }) => key)
    .sort()
}

/** The keys in each message about values that arrives at a node, whether it shows them or not. */
function tap(lyre) {
  const messages = []
  lyre.channel('lyre/values').on('message', ({ content }) => {
    messages.push(decodeValues(content).entries.map(({ key }) => key))
  })
  return messages
}

t.test(
  'sensors that want nothing send their readings only to the display (values.md 4.2)',
  async (t) => {
    const sensors = Array.from({ length: 20 }, () => ({ want: [] }))
    const { simulation, nodes } = await startNodes(t, { want: 'level' }, ...sensors)
    const [display, ...others] = nodes
    for (const sensor of others) sensor.set('level', 0)
    const taps = others.map(tap)
    await simulation.run(2_000)
    const sent = () => others.reduce((sum, sensor) => sum + sensor.diagnostics().messages.sent, 0)
    const before = sent()
    for (const sensor of others) sensor.set('level', 1)
    await simulation.run(500)
    t.equal(sent() - before, 20)
    t.strictSame(taps.flat(), [])
    t.strictSame(
      display.values().map(({ value }) => value),
      Array(20).fill(1),
    )
    t.strictSame([display.ownGroups(), display.peerGroups()], [[], []])
  },
)

t.test('subscriptions add up, and a key is wanted until the last one is withdrawn', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, { want: 'door' })
  const [ada, bob] = nodes
  const heard = listen(bob)
  const messages = tap(bob)
  await simulation.run(2_000)

  for (const key of ['door', 'room/1', 'room/2', 'light']) ada.set(key, 0)
  await simulation.run(500)
  t.strictSame(heard.splice(0), ['door undefined -> 0'])

  const first = bob.want(['room/*', 'door'])
  const second = bob.want('room/*')
  await simulation.run(500)
  t.strictSame(heard.splice(0), ['room/1 undefined -> 0', 'room/2 undefined -> 0'])

  first()
  first()
  await simulation.run(500)
  t.strictSame(keysOf(bob), ['door', 'room/1', 'room/2'])

  second()
  await simulation.run(500)
  t.strictSame(heard.splice(0), ['room/1 0 -> undefined', 'room/2 0 -> undefined'])
  for (const value of [1, 2, 3]) ada.set('room/1', value)
  await simulation.run(500)
  t.strictSame(
    messages,
    [[], ['door'], ['room/1', 'room/2'], ['room/1']],
    'the last one takes it back',
  )

  bob.want('room/*')
  await simulation.run(500)
  t.strictSame(heard, ['room/2 undefined -> 0', 'room/1 undefined -> 3'])
})

t.test('a subscription takes nothing from a node that wants everything', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, {})
  const [ada, bob] = nodes
  for (const key of ['door', 'light']) ada.set(key, 0)
  bob.want('door')()
  await simulation.run(2_000)
  t.strictSame(keysOf(bob), ['door', 'light'])
})

t.test(
  'a late subscription finds the values of an owner that ignores subscriptions (values.md 4.6)',
  async (t) => {
    const { simulation, nodes } = await startNodes(t, {}, { want: [] })
    const [old, bob] = nodes
    const heard = listen(bob)
    const channel = old.channel('lyre/values')
    await simulation.run(2_000)
    const entries = [{ key: 'door', data: encodeValue(1), ageMs: 0, keepMs: 0 }]
    channel.send(bob.uuid, encodeValues({ isAll: true, entries }))
    await simulation.run(500)
    bob.want('door')
    t.strictSame([heard, keysOf(bob)], [[], []])
    await simulation.run(1)
    t.strictSame(heard, ['door undefined -> 1'])
  },
)

t.test('a reader ends with the values that it wants, in any order of events', async (t) => {
  const { simulation, nodes } = await startNodes(t, { want: [] }, { want: [] })
  const [ada, bob] = nodes
  const random = new Random(1)
  const keys = ['a/1', 'a/2', 'b', `${'c'.repeat(200)}1`, `${'c'.repeat(200)}2`]
  const subscriptions = new Map()
  const told = new Map()
  bob.on('value', ({ key, value }) =>
    value === undefined ? told.delete(key) : told.set(key, value),
  )

  for (let round = 0; round < 40; round++) {
    for (let step = 0; step < 6; step++) {
      const subscription = random.pick([...keys, 'a/*'])
      subscriptions.get(subscription)?.()
      if (!subscriptions.delete(subscription))
        subscriptions.set(subscription, bob.want(subscription))
      ada.set(random.pick(keys), random.pick([round, step, undefined]))
      await simulation.run(random.pick([0, 0.3, 2]))
    }

    if (round % 10 === 5) {
      const node = random.pick(nodes)
      await simulation.runUntil(node.stop())
      await node.start()
    }

    await simulation.run(2_000)
    const isWanted = ({ key }) =>
      subscriptions.has(key) || (subscriptions.has('a/*') && key.startsWith('a/'))
    const wanted = ada.ownValues().filter(isWanted)
    t.strictSame(
      Object.fromEntries(told),
      Object.fromEntries(wanted.map(({ key, value }) => [key, value])),
    )
  }
})

t.test('wrong subscriptions are refused with the reason, and change nothing', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, { want: [], limits: { peerGroupsMax: 4 } })
  const [ada, bob] = nodes
  const refuses = (act, message) => t.throws(act, { name: 'UsageError', message })
  for (const want of ['', 7, null, [['a']], 'a'.repeat(256)]) {
    refuses(() => createLyre({ want }), /want has to be a key of 1 to 255 bytes/)
  }
  const many = Array.from({ length: 128 }, (_, index) => `${index}`)
  bob.want('door')
  refuses(() => bob.want(many), /a node can want 128 keys/)
  refuses(() => bob.want(['a', 'b']), /this node is in 4 groups/)
  const messages = tap(bob)
  for (const key of ['a', 'door']) ada.set(key, 0)
  await simulation.run(2_000)
  t.strictSame(messages, [['door']])
})

t.test('a program that reads a key which its node does not want gets one warning', async (t) => {
  const { simulation, nodes } = await startNodes(t, { want: 'room/*' })
  const [lyre] = nodes
  const warnings = []
  lyre.on('warning', ({ code, text }) => code === 'value-unwanted' && warnings.push(text))
  lyre.want('door')
  for (const key of [undefined, 'room/1', 'door', 'lyre/x', 'level', 'level']) lyre.values(key)
  await simulation.run(10)
  t.strictSame(warnings, [
    "values('level') is always empty, because this node does not want that key: add it to the option want, or call want()",
  ])
})

t.test('a wildcard of MQTT or NATS is refused, with the pattern that was meant', async (t) => {
  const { nodes } = await startNodes(t, {})
  const [lyre] = nodes
  for (const [pattern, meant] of [
    ['air.>', 'air.*'],
    ['air/#', 'air/*'],
    ['+/level', '*/level'],
  ]) {
    const refusal = { name: 'UsageError', message: `use ${meant}` }
    t.throws(() => lyre.want(pattern), refusal)
    t.throws(() => lyre.values(pattern), refusal)
  }
  for (const key of ['c++', 'room#1', 'a>b']) t.doesNotThrow(() => lyre.want(key), key)
})
