import t from 'tap'
import { defineService, serve, use } from '../../../../src/libraries/services/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { linked, proxiesAt, Region, valuesOf } from './inbound/region.ts'

const STABLE = 'lyre/barn/node/stable'
/** A site repeats its digest every 20 s. */
const CHECK_MS = 21_000

const codesOf = ({ lyre }) => lyre.problems().map(({ code }) => code)

t.test(
  'a linked site repairs values that the broker has dropped, and repeats no other',
  async (t) => {
    const { region, broker, ada, stable, unheard } = await linked(t)
    const events = []
    stable.set('cows', 7)
    await region.run(100)
    ada.on(
      'value',
      ({ peer, key, value }) => peer.name === 'barn/stable' && events.push(`${key} ${value}`),
    )
    await unheard(() => {
      stable.set('door', 'open')
      stable.set('hay', undefined)
      stable.set('lamp', true)
    })
    await region.run(CHECK_MS)
    t.same(events.sort(), ['door open', 'hay undefined', 'lamp true'])
    t.same([broker.texts('lyre/barn/resend'), region.warnings], [[], []])
  },
)

t.test('a linked site repairs the presence of nodes and of the site', async (t) => {
  const { region, ada, stable, barn, unheard } = await linked(t)
  await unheard(() => Promise.all([region.node('barn', 'loft'), region.until(stable.stop())]))
  await region.run(CHECK_MS)
  t.same(proxiesAt(ada), ['barn/loft'])
  await unheard(() => region.until(barn.stop()))
  await region.run(CHECK_MS)
  t.same(proxiesAt(ada), [])
})

t.test('a read that the broker cuts short deletes no value', async (t) => {
  const { region, broker, ada, stable, unheard } = await linked(t)
  await unheard(() => stable.set('door', 'open'))
  broker.drops = ({ kind, topic }) => kind === 'stored' && topic.endsWith('/hay') && cuts++ === 0
  let cuts = 0
  const keys = []
  ada.on('value', ({ peer, key }) => peer.name === 'barn/stable' && keys.push(key))
  await region.run(CHECK_MS)
  t.same([keys, valuesOf(ada, 'barn/stable')], [['door'], { door: 'open', hay: 3 }])
})

t.test(
  'a broker that drops all stored messages during a flood makes no value disappear',
  async (t) => {
    const { region, broker, ada, stable, unheard } = await linked(t)
    await unheard(() => stable.set('door', 'open'))
    broker.drops = ({ kind }) => {
      if (kind === 'suback') broker.publish('lyre/house/shout/CHAT', new Uint8Array(20_000))
      return kind === 'stored'
    }
    const values = []
    ada.on('value', ({ peer, value }) => peer.name === 'barn/stable' && values.push(value))
    await region.run(CHECK_MS)
    t.same([values, region.warnings], [['open', 3], []])
  },
)

t.test('an idle bridge sends nothing but its own status', async (t) => {
  const { region, broker } = await linked(t)
  await region.run(5_000)
  broker.requests.length = 0
  await region.run(60_000)
  t.same(broker.requests.toSorted(), [
    ...Array(3).fill('lyre-barn publish lyre/barn/status'),
    ...Array(3).fill('lyre-house publish lyre/house/status'),
  ])
})

t.test(
  'without stored messages for wildcards, a link works and the bridge names the lack',
  async (t) => {
    const { region, ada, house } = await linked(t, (broker) => {
      broker.sendsForWildcards = false
    })
    await region.run(5_000)
    t.same(valuesOf(ada, 'barn/stable'), { door: 'closed', hay: 3 })
    t.match(
      region.warnings,
      wholeList([/^mqtt-broker: .*no retained messages for wildcards/, /^mqtt-broker: /]),
    )
    t.same(codesOf(house), ['mqtt-broker'])
  },
)

t.test(
  'a part that never arrives is a problem until it does, and is asked for rarely',
  async (t) => {
    const { region, broker, stable, house } = await linked(t)
    broker.drops = ({ to, topic }) => to === 'lyre-house' && topic.endsWith('/secret')
    stable.set('secret', 1)
    await region.run(90_000)
    t.same(codesOf(house), ['mqtt-incomplete'])
    t.equal(broker.texts('lyre/barn/resend').length, 3)
    broker.drops = () => false
    stable.set('secret', 2)
    await region.run(CHECK_MS)
    t.same(codesOf(house), [])
  },
)

