import t from 'tap'
import { LISTEN_MS } from '../../../../protocol/peers/dialling/discovery-progress.ts'
import { Simulation } from '../../../../sim/index.ts'
import { bridgeMqtt, forgetMqttNode } from '../../../../src/libraries/mqtt/index.ts'
import { callContext, defineService, serve } from '../../../../src/libraries/services/index.ts'
import { Broker } from '../../../support/broker.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const URL = 'mqtt://broker'
const STATUS = 'lyre/house/status'
const KITCHEN = 'lyre/house/node/kitchen'
const SET = 'lyre/house/node/lamp/call/lamp/set'

function createHouse(t) {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const broker = new Broker(simulation)
  const warnings = []
  const node = async (name, options = {}) => {
    const lyre = simulation.createLyre({ name, ...options })
    lyre.on(
      'warning',
      ({ code, text }) => code.startsWith('mqtt-') && warnings.push(`${code}: ${text}`),
    )
    await lyre.start()
    return lyre
  }
  const bridge = (lyre, options = {}) =>
    simulation.runUntil(
      bridgeMqtt(lyre, { url: URL, site: 'house', connect: broker.connectFor(lyre), ...options }),
    )
  const run = (ms = 100) => simulation.run(ms)
  return { simulation, broker, warnings, node, bridge, run }
}

/** A bridge on `pi`, and the node `kitchen`. */
async function startHouse(t, options = {}) {
  const house = createHouse(t)
  const pi = await house.node('pi')
  const kitchen = await house.node('kitchen')
  const running = await house.bridge(pi, { values: ['*'], groups: ['CHAT'], ...options })
  return { ...house, pi, kitchen, running }
}

async function startLamp(t, handlers, calls = ['lamp.*']) {
  const house = await startHouse(t, { calls })
  const lamp = await house.node('lamp')
  serve(lamp, defineService('lamp'), handlers)
  await house.run()
  const ask = async (topic, payload, properties = {}) => {
    house.broker.publish(topic, payload, {
      properties: { responseTopic: 'answers', ...properties },
    })
    await house.run()
    return JSON.parse(house.broker.texts('answers').at(-1) ?? 'null')
  }
  return { ...house, lamp, ask }
}

function countOf(lyre, direction, outcome) {
  const { samples } = lyre.metrics().lyre_mqtt_messages_total
  return samples.find(({ labels }) => labels.direction === direction && labels.outcome === outcome)
    .value
}

t.test(
  'a lone bridge is online once it has listened for others, and keeps its connection when it is elected',
  async (t) => {
    const { simulation, broker, pi, running, run, warnings } = await startHouse(t)
    t.ok(simulation.now < LISTEN_MS + 500)
    t.equal(running.state, 'connected')
    await run(30_000)
    t.same(broker.texts(STATUS), ['online', 'online'])
    t.equal(pi.metrics().lyre_mqtt_connections_total.samples[0].value, 1)
    t.same(warnings, [])
  },
)

t.test(
  'only listed values cross, and a value that goes is null before it is deleted (mqtt.md 3.1, 3.3)',
  async (t) => {
    const { broker, kitchen, run } = await startHouse(t, { values: ['room/*', 'door'] })
    kitchen.set('room/a+b', 21.5)
    kitchen.set('door', 'open', { group: 'CHAT' })
    kitchen.set('room/other', 1, { group: 'OTHER' })
    kitchen.set('pin', 1234)
    await run()
    t.same(broker.retained(`${KITCHEN}/value/#`), {
      [`${KITCHEN}/value/room%2Fa%2Bb`]: '21.5',
      [`${KITCHEN}/value/door`]: '"open"',
    })
    kitchen.set('door', undefined)
    await run()
    t.same(broker.texts(`${KITCHEN}/value/door`), ['"open"', 'null', ''])
  },
)

t.test("the values, shouts and services of the bridge's own node cross too", async (t) => {
  const { broker, pi, run } = await startHouse(t, { calls: ['fan.on'] })
  serve(pi, defineService('fan'), { on: () => 'spins' })
  pi.set('load', 0.5)
  pi.shout('CHAT', 'hello')
  broker.publish('lyre/house/node/pi/call/fan/on', '[]', {
    properties: { responseTopic: 'answers' },
  })
  await run()
  t.same(broker.retained('lyre/house/node/pi/value/+'), { 'lyre/house/node/pi/value/load': '0.5' })
  t.same(broker.texts('lyre/house/node/pi/shout/CHAT'), ['hello'])
  t.same(broker.texts('answers'), ['{"result":"spins"}'])
})

