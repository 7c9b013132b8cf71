/** Live values between simulated nodes. */

import t from 'tap'
import { encodeValue, encodeValues } from '../../../../protocol/values/values.ts'
import { Simulation } from '../../../../sim/index.ts'
import type { Lyre, ValueEvent } from '../../../../src/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { FIDELITIES, startNodes } from '../../../support/simulation.ts'

/** Records the values that a node is told. */
function listen(lyre: Lyre): string[] {
  const heard: string[] = []
  lyre.on('value', ({ peer, key, value, previous }: ValueEvent) => {
    heard.push(`${peer.name} ${key} ${JSON.stringify(previous)} -> ${JSON.stringify(value)}`)
  })
  return heard
}

/** What a node knows, without ages. */
function known(lyre: Lyre, key?: string): unknown[] {
  return lyre
    .values(key)
    .map(({ peer, key: name, value, isOld }) => [peer.name, name, value, ...(isOld ? ['old'] : [])])
}

t.test(
  'a peer has all values at once, later what changes, and nothing when the owner is gone',
  async (t) => {
    const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
    const [ada, bob] = nodes as [Lyre, Lyre]
    ada.set('temperature', 21.5)
    ada.set('door', { open: true })
    await simulation.run(2_000)

    const heard = listen(bob)
    await simulation.run(1_000)
    t.strictSame(heard, [
      'ada temperature undefined -> 21.5',
      'ada door undefined -> {"open":true}',
    ])

    ada.set('temperature', 22)
    ada.set('door', undefined)
    await simulation.run(1_000)
    t.strictSame(heard.splice(0).slice(2), [
      'ada temperature 21.5 -> 22',
      'ada door {"open":true} -> undefined',
    ])
    t.match(
      bob.values('temperature'),
      wholeList([{ peer: { name: 'ada' }, key: 'temperature', value: 22, isOld: false }]),
    )
    t.ok((bob.values()[0]?.ageMs ?? 0) >= 900)

    await Promise.all([ada.stop(), simulation.run(2_000)])
    t.strictSame(heard, ['ada temperature 22 -> undefined'])

    await Promise.all([ada.start(), simulation.run(3_000)])
    t.strictSame(known(bob), [['ada', 'temperature', 22]])
  },
)

t.test('the first values() is complete, however late it comes', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  ada.set('a', 1)
  await simulation.run(2_000)
  t.strictSame(known(bob), [['ada', 'a', 1]])
})

t.test('a loop over events() gets values', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  ada.set('a', 1)
  const stream = bob.events()
  await simulation.run(2_000)
  const types: string[] = []
  const read = (async () => {
    for await (const { type } of stream) types.push(type)
  })()
  await Promise.all([bob.stop(), simulation.run(2_000), read])
  t.strictSame(types, ['enter', 'value', 'value', 'exit', 'stop'])
})

t.test(
  'values for a group go to its members only, also when they join or leave later',
  async (t) => {
    const { simulation, nodes } = await startNodes(
      t,
      { name: 'ada' },
      { name: 'bob', group: 'HOUSE' },
      { name: 'eve' },
    )
    const [ada, bob, eve] = nodes as [Lyre, Lyre, Lyre]
    for (const node of nodes) node.values()
    ada.set('door', 'open', { group: 'HOUSE' })
    await simulation.run(2_000)
    t.strictSame([known(bob), known(eve)], [[['ada', 'door', 'open']], []])
    bob.leave('HOUSE')
    eve.join('HOUSE')
    await simulation.run(1_000)
    t.strictSame([known(bob), known(eve)], [[], [['ada', 'door', 'open']]])
    t.match(ada.ownValues(), wholeList([{ key: 'door', value: 'open', group: 'HOUSE', keepMs: 0 }]))
  },
)

