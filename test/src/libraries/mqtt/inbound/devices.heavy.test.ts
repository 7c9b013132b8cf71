import { readFileSync } from 'node:fs'
import t from 'tap'
import { defineService, use } from '../../../../../src/libraries/services/index.ts'
import { wholeList } from '../../../../support/list-patterns.ts'
import { proxiesAt, Region, valuesOf } from './region.ts'

const TASMOTA = ['tele/+/SENSOR', 'tele/+/LWT']
const ZIGBEE = ['zigbee2mqtt/+', 'zigbee2mqtt/+/availability']
const retain = true

async function house(t, options, prepare = (_broker) => {}) {
  const region = new Region(t)
  prepare(region.broker)
  const ada = await region.node('house', 'ada')
  const bridge = await region.bridge('house', options)
  await region.run(100)
  const publish = async (topic, payload, options?) => {
    region.broker.publish(topic, payload, options)
    await region.run(100)
  }
  /** Resolves with `done`, or with the code and the message of the error. */
  const call = (service, method, ...args) => {
    const result = use(ada, defineService(service), { findMs: 200 })[method](...args)
    return region.until(
      result.then(
        () => 'done',
        ({ code, message }) => `${code}: ${message}`,
      ),
    )
  }
  return { region, ada, bridge, publish, call }
}

