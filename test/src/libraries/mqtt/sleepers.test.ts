import t from 'tap'
import { Scope } from '../../../../src/libraries/kit.ts'
import { forgetMqttNode } from '../../../../src/libraries/mqtt/index.ts'
import { KeptValues } from '../../../../src/libraries/mqtt/kept-values.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { linked, Region, valuesOf } from './inbound/region.ts'

const STABLE = 'lyre/barn/node/stable'
const GARDEN = 'lyre/barn/node/garden'
const HOUR_MS = 3_600_000

/** The garden wakes in the barn, sets these values for an hour, and stops after a moment. */
async function wake(region, values, { hints = {}, awakeMs = 1_000 } = {}) {
  const garden = region.simulation.createLyre({ name: 'garden', want: [] }, { subnet: 'barn' })
  for (const [key, value] of Object.entries(values)) garden.set(key, value, { keepMs: HOUR_MS })
  for (const [key, hint] of Object.entries(hints)) garden.set(`homeassistant/${key}`, hint)
  await region.until(garden.start().then(() => garden.waitForPeers(1)))
  if (awakeMs > 0) await region.run(awakeMs)
  await region.until(garden.stop())
  await region.run(3_000)
}

const storedOf = ({ broker }) => Object.values(broker.retained(`${GARDEN}/value/+`))

function entitiesOf({ broker }) {
  const configs = Object.values(broker.retained('homeassistant/#')).map((text) => JSON.parse(text))
  return configs.flatMap(({ components }) => Object.values(components))
}

t.test(
  'a sleeping sensor outlasts restarts of its bridge, with its age, until its keepMs ends',
  async (t) => {
    const { region, broker, ada, stable, barn } = await linked(t)
    stable.set('door', 'open', { keepMs: 30_000 })
    await region.run(5_000)
    await region.until(stable.stop())
    const endsAt = region.simulation.now + 30_000
    let bridge = barn
    for (const _ of [1, 2]) {
      await region.until(bridge.lyre.stop())
      await region.run(5_000)
      bridge = await region.bridge('barn')
    }
    await region.run(endsAt - region.simulation.now - 1_000)
    t.same(valuesOf(ada, 'barn/stable'), { door: 'open' })
    t.ok(Math.abs(ada.values('door')[0].ageMs - 34_000) < 2_500)
    await region.run(4_000)
    t.same([valuesOf(ada, 'barn/stable'), broker.retained(`${STABLE}/value/+`)], [{}, {}])
    t.equal(
      broker.texts(`${STABLE}/status`).indexOf('offline'),
      broker.texts(`${STABLE}/status`).length - 1,
    )
  },
)

t.test('a sensor that wakes replaces its kept value without a null between', async (t) => {
  const { region, broker, stable } = await linked(t)
  stable.set('door', 'open', { keepMs: 30_000 })
  await region.run(100)
  await region.until(stable.stop())
  const awake = await region.node('barn', 'stable')
  await region.run(500)
  awake.set('door', 'ajar', { keepMs: 30_000 })
  await region.run(3_000)
  t.same(broker.texts(`${STABLE}/value/door`), ['"closed"', '"open"', '"ajar"'])
})

t.test(
  'a sensor that stops at its first peer reaches the broker, and the program sees no value of it',
  async (t) => {
    const region = new Region(t)
    const { lyre } = await region.bridge('barn', { homeAssistant: true })
    lyre.on('value', ({ key }) => key.startsWith('lyre/') || t.fail(`it sees ${key}`))
    for (const moisture of [31, 32]) {
      const garden = region.simulation.createLyre({ name: 'garden', want: [] }, { subnet: 'barn' })
      garden.set('moisture', moisture, { keepMs: 10_000 })
      garden.set('homeassistant/moisture', { unit_of_measurement: '%' })
      await region.until(
        garden
          .start()
          .then(() => garden.waitForPeers(1))
          .then(() => garden.stop()),
      )
      await region.run(3_000)
    }
    t.same(region.broker.texts('lyre/barn/node/garden/value/+').at(-1), '32')
    t.notOk(region.broker.texts('lyre/barn/node/garden/value/+').includes('null'))
    t.match(region.broker.texts('homeassistant/#').at(-1), /"unit_of_measurement":"%"/)
    await region.run(8_000)
    t.same(region.broker.retained('lyre/barn/node/garden/value/+'), {})
  },
)