t.test('a value with keepMs outlives its owner until it is back', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada', state: '/ada' }, { name: 'bob' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  const heard = listen(bob)
  ada.set('battery', 80, { keepMs: 60_000 })
  ada.set('load', 1)
  await simulation.run(2_000)
  await Promise.all([ada.stop(), simulation.run(2_000)])
  t.strictSame(known(bob), [['ada', 'battery', 80, 'old']])
  const again = simulation.restart(ada)
  again.set('battery', 79, { keepMs: 10_000 })
  await again.start()
  await simulation.run(2_000)
  t.strictSame(known(bob), [['ada', 'battery', 79]])
  heard.length = 0
  await Promise.all([again.stop(), simulation.run(12_000)])
  t.strictSame(heard, ['ada battery 79 -> undefined'])
  t.strictSame(known(bob), [])
})

t.test('wrong values are refused with the reason, and change nothing', async (t) => {
  const { nodes } = await startNodes(t, { name: 'ada' })
  const [ada] = nodes as [Lyre]
  const refuses = (act: () => void, message: RegExp) =>
    t.throws(act, { name: 'UsageError', message })
  refuses(() => ada.set('', 1), /the key of a value is a string of 1 to 255 bytes/)
  refuses(
    () => ada.set('a', Number.NaN),
    /the value of a has to be a Uint8Array, or data that JSON/,
  )
  refuses(() => ada.set('a', 1, { group: '' }), /a group is a string of 1 to 255 bytes/)
  refuses(
    () => ada.set('a', 1, { keepMs: -1 }),
    /keepMs has to be from 0 to 604800000 \(7 days\), not -1/,
  )
  refuses(() => ada.set('a', new Uint8Array(70_000)), /too large: .* together can have 65536 bytes/)
  for (let index = 0; index < 256; index++) ada.set(`${index}`, index)
  refuses(
    () => ada.set('a', 1),
    /a node can have 256 values: take one back with set\(key, undefined\)/,
  )
  t.equal(ada.ownValues().length, 256)
})

t.test('the largest values of a node with small messages arrive', async (t) => {
  const limits = { messageBytesMax: 5_000 }
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'ada', limits },
    { name: 'bob', limits },
  )
  const [ada, bob] = nodes as [Lyre, Lyre]
  t.throws(() => ada.set('a', new Uint8Array(1_158)), /can have 1159 bytes/)
  ada.set('a', new Uint8Array(1_157))
  bob.values()
  await simulation.run(2_000)
  t.equal(bob.values('a').length, 1)
})

t.test('wrong messages are counted, and disturb nobody', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'eve' })
  const [ada, eve] = nodes as [Lyre, Lyre]
  ada.values()
  const channel = eve.channel('lyre/values')
  await simulation.run(2_000)
  const entry = { data: encodeValue(new Uint8Array(60_000)), ageMs: 0, keepMs: 0 }
  for (const key of ['a', 'b']) {
    channel.send(ada.uuid, encodeValues({ isAll: false, entries: [{ key, ...entry }] }))
  }
  channel.send(ada.uuid, 'nonsense')
  channel.shout([])
  await simulation.run(1_000)
  t.match(ada.diagnostics().counters, { 'values-limit': 1, 'values-refused': 2 })
  t.equal(ada.values().length, 1)
})

for (const fidelity of FIDELITIES) {
  t.test(`a slow reader misses what is outdated and stays, ${fidelity}`, async (t) => {
    const simulation = new Simulation({ seed: 5, fidelity })
    t.teardown(() => simulation.stop())
    const limits = { queueBytesMax: 400_000 }
    const [ada, bob] = ['ada', 'bob'].map((name) => simulation.createLyre({ name, limits })) as [
      Lyre,
      Lyre,
    ]

    const heard: unknown[] = []
    bob.on('value', ({ key, value }) => heard.push([key, (value as number[] | undefined)?.[0]]))
    await Promise.all([ada.start(), bob.start()])
    ada.set('other', [0])
    await simulation.run(2_000)

    simulation.setLinks({ bandwidthBytes: 100_000 })
    const exits: string[] = []
    for (const node of [ada, bob]) node.on('exit', ({ cause }) => exits.push(cause))
    for (let count = 1; count <= 1_000; count++) {
      ada.set('large', [count, 'x'.repeat(10_000)])
      if (count === 900) ada.set('other', [1])
      await simulation.run(10)
    }

    await simulation.run(10_000)
    t.ok(heard.length > 10 && heard.length < 300, `${heard.length} of 1,002 changes`)
    t.strictSame(heard.slice(-1), [['large', 1_000]])
    t.strictSame(bob.values('other')[0]?.value, [1])
    t.strictSame(exits, [])
  })
}

