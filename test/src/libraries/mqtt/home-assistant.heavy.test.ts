/** What a bridge tells Home Assistant over time. */

import t from 'tap'
import { z } from 'zod'
import { configTopic } from '../../../../protocol/mqtt/home-assistant.ts'
import { GRACE_MS } from '../../../../protocol/mqtt/home-assistant-plan.ts'
import { Simulation } from '../../../../sim/index.ts'
import { typedValues } from '../../../../src/index.ts'
import { bridgeMqtt, forgetMqttNode } from '../../../../src/libraries/mqtt/index.ts'
import { defineService, serve } from '../../../../src/libraries/services/index.ts'
import { Broker } from '../../../support/broker.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const CONFIG = configTopic('house', 'lamp')
const MODE = 'lyre/house/node/lamp/value/mode'
const WATTS = { device_class: 'power', unit_of_measurement: 'W' }

/** A bridge on `pi`, and the node `lamp`, which is not started yet. */
async function startHouse(t, options = {}) {
  const simulation = new Simulation({ seed: 1, fidelity: 'message' })
  t.teardown(() => simulation.stop())
  const broker = new Broker(simulation)
  const pi = simulation.createLyre({ name: 'pi', want: [], beaconIntervalMs: 2_000 })
  const lamp = simulation.createLyre({ name: 'lamp', want: [], beaconIntervalMs: 2_000 })
  const warnings = []
  pi.on('warning', ({ code, text }) => code === 'mqtt-skipped' && warnings.push(text))
  await pi.start()
  const login = { url: 'mqtt://broker', site: 'house', connect: broker.connect }
  const lists = { values: ['*'], calls: ['lamp.set'], homeAssistant: true, ...options }
  const bridge = (other = {}) =>
    simulation.runUntil(bridgeMqtt(pi, { ...login, ...lists, ...other }))
  const run = (ms = 2_000) => simulation.run(ms)
  /** The components of each discovery message since the last call. */
  const take = () => {
    const texts = broker.texts(CONFIG)
    broker.log.length = 0
    return texts.map((text) => Object.values(JSON.parse(text).components))
  }
  return { simulation, broker, pi, lamp, warnings, login, bridge, run, take, first: await bridge() }
}

t.test('the topics in a discovery message switch a lamp and show its state', async (t) => {
  const { simulation, broker, lamp, run, warnings } = await startHouse(t)
  serve(lamp, defineService('lamp'), { set: (isOn) => lamp.set('on', isOn) })
  lamp.set('on', false)
  lamp.set('homeassistant/on', { platform: 'switch', call: 'lamp.set' })
  await lamp.start()
  await run()

  t.equal(broker.texts('homeassistant/#').length, 1)
  const { availability, components } = JSON.parse(broker.retained()[CONFIG])
  const [entity] = Object.values(components)
  const statuses = () => availability.map(({ topic }) => broker.retained()[topic])
  t.same(statuses(), ['online', 'online'])

  broker.publish(entity.command_topic, entity.payload_on, { retain: true })
  await run()
  t.equal(broker.retained()[entity.state_topic], entity.state_off, 'a retained command is dropped')

  broker.publish(entity.command_topic, entity.payload_on)
  await run()
  t.equal(broker.retained()[entity.state_topic], entity.state_on)

  simulation.crash(lamp)
  await run(10_000)
  t.same(statuses(), ['online', 'offline'])
  await run(30_000)
  t.equal(broker.texts('homeassistant/#').length, 1, 'the device stays as it is')
  t.same(warnings, [])
})

t.test('a validator makes an entity, which outlasts its bridge and its node', async (t) => {
  const { simulation, lamp, run, take, warnings, first, bridge } = await startHouse(t)
  const mode = z.enum(['warm', 'cold']).meta({ title: 'Mode', call: 'lamp.set' })
  serve(lamp, defineService('lamp'), { set() {} })
  typedValues(lamp, { mode }).set('mode', 'warm', { keepMs: 60_000 })
  await lamp.start()
  await run()
  t.has(take(), wholeList([[{ platform: 'select', name: 'Mode', options: ['warm', 'cold'] }]]))

  await simulation.runUntil(first.close())
  await bridge()
  await run()
  await simulation.runUntil(lamp.stop())
  await run()
  t.same([take(), warnings], [[], []])
})

t.test('a device shows the problems of its node, if they are listed', async (t) => {
  const { broker, lamp, run, take } = await startHouse(t, { values: ['*', 'lyre/problems'] })
  lamp.set('watts', 1)
  await lamp.start()
  await run()
  const [flag, texts] = take().at(-1)
  t.has([flag, texts], [{ name: 'Problem', device_class: 'problem' }, { name: 'Problems' }])
  const state = () => JSON.parse(broker.retained()[flag.state_topic])
  const end = lamp.report('bulb', 'the bulb is broken')
  await run()
  t.has(state(), {
    isFailing: true,
    text: 'the bulb is broken',
    list: wholeList([{ code: 'bulb' }]),
  })
  end()
  await run()
  t.same(state(), { isFailing: false, text: 'ok', list: [] })
})