t.test('a sensor that wakes without a reading leaves its last one', async (t) => {
  const region = new Region(t)
  await region.bridge('barn', { homeAssistant: true })
  const hints = { moisture: { unit_of_measurement: '%' } }
  for (const moisture of [1, 2]) await wake(region, { moisture }, { hints })
  await wake(region, {}, { awakeMs: 5_000 })
  t.same([...new Set(region.broker.texts(`${GARDEN}/value/+`))], ['1', '2'])
  t.equal(region.broker.texts('homeassistant/#').length, 1)
})

t.test('a node that is back for good ends the kept values that it lacks', async (t) => {
  const region = new Region(t)
  await region.bridge('barn')
  await wake(region, { moisture: 1, timer: true })
  await wake(region, { moisture: 2 }, { awakeMs: 11_000 })
  t.same(storedOf(region), ['2'])
})

t.test('the late exit of a sensor without power brings back no older reading', async (t) => {
  const region = new Region(t)
  await region.bridge('barn')
  const garden = await region.node('barn', 'garden')
  garden.set('moisture', 1, { keepMs: HOUR_MS })
  await region.run(1_000)
  region.simulation.crash(garden)
  await region.run(8_000)
  await wake(region, { moisture: 2 })
  await region.run(60_000)
  t.same(region.broker.texts(`${GARDEN}/value/+`), ['1', '2'])
})

t.test('of its own reading and that at the broker, a standby takes the later one', async (t) => {
  for (const [isMissed, expected] of [
    [true, '2'],
    [false, '3'],
  ]) {
    const region = new Region(t)
    const first = await region.bridge('barn')
    const standby = await region.bridge('barn')
    await wake(region, { moisture: 1 })
    const [deaf, hearing] = isMissed ? [standby, first] : [first, standby]
    const garden = region.simulation.createLyre({ name: 'garden', want: [] }, { subnet: 'barn' })
    // It warns of the bridge that it cannot reach.
    garden.on('warning', () => {})
    garden.set('moisture', Number(expected), { keepMs: HOUR_MS })
    region.simulation.partition([[garden], [deaf.lyre]])
    await region.until(garden.start())
    await region.until(() => garden.peer(hearing.lyre.uuid) !== undefined)
    await region.run(1_000)
    await region.until(garden.stop())
    await region.run(3_000)
    t.same(storedOf(region), [isMissed ? '2' : '1'])
    await region.until(first.lyre.stop())
    await region.until(() => standby.state === 'connected')
    t.same(storedOf(region), [expected])
  }
})

t.test('a jump of the clock of the broker ends no kept value', async (t) => {
  const region = new Region(t)
  const bridge = await region.bridge('barn')
  await wake(region, { moisture: 1 })
  region.broker.jumpMs = 56 * 365 * 24 * HOUR_MS
  t.same(Object.values(region.broker.retained(`${GARDEN}/status`)), ['online'])
  await region.until(bridge.lyre.stop())
  await region.bridge('barn')
  t.same(storedOf(region), ['1'])
})

t.test('a bridge that does not list a kept value leaves it at the broker', async (t) => {
  const region = new Region(t)
  const bridge = await region.bridge('barn')
  await wake(region, { moisture: 1 })
  await region.until(bridge.lyre.stop())
  await region.bridge('barn', { values: [] })
  t.same(storedOf(region), ['1'])
})

t.test('an old kept value outlasts a node that stops while no bridge runs', async (t) => {
  const region = new Region(t)
  const bridge = await region.bridge('barn')
  const garden = await region.node('barn', 'garden')
  garden.set('moisture', 1, { keepMs: 30_000 })
  await region.run(60_000)
  await region.until(bridge.lyre.stop().then(() => garden.stop()))
  await region.bridge('barn')
  t.same(storedOf(region), ['1'])
})

