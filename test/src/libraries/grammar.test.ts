/** The rules that all libraries share. A new export fails here until the table has it. */

import t from 'tap'
import { Doc } from 'yjs'
import { z } from 'zod'
import {
  createNetworkKey,
  LyreError,
  logStream,
  registerMetrics,
  typedGroup,
  typedValues,
  UsageError,
} from '../../../src/index.ts'
import { shareYjs } from '../../../src/libraries/documents/yjs.ts'
import * as feeds from '../../../src/libraries/feeds/index.ts'
import * as files from '../../../src/libraries/files/index.ts'
import * as jobs from '../../../src/libraries/jobs/index.ts'
import * as leaders from '../../../src/libraries/leaders/index.ts'
import * as maps from '../../../src/libraries/maps/index.ts'
import * as mqtt from '../../../src/libraries/mqtt/index.ts'
import * as services from '../../../src/libraries/services/index.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { reactive } from '../../support/reactive.ts'
import { startNodes } from '../../support/simulation.ts'

const EXPORTS = {
  ...services,
  ...feeds,
  ...files,
  ...jobs,
  ...leaders,
  ...maps,
  ...mqtt,
  shareYjs,
  logStream,
  registerMetrics,
  typedGroup,
  typedValues,
}
const lamp = services.defineService('lamp')
const picks = jobs.defineQueue('picks')
const nothing = () => {}

/** How to call each function that opens something. */
const OPENS = {
  serve: [lamp, { set() {} }],
  openFeed: ['readings'],
  openMap: ['settings'],
  hostQueue: [picks],
  work: [picks, nothing],
  openFence: ['pump'],
  watchLeader: ['pump', nothing],
  watchServers: [nothing],
  watchDescriptions: [nothing],
  keepFolder: ['G', { name: 'films', to: '/media' }],
  offers: ['G', nothing],
  privateOffers: [nothing],
  publish: ['G', ['/photos']],
  updates: ['G', { to: '/opt' }],
  shareYjs: ['notes', new Doc()],
  bridgeMqtt: [
    { url: 'mqtt://127.0.0.1:1', site: 'a', connect: () => ({ on: nothing, end: nothing }) },
  ],
}
/** These return a result, or run until their signal is aborted. */
const OTHERS =
  `all use servers findServers findFeeds listFeeds saveFeed exportFeed deploy deployBack findOffers listOffers signVersion
  fence findRoles listRoles vote whileLeader findMaps listMaps readHeldMap forgetMqttNode useQueue
  findInstallations logStream registerMetrics typedGroup typedValues`.split(/\s+/)
const WITHOUT_NODE =
  'callContext collect defineQueue defineService inferService methodOf installVersion listVersion'.split(
    ' ',
  )

async function house(t, ...names) {
  const { simulation, nodes } = await startNodes(
    t,
    ...names.map((name) => ({ name, state: '/state' })),
  )
  const warnings = []
  nodes[0].on('warning', ({ text }) => warnings.push(text))
  await simulation.run(3_000)
  const until = (promise) => simulation.runUntil(Promise.resolve(promise))
  return { simulation, nodes, warnings, until }
}

t.test('the table has each function, and each class of errors has the base class', async (t) => {
  const names = Object.keys(EXPORTS)
  const known = [...Object.keys(OPENS), ...OTHERS, ...WITHOUT_NODE]
  t.same(names.filter((name) => /^[a-z]/.test(name)).sort(), known.sort())
  for (const name of names.filter((one) => one.endsWith('Error'))) {
    const error = new EXPORTS[name]('why', 'what', [])
    t.ok(error instanceof LyreError && typeof error.code === 'string', name)
  }
})

for (const [name, args] of Object.entries(OPENS)) {
  t.test(
    `what ${name}() opens ends with close(), also under Vue, and with await using`,
    async (t) => {
      // Updates need a sealed network.
      const ada = { name: 'ada', state: '/state', networkKey: await createNetworkKey() }
      const { simulation, nodes } = await startNodes(t, ada)
      const until = (promise) => simulation.runUntil(Promise.resolve(promise))
      simulation.disk(nodes[0]).writeFile('/photos/a', 'a')
      const first = await until(EXPORTS[name](nodes[0], ...args))
      await until(reactive(first).close())
      const second = await until(EXPORTS[name](nodes[0], ...args))
      await t.resolves(until(second[Symbol.asyncDispose]()))
      await t.resolves(until(second.close()), 'it is idempotent')
    },
  )
}