t.test('a link that loses properties is a problem, and its calls do not run', async (t) => {
  const { region, ada, stable } = await linked(t, (broker) => {
    broker.keepsProperties = false
  })
  serve(stable, defineService('lamp'), { set: () => t.fail('it has run') })
  await region.run(500)
  const call = use(ada, defineService('barn/lamp')).set(true)
  await t.rejects(region.until(call), /has not run, because the way to barn loses the properties/)
  t.match(region.warnings, wholeList([/^mqtt-broker: .*bridge_protocol_version mqttv50/]))
})

t.test('a linked site that is never seen, or stays offline, is a problem', async (t) => {
  const region = new Region(t)
  const house = await region.bridge('house', { sites: ['barn'] })
  await region.run(11_000)
  t.match(
    region.warnings,
    wholeList([/^mqtt-unlinked: the broker has nothing of the linked site barn/]),
  )
  const barn = await region.bridge('barn')
  await region.run(100)
  t.same(codesOf(house), [])
  await region.until(barn.stop())
  await region.run(61_000)
  t.match(region.warnings[1], /^mqtt-unlinked: the linked site barn is offline/)
})

t.test(
  'after a burst, devices get the retained state that was dropped, and nothing older',
  async (t) => {
    const region = new Region(t)
    const { broker } = region
    const ada = await region.node('house', 'ada')
    broker.publish('home/door', '{"isOpen":false}', { retain: true })
    broker.publish('home/plug', '{"power":1}', { retain: true })
    await region.bridge('house', { devices: ['home/+'] })
    broker.publish('home/door', '{"isOpen":true}', { retain: true })
    for (let count = 0; count < 2_000; count++) broker.publish('home/plug', '{"power":2}')
    broker.drops = () => true
    broker.publish('home/door', '{"isOpen":false}', { retain: true })
    broker.drops = () => false
    await region.run(11_000)
    t.same(
      [valuesOf(ada, 'mqtt/door'), valuesOf(ada, 'mqtt/plug')],
      [{ isOpen: false }, { power: 2 }],
    )
  },
)

t.test(
  'a site comes online and cleans up, although the queue of the broker is small',
  async (t) => {
    const region = new Region(t)
    const { broker } = region
    for (let node = 0; node < 12; node++) {
      broker.publish(`lyre/barn/node/n${node}/status`, 'online', { retain: true })
      for (let key = 0; key < 30; key++) {
        broker.publish(`lyre/barn/node/n${node}/value/k${key}`, '1', { retain: true })
      }
    }
    broker.queueMax = 64
    await region.bridge('barn')
    t.same(broker.retained('lyre/barn/node/+/value/+'), {})
    t.notOk(Object.values(broker.retained('lyre/barn/node/+/status')).includes('online'))
  },
)

t.test('confirmations that the broker drops hold nothing up for good', async (t) => {
  const { region, broker, stable } = await linked(t)
  broker.drops = ({ kind }) => kind === 'puback'
  for (let key = 0; key < 40; key++) stable.set(`k${key}`, key)
  await region.run(1_500)
  broker.drops = () => false
  await region.run(2_000)
  t.equal(Object.keys(broker.retained(`${STABLE}/value/+`)).length, 42)
  t.same(region.warnings, [])
})

t.test('a broker that answers nothing is a problem', async (t) => {
  const { region, broker, stable, barn } = await linked(t)
  broker.drops = ({ to }) => to === 'lyre-barn'
  stable.set('door', 'open')
  await region.run(35_000)
  t.same(codesOf(barn), ['mqtt-stuck'])
})

t.test('subscribers learn what went while a broker without persistence restarted', async (t) => {
  const { region, broker, stable } = await linked(t)
  const loft = await region.node('barn', 'loft')
  const shed = await region.node('barn', 'shed')
  await region.run(500)
  await region.until(shed.stop())
  await region.run(100)
  broker.stop({ keepsRetained: false })
  stable.set('hay', undefined)
  await region.until(loft.stop())
  broker.log.length = 0
  broker.start()
  await region.run(3_000)
  t.same(broker.texts('lyre/barn/node/loft/status'), ['offline'])
  t.same(broker.texts('lyre/barn/node/shed/status'), ['offline'])
  t.same(broker.texts(`${STABLE}/value/hay`), ['null', ''])
})