/** The options of all lines for vendors in the guide, together. */
function optionsOfGuide() {
  const guide = readFileSync('docs/guide/mqtt-devices.md', 'utf8')
  const lines = guide.match(/^# .*\nlyre mqtt .*/gm).join()
  const listOf = (flag) =>
    [...lines.matchAll(new RegExp(`${flag} "(.*?)"`, 'g'))].map(([, topic]) => topic)
  return {
    devices: listOf('--device'),
    deviceOffline: listOf('--device-offline'),
    deviceCommands: listOf('--device-command'),
    deviceIgnore: listOf('--device-ignore'),
  }
}

t.test('a device is a peer with values, which never leave the site', async (t) => {
  const { region, ada, publish } = await house(t, { devices: [...TASMOTA, 'stat/+/POWER'] })
  await publish('tele/plug/SENSOR', '{"ENERGY":{"Power":45},"TempUnit":"C"}')
  await publish('tele/plug/SENSOR', '{"ENERGY":{"Power":0}}')
  await publish('stat/plug/POWER', 'OFF')
  await publish('tele/other/STATE', '{"Uptime":1}')
  t.same(ada.seen, ['enter mqtt/plug'])
  t.same(valuesOf(ada, 'mqtt/plug'), { ENERGY: { Power: 0 }, TempUnit: 'C', POWER: 'OFF' })
  t.equal(ada.peersByName('mqtt/plug')[0].headers['lyre-bridged'], 'house')
  t.notMatch(Object.keys(region.broker.retained()).join(), /plug/)
})

t.test('a device exits when it says offline, and returns', async (t) => {
  const { region, ada, publish } = await house(t, { devices: TASMOTA })
  await publish('tele/plug/SENSOR', '{"Power":45}')
  await publish('tele/plug/LWT', 'Offline', { retain })
  t.same(proxiesAt(ada), [])
  await publish('tele/plug/LWT', 'Online', { retain })
  region.broker.publish('tele/plug/LWT', 'Offline', { retain })
  await publish('tele/plug/SENSOR', '{"Power":1}')
  t.same(
    ada.seen,
    ['enter', 'exit', 'enter', 'exit', 'enter'].map((type) => `${type} mqtt/plug`),
  )
  t.same(valuesOf(ada, 'mqtt/plug'), { Power: 1 })
})

for (const devices of [ZIGBEE, ZIGBEE.toReversed()]) {
  t.test(`stored readings bring no absent device back: ${devices}`, async (t) => {
    const { ada } = await house(t, { devices }, (broker) => {
      for (const [name, state] of Object.entries({ lamp: 'online', door: 'offline' })) {
        broker.publish(`zigbee2mqtt/${name}`, '{"state":"ON"}', { retain })
        broker.publish(`zigbee2mqtt/${name}/availability`, `{"state":"${state}"}`, { retain })
      }
      broker.publish('zigbee2mqtt/bridge/state', '{"state":"online"}', { retain })
      broker.publish('zigbee2mqtt/bridge/devices', '[]', { retain })
      broker.publish('zigbee2mqtt/lamp/set', '{"state":"OFF"}', { retain })
    })
    t.same(ada.seen, ['enter mqtt/lamp'])
    t.same(valuesOf(ada, 'mqtt/lamp'), { state: 'ON', availability: 'online' })
  })
}

t.test('an empty payload takes back the values of its topic', async (t) => {
  const { ada, publish } = await house(t, { devices: ['esp/+/#'] })
  await publish('esp/attic/climate', '{"temperature":30,"humidity":40}', { retain })
  await publish('esp/attic/door', 'open', { retain })
  await publish('esp/attic/climate', '', { retain })
  t.same(valuesOf(ada, 'mqtt/attic'), { door: 'open' })
  await publish('esp/attic/door', '', { retain })
  await publish('esp/cellar/door', '', { retain })
  t.same(ada.seen, ['enter mqtt/attic', 'exit mqtt/attic'])
})

t.test('topics with one key do not overwrite each other (devices.md 1.6, 1.7)', async (t) => {
  const { region, ada, publish } = await house(t, { devices: ['+/#'] })
  await publish('a/SENSOR', '{"Time":1}')
  await publish('a/STATE', '{"Time":2}')
  for (const number of '12') await publish('b/heat/state', number)
  t.same(valuesOf(ada, 'mqtt/a'), { Time: 2, 'SENSOR/Time': 1, 'STATE/Time': 2 })
  t.same([valuesOf(ada, 'mqtt/b'), region.warnings], [{ state: 2 }, []])
  await publish('b/humidity/state', '40')
  t.same(valuesOf(ada, 'mqtt/b'), { 'heat/state': 2, 'humidity/state': 40 })
  t.equal(ada.values('heat/state')[0].ageMs > ada.values('humidity/state')[0].ageMs, true)
  t.match(
    region.warnings,
    wholeList([/heat\/state and b\/humidity\/state both set the value state/]),
  )
  await publish('b/heat/state', '')
  t.same(valuesOf(ada, 'mqtt/b'), { 'humidity/state': 40 })
  for (const index of '01') await publish(`c/switch:${index}`, `{"on":${index}}`)
  for (const name of 'xy') await publish(`c/${name}`, `{"value":"${name}"}`)
  t.same(valuesOf(ada, 'mqtt/c'), {
    'switch:0/on': 0,
    'switch:1/on': 1,
    'x/value': 'x',
    'y/value': 'y',
  })
  for (const id of '12') await publish('d/events', `{"model":"Nexus","id":${id}}`)
  t.match(region.warnings.at(-1), /several devices overwrite each other's values at mqtt\/d/)
})

t.test('a retained press is old after each connection', async (t) => {
  const { region, ada, publish } = await house(t, { devices: ZIGBEE })
  const ages = []
  ada.on('value', ({ value, ageMs }) => value === 'single' && ages.push(ageMs))
  await publish('zigbee2mqtt/button', '{"action":"single","contact":true}', { retain })
  region.broker.cut('lyre-house')
  await region.until(() => ages.length === 2)
  t.same([ages[0] < 100, ages[1]], [true, 2 ** 32 - 1])
  t.has(valuesOf(ada, 'mqtt/button'), { contact: true })
})

t.test('stored values arrive when their device or gateway returns', async (t) => {
  const deviceOffline = ['z/{node}/is=lost', 'z/{node}/is=gone', 'y/bridge/state']
  const options = { devices: ['z/{node}/{key}', 'y/{node}'], deviceOffline }
  const { ada, publish } = await house(t, options, (broker) => {
    const stored = { 'z/a/door': 'open', 'z/a/heat': '1', 'z/a/is': 'gone', 'y/b': '{"on":true}' }
    for (const [topic, text] of Object.entries(stored)) broker.publish(topic, text, { retain })
    broker.publish('y/bridge/state', 'offline', { retain })
  })
  t.same(ada.seen, [])
  await publish('z/a/heat', '2')
  await publish('y/bridge/state', 'online', { retain })
  t.same(
    [valuesOf(ada, 'mqtt/a'), valuesOf(ada, 'mqtt/b')],
    [{ door: 'open', heat: 2 }, { on: true }],
  )
  await publish('y/bridge/state', 'offline', { retain })
  t.same(proxiesAt(ada), ['mqtt/a'])
})

t.test('the lines of the guide read and switch their devices, also in one bridge', async (t) => {
  const { region, ada, publish, call } = await house(t, optionsOfGuide())
  for (const line of [
    'tele/plug/LWT Online',
    'tele/plug/SENSOR {"Time":"10:00","ENERGY":{"Power":45}}',
    'tele/plug/STATE {"Time":"10:01","POWER":"ON"}',
    'stat/plug/RESULT {"POWER":"OFF"}',
    'homeassistant/status online',
    'attic/sensor/heat/state 21.5',
    'attic/sensor/printer/state offline',
    'attic/light/bulb/state {"state":"ON","brightness":255}',
    'shellies/one/relay/0 on',
    'shellies/one/relay/0/power 1800.00',
    'shellies/one/relay/0/command off',
    'shellies/one/sensor/state open',
    'plus/status/switch:0 {"id":0,"output":true}',
    'plus/status/switch:1 {"id":1,"output":false}',
    'zigbee2mqtt/bridge/state {"state":"online"}',
    'zigbee2mqtt/bridge/devices []',
    'zigbee2mqtt/kitchen/lamp {"state":"OFF"}',
    'zigbee2mqtt/kitchen/lamp/set {"state":"ON"}',
    'zigbee2mqtt/kitchen/lamp/set/state ON',
    'zigbee2mqtt/kitchen/lamp/get {"state":""}',
    'zigbee2mqtt/kitchen/lamp/get/state x',
    'rtl_433/pi/events {"model":"Nexus-TH","id":7,"channel":1,"temperature_C":3.5}',
    'rtl_433/pi/events {"model":"Nexus-TH","id":9,"temperature_C":20}',
  ]) {
    region.broker.publish(...line.split(' '))
  }

  await region.run(100)
  t.same(Object.fromEntries(proxiesAt(ada).map((name) => [name.slice(5), valuesOf(ada, name)])), {
    plug: { LWT: 'Online', Time: '10:01', ENERGY: { Power: 45 }, POWER: 'OFF' },
    attic: { heat: 21.5, printer: 'offline', bulb: { state: 'ON', brightness: 255 } },
    one: { 'relay/0': 'on', 'relay/0/power': 1800, 'sensor/state': 'open' },
    plus: { 'switch:0': { id: 0, output: true }, 'switch:1': { id: 1, output: false } },
    'kitchen/lamp': { state: 'OFF' },
    'Nexus-TH/1/7': { model: 'Nexus-TH', id: 7, channel: 1, temperature_C: 3.5 },
    'Nexus-TH/9': { model: 'Nexus-TH', id: 9, temperature_C: 20 },
  })

  for (const [node, method, args, topic, text] of [
    ['plug', 'POWER', ['ON'], 'cmnd/plug/POWER', 'ON'],
    ['plug', 'POWER', [], 'cmnd/plug/POWER', ''],
    ['attic', 'switch', ['fan', 'ON'], 'attic/switch/fan/command', 'ON'],
    ['one', 'relay', [0, 'on'], 'shellies/one/relay/0/command', 'on'],
    ['plus', 'command', ['switch:0', 'on'], 'plus/command/switch:0', 'on'],
    ['kitchen/lamp', 'set', [{ state: 'ON' }], 'zigbee2mqtt/kitchen/lamp/set', '{"state":"ON"}'],
  ] as const) {
    t.equal(await call(`mqtt/${node}`, method, ...args), 'done')
    await region.run(10)
    const sent = region.broker.log.findLast((message) => message.topic === topic)
    t.same([sent.text, Boolean(sent.retain)], [text, false], topic)
  }

  await publish('tele/plug/LWT', 'Offline')
  await publish('attic/status', 'offline')
  await publish('shellies/one/online', 'false')
  await publish('plus/online', 'false')
  await publish('zigbee2mqtt/kitchen/lamp/availability', '{"state":"offline"}')
  t.same([proxiesAt(ada), region.warnings], [['mqtt/Nexus-TH/1/7', 'mqtt/Nexus-TH/9'], []])
})

t.test('a command that cannot reach its device fails', async (t) => {
  const options = { devices: ['in={id}'], deviceCommands: ['out/{node}/{key}', 'all/{node...}'] }
  const { region, publish, call } = await house(t, options)
  for (const id of ['a', 'a/b', '#']) await publish('in', JSON.stringify({ id }))
  for (const args of [['ON'], ['k', 1, 2], ['+', 1], ['b/k', 1], [{}, 1], ['k', new Map()]]) {
    t.match(await call('mqtt/a', 'out', ...args), /^arguments: /)
  }
  t.match(await call('mqtt/a/b', 'out', 'k', 1), /^method: /)
  t.match(await call('mqtt/#', 'all', 1), /^unserved: /)
  t.same(region.broker.texts('out/#'), [])
  region.broker.denied = ['out/a/k']
  t.match(await call('mqtt/a', 'out', 'k', 1), /^failed: .*refuse/)
  await region.bridge('barn', { subnet: 'house', ...options })
  await publish('in', '{"id":"a"}')
  await region.run(1_000)
  t.match(await call('mqtt/a', 'all', 1), /^ambiguous: .* both show mqtt\/a/)
})

t.test('a device exits after deviceTimeoutMs without a message', async (t) => {
  const { region, ada, publish } = await house(t, { devices: TASMOTA, deviceTimeoutMs: 3_000 })
  await publish('tele/plug/SENSOR', '{"Power":45}')
  await region.run(2_000)
  await publish('tele/plug/SENSOR', '{"Power":45}')
  await region.run(2_000)
  t.same(proxiesAt(ada), ['mqtt/plug'])
  await region.run(1_000)
  t.same(proxiesAt(ada), [])
})

t.test('what exceeds a limit gets a warning, and the rest arrives', async (t) => {
  const { region, ada, publish } = await house(t, { devices: TASMOTA })
  const fields = Array.from({ length: 300 }, (_, index) => [`f${index}`, index])
  await publish('tele/wide/SENSOR', JSON.stringify(Object.fromEntries(fields)))
  await publish(
    'tele/wide/SENSOR',
    JSON.stringify(Object.fromEntries(fields.toReversed().map(([key]) => [key, 'new']))),
  )
  await publish('tele/plug/SENSOR', '{"image":"small","Power":1}')
  await publish('tele/plug/SENSOR', `{"image":"${'x'.repeat(70_000)}","Power":2,"":3,"far":1e999}`)
  await publish('tele/plug/SENSOR', '{"Temperature":')
  await publish(`tele/${'n'.repeat(300)}/SENSOR`, '1')
  t.same(Object.values(valuesOf(ada, 'mqtt/wide')), Array(256).fill('new'))
  t.has(valuesOf(ada, 'mqtt/plug'), { Power: 2, image: undefined })
  t.match(
    region.warnings,
    wholeList([
      /^mqtt-limit: mqtt\/wide lacks the value f256: a node can have 256 values$/,
      /^mqtt-limit: mqtt\/plug lacks the value image: .* too large/,
      /^mqtt-dropped: .*tele\/plug\/SENSOR .* no JSON/,
      /^mqtt-skipped: mqtt\/n+ does not appear, because its name has more than 255 bytes/,
    ]),
  )
})

t.test('devices beyond proxiesMax enter when there is room', async (t) => {
  const { region, ada, bridge, publish } = await house(t, { devices: TASMOTA, proxiesMax: 2 })
  for (const name of 'abcd') await publish(`tele/${name}/LWT`, 'Online')
  await publish('lyre/house/shout/CHAT', 'hello')
  t.same(proxiesAt(ada), ['mqtt', 'mqtt/a', 'mqtt/b'], 'shouts need no room')
  t.match(
    region.warnings,
    wholeList([/^mqtt-limit: mqtt\/c does not appear, because 2 .* raise proxiesMax/]),
  )
  t.match(bridge.lyre.metrics().lyre_mqtt_proxies.samples, wholeList([{ value: 2 }]))
  await publish('tele/a/LWT', 'Offline')
  await publish('tele/d/LWT', 'Online')
  t.same(proxiesAt(ada), ['mqtt', 'mqtt/b', 'mqtt/d'])
})

t.test('the first shout of a client arrives, and never returns', async (t) => {
  const { region, ada, publish } = await house(t, {})
  const bob = await region.node('house', 'bob')
  await region.run(100)
  region.broker.publish('lyre/house/shout/CHAT', 'one')
  await publish('lyre/house/shout/CHAT', 'two')
  await publish('lyre/house/shout/CHAT', 'stale', { retain })
  await publish('lyre/house/shout/OTHER', 'unlisted')
  await publish('lyre/house/shout/CHAT', 'three')
  for (const { heard } of [ada, bob]) t.same(heard, ['mqtt one', 'mqtt two', 'mqtt three'])
  t.same(region.broker.texts('lyre/+/node/+/shout/+'), [])
})

t.test('a shout waits at most 2 s for a node that does not answer', async (t) => {
  const { region, ada, publish } = await house(t, {})
  const bob = await region.node('house', 'bob')
  await region.run(100)
  region.simulation.crash(bob)
  await publish('lyre/house/shout/CHAT', 'one')
  for (let count = 0; count < 40; count++) {
    region.broker.publish('lyre/house/shout/CHAT', new Uint8Array(250_000))
  }
  await region.run(1_800)
  t.equal(ada.heard.length, 0)
  await region.run(600)
  t.equal(ada.heard.length, 35)
  t.match(
    region.warnings,
    wholeList([/^mqtt-dropped: shouts of mqtt were dropped: more than 8 MiB/]),
  )
})

t.test('a proxy that finds no port gets a warning, and a later try', async (t) => {
  const node = { mailboxPort: { from: 6000, to: 6002 } }
  const { region, ada, publish } = await house(t, { devices: TASMOTA, node })
  for (const name of 'ab') await publish(`tele/${name}/LWT`, 'Online')
  t.match(region.warnings, wholeList([/^mqtt-skipped: mqtt\/b cannot appear: .*port/]))
  await publish('tele/a/LWT', 'Offline')
  await publish('tele/b/SENSOR', '{"Power":1}')
  await region.run(10_000)
  t.same([proxiesAt(ada), valuesOf(ada, 'mqtt/b')], [['mqtt/b'], { Power: 1 }])
})

for (const hasIds of [true, false]) {
  const kind = hasIds ? 'with' : 'without'
  t.test(`patterns that share topics replay nothing, ${kind} subscription ids`, async (t) => {
    const { region, ada, publish } = await house(t, optionsOfGuide(), (broker) => {
      broker.limits.subscriptionIdentifiersAvailable = hasIds
      broker.publish('zigbee2mqtt/button', '{"action":"single"}', { retain })
      broker.publish('zigbee2mqtt/door', '{"contact":true}', { retain })
    })
    const isOld = () => ada.values('action').map(({ ageMs }) => ageMs >= 2 ** 32 - 1)
    const readAgain = async () => {
      await publish('zigbee2mqtt/bridge/devices', 'x'.repeat(20_000))
      await region.run(10_000)
    }
    t.same(isOld(), [true])
    await publish('zigbee2mqtt/door', '{"contact":false}')
    await readAgain()
    t.same([isOld(), valuesOf(ada, 'mqtt/door')], [[true], { contact: false }])
    await publish('zigbee2mqtt/bridge/state', 'offline', { retain })
    await readAgain()
    t.same(proxiesAt(ada), [])
    await publish('zigbee2mqtt/bridge/state', 'online', { retain })
    t.same([isOld(), proxiesAt(ada)], [[true], ['mqtt/button', 'mqtt/door']])
    for (const word of ['offline', 'online']) await publish('zigbee2mqtt/button/availability', word)
    t.same(isOld(), [true], 'a device that returns is read with a filter of its own')
  })
}