t.test(
  'an unplugged node is offline within ten seconds, and online when it is heard again (mqtt.md 2.6)',
  async (t) => {
    const { simulation, broker, kitchen, run } = await startHouse(t)
    simulation.unplug(kitchen)
    await run(9_000)
    t.same(broker.texts(`${KITCHEN}/status`), ['online', 'offline'])
    simulation.plug(kitchen)
    await run(10_000)
    t.same(broker.texts(`${KITCHEN}/status`), ['online', 'offline', 'online'])
  },
)

t.test('a sleeping sensor stays online while its values are kept (mqtt.md 2.6)', async (t) => {
  const { simulation, broker, kitchen, run } = await startHouse(t)
  kitchen.set('t', 20, { keepMs: 15_000 })
  await run()
  await simulation.runUntil(kitchen.stop())
  await run(14_000)
  t.same(
    [new Set(broker.texts(`${KITCHEN}/status`)), broker.texts(`${KITCHEN}/value/t`)],
    [new Set(['online']), ['20']],
  )
  await run(2_000)
  t.same(broker.retained(`${KITCHEN}/status`), { [`${KITCHEN}/status`]: 'offline' })
  t.same(broker.retained(`${KITCHEN}/value/+`), {})
})

t.test(
  'a node that restarts after a power cut is back at once, and the exit of its former self changes nothing (mqtt.md 2.5)',
  async (t) => {
    const { simulation, broker, kitchen, node, run, warnings } = await startHouse(t)
    kitchen.set('t', 1)
    await run()
    simulation.crash(kitchen)
    const again = await node('kitchen')
    again.set('t', 2)
    await run()
    t.equal(broker.texts(`${KITCHEN}/value/t`).at(-1), '2')
    await run(35_000)
    t.equal(broker.texts(`${KITCHEN}/value/t`).at(-1), '2')
    t.same(broker.texts(`${KITCHEN}/status`), ['online'])
    t.equal(JSON.parse(broker.texts(`${KITCHEN}/info`).at(-1)).uuid, again.uuid)
    t.same(warnings, [])
  },
)

t.test(
  'unnamed nodes and the values of namesakes are skipped with a warning, bridged nodes without one (mqtt.md 2.4, 2.5)',
  async (t) => {
    const { broker, kitchen, node, run, warnings } = await startHouse(t)
    const others = [
      await node('kitchen'),
      await node(undefined),
      await node('far', { headers: { 'lyre-bridged': 'barn' } }),
    ]
    await run()
    for (const [index, lyre] of [kitchen, ...others].entries()) {
      lyre.set('t', index)
      lyre.shout('CHAT', `${index}`)
    }
    await run(8_000)
    t.same(
      [broker.texts('lyre/house/node/+/value/t'), broker.texts('lyre/house/node/+/shout/+').sort()],
      [['1'], ['0', '1']],
    )
    t.match(
      warnings,
      wholeList([
        /mqtt-skipped: the node \w{6} has no name/,
        /mqtt-skipped: 2 nodes have the name kitchen/,
      ]),
    )
    t.equal(warnings.length, 2)
  },
)

t.test('shouts of listed groups cross unretained, after the info of their node', async (t) => {
  const { broker, node, run } = await startHouse(t)
  const door = await node('door')
  door.on('join', ({ group }) => door.shout(group, 'ring'))
  door.on('enter', () => door.shout('OTHER', 'no'))
  await run()
  const sent = broker.log.filter(({ topic }) => topic.startsWith('lyre/house/node/door/'))
  t.match(sent[0], { topic: /info$/ })
  t.match(sent.at(-1), { topic: /shout\/CHAT$/, text: 'ring', retain: false })
  t.notOk(sent.some(({ text }) => text === 'no'))
})