t.test('a bridge corrects what another client retains in its site', async (t) => {
  const { region, broker } = await linked(t)
  const before = broker.retained(`${STABLE}/#`)
  broker.publish(`${STABLE}/value/door`, '', { retain: true })
  broker.publish(`${STABLE}/value/ghost`, '1', { retain: true })
  broker.publish('lyre/barn/node/ghost/status', 'online', { retain: true })
  await region.run(3_000)
  t.same(broker.retained(`${STABLE}/#`), before)
  t.equal(broker.texts('lyre/barn/node/ghost/status').at(-1), 'offline')
})

t.test('a message above a limit that the broker does not announce harms only itself', async (t) => {
  const { region, broker, ada, stable } = await linked(t, (broker) => {
    broker.payloadBytesMax = 2_048
  })
  stable.set('door', 'x'.repeat(3_000))
  stable.set('hay', 'x'.repeat(2_046))
  for (const content of ['before', 'x'.repeat(2_049), 'after']) stable.shout('CHAT', content)
  await region.run(1_000)
  t.same(valuesOf(ada, 'barn/stable'), { hay: 'x'.repeat(2_046) })
  t.same(
    [ada.heard, ada.seen],
    [['barn/stable before', 'barn/stable after'], ['enter barn/stable']],
  )
  t.match(
    region.warnings.toSorted(),
    wholeList([
      /shout\/CHAT is too large: it has 2049 bytes, and the broker takes 2048/,
      /value\/door is too large: it has 3002 bytes, and the broker takes 2048/,
    ]),
  )
  t.same(broker.clientIds, ['lyre-barn', 'lyre-house'])
})

t.test(
  'Home Assistant gets a large node and its problems below a limit that the broker does not announce',
  async (t) => {
    const region = new Region(t)
    region.broker.payloadBytesMax = 1_500
    const stable = await region.node('barn', 'stable')
    for (let key = 0; key < 10; key++) stable.set(`probe${key}`, key)
    for (let key = 0; key < 8; key++) stable.report(`fault-${'abcdefgh'[key]}`, 'x'.repeat(150))
    await region.bridge('barn', { homeAssistant: true, values: ['*', 'lyre/problems'] })
    await region.run(5_000)
    const parts = Object.values(region.broker.retained('homeassistant/#')).join()
    t.equal(new Set(parts.match(/value\/probe\d/g)).size, 10)
    t.has(JSON.parse(region.broker.texts(`${STABLE}/value/lyre%2Fproblems`).at(-1)), {
      isFailing: true,
    })
    t.same(region.warnings, [])
  },
)

t.test('a device state that came during a read is repaired like any other', async (t) => {
  const region = new Region(t)
  const { broker } = region
  const ada = await region.node('house', 'ada')
  const say = (isOpen) => broker.publish('home/door', JSON.stringify({ isOpen }), { retain: true })
  say(false)
  broker.drops = ({ kind }) => {
    if (kind !== 'unsuback' || !broker.filters.includes('home/+')) return false
    broker.drops = () => false
    say(true)
    return false
  }
  await region.bridge('house', { devices: ['home/+'] })
  broker.publish('lyre/house/shout/CHAT', new Uint8Array(20_000))
  broker.drops = () => true
  say(false)
  broker.drops = () => false
  await region.run(11_000)
  t.same(valuesOf(ada, 'mqtt/door'), { isOpen: false })
})

t.test(
  'a site with large values comes online at a broker that allows one connection',
  async (t) => {
    const region = new Region(t)
    const { broker } = region
    Object.assign(broker, { onlyId: 'barn', payloadBytesMax: 9_000 })
    const stable = await region.node('barn', 'stable')
    stable.set('plan', 'x'.repeat(1_000))
    const bridge = await region.bridge('barn')
    await region.run(3_000)
    stable.set('map', 'x'.repeat(8_000))
    await region.run(10_000)
    t.same(
      [bridge.state, Object.keys(broker.retained(`${STABLE}/value/+`)).length],
      ['connected', 2],
    )
    t.match(region.warnings, wholeList([/use_username_as_clientid/]))
    t.equal(region.warnings.length, 1)
  },
)

