/** What mosquitto's clients see of a site, and what they can do there. */

import t from 'tap'
import { text } from '../../src/index.ts'
import { ended } from '../support/command.ts'
import { eventually } from '../support/heard.ts'
import type { Node } from '../support/nodes.ts'
import { type Broker, startBroker } from './mosquitto.ts'
import { createSite, sees, serveLamp, warned } from './site.ts'

const KITCHEN = 'lyre/house/node/kitchen'
const SET = `${KITCHEN}/call/lamp/set`
const REPLY = ['-D', 'publish', 'response-topic', 'answers']

t.jobs = 4

/**
 * Lets the proxy for inbound shouts meet a node. Its first shout waits only 2 s for that, which a
 * busy machine may exceed.
 */
async function meetProxy(broker: Broker, { lyre }: Node): Promise<void> {
  await broker.publish('lyre/house/shout/EMPTY', 'hello')
  const hasMet = () => lyre.peersByName('mqtt').length > 0 && lyre.peersInGroup('CHAT').length > 0
  await eventually('the proxy and the bridge enter', hasMet)
}

t.test('listed values and presence are retained, until the node is forgotten', async (t) => {
  const broker = await startBroker(t)
  const house = await createSite(t)
  const values = { temperature: 21.5, 'raw/1': Uint8Array.of(0, 255), secret: 1 }
  const { lyre } = await house.node('kitchen', values)
  const all = await broker.subscribe('#')
  const bridge = house.bridge(broker.url, '--value temperature --value raw/* --json')
  t.match(await all.has(`${KITCHEN}/value/temperature`, '21.5'), { contentType: /json/ })
  t.match(await all.has(`${KITCHEN}/value/raw%2F1`), { hex: '00ff', contentType: /octet/ })
  lyre.set('temperature', { celsius: 22 })
  lyre.set('raw/1', undefined)
  await all.has(`${KITCHEN}/value/temperature`, '{"celsius":22}')
  await all.has(`${KITCHEN}/value/raw%2F1`, '')
  await all.has('lyre/house/status', 'online')
  t.same(await broker.retained('#'), {
    'lyre/house/status': 'online',
    [`${KITCHEN}/status`]: 'online',
    [`${KITCHEN}/info`]: JSON.stringify({ uuid: lyre.uuid, groups: [], methods: {} }),
    [`${KITCHEN}/value/temperature`]: '{"celsius":22}',
  })
  await lyre.stop()
  await all.has(`${KITCHEN}/status`, 'offline')

  t.match(await ended(house.bridge(broker.url, '--forget kitchen')), { code: 0, text: /deleted/ })
  t.same(await broker.retained('#'), { 'lyre/house/status': 'online' })
  t.match(await ended(house.bridge(broker.url, '--forget kitchen')), {
    code: 1,
    errors: 'nothing of kitchen',
  })

  bridge.process.kill('SIGINT')
  const { code, lines } = await ended(bridge)
  t.equal(code, 0)
  await all.has('lyre/house/status', 'offline')
  const told = lines.map((line) => JSON.parse(line))
  t.match(told[0], { event: 'start', site: 'house' })
  const states = told.filter(({ event }) => event === 'bridge').map(({ state }) => state)
  t.same(states.slice(-2), ['connected', 'stopped'])
})

t.test('shouts of listed groups cross both ways, and do not come back', async (t) => {
  const broker = await startBroker(t)
  const house = await createSite(t)
  const kitchen = await house.node('kitchen')
  for (const group of ['CHAT', 'PRIVATE']) kitchen.lyre.join(group)
  const out = await broker.subscribe('lyre/house/node/+/shout/+')
  await house.bridge(broker.url, '--group CHAT --group EMPTY').next('is connected')
  await meetProxy(broker, kitchen)
  await broker.publish('lyre/house/shout/PRIVATE', 'unlisted')
  await broker.publish('lyre/house/shout/CHAT', 'hello')
  const { group, content } = await kitchen.next('shout')
  t.same([group, text(content)], ['CHAT', 'hello'])
  kitchen.lyre.shout('PRIVATE', 'unlisted')
  kitchen.lyre.shout('CHAT', 'soup')
  await out.has(`${KITCHEN}/shout/CHAT`, 'soup')
  await broker.publish('lyre/house/shout/CHAT', 'thanks')
  t.equal(text((await kitchen.next('shout')).content), 'thanks')
  t.equal(out.items.length, 1)
})