t.test(
  'a listed method is called and answered, and the info names it (mqtt.md 2.3, 5.1, 5.3)',
  async (t) => {
    const { broker, lamp, ask } = await startLamp(
      t,
      { set: (on) => ({ on }), wipe: () => t.fail('unlisted') },
      ['lamp.set'],
    )
    const correlationData = Buffer.from('7')
    t.same(await ask(SET, '[true]', { correlationData }), { result: { on: true } })
    t.same(broker.log.at(-1).properties.correlationData, correlationData)
    t.match(await ask('lyre/house/node/lamp/call/lamp/wipe', '[]'), {
      error: { code: 'method', message: /does not list lamp.wipe/ },
    })
    t.same(JSON.parse(broker.texts('lyre/house/node/lamp/info').at(-1)), {
      uuid: lamp.uuid,
      groups: [],
      methods: { lamp: ['set'] },
    })
  },
)

t.test(
  'each failure of a call has its code, or a warning if there is no response topic (mqtt.md 5.3)',
  async (t) => {
    t.plan(9)
    const { broker, ask, run, warnings } = await startLamp(t, {
      set: () => Promise.reject(Object.assign(new Error('too hot'), { code: 'hot' })),
      hang: () => new Promise(() => {}),
      map: () => new Map([[1, 2]]),
      async *stream() {
        try {
          for (;;) yield 1
        } finally {
          t.pass('the stream is ended')
        }
      },
      long: () => 'x'.repeat(300_000),
    })
    const errorOf = async (method, payload = '[]', properties) =>
      (await ask(SET.replace(/set$/, method), payload, properties)).error

    t.same(await errorOf('set'), { code: 'hot', message: 'too hot' })
    t.match(await errorOf('set', 'true'), { code: 'arguments', message: /no JSON array/ })
    t.match(await errorOf('hang', '[]', { userProperties: { 'timeout-ms': '20' } }), {
      code: 'timeout',
    })
    t.match(await errorOf('map'), { code: 'result', message: /Map/ })
    t.match(await errorOf('stream'), { code: 'result', message: /streams do not cross/ })
    t.match(await errorOf('long'), { code: 'result', message: /262144/ })
    t.match(await ask('lyre/house/node/gone/call/lamp/set', '[]'), {
      error: { code: 'unserved', message: 'gone is offline at house' },
    })

    broker.publish(SET, '[tru')
    await run()
    t.match(warnings, wholeList([/mqtt-dropped: .*lamp\/set.*no JSON/]))
  },
)

t.test('a caller cancels its call, and too many calls are refused', async (t) => {
  const signals = []
  const { broker, ask } = await startLamp(t, {
    set: () => new Promise(() => signals.push(callContext().signal)),
  })
  const correlationData = Buffer.from('1')
  await ask(SET, '[]', { correlationData })
  t.equal(await ask(SET, '', { correlationData }), null)
  t.equal(signals[0].aborted, true)
  for (let index = 0; index < 20; index++) broker.publish(SET, `["${'x'.repeat(200_000)}"]`)
  t.match(await ask(SET, `["${'x'.repeat(200_000)}"]`), { error: { code: 'busy' } })
})

t.test(
  'an empty call that cancels nothing gets an error, and does not run (mqtt.md 5.2)',
  async (t) => {
    const { ask } = await startLamp(t, { set: () => t.fail('switched') })
    t.match(await ask(SET, '', { correlationData: Buffer.from('new') }), {
      error: { code: 'arguments', message: /send \[\] for no arguments/ },
    })
  },
)

t.test(
  'a retained command switches nothing, now or after a reconnection (mqtt.md 5.2)',
  async (t) => {
    const { broker, run, warnings, running } = await startLamp(t, { set: () => t.fail('switched') })
    broker.publish(SET, '[true]', { retain: true })
    await run()
    t.match(warnings, wholeList([/mqtt-dropped: .*it is retained/]))
    broker.cut('lyre-house')
    await run(2_000)
    t.equal(running.state, 'connected')
  },
)

t.test('a call with a forbidden response topic is not made (mqtt.md 5.4)', async (t) => {
  const { broker, ask, warnings } = await startLamp(t, { set: () => t.fail('switched') })
  await ask(SET, '[]', { responseTopic: STATUS })
  t.same(broker.texts(STATUS), ['online'])
  t.match(warnings, wholeList([/response topic is not allowed/]))
})

