import t from 'tap'
import {
  callContext,
  defineService,
  serve,
  use,
} from '../../../../../src/libraries/services/index.ts'
import { wholeList } from '../../../../support/list-patterns.ts'
import { proxiesAt, Region, valuesOf } from './region.ts'

const lamp = defineService('lamp')
const barnLamp = defineService('barn/lamp')

/** The house and the barn link each other. Ada is in the house, and the stable in the barn. */
async function linked(t, options = {}) {
  const region = new Region(t)
  const ada = await region.node('house', 'ada')
  const stable = await region.node('barn', 'stable')
  const barn = await region.bridge('barn', { sites: ['house'] })
  const house = await region.bridge('house', { sites: ['barn'], ...options })
  await region.run(500)
  return { region, ada, stable, barn, house }
}

/** Publishes what the bridge of the barn would. */
function announce(broker, node, { uuid = 'a'.repeat(32), status = 'online' } = {}) {
  const info = JSON.stringify({ uuid, groups: [], methods: {} })
  broker.publish(`lyre/barn/node/${node}/info`, info, { retain: true })
  broker.publish(`lyre/barn/node/${node}/status`, status, { retain: true })
}

t.test('a remote node enters, changes, restarts and exits', async (t) => {
  const { region, ada, stable } = await linked(t)
  const members = () => ada.peersInGroup('CHAT').map(({ name }) => name)

  stable.set('a/b+#', 12)
  stable.set('photo', Uint8Array.of(1, 2))
  stable.shout('CHAT', ['two', 'frames'])
  await region.run(100)
  t.same(valuesOf(ada, 'barn/stable'), { 'a/b+#': 12, photo: Uint8Array.of(1, 2) })
  t.same(ada.heard, ['barn/stable two\nframes'])
  t.ok(members().includes('barn/stable'))

  stable.set('photo', undefined)
  stable.leave('CHAT')
  await region.run(100)
  t.same(valuesOf(ada, 'barn/stable'), { 'a/b+#': 12 })
  t.notOk(members().includes('barn/stable'))

  region.simulation.crash(stable)
  const again = await region.node('barn', 'stable')
  again.set('fresh', true)
  await region.run(1_500)
  t.same(valuesOf(ada, 'barn/stable'), { fresh: true })

  await region.until(again.stop())
  await region.run(8_000)
  t.same(ada.seen.slice(0, 3), ['enter barn/stable', 'exit barn/stable', 'enter barn/stable'])
  t.same(proxiesAt(ada), [])
})

t.test('values keep their group and age, whatever the clocks say', async (t) => {
  const region = new Region(t)
  const ada = await region.node('house', 'ada')
  const bob = await region.node('house', 'bob')
  const stable = await region.node('barn', 'stable')
  bob.leave('CHAT')
  stable.set('door', 'open', { group: 'CHAT', keepMs: 9_000, ageMs: 100_000 })

  await region.bridge('barn')
  await region.run(5_000)
  const house = await region.bridge('house', { sites: ['barn'], wallOffsetMs: 3e9 })
  await region.run(500)

  const [door] = ada.values('door')
  t.has(door, { value: 'open', group: 'CHAT', keepMs: 9_000 })
  t.ok(Math.abs(door.ageMs - 100_000 - region.simulation.now) < 1_100, `age ${door.ageMs}`)
  t.same(bob.values('door'), [])

  await region.until(house.stop())
  await region.run(100)
  t.match(ada.values('door'), wholeList([{ isOld: true }]))

  await region.bridge('house', { sites: ['barn'] })
  await region.run(500)
  t.same(
    ada.values('door').map(({ isOld }) => isOld),
    [false],
    'a new proxy replaces the old value',
  )
})

t.test('the value of a sleeping node is kept as long as at its own site', async (t) => {
  const { region, ada, stable } = await linked(t)
  stable.set('door', 'open', { keepMs: 2_000 })
  await region.run(100)
  await region.until(stable.stop())
  await region.run(1_800)
  t.same(valuesOf(ada, 'barn/stable'), { door: 'open' })
  await region.run(400)
  t.same(ada.values('door'), [])
})