t.test('a value is what its toJSON() shows, or is refused by name', async (t) => {
  const { nodes } = await startNodes(t, { name: 'ada' })
  const [ada] = nodes
  ada.on('warning', () => {})
  ada.set('user', { salt: Buffer.of(1), toJSON: () => ({ since: new Date(0) }) })
  t.strictSame(ada.ownValues()[0].value, { since: '1970-01-01T00:00:00.000Z' })
  t.throws(() => ada.set('sound', { samples: new Int16Array(2) }), {
    name: 'UsageError',
    message: /an instance of Int16Array at samples is no JSON data/,
  })
  t.throws(() => ada.set('nothing', { toJSON() {} }), { name: 'UsageError' })
})

t.test('values have metrics', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes
  const numbers = (name) => bob.metrics()[name].samples.map(({ value }) => value)
  ada.set('door', 'open', { keepMs: 60_000 })
  ada.set('light', 'on')
  bob.set('fan', 'off')
  await simulation.run(2_000)
  t.strictSame(
    [numbers('lyre_values'), numbers('lyre_value_changes_total')],
    [
      [1, 2, 0],
      [2, 1],
    ],
  )
  await simulation.runUntil(ada.stop())
  await simulation.run(1_000)
  t.strictSame(numbers('lyre_values'), [1, 0, 1])
})

t.test('a kept value reaches the first peer, also if its node stops at once', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada', want: '*' })
  const sensor = simulation.createLyre({ name: 'sensor' })
  sensor.set('moisture', 31, { keepMs: 60_000 })
  await sensor.start()
  await simulation.runUntil(sensor.waitForPeers(1).then(() => sensor.stop()))
  await simulation.run(1_000)
  t.strictSame(known(nodes[0] as Lyre), [['sensor', 'moisture', 31, 'old']])
})

t.test('a value that waits behind a long queue is sent when the node stops', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes
  ada.set('state', 'on', { keepMs: 60_000 })
  bob.values()
  await simulation.run(2_000)
  ada.whisper(bob.uuid, new Uint8Array(4_000_000))
  ada.set('state', 'off', { keepMs: 60_000 })
  await simulation.runUntil(ada.stop({ lingerMs: 30_000 }))
  await simulation.run(1_000)
  t.strictSame(known(bob), [['ada', 'state', 'off', 'old']])
})

t.test('a value arrives with its group, its keepMs and the age that its owner gave', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob', group: 'X' })
  const [ada, bob] = nodes as [Lyre, Lyre]
  const events: unknown[] = []
  bob.on('value', ({ type: _, peer: __, ...event }) => events.push(event))
  ada.values()
  await simulation.run(2_000)
  ada.set('a', 1, { group: 'X', keepMs: 5, ageMs: 60_000 })
  await simulation.run(1_000)
  t.match(bob.values(), wholeList([{ key: 'a', group: 'X', keepMs: 5 }]))
  t.equal(Math.round((bob.values()[0]?.ageMs ?? 0) / 1_000), 61)
  ada.set('a', undefined)
  ada.set('b', 2)
  await simulation.run(1_000)
  t.strictSame(events, [
    { key: 'a', value: 1, previous: undefined, ageMs: 60_000, group: 'X', keepMs: 5 },
    { key: 'a', value: undefined, previous: 1, ageMs: 0, group: 'X', keepMs: 5 },
    { key: 'b', value: 2, previous: undefined, ageMs: 0, keepMs: 0 },
  ])
  for (const ageMs of [-1, Number.NaN, Number.POSITIVE_INFINITY, '5' as never]) {
    t.throws(() => ada.set('a', 1, { ageMs }), /ageMs has to be a number from 0/)
  }
})