t.test(
  'after an outage the bridge corrects the state, then says online, and has counted the shouts',
  async (t) => {
    const { simulation, broker, pi, kitchen, node, run, warnings } = await startHouse(t)
    const cellar = await node('cellar')
    kitchen.set('t', 1)
    kitchen.set('door', true)
    cellar.set('t', 5)
    await run()

    broker.stop()
    await run()
    kitchen.set('t', 2)
    kitchen.set('door', undefined)
    kitchen.shout('CHAT', 'lost')
    await simulation.runUntil(cellar.stop())
    await run(20_000)
    t.has(pi.problems(), wholeList([{ code: 'mqtt-disconnected', subject: 'house' }]))

    broker.log.length = 0
    broker.start()
    await run(5_000)
    t.same(pi.problems(), [])
    t.same(broker.retained('lyre/house/node/+/value/+'), { [`${KITCHEN}/value/t`]: '2' })
    t.same(broker.texts('lyre/house/node/cellar/status'), ['offline'])
    t.match(broker.log.at(-1), { topic: STATUS, text: 'online' })
    t.same(broker.texts('lyre/+/node/+/shout/+'), [])
    t.equal(countOf(pi, 'out', 'dropped'), 1)
    t.match(
      warnings,
      wholeList([/mqtt-disconnected: .* is lost/, /mqtt-disconnected: .* is unreachable/]),
    )
    t.equal(warnings.length, 2)
  },
)

t.test('a frozen broker gets only the latest state, and shouts are dropped', async (t) => {
  const { broker, pi, kitchen, run, warnings } = await startHouse(t)
  kitchen.shout('CHAT', new Uint8Array(250_000))
  await run(500)
  broker.freeze()
  for (let count = 1; count <= 60; count++) {
    kitchen.set('count', count)
    if (count <= 37) kitchen.shout('CHAT', new Uint8Array(250_000))
    await run(10)
  }
  broker.thaw()
  await run()
  const counts = broker.texts(`${KITCHEN}/value/count`)
  t.equal(counts.at(-1), '60')
  t.ok(counts.length <= 21)
  t.equal(broker.unconfirmedMax, 20)
  t.equal(countOf(pi, 'out', 'dropped'), 3)
  t.match(warnings, wholeList([/mqtt-dropped: the broker reads too slowly/]))
})

t.test('refused topics and oversized messages get a warning, and the rest goes on', async (t) => {
  const { broker, node, bridge, run, warnings } = createHouse(t)
  broker.denied = [
    'lyre/house/node/+/value/pin',
    'lyre/house/node/+/shout/SECRET',
    'lyre/house/node/+/status',
  ]
  broker.limits = { receiveMaximum: 20, maximumPacketSize: 2_000 }
  const pi = await node('pi', { limits: { messageFramesMax: 10_000 } })
  await bridge(pi, { values: ['*'], groups: ['SECRET', 'CHAT'] })

  pi.set('pin', 1)
  pi.set('long', 'short')
  pi.shout('SECRET', 'x')
  await run()

  pi.set('long', 'x'.repeat(3_000))
  pi.set('t', 1)
  pi.shout('CHAT', new Uint8Array(300_000))
  pi.shout('CHAT', Array(9_000).fill(''))
  broker.publish(SET, new Uint8Array(300_000))
  await run()

  for (const pattern of [
    /mqtt-refused: .*subscription to lyre\/house\/node\/\+\/status/,
    /mqtt-refused: .*value\/pin \(Not authorized\)/,
    /mqtt-refused: .*shout\/SECRET/,
    /mqtt-dropped: .*value\/long is too large: it has 3002 bytes, and the broker takes/,
    /mqtt-dropped: .*shout\/CHAT is too large: it has 300000 bytes/,
    /mqtt-dropped: .*more than 8192 frames/,
    /mqtt-dropped: .*lamp\/set .*too large/,
  ]) {
    t.match(warnings.join('\n'), pattern)
  }
  t.same(broker.retained('lyre/house/node/+/value/+'), { 'lyre/house/node/pi/value/t': '1' })
})