t.test("a proxy does not take Lyre's own values, such as the roles of its node", async (t) => {
  const region = new Region(t)
  const ada = await region.node('house', 'ada')
  const stable = await region.node('barn', 'stable')
  stable.set('lyre/leaders/pump', 1)
  stable.set('lyre', 2)
  await region.bridge('barn', { values: ['*', 'lyre/leaders/pump'] })
  await region.bridge('house', { sites: ['barn'] })
  await region.run(500)
  t.same(valuesOf(ada, 'barn/stable'), { lyre: 2 })
  t.match(
    region.warnings,
    wholeList([/^mqtt-skipped: barn\/stable lacks the value lyre\/leaders\/pump/]),
  )
})

t.test('each shout crosses once in a ring of three sites', async (t) => {
  const region = new Region(t)
  const nodes = []
  for (const [site, next] of ['ab', 'bc', 'ca']) {
    nodes.push(await region.node(site, 'node'))
    await region.bridge(site, { sites: [next] })
  }
  nodes[1].set('n', 1)
  for (const word of ['one', 'two']) nodes[1].shout('CHAT', word)
  await region.run(3_000)
  t.same(
    nodes.map(({ heard }) => heard),
    [['b/node one', 'b/node two'], [], []],
  )
  t.same(nodes.map(proxiesAt), [['b/node'], ['c/node'], ['a/node']])
  t.same(region.broker.texts('lyre/+/node/+/shout/+'), ['one', 'two'])
  t.same(Object.keys(region.broker.retained('lyre/+/node/+/value/+')), ['lyre/b/node/node/value/n'])
  t.notMatch(region.broker.filters.join(' '), /lyre\/[+#]/)
})

t.test('a node that shouts and stops at once is heard', async (t) => {
  const { region, ada } = await linked(t)
  region.broker.publish('lyre/barn/node/bell/shout/CHAT', 'before its status')
  announce(region.broker, 'bell')
  region.broker.publish('lyre/barn/node/bell/shout/CHAT', 'ring')
  announce(region.broker, 'bell', { status: 'offline' })
  region.broker.publish('lyre/barn/node/ghost/shout/CHAT', 'boo')
  await region.run(2_500)
  t.same(ada.heard, ['barn/bell before its status', 'barn/bell ring'])
  t.same(ada.seen.slice(1), ['enter barn/bell', 'exit barn/bell'])
  t.match(region.warnings, wholeList([/^mqtt-dropped: shouts of barn\/ghost were dropped \(1\)/]))
})

t.test("a call of lamp never switches another site's lamp", async (t) => {
  const { region, ada, stable } = await linked(t)
  serve(await region.node('house', 'kitchen'), lamp, { set: () => 'kitchen' })
  const serving = serve(stable, lamp, { set: () => 'stable' })
  await region.run(1_500)
  const calls = Array.from({ length: 9 }, () => use(ada, lamp).set(true))
  t.same(await region.until(Promise.all(calls)), Array(9).fill('kitchen'))
  t.equal(await region.until(use(ada, barnLamp, { peer: 'barn/stable' }).set(true)), 'stable')
  serving.stop()
  await region.run(100)
  await t.rejects(region.until(use(ada, barnLamp, { findMs: 10 }).set(true)), { code: 'unserved' })
})

t.test('calls keep their results, errors and timeouts', async (t) => {
  const { region, ada, stable } = await linked(t)
  const signals = []
  const handlers = {
    echo: (...args) => args,
    fail() {
      throw Object.assign(new Error('the bulb is broken'), { code: 'bulb' })
    },
    slow: () => region.simulation.sleep(31_000).then(() => 'late'),
    hang: () => new Promise(() => signals.push(callContext().signal)),
  }
  serve(stable, lamp, handlers, { onError() {} })

  const remote = use(ada, barnLamp, { timeoutMs: 1_000 })
  const args = [{ on: true }, Uint8Array.of(7), null]
  t.strictSame(await region.until(remote.echo(...args, undefined)), args)
  await t.rejects(region.until(remote.fail()), { code: 'bulb', reason: 'the bulb is broken' })
  await t.rejects(region.until(remote.echo(new Map())), {
    code: 'arguments',
    message: /cannot cross/,
  })
  await t.rejects(region.until(remote.echo('x'.repeat(300_000))), { code: 'arguments' })

  await t.rejects(region.until(remote.hang()), { name: 'TimeoutError' })
  await region.run(100)
  t.same(
    signals.map(({ aborted }) => aborted),
    [true],
    'the remote handler learns of the timeout',
  )

  t.equal(await region.until(use(ada, barnLamp, { timeoutMs: 40_000 }).slow()), 'late')
  t.same(region.warnings, [])
})

for (const [event, cause] of Object.entries({
  'the broker is lost': ({ region }) => region.broker.stop(),
  "the will of the site's bridge comes": ({ region, barn }) => {
    region.simulation.crash(barn.lyre)
    region.broker.cut('lyre-barn')
  },
})) {
  t.test(`proxies exit and calls fail at once when ${event}`, async (t) => {
    const sites = await linked(t)
    const { region, ada, stable } = sites
    serve(stable, lamp, { set: () => new Promise(() => {}) })
    const failing = t.rejects(use(ada, barnLamp).set(true), { code: 'exit' })
    await region.run(200)
    cause(sites)
    await region.until(failing, 200)
    await region.run(100)
    t.same(proxiesAt(ada), [])
    await t.rejects(region.until(use(ada, barnLamp).set(true), 5_100), { code: 'unserved' })
  })
}

t.test('after an outage, proxies return with the present values and no old shout', async (t) => {
  const { region, ada, stable } = await linked(t)
  stable.set('gone', 1)
  await region.run(100)
  region.broker.stop()
  stable.set('gone', undefined)
  stable.set('new', 2)
  stable.shout('CHAT', 'unheard')
  await region.run(1_000)
  region.broker.start()
  await region.run(4_000)
  t.same(valuesOf(ada, 'barn/stable'), { new: 2 })
  t.same(ada.heard, [])
})

t.test('online expires if broker and bridge have both crashed (sites.md 1.1)', async (t) => {
  const { region, ada, barn } = await linked(t)
  await region.run(65_000)
  t.same(ada.seen, ['enter barn/stable'], 'a bridge that repeats it keeps its site')
  const saidAt = region.broker.log.findLast(({ topic }) => topic === 'lyre/barn/status').at
  region.simulation.crash(barn.lyre)
  region.broker.stop()
  await region.run(20_000)
  region.broker.start()
  await region.until(() => ada.seen.length === 4)
  t.ok(Math.abs(region.simulation.now - saidAt - 60_000) < 1_100)
})

t.test('nodes beyond proxiesMax enter when there is room', async (t) => {
  const { region, ada, stable } = await linked(t, { proxiesMax: 1 })
  await region.node('barn', 'silo')
  await region.run(1_500)
  const valueFilters = () =>
    region.broker.filters.filter((one) => /barn\/node\/\w+\/value/.test(one))
  t.same([proxiesAt(ada), valueFilters()], [['barn/stable'], ['lyre/barn/node/stable/value/+']])
  await region.until(stable.stop())
  await region.run(500)
  t.same([proxiesAt(ada), valueFilters()], [['barn/silo'], ['lyre/barn/node/silo/value/+']])
})

t.test('sites on one network double nothing', async (t) => {
  const region = new Region(t)
  const ada = await region.node('lan', 'ada')
  const bob = await region.node('lan', 'bob')
  const far = await region.node('far', 'far')
  await region.bridge('far', { sites: ['a', 'b'] })
  const first = await region.bridge('a', { subnet: 'lan', sites: ['b', 'far'] })
  await region.bridge('b', { subnet: 'lan', sites: ['a', 'far'] })
  await region.run(1_000)
  bob.shout('CHAT', 'near')
  far.shout('CHAT', 'far')
  await region.run(100)
  t.same(ada.heard, ['bob near', 'far/far far'])
  t.match(far.heard, wholeList([/^[ab]\/bob near$/]))
  t.equal(far.heard.length, 1)
  region.broker.freeze()
  await region.until(bob.stop())
  await region.run(1_000)
  region.broker.thaw()
  await region.run(6_000)
  t.same(ada.seen, ['enter far/far'], 'bob gets no proxy, although his offline comes late')
  await region.until(first.stop())
  await region.run(5_500)
  t.same(proxiesAt(ada), ['far/far'], 'the other bridge takes over')
})

t.test('sealed sites with different keys are linked, and stay sealed', async (t) => {
  const region = new Region(t, { fidelity: 'wire' })
  const { simulation } = region
  const ours = { networkKey: await simulation.createNetworkKey() }
  const theirs = { networkKey: await simulation.createNetworkKey() }
  const ada = await region.node('house', 'ada', ours)
  const eve = await region.node('house', 'eve')
  const stable = await region.node('barn', 'stable', theirs)
  await region.node('barn', 'silo', theirs)
  stable.set('door', 'open')
  await region.bridge('barn', { node: theirs })
  await region.bridge('house', { node: ours, sites: ['barn'] })
  await region.run(1_500)
  t.same(valuesOf(ada, 'barn/stable'), { door: 'open' })
  t.same(proxiesAt(ada), ['barn/silo', 'barn/stable'])
  t.same([eve.peers(), eve.values()], [[], []])
})

/** The barn has no bridge, which would correct what a test publishes. */
async function linkedToMock(t) {
  const region = new Region(t)
  const ada = await region.node('house', 'ada')
  const properties = { userProperties: { bridge: 'b'.repeat(32) } }
  region.broker.publish('lyre/barn/status', 'online', { retain: true, properties })
  await region.bridge('house', { sites: ['barn'] })
  return { region, ada }
}

t.test('a value that comes before its room arrives without a warning', async (t) => {
  const { region, ada } = await linkedToMock(t)
  const large = JSON.stringify('x'.repeat(40_000))
  announce(region.broker, 'bell')
  for (const [key, text] of [
    ['back', large],
    ['front', large],
    ['back', '0'],
  ]) {
    region.broker.publish(`lyre/barn/node/bell/value/${key}`, text, { retain: true })
    await region.run(100)
  }
  await region.run(1_000)
  t.same([ada.values('front').length, region.warnings], [1, []])
})

t.test('a value that does not fit gets a warning, and arrives when there is room', async (t) => {
  const { region, ada } = await linkedToMock(t)
  const say = async (key, length) => {
    const topic = `lyre/barn/node/bell/value/${key}`
    region.broker.publish(topic, length ? `"${'x'.repeat(length)}"` : '', { retain: true })
    await region.run(1_500)
  }
  announce(region.broker, 'bell')
  for (const key of 'abc') await say(key, 40_000)
  t.match(region.warnings, wholeList([/^mqtt-limit: barn\/bell lacks the value b/]))
  for (const key of 'ba') await say(key, 0)
  t.same(Object.keys(valuesOf(ada, 'barn/bell')), ['c'])
  t.ok(ada.values('c')[0].ageMs >= 4_400)
})

t.test('the problems that a linked site lists for Home Assistant cause no warning', async (t) => {
  const region = new Region(t)
  const stable = await region.node('barn', 'stable')
  stable.set('door', 'open')
  await region.bridge('barn', { values: ['*', 'lyre/problems'] })
  await region.bridge('house', { sites: ['barn'] })
  await region.run(1_500)
  t.same([region.broker.texts('lyre/barn/node/stable/value/+').length, region.warnings], [2, []])
})

t.test('the shouts of a node that may be local wait, and none is lost in silence', async (t) => {
  const { region, ada } = await linkedToMock(t)
  const { broker } = region
  const bob = await region.node('house', 'bob')
  await region.run(100)
  await region.until(bob.stop())
  await region.run(100)
  announce(broker, 'ada', { uuid: ada.uuid })
  const visitors = { bob: bob.uuid, bell: 'b'.repeat(32) }
  for (const [name, uuid] of Object.entries({ ...visitors, door: 'd'.repeat(32) })) {
    broker.publish(`lyre/barn/node/${name}/shout/CHAT`, 'one')
    announce(broker, name, { uuid })
    broker.publish(`lyre/barn/node/${name}/shout/CHAT`, 'two')
    if (name in visitors) announce(broker, name, { uuid, status: 'offline' })
  }
  await region.run(5_500)
  t.same(ada.heard, ['barn/door one', 'barn/door two'])
  t.match(region.warnings, wholeList([/^mqtt-dropped: shouts of barn\/bell were dropped \(2\)/]))
  t.equal(region.warnings.length, 1, 'bob was here, so his shouts came directly')
})