t.test('without the option, Home Assistant gets nothing', async (t) => {
  const { broker, lamp, run } = await startHouse(t, { homeAssistant: false })
  lamp.set('watts', 1)
  await lamp.start()
  await run()
  t.same(broker.texts('homeassistant/#'), [])
})

t.test('a bridge repeats itself when Home Assistant starts', async (t) => {
  const { broker, lamp, run, take, warnings } = await startHouse(t)
  lamp.set('watts', 1)
  lamp.set('homeassistant/watts', { unit: 'W' })
  await lamp.start()
  await run()
  const before = take()
  t.match(
    warnings,
    wholeList([/homeassistant\/watts of lamp is ignored: a sensor has no field unit, only/]),
  )
  broker.publish('homeassistant/status', 'offline')
  await run()
  t.same(take(), [])
  broker.publish('homeassistant/status', 'online', { retain: true })
  await run()
  t.same(take(), before)
  broker.stop({ keepsRetained: false })
  broker.start()
  await run()
  t.same(take(), before, 'also for a broker that has lost everything')
})

t.test('a later bridge removes what went while none ran', async (t) => {
  const { simulation, lamp, run, take, first, bridge } = await startHouse(t)
  for (const key of ['a', 'b', 'c']) lamp.set(key, 1)
  await lamp.start()
  await run()
  await simulation.runUntil(first.stop())
  take()
  lamp.set('b', undefined)
  lamp.set('homeassistant/c', false)
  await bridge()
  await run()
  const names = () => take().map((components) => components.map(({ name = 'removed' }) => name))
  t.same(names(), [
    ['removed', 'a', 'b'],
    ['a', 'b'],
  ])
  await run(GRACE_MS)
  t.same(names(), [['removed', 'a'], ['a']])
})

t.test('a slow broker gets each removal', async (t) => {
  const { broker, lamp, run, take } = await startHouse(t)
  broker.limits = { receiveMaximum: 1 }
  broker.cut(broker.clientIds[0])
  for (const key of ['a', 'b', 'c']) lamp.set(key, 1)
  await lamp.start()
  await run()
  take()
  broker.freeze()
  for (const key of ['a', 'b', 'c']) {
    lamp.set(`homeassistant/${key}`, false)
    await run(1_000)
  }
  broker.thaw()
  await run()
  const removals = take()
    .flat()
    .filter(({ name }) => name === undefined)
  t.equal(removals.length, 3)
})

t.test('a sensor that wakes only for a moment keeps its unit while it sleeps', async (t) => {
  const { simulation, broker, lamp, run, take } = await startHouse(t)
  lamp.set('watts', 1, { keepMs: 60_000 })
  lamp.set('homeassistant/watts', WATTS)
  const wake = async () => {
    await lamp.start()
    await run(200)
    await simulation.runUntil(lamp.stop())
    await run()
  }
  await wake()
  t.match(take(), wholeList([[WATTS]]))
  broker.cut(broker.clientIds[0])
  await run()
  await wake()
  t.same(take(), [])
})

t.test('a forgotten node has no device until it comes back', async (t) => {
  const { simulation, broker, pi, lamp, login, run } = await startHouse(t)
  lamp.set('watts', 1)
  await lamp.start()
  await run()
  await simulation.runUntil(lamp.stop())
  await run(100)
  await simulation.runUntil(forgetMqttNode(pi, 'lamp', login))
  broker.publish('homeassistant/status', 'online')
  await run()
  t.same(broker.retained('homeassistant/#'), {})
  await lamp.start()
  await run()
  t.same(Object.keys(broker.retained('homeassistant/#')), [CONFIG])
})

t.test('an entity whose type changes gets its state after its new template', async (t) => {
  const { broker, lamp, run } = await startHouse(t)
  lamp.set('mode', 1)
  await lamp.start()
  await run(4_000)
  broker.log.length = 0
  lamp.set('mode', 'eco')
  await run(10_000)
  const topics = broker.log.map(({ topic }) => topic)
  t.same(
    topics.filter((topic) => topic === CONFIG || topic === MODE),
    [MODE, CONFIG, MODE],
  )
})

t.test('a button and a number call their methods', async (t) => {
  const { broker, lamp, run, take } = await startHouse(t)
  const calls = []
  serve(lamp, defineService('lamp'), { set: (...args) => void calls.push(args) })
  lamp.set('homeassistant/blink', { platform: 'button', call: 'lamp.set' })
  lamp.set('homeassistant/level', { platform: 'number', call: 'lamp.set' })
  await lamp.start()
  await run()
  const [button, number] = take().at(-1)
  broker.publish(button.command_topic, button.payload_press)
  broker.publish(number.command_topic, number.command_template.replace('{{ value }}', '2.5'))
  await run()
  t.same(calls, [[], [2.5]])
})