t.test('a flood of broken messages causes few warnings', async (t) => {
  const { broker, run, warnings } = await startHouse(t)
  for (let index = 0; index < 100; index++) broker.publish(`${SET}${index}`, '[]')
  await run()
  t.equal(warnings.length, 20)
})

t.test(
  'a standby does not evict, and takes over within ten seconds of a power cut (mqtt.md 2.1)',
  async (t) => {
    const { simulation, broker, pi, kitchen, node, bridge, run, warnings } = await startHouse(t)
    const standby = await bridge(await node('pi-2'), { values: ['*'], groups: ['CHAT'] })
    await run(7_000)
    kitchen.shout('CHAT', 'once')
    await run()
    t.equal(standby.state, 'standby')
    t.notOk(broker.texts(STATUS).includes('offline'))
    simulation.crash(pi)
    await simulation.runUntil(() => standby.state === 'connected', { timeoutMs: 10_000 })
    await run(16_000)
    t.same(broker.retained(STATUS), { [STATUS]: 'online' })
    t.same(broker.texts(`${KITCHEN}/shout/CHAT`), ['once'])
    t.same(warnings, [])
  },
)

t.test(
  'of two bridges that start together one connects, and hands over within a second when it stops',
  async (t) => {
    const { simulation, broker, node, warnings } = createHouse(t)
    const nodes = [await node('a'), await node('b')]
    const bridges = await simulation.runUntil(
      Promise.all(
        nodes.map((lyre) => bridgeMqtt(lyre, { url: URL, site: 'house', connect: broker.connect })),
      ),
    )
    const [first, second] = bridges.toSorted((a, b) => a.state.localeCompare(b.state))
    t.same([first.state, second.state], ['connected', 'standby'])
    await simulation.runUntil(first.stop())
    await simulation.runUntil(() => second.state === 'connected', { timeoutMs: 1_000 })
    t.same(broker.texts(STATUS), ['online', 'offline', 'online'])
    t.same(warnings, [])
  },
)

t.test('a leader that cannot reach the broker lets its standby try', async (t) => {
  const { simulation, broker, node, bridge } = createHouse(t)
  const away = new Broker(simulation)
  away.stop()
  await bridge(await node('a'), { connect: away.connect })
  await simulation.run(6_000)
  const standby = await bridge(await node('b'))
  await simulation.runUntil(() => standby.state === 'connected', { timeoutMs: 15_000 })
  t.same(broker.clientIds, ['lyre-house'])
})

t.test(
  'bridges that cannot see each other warn and alternate slowly, until one is left',
  async (t) => {
    const { simulation, broker, pi, running, node, bridge, run, warnings } = await startHouse(t)
    const other = await node('pi-2')
    const standby = await bridge(other, { values: ['*'], groups: ['CHAT'] })
    const heal = simulation.partition([[pi], [other]])
    await run(50_000)
    const speakers = broker.texts(STATUS).filter((text) => text === 'offline')
    t.equal(speakers.length, 2)
    t.match(
      warnings,
      wholeList([/mqtt-evicted: another bridge has taken over the site house/, /mqtt-evicted/]),
    )
    heal()
    await run(30_000)
    t.same([running.state, standby.state].sort(), ['connected', 'standby'])
  },
)

t.test('an evicted bridge returns early when the other one has gone', async (t) => {
  const { simulation, broker, running, run } = await startHouse(t)
  broker.cut('lyre-house', 142)
  await run()
  t.equal(running.state, 'standby')
  await simulation.runUntil(() => running.state === 'connected', { timeoutMs: 4_000 })
})

t.test(
  'online is repeated, and expires if broker and bridge crash together (mqtt.md 2.2)',
  async (t) => {
    const { simulation, broker, pi, run } = await startHouse(t)
    await run(65_000)
    t.same(broker.retained(STATUS), { [STATUS]: 'online' })
    simulation.crash(pi)
    broker.stop()
    broker.start()
    await run(60_000)
    t.same(broker.retained(STATUS), {})
  },
)