t.test('a wrong argument is a UsageError', async (t) => {
  const { simulation, nodes } = await house(t, 'ada')
  const [lyre] = nodes
  const wrong = []
  for (const name of [...Object.keys(OPENS), ...OTHERS]) {
    for (const bad of [undefined, null, 5, 'x', {}]) {
      for (const args of [
        [bad, 'a', nothing],
        [lyre, bad],
        [lyre, 'a', bad],
        [lyre, 'a', nothing, bad],
      ]) {
        const call = async () => (await EXPORTS[name](...args))?.close?.()
        call().catch((error) => error instanceof LyreError || wrong.push(`${name}(): ${error}`))
        await simulation.run(5)
      }
    }
  }
  t.same(wrong, [])
})

t.test('an unknown option or event gets the nearest name', async (t) => {
  const { simulation, nodes, warnings, until } = await house(t, 'ada')
  t.throws(() => simulation.createLyre({ sate: 'x' }), /no option sate .*; did you mean state\?$/)
  nodes[0].on('valeu', nothing)
  ;(await until(maps.openMap(nodes[0], 'settings'))).on('change', nothing)
  ;(await until(feeds.openFeed(nodes[0], 'readings'))).once('entry', nothing)
  await simulation.run(1)
  t.same(warnings, [
    'a node never emits the event valeu; did you mean value?',
    'a map never emits the event change; the only event is conflict',
    'a feed never emits the event entry; the events are gap, withheld',
  ])
})

t.test('an event of another library gets ours, and an unrelated word no guess', async (t) => {
  const { simulation, nodes, warnings } = await house(t, 'ada')
  for (const type of ['message', 'error', 'disconnect']) nodes[0].on(type, nothing)
  await simulation.run(1)
  t.strictSame(warnings, [
    'a node never emits the event message; did you mean shout or whisper?',
    'a node never emits the event error; did you mean warning or problem?',
    'a node never emits the event disconnect; did you mean exit?',
  ])
  t.throws(() => simulation.createLyre({ url: 'x' }), /; no option has a similar name$/)
})

t.test('an object in a shout points to typedGroup()', async (t) => {
  const { nodes } = await house(t, 'ada')
  for (const content of [{ id: 1 }, [{ id: 1 }]])
    t.throws(() => nodes[0].shout('orders', content), /use typedGroup\(\) or JSON\.stringify\(\)$/)
  t.throws(() => nodes[0].shout('orders', 7), /or an array of these$/)
})