t.test('another prefix holds for discovery, births and forgetting', async (t) => {
  const options = { discoveryPrefix: 'home/ha' }
  const { simulation, broker, pi, lamp, login, run } = await startHouse(t, options)
  lamp.set('mode', 1)
  await lamp.start()
  await run(4_000)
  t.same(broker.texts('homeassistant/#'), [])
  for (const topic of ['homeassistant/status', 'home/ha/status']) {
    broker.log.length = 0
    broker.publish(topic, 'online')
    await run(4_000)
    t.same([broker.texts('home/ha/device/#').length, broker.texts(MODE)], [1, ['1']])
  }
  await simulation.runUntil(lamp.stop())
  await run()
  await simulation.runUntil(forgetMqttNode(pi, 'lamp', { ...login, ...options }))
  t.same(broker.retained('home/#'), {})
})

t.test('a large node keeps its entities when the limit of the broker shrinks', async (t) => {
  const { simulation, broker, pi, lamp, login, run, first, bridge } = await startHouse(t)
  const parts = () => broker.retained('homeassistant/device/#')
  const ids = () =>
    Object.values(parts())
      .flatMap((text) => Object.values(JSON.parse(text).components))
      .map(({ unique_id: id }) => id)
      .sort()

  for (let at = 0; at < 255; at++) lamp.set(`v${at}`, at)
  await lamp.start()
  await run()
  const before = ids()

  await simulation.runUntil(first.stop())
  broker.limits = { ...broker.limits, maximumPacketSize: 2_048 }
  lamp.set('v0', 'a text')
  const second = await bridge()
  await run(4_000)
  t.same(ids(), before)
  t.equal(broker.texts(CONFIG)[1], '{"migrate_discovery":true}')

  lamp.set('a', 1)
  await run()
  t.equal(ids().length, 256)

  const layout = parts()
  broker.stop({ keepsRetained: false })
  broker.start()
  await run(4_000)
  t.same(parts(), layout, 'no entity moves when the broker has lost everything')
  t.notOk(broker.texts('homeassistant/#').includes(''))

  await simulation.runUntil(second.stop())
  broker.log.length = 0
  await bridge()
  await run()
  t.same(broker.texts('homeassistant/#'), [], 'a later bridge finds all parts')

  await simulation.runUntil(lamp.stop())
  await run()
  broker.publish(CONFIG, '', { retain: true })
  await simulation.runUntil(forgetMqttNode(pi, 'lamp', login))
  t.same(parts(), {})
})

t.test('a large site repeats its states no faster than Home Assistant reads', async (t) => {
  const { simulation, broker, run } = await startHouse(t)
  for (const name of ['a', 'b', 'c']) {
    const node = simulation.createLyre({ name, want: [], beaconIntervalMs: 2_000 })
    for (let at = 0; at < 220; at++) node.set(`v${at}`, at)
    await node.start()
  }
  await run(4_000)
  broker.log.length = 0
  for (let count = 0; count < 2; count++) broker.publish('homeassistant/status', 'online')
  await run(10_000)
  const times = broker.log.filter(({ topic }) => topic.includes('/value/')).map(({ at }) => at)
  t.equal(times.length, 660)
  t.ok(times.at(-1) - times[0] >= 150)
})

t.test('a user who may not touch discovery can forget the rest', async (t) => {
  const { simulation, broker, pi, lamp, login, run } = await startHouse(t)
  lamp.set('mode', 1)
  await lamp.start()
  await run()
  await simulation.runUntil(lamp.stop())
  await run()
  broker.denied = ['homeassistant/#']
  t.equal(await simulation.runUntil(forgetMqttNode(pi, 'lamp', login)), 2)
})

t.test('a visitor with the name of a node that is gone removes no entity', async (t) => {
  const { simulation, lamp, run, take } = await startHouse(t)
  lamp.set('watts', 1)
  await lamp.start()
  await run()
  await simulation.runUntil(lamp.stop())
  take()
  await simulation.createLyre({ name: 'lamp', want: [], beaconIntervalMs: 2_000 }).start()
  await run(GRACE_MS + 2_000)
  t.same(take(), [])
})

t.test('an entity stays while the bridge does not list the group of its value', async (t) => {
  const { simulation, lamp, run, take, first, bridge } = await startHouse(t, { groups: ['A', 'B'] })
  lamp.set('plain', 1)
  for (const group of 'AB') lamp.set(group, 1, { group })
  await lamp.start()
  await run()
  await simulation.runUntil(first.stop())
  lamp.set('B', undefined)
  await bridge({ groups: ['B'] })
  await run(GRACE_MS + 2_000)
  const names = take()
    .at(-1)
    .map(({ name }) => name)
  t.same(names, ['A', 'plain'])
})