t.test(
  'a bridge stops with its node or its signal, says offline, and leaves nothing',
  async (t) => {
    for (const by of ['node', 'signal']) {
      const ending = new AbortController()
      const states = []
      const { simulation, broker, pi, kitchen, run } = await startHouse(t, {
        signal: ending.signal,
        onState: (state) => states.push(state),
      })
      if (by === 'node') await simulation.runUntil(pi.stop())
      else ending.abort()
      await run(1_000)
      t.same(states, ['connected', 'stopped'])
      t.same(broker.texts(STATUS), ['online', 'offline'])
      t.same(broker.texts(`${KITCHEN}/status`), ['online'])
      t.same(broker.clientIds, [])
      t.same(
        kitchen.peers().map(({ name }) => name),
        by === 'node' ? [] : ['pi'],
      )
    }
  },
)

t.test('a frozen broker does not hold up stop()', async (t) => {
  const { simulation, broker, running } = await startHouse(t)
  broker.freeze()
  await simulation.runUntil(running.stop(), { timeoutMs: 900 })
  t.equal(running.state, 'stopped')
})

t.test('a refusal at the start rejects with its cause and without the password', async (t) => {
  const { broker, node, bridge } = createHouse(t)
  const pi = await node('pi')
  const states = []
  for (const [code, cause] of [
    [135, /refuses the user name or the password/],
    [1, /does not speak MQTT 5/],
    [132, /does not speak MQTT 5/],
    [138, /refuses this client: no \[hidden/],
    ['SELF_SIGNED_CERT_IN_CHAIN', /unknown authority.*--ca/],
    ['ERR_TLS_CERT_ALTNAME_INVALID', /wrong certificate/],
    ['ERR_SSL_WRONG_VERSION_NUMBER', /does not speak TLS/],
  ]) {
    broker.refusal = Object.assign(new Error('no hunter2'), { code })
    const options = { url: 'mqtts://me:hunter2@broker', onState: (state) => states.push(state) }
    const error = await bridge(pi, options).catch((error) => error)
    t.match(error, { name: 'NetworkError', message: cause })
    t.notMatch(error.stack, /hunter2/)
  }
  t.same(states, [], 'a bridge that never began has no state to report')
  t.same(pi.peers(), [])
})

t.test(
  'a broker that is away or a clock that is behind at boot is a warning, as is a later wrong password',
  async (t) => {
    const { broker, node, bridge, run, warnings } = createHouse(t)
    broker.refusal = Object.assign(new Error('not yet'), { code: 'CERT_NOT_YET_VALID' })
    const running = await bridge(await node('pi'), { url: 'mqtt://me:a%2Fb@broker' })
    t.equal(running.state, 'connecting')
    broker.refusal = undefined
    broker.password = 'other'
    await run(7_000)
    broker.password = 'a/b'
    await run(5_000)
    t.equal(running.state, 'connected')
    t.match(
      warnings,
      wholeList([
        /check the clock/,
        /mqtt-disconnected: the broker at mqtt:\/\/broker refuses the user name or the password/,
      ]),
    )
  },
)

t.test(
  'warnings and states arrive in their order, before the start and the stop resolve',
  async (t) => {
    const { simulation, broker, node } = createHouse(t)
    const pi = await node('pi')
    const seen = []
    pi.on('warning', ({ code }) => seen.push(code))
    const onState = (state) => seen.push(state)
    broker.stop()
    const starting = bridgeMqtt(pi, { url: URL, site: 'house', connect: broker.connect, onState })
    const running = await simulation.runUntil(starting.finally(() => seen.push('start()')))
    broker.start()
    await simulation.runUntil(() => running.state === 'connected')
    broker.cut('lyre-house', 142)
    await simulation.runUntil(() => running.state === 'standby')
    await simulation.runUntil(running.stop().finally(() => seen.push('stop()')))
    t.same(seen, [
      'mqtt-disconnected',
      'start()',
      'connected',
      'mqtt-evicted',
      'standby',
      'stopped',
      'stop()',
    ])
  },
)

t.test('wrong options are refused, and no message repeats the url', async (t) => {
  const { simulation, node, bridge } = createHouse(t)
  const pi = await node('pi')

  for (const [options, message] of [
    [{ url: 'broker' }, /url has to be mqtt:/],
    [{ url: 'mqtt://me:hunter2/x@broker' }, /percent-encode/],
    [{ url: 'mqtt://me:12#hunter2@broker' }, /percent-encode/],
    [{ site: '' }, /site has to be a name/],
    [{ values: '*' }, /values has to be a list/],
    [{ values: ['a*b'] }, /not "a\*b"/],
    [{ calls: ['lamp'] }, /such as lamp.set/],
    [{ devices: ['tele/#/+'] }, /topic filters/],
    [{ sites: ['house'] }, /other sites/],
    [{ ca: '/etc/ca.pem' }, /content of a PEM file/],
    [{ ca: '-----BEGIN CERTIFICATE-----' }, /needs TLS/],
    [{ proxiesMax: 0 }, /proxiesMax/],
  ]) {
    const error = await bridge(pi, options).catch((error) => error)
    t.match(error, { name: 'UsageError', message })
    t.notMatch(error.message, /hunter2/)
  }

  await t.rejects(bridge(simulation.createLyre()), /call start\(\) before/)
  const first = await bridge(pi)
  await t.rejects(bridge(pi), /already/)
  t.equal(first.state, 'connected')
})

t.test('an unknown option is refused without its value', async (t) => {
  const { simulation, broker, node, bridge } = createHouse(t)
  const pi = await node('pi')
  const options = {
    url: 'mqtt://me:hunter2@broker',
    site: 'house',
    connect: broker.connect,
    pass: 'hunter2',
  }
  const message = /^there is no option pass of \w+\(\); did you mean password\?$/
  await t.rejects(bridge(pi, { ...options, values: ['*'] }), { message })
  await t.rejects(simulation.runUntil(forgetMqttNode(pi, 'kitchen', options)), { message })
})

t.test('a sealed network needs TLS, loopback or inTheClear', async (t) => {
  const { simulation, node, bridge } = createHouse(t)
  const pi = await node('pi', { networkKey: await simulation.createNetworkKey() })
  await t.rejects(bridge(pi), /sealed.*--in-the-clear/)
  for (const [site, options] of [
    { url: 'mqtts://broker' },
    { url: 'mqtt://[::1]' },
    { inTheClear: true },
  ].entries()) {
    t.equal((await bridge(pi, { site: `${site}`, ...options })).state, 'connected')
  }
})

t.test(
  'forgetting deletes all topics of a node that is offline, and disturbs no bridge',
  async (t) => {
    const { simulation, broker, kitchen, run } = await startHouse(t, { homeAssistant: true })
    const forget = () =>
      simulation.runUntil(
        forgetMqttNode(simulation.createLyre(), 'kitchen', {
          url: URL,
          site: 'house',
          connect: broker.connect,
        }),
      )
    kitchen.set('t', 20)
    await run(2_000)
    await t.rejects(forget(), /kitchen is online at house: stop it first/)
    await simulation.runUntil(kitchen.stop())
    await run()
    t.equal(await forget(), 3)
    t.equal(await forget(), 0)
    t.same([broker.retained(`${KITCHEN}/#`), broker.retained('homeassistant/#')], [{}, {}])
    t.same(broker.texts(STATUS), ['online'])
    broker.stop()
    await t.rejects(forget(), { name: 'NetworkError', message: /is unreachable/ })
  },
)

t.test('a bridge also notices an eviction for which the broker gives no reason', async (t) => {
  const { broker, running, run, warnings } = await startHouse(t)
  broker.cut('lyre-house')
  broker.publish(STATUS, 'online', {
    retain: true,
    properties: { userProperties: { bridge: 'other' } },
  })
  await run(30_000)
  t.equal(running.state, 'standby')
  t.match(warnings.at(-1), /mqtt-evicted/)
  await run(2_000)
  t.equal(running.state, 'connected')
})

t.test('shouts are dropped while a backlog lasts, and cross again after it', async (t) => {
  const { broker, pi, kitchen, run } = await startHouse(t)
  kitchen.shout('CHAT', new Uint8Array(100_000))
  await run(500)
  broker.freeze()
  for (const content of [new Uint8Array(100_000), 'waits', 'dropped']) {
    kitchen.shout('CHAT', content)
    await run(3_100)
  }
  broker.thaw()
  kitchen.shout('CHAT', 'again')
  await run()
  t.same(broker.texts(`${KITCHEN}/shout/CHAT`).slice(2), ['waits', 'again'])
  t.equal(countOf(pi, 'out', 'dropped'), 1)
})