t.test('a bridge that starts while a sensor is awake keeps its other values', async (t) => {
  const region = new Region(t)
  const bridge = await region.bridge('barn')
  await wake(region, { moisture: 1, battery: 88 })
  await region.until(bridge.lyre.stop())
  const garden = await region.node('barn', 'garden')
  garden.set('moisture', 2, { keepMs: HOUR_MS })
  await region.bridge('barn')
  t.same(storedOf(region).sort(), ['2', '88'])
})

t.test('a sleeping sensor can be forgotten while its bridge and a standby run', async (t) => {
  const { region, broker, ada, barn } = await linked(t)
  await region.bridge('barn')
  await wake(region, { moisture: 1 })
  const options = { url: 'mqtt://127.0.0.1', site: 'barn', connect: broker.connect }
  await region.until(forgetMqttNode(ada, 'garden', options))
  await region.run(30_000)
  await region.until(barn.stop())
  await region.run(30_000)
  t.same([broker.retained(`${GARDEN}/#`), region.warnings], [{}, []])
  t.same(ada.peersByName('barn/garden'), [])
})

t.test('Home Assistant gets the new values and controls of a brief visitor', async (t) => {
  const region = new Region(t)
  await region.bridge('barn', { homeAssistant: true })
  await wake(region, { moisture: 1 }, { awakeMs: 0 })
  await wake(region, { moisture: 2, on: true }, { awakeMs: 0, hints: { on: { call: 'lamp.set' } } })
  t.same(
    entitiesOf(region).map(({ platform }) => platform),
    ['sensor', 'switch'],
  )
  t.same(region.warnings, [])
})

t.test('the oldest sleepers make room, with a warning, when kept values fill 16 MiB', async (t) => {
  const region = new Region(t)
  const { lyre } = await region.bridge('barn')
  const warnings = []
  const kept = new KeptValues(new Scope(lyre), { warn: (_, text) => warnings.push(text) }, () => {})
  const value = { value: new Uint8Array(6_000_000), group: undefined, keepMs: HOUR_MS, ageMs: 0 }
  kept.set({ uuid: 'a', name: 'awake' }, 'picture', value)
  for (const name of ['old', 'new'])
    kept.set({ uuid: name, name }, 'picture', value, lyre.clock.now())
  t.same([...kept.names()], ['awake', 'new'])
  t.match(warnings, wholeList([/the values of old are deleted/]))
})

t.test(
  'a visitor with the name of a sensor ends no kept value, also at a later bridge',
  async (t) => {
    const region = new Region(t)
    const bridge = await region.bridge('barn')
    await wake(region, { moisture: 1 })
    const visitor = await region.node('barn', 'garden')
    const standby = await region.bridge('barn')
    await region.run(11_000)
    await region.until(bridge.lyre.stop())
    await region.until(() => standby.state === 'connected')
    t.same(storedOf(region), ['1'])
    visitor.set('battery', 88)
    await region.run(9_000)
    t.same(storedOf(region), ['1', '88'])
    await region.run(2_000)
    t.same(storedOf(region), ['88'], 'a node with a listed value is no visitor')
  },
)

t.test(
  'a bridge restores sleepers and discovery after a client has deleted all topics',
  async (t) => {
    const region = new Region(t)
    const { broker } = region
    await region.bridge('barn', { homeAssistant: true })
    await wake(region, { moisture: 1 })
    const { 'lyre/barn/clock': _, ...before } = broker.retained()
    for (const topic of Object.keys(before)) broker.publish(topic, '', { retain: true })
    await region.run(5_000)
    t.has(broker.retained(), before)
  },
)

t.test('a node without power stays forgotten, until it is heard again', async (t) => {
  const region = new Region(t)
  const { broker, simulation } = region
  const { lyre } = await region.bridge('barn', { homeAssistant: true })
  const garden = await region.node('barn', 'garden')
  garden.set('moisture', 1)
  await region.run(3_000)
  const before = broker.retained()
  simulation.unplug(garden)
  await region.run(8_000)
  const options = { url: 'mqtt://127.0.0.1', site: 'barn', connect: broker.connect }
  await region.until(forgetMqttNode(lyre, 'garden', options))
  await region.run(5_000)
  t.same(Object.keys(broker.retained()), ['lyre/barn/status'])
  simulation.plug(garden)
  await region.run(10_000)
  t.same(broker.retained(), before)
})