t.test('a call above the limit of the broker fails at once, and names the size', async (t) => {
  const { region, ada, stable } = await linked(t, (broker) => {
    broker.payloadBytesMax = 2_048
  })
  serve(stable, defineService('lamp'), { echo: (text) => text + text })
  await region.run(500)
  const echo = (length) =>
    region.until(use(ada, defineService('barn/lamp')).echo('x'.repeat(length)), 1_000)
  await t.rejects(echo(3_000), {
    code: 'arguments',
    message: /3004 bytes, and the broker takes 2048/,
  })
  await t.rejects(echo(1_500), { code: 'result', message: /3013 bytes, and the broker takes 2048/ })
})

t.test('a visitor with the name of a node leaves its values alone, and is heard', async (t) => {
  const { region, broker, ada } = await linked(t)
  const visitor = await region.node('barn', 'stable')
  await region.run(500)
  visitor.shout('CHAT', 'hello')
  await region.run(15_000)
  t.same(ada.heard, ['barn/stable hello'])
  t.same(broker.texts(`${STABLE}/value/door`), ['"closed"'])
})

t.test('a device that returns has its retained readings again', async (t) => {
  const region = new Region(t)
  const ada = await region.node('house', 'ada')
  const say = async (topic, text) => {
    region.broker.publish(topic, text, { retain: true })
    await region.run(1_000)
  }
  await say('zb/door', '{"isOpen":true}')
  await region.bridge('house', { devices: ['zb/+'], deviceOffline: ['zb/+/up', 'zb/bridge/state'] })
  for (const topic of ['zb/door/up', 'zb/bridge/state']) {
    await say(topic, 'offline')
    t.same(proxiesAt(ada), [])
    await say(topic, 'online')
    t.has(valuesOf(ada, 'mqtt/door'), { isOpen: true })
  }
})

t.test('a retained device for which there was no room enters when another one exits', async (t) => {
  const region = new Region(t)
  const ada = await region.node('house', 'ada')
  for (const name of 'ab') region.broker.publish(`home/${name}`, '{"n":1}', { retain: true })
  await region.bridge('house', { devices: ['home/+'], proxiesMax: 1 })
  region.broker.publish('home/a', 'offline')
  await region.run(3_000)
  t.same(proxiesAt(ada), ['mqtt/b'])
})

t.test('a device that retains without a pause holds up no read, and stays fresh', async (t) => {
  const region = new Region(t)
  const ada = await region.node('house', 'ada')
  const ages = []
  const say = () => region.broker.publish('home/meter', '{"n":1}', { retain: true })
  const repeat = () => say() ?? ada.clock.schedule(0.5, repeat)
  repeat()
  await region.bridge('house', { devices: ['home/+'] })
  ada.on('value', ({ ageMs }) => ages.push(ageMs))
  await region.run(100)
  t.ok(ages.at(-1) < 100)
})

t.test('a command overtakes state, and is never sent after its call has ended', async (t) => {
  const region = new Region(t)
  const { broker } = region
  const ada = await region.node('house', 'ada')
  broker.publish('tele/plug/LWT', 'Online', { retain: true })
  await region.bridge('house', { devices: ['tele/+/LWT'], deviceCommands: ['cmnd/{node}/POWER'] })
  await region.run(1_000)
  const power = (word) => use(ada, defineService('mqtt/plug'), { timeoutMs: 2_000 }).POWER(word)
  broker.freeze()
  for (let key = 0; key < 100; key++) ada.set(`k${key}`, key)
  await region.run(100)
  await t.rejects(region.until(power('LATE')), { code: 'ERR_LYRE_TIMEOUT' })
  const call = power('ON')
  await region.run(100)
  broker.thaw()
  await region.until(call)
  await region.run(100)
  t.same(broker.texts('cmnd/#'), ['ON'])
  t.match(broker.log.at(-1).topic, /value\/k99$/)
})

t.test('small state overtakes a value whose size is tried', async (t) => {
  const { region, broker, stable } = await linked(t)
  broker.drops = ({ to }) => to.startsWith('lyre-barn-')
  stable.set('picture', 'x'.repeat(9_000))
  stable.set('door', 'open')
  await region.run(1_000)
  t.same(Object.values(broker.retained(`${STABLE}/value/+`)), ['"open"', '3'])
  broker.drops = () => false
  await region.run(5_000)
  t.equal(broker.texts(`${STABLE}/value/picture`).length, 1)
})