t.test('only a listed call that is not retained switches the lamp', async (t) => {
  const broker = await startBroker(t)
  const house = await createSite(t)
  const kitchen = await house.node('kitchen')
  const calls = serveLamp(kitchen.lyre)
  kitchen.lyre.join('CHAT')
  await broker.publish(SET, '[true]', '-r')
  await broker.publish('lyre/house/shout/CHAT', 'stored', '-r')
  const info = await broker.subscribe(`${KITCHEN}/info`)
  const answers = await broker.subscribe('answers')
  const bridge = house.bridge(broker.url, '--call lamp.set --group CHAT --group EMPTY')
  await bridge.next('is connected')
  await info.next('the methods', ({ text }) => text.includes('"lamp":["set"]'))

  await broker.publish(SET, '[true]', '-r')
  await broker.publish(SET, '', '-r')
  await broker.publish(`${KITCHEN}/call/lamp/reset`, '[]')
  await broker.publish(SET, '[false]', ...REPLY, '-D', 'publish', 'correlation-data', 'seven')
  t.match(await answers.next('the result'), {
    text: '{"result":"kitchen is off"}',
    correlation: 'seven',
  })
  t.same(calls, [false])
  t.match(bridge.errors, /retain/)
  await meetProxy(broker, kitchen)
  await broker.publish('lyre/house/shout/CHAT', 'fresh')
  t.equal(text((await kitchen.next('shout')).content), 'fresh')

  await broker.publish(SET, '["on"]', ...REPLY)
  t.match(JSON.parse((await answers.next('the error')).text), {
    error: { message: 'on is no boolean' },
  })
})

t.test('oversized and broken payloads are named, and the bridge goes on', async (t) => {
  const broker = await startBroker(t)
  const house = await createSite(t)
  const kitchen = await house.node('kitchen')
  const calls = serveLamp(kitchen.lyre)
  const all = await broker.subscribe(`${KITCHEN}/#`)
  const bridge = house.bridge(broker.url, '--call lamp.set --group CHAT --group BIG')
  await bridge.next('is connected')
  await all.next('the methods', ({ text }) => text.includes('"lamp":["set"]'))
  await broker.publish(SET, Uint8Array.of(0x5b, 0xff))
  await warned(bridge, /call\/lamp\/set.*no JSON/)
  await broker.publish('lyre/house/shout/CHAT', new Uint8Array(300_000))
  await warned(bridge, /shout\/CHAT.*(300,?000|large)/)
  kitchen.lyre.shout('BIG', new Uint8Array(300_000))
  await warned(bridge, /BIG.*(300,?000|large)/)
  await broker.publish(SET, '[true]')
  await eventually('the call', () => calls.length > 0)
  t.same(calls, [true])
  t.same(all.texts(`${KITCHEN}/shout/BIG`), [])
})

t.test('names with marks of MQTT stay one level of a topic', async (t) => {
  const broker = await startBroker(t)
  const house = await createSite(t, 'a/#')
  const { lyre } = await house.node('küche/+', { '50% #\n\uffff': 1 })
  const calls = serveLamp(lyre)
  const all = await broker.subscribe('lyre/+/node/+/#')
  await house.bridge(broker.url, '--value * --call lamp.set').next('is connected')
  const node = 'lyre/a%2F%23/node/küche%2F%2B'
  await all.next('the methods', ({ text }) => text.includes('"lamp":["set"]'))
  await all.has(`${node}/value/50%25 %23%0A%EF%BF%BF`, '1')
  await broker.publish(`${node}/call/lamp/set`, '[true]')
  await all.has(`${node}/value/on`, 'true')
  t.same(calls, [true])
})

t.test('a device is a peer with values, which are not published again', async (t) => {
  const broker = await startBroker(t)
  const house = await createSite(t)
  const display = await house.node('display', { page: 1 })
  await broker.publish('zigbee2mqtt/door', '{"contact":true,"battery":97}', '-r')
  const filters = '--device tele/+/SENSOR --device zigbee2mqtt/+'
  await house.bridge(broker.url, `--value * ${filters}`).next('is connected')
  await sees(display, 'mqtt/door', 'battery', 97)
  await broker.publish('tele/plug/SENSOR', '{"Time":"2030-01-01T00:00:00","ENERGY":{"Power":40}}')
  await sees(display, 'mqtt/plug', 'Time', '2030-01-01T00:00:00')
  display.lyre.set('page', 2)
  await (await broker.subscribe('lyre/#')).has('lyre/house/node/display/value/page', '2')
  t.same(Object.keys(await broker.retained('lyre/house/node/+/status')), [
    'lyre/house/node/display/status',
  ])
})

t.test('the topics in a discovery message work as Home Assistant would use them', async (t) => {
  const broker = await startBroker(t)
  const house = await createSite(t)
  const hint = { platform: 'switch', call: 'lamp.set' }
  serveLamp((await house.node('kitchen', { on: false, 'homeassistant/on': hint })).lyre)
  const all = await broker.subscribe('#')
  house.bridge(broker.url, '--value on --call lamp.set --home-assistant')
  const config = await all.next('a switch', ({ text }) => text.includes('command_topic'))
  t.match(config.topic, /^homeassistant\/device\/[\w-]+\/config$/)
  const { availability, components } = JSON.parse(config.text)
  const [lamp] = Object.values<Record<string, string>>(components)
  t.equal(availability.length, 2)
  for (const { topic } of availability) await all.has(topic, 'online')
  await all.has(lamp.state_topic, lamp.state_off)
  await broker.publish(lamp.command_topic, lamp.payload_on)
  await all.has(lamp.state_topic, lamp.state_on)
})
