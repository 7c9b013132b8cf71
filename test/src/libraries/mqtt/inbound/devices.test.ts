import t from 'tap'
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
  return { region, ada, bridge, publish }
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

t.test('topics that overwrite each other because they end alike get a warning', async (t) => {
  const { region, publish } = await house(t, { devices: ['esp/+/#'] })
  await publish('esp/attic/SENSOR', '{"Time":1}')
  await publish('esp/attic/STATE', '{"Time":2}')
  for (const number of '12') await publish('esp/attic/heat/state', number)
  t.same(region.warnings, [])
  await publish('esp/attic/humidity/state', '40')
  t.match(region.warnings, [/heat\/state and esp\/attic\/humidity\/state both set the value state/])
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
  await publish('tele/plug/SENSOR', '{"Temperature":nan}')
  await publish(`tele/${'n'.repeat(300)}/SENSOR`, '1')
  t.same(Object.values(valuesOf(ada, 'mqtt/wide')), Array(256).fill('new'))
  t.has(valuesOf(ada, 'mqtt/plug'), { Power: 2, image: undefined })
  t.match(region.warnings, [
    /^mqtt-limit: mqtt\/wide lacks the value f256: a node can have 256 values$/,
    /^mqtt-limit: mqtt\/plug lacks the value image: .* too large/,
    /^mqtt-dropped: .*tele\/plug\/SENSOR .* no JSON/,
    /^mqtt-skipped: mqtt\/n+ does not appear, because its name has more than 255 bytes/,
  ])
})

t.test('devices beyond proxiesMax enter when there is room', async (t) => {
  const { region, ada, bridge, publish } = await house(t, { devices: TASMOTA, proxiesMax: 2 })
  for (const name of 'abcd') await publish(`tele/${name}/LWT`, 'Online')
  await publish('lyre/house/shout/CHAT', 'hello')
  t.same(proxiesAt(ada), ['mqtt', 'mqtt/a', 'mqtt/b'], 'shouts need no room')
  t.match(region.warnings, [/^mqtt-limit: mqtt\/c does not appear, because 2 .* raise proxiesMax/])
  t.match(bridge.lyre.metrics().lyre_mqtt_proxies.samples, [{ value: 2 }])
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
  t.match(region.warnings, [/^mqtt-dropped: shouts of mqtt were dropped: more than 8 MiB/])
})

t.test('a proxy that finds no port gets a warning, and a later try', async (t) => {
  const node = { mailboxPort: { from: 6000, to: 6002 } }
  const { region, ada, publish } = await house(t, { devices: TASMOTA, node })
  for (const name of 'ab') await publish(`tele/${name}/LWT`, 'Online')
  t.match(region.warnings, [/^mqtt-skipped: mqtt\/b cannot appear: .*port/])
  await publish('tele/a/LWT', 'Offline')
  await publish('tele/b/SENSOR', '{"Power":1}')
  await region.run(10_000)
  t.same([proxiesAt(ada), valuesOf(ada, 'mqtt/b')], [['mqtt/b'], { Power: 1 }])
})