t.test('a device payload that is too large takes back the former one', async (t) => {
  const region = new Region(t)
  const ada = await region.node('house', 'ada')
  await region.bridge('house', { devices: ['cam/{node}/{key}'] })
  for (const [key, payload] of [
    ['n', '1'],
    ['image', 'old'],
    ['image', new Uint8Array(300_000)],
  ]) {
    region.broker.publish(`cam/door/${key}`, payload)
  }
  await region.run(1_000)
  t.same(valuesOf(ada, 'mqtt/door'), { n: 1 })
})

t.test('two bridges of a site with different flags say so, until one goes', async (t) => {
  const region = new Region(t)
  const first = await region.bridge('barn', { values: ['a', 'b'] })
  await region.bridge('barn', { values: ['b', 'a'] })
  const odd = await region.bridge('barn', { values: [] })
  t.match(
    first.lyre.problems(),
    wholeList([{ code: 'mqtt-differs', text: /differs from this one in --value,/ }]),
  )
  await region.until(odd.stop())
  await region.run(100)
  t.same(codesOf(first), [])
})

t.test('state that the broker has refused arrives when it is allowed, with its age', async (t) => {
  const { region, broker, ada, stable } = await linked(t)
  broker.denied = [`${STABLE}/value/+`]
  stable.set('door', 'open')
  stable.set('hay', undefined)
  await region.run(2_000)
  broker.denied = []
  await region.run(4_000)
  t.same(valuesOf(ada, 'barn/stable'), { door: 'open' })
  t.ok(Math.abs(ada.values('door')[0].ageMs - 6_000) < 100)
  t.same(broker.texts(`${STABLE}/value/hay`), ['3', 'null', ''])
})

t.test(
  'refused state is tried once a minute, and at once when the site gets through',
  async (t) => {
    const region = new Region(t)
    const { broker } = region
    const stable = await region.node('barn', 'stable')
    for (let key = 0; key < 40; key++) stable.set(`k${key}`, key)
    broker.denied = ['#']
    await region.bridge('barn', { homeAssistant: true })
    await region.run(80_000)
    broker.requests.length = 0
    await region.run(60_000)
    t.equal(broker.requests.filter((line) => /publish .*\/(node|device)\//.test(line)).length, 16)
    broker.denied = []
    await region.run(CHECK_MS)
    t.equal(Object.keys(broker.retained(`${STABLE}/#`)).length, 42)
    t.equal(Object.keys(broker.retained('homeassistant/#')).length, 1)
  },
)

t.test('a broker that hides the topics of a site is a problem until it shows them', async (t) => {
  const region = new Region(t)
  region.broker.drops = ({ kind }) => kind === 'stored'
  const bridge = await region.bridge('barn')
  await region.run(3_000)
  t.same(codesOf(bridge), ['mqtt-broker'])
  region.broker.drops = () => false
  await region.run(60_000)
  t.same(codesOf(bridge), [])
})

t.test('a small limit for packets leaves room for small values', async (t) => {
  const { region, ada, stable } = await linked(t, (broker) => {
    broker.limits.maximumPacketSize = 140
  })
  t.same(valuesOf(ada, 'barn/stable'), { door: 'closed', hay: 3 })
  t.same(region.warnings, [])
  stable.set('ü'.repeat(30), 1)
  await region.run(100)
  t.match(region.warnings, wholeList([/ü is too large/]), 'the bytes of a topic count')
})

t.test('a first read that is made again repairs a retained reading that was dropped', async (t) => {
  const region = new Region(t)
  const { broker } = region
  const ada = await region.node('house', 'ada')
  const say = (power) => broker.publish('home/plug', JSON.stringify({ power }), { retain: true })
  say(0)
  broker.drops = ({ kind }) => {
    if (kind !== 'unsuback' || !broker.filters.includes('home/+')) return false
    broker.drops = ({ topic }) => topic === 'home/plug' && broker.texts(topic).length === 3
    broker.publish('lyre/house/shout/CHAT', new Uint8Array(20_000))
    for (const power of [1, 2]) say(power)
    broker.drops = () => false
    return false
  }
  await region.bridge('house', { devices: ['home/+'] })
  await region.run(11_000)
  t.same(valuesOf(ada, 'mqtt/plug'), { power: 2 })
})