t.test('a star stands for any text in each pattern, and those of MQTT are noticed', async (t) => {
  const { simulation, nodes, until } = await house(t, 'ada')
  const reader = simulation.createLyre({ want: 'room/*/temp', state: '/state' })
  const warnings = []
  reader.on('warning', ({ text }) => warnings.push(text))
  const map = await until(maps.openMap(reader, 'settings'))

  for (const key of ['room/1/temp', 'room/1/hum', 'hall/temp']) {
    nodes[0].set(key, 1)
    await until(map.set(key, 1))
  }
  await simulation.run(3_000)
  for (const found of [reader.values(), reader.values('*/temp'), map.entries('room/*/temp')]) {
    t.same(
      found.map(({ key }) => key),
      ['room/1/temp'],
    )
  }

  const typed = typedValues(nodes[0], { '*/temp': z.string(), 'room/*/temp': z.number() })
  t.throws(() => typed.set('hall/temp', 1), UsageError)
  t.doesNotThrow(() => typed.set('room/2/temp', 1), 'the longest pattern counts')

  t.throws(() => reader.want('a/#'), /pattern a\/#: use a\/\*$/)
  map.entries('+/b')
  await simulation.run(1)
  t.match(warnings, wholeList([/pattern \+\/b; did you mean \*\/b\?/]))
})

t.test('a name stands for its node, unless no node or several have it', async (t) => {
  const { nodes, until } = await house(t, 'ada', 'bob', 'twin', 'twin')
  const [ada] = nodes
  t.same([ada.whisper('bob', 'hi'), ada.congested({ peer: 'bob' })], [1, false])
  t.throws(() => ada.whisper('carol', 'hi'), new UsageError('carol is not here. Here: bob, twin'))
  t.throws(() => ada.whisper('twin', 'hi'), /2 peers are called twin: use a uuid/)
  t.equal(ada.whisper('0'.repeat(32), 'hi'), 0)
  await t.rejects(until(services.use(ada, lamp, { peer: 'carol' }).set()), {
    code: 'unserved',
    message: /carol is not here. Here: bob, twin/,
  })
})

t.test('a feed and a map also take a peer or its uuid', async (t) => {
  const { nodes, until } = await house(t, 'ada', 'bob')
  const [feed, theirs] = await until(
    Promise.all(nodes.map((node) => feeds.openFeed(node, 'orders'))),
  )
  const [map] = await until(Promise.all(nodes.map((node) => maps.openMap(node, 'settings'))))
  void theirs.read(nothing)
  const [bob] = nodes[0].peers()
  for (const node of [bob, bob.uuid]) {
    await t.resolves(until(feed.delivered(await until(feed.append(1, { to: node })))))
    await t.resolves(until(map.synced({ nodes: [node] })))
  }
  t.throws(() => nodes[0].values(['a', 'b']), UsageError)
})

t.test('maps and feeds check their values with the option schema', async (t) => {
  const { nodes, warnings, until } = await house(t, 'ada', 'bob')
  const [ada, bob] = nodes
  const schema = z.number().transform((litres) => `${litres} l`)
  const map = await until(maps.openMap(ada, 'settings', { schema }))
  const feed = await until(feeds.openFeed(ada, 'readings', { schema }))
  await t.rejects(map.set('limit', 'much'), UsageError)
  await t.rejects(feed.append('much'), UsageError)
  await until(map.set('limit', 2))
  const plain = await until(feeds.openFeed(bob, 'readings'))
  for (const value of ['much', 3]) await until(plain.append(value))
  const read = []
  await until(feed.read(({ value }) => read.push(value), { idleMs: 1_000 }))
  t.same([map.get('limit'), read], ['2 l', ['3 l']])
  t.match(
    warnings,
    wholeList([/readings sets aside entries of bob.*: the value of the entry \S+ is invalid/]),
  )
  t.has(ada.problems(), wholeList([{ code: 'feed-invalid', subject: 'readings' }]))
})

t.test('a validator that cannot answer ends the reading, and its entry comes again', async (t) => {
  const { nodes, until } = await house(t, 'ada', 'bob')
  await until((await until(feeds.openFeed(nodes[1], 'readings'))).append(3))
  const read = []
  const readWith = async (schema) => {
    const feed = await until(feeds.openFeed(nodes[0], 'readings', { schema }))
    await until(
      feed.read(({ value }) => read.push(value), { idleMs: 1_000 }).finally(() => feed.close()),
    )
  }
  await t.rejects(readWith(z.number().refine(async () => true)), { code: 'ERR_LYRE_USAGE' })
  await readWith(z.number())
  t.same(read, [3])
})

t.test('a uuid that no present peer has is no name, and the writer is told', async (t) => {
  const { nodes, warnings, until } = await house(t, 'ada')
  const feed = await until(feeds.openFeed(nodes[0], 'orders'))
  await until(feed.append('open', { to: 'a'.repeat(32) }))
  await until(feed.append('shut', { to: 'absent' }))
  t.match(warnings, { length: 1, 0: /no present peer has the uuid a+.*give its name/ })
})

t.test(
  'a field that a result validator strips stays on the server, and only the caller transforms',
  async (t) => {
    const { nodes, until } = await house(t, 'ada', 'bob')
    const row = { first: 'Ada', litres: 2, pin: '4711', cards: [{ id: 1, key: 'secret' }] }
    const plain = z.object({
      first: z.string(),
      litres: z.number().transform((one) => 2 * one),
      cards: z.array(z.object({ id: z.number() })),
    })
    const renaming = z
      .object({ first: z.string() })
      .transform(async ({ first }) => ({ name: first }))

    const typed = services.inferService('cards', {
      one: { result: plain },
      other: { result: renaming },
      wrong: { result: plain },
      link: { result: z.object({ url: z.string() }) },
    })
    services.serve(nodes[1], typed, {
      one: () => row,
      other: () => row,
      wrong: () => ({ ...row, first: 5 }),
      link: () => ({ url: { toJSON: () => 'http://pi/' }, pin: '4711' }),
    })
    nodes[1].on('warning', nothing)
    const [checked, raw] = [typed, services.defineService('cards')].map((one) =>
      services.use(nodes[0], one),
    )

    t.strictSame(await until(raw.one()), { first: 'Ada', litres: 2, cards: [{ id: 1 }] })
    t.strictSame(await until(raw.other()), { first: 'Ada' })
    t.strictSame(await until(raw.link()), { url: 'http://pi/' })
    await t.rejects(until(raw.wrong()), { code: 'result', message: /first/ })
    t.same(
      [(await until(checked.one())).litres, await until(checked.other())],
      [4, { name: 'Ada' }],
    )
  },
)
