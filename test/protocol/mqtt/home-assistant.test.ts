/**
 * The discovery messages for Home Assistant. The expected messages are written by hand from its
 * schemas.
 */

import t from 'tap'
import { fromUtf8, utf8 } from '../../../protocol/base/bytes.ts'
import { birthTopics, configTopic, readAnnounced } from '../../../protocol/mqtt/home-assistant.ts'
import { methodsInHints } from '../../../protocol/mqtt/home-assistant-entities.ts'
import {
  ENTITIES_MAX,
  GRACE_MS,
  planDiscovery,
} from '../../../protocol/mqtt/home-assistant-plan.ts'
import { PAYLOAD_BYTES_MAX } from '../../../protocol/mqtt/payloads.ts'
import { valueOfProblems } from '../../../protocol/mqtt/problems-value.ts'
import { isResponseTopic } from '../../../protocol/mqtt/topics.ts'
import { wholeList } from '../../support/list-patterns.ts'

const NAMES = { site: 'house', name: 'kitchen' }
const SWITCH = { platform: 'switch', call: 'lamp.set' }
const BUTTON = { platform: 'button', call: 'lamp.set' }
const NUMBER = { platform: 'number', call: 'lamp.set' }

const USUAL = {
  now: 0,
  prefix: 'ha',
  bytesMax: PAYLOAD_BYTES_MAX,
  isHere: true,
  hasHints: true,
  isListed: () => true,
  isRepeated: false,
}

const many = (count: number, prefix = 'v') =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, at]))

function plan(values, hints = {}, { former = new Map(), ...options } = {}) {
  const node = {
    ...NAMES,
    methods: { lamp: ['set'], 'a.b': ['c/d'] },
    values: new Map(Object.entries(values).map(([key, value]) => [key, { value }])),
    hints: new Map(Object.entries(hints)),
  }
  const result = planDiscovery(node, former, { ...USUAL, ...options })
  const bodies = [...result.messages.values()].flat()
  const messages = bodies.map(({ payload }) => JSON.parse(fromUtf8(payload)))
  const entities: Record<string, string>[] = Object.values(messages.at(-1)?.components ?? {})
  const parts = [...result.messages.keys()]
  return { ...result, bodies, parts, messages, entities, names: entities.map(({ name }) => name) }
}

t.test('a node is one device with both statuses (home-assistant.md 1.1, 1.2)', async (t) => {
  const id = 'lyre_house_kitchen_9c2489925e33a4a9'
  t.equal(configTopic('house', 'kitchen'), `homeassistant/device/${id}/config`)
  t.strictSame(plan({ 'air/co2': 400 }).messages, [
    {
      device: { identifiers: [id], name: 'kitchen', model: 'Lyre node at house' },
      origin: { name: 'Lyre' },
      availability: [{ topic: 'lyre/house/status' }, { topic: 'lyre/house/node/kitchen/status' }],
      availability_mode: 'all',
      components: {
        'air_co2_a4fd0bc68c3e86aa-sensor': {
          platform: 'sensor',
          unique_id: `${id}_air_co2_a4fd0bc68c3e86aa`,
          name: 'air co2',
          state_class: 'measurement',
          state_topic: 'lyre/house/node/kitchen/value/air%2Fco2',
          value_template:
            '{{ value_json if value_json is number and value_json is not boolean else none }}',
        },
      },
    },
  ])
  t.same(plan({}).messages, [], 'a node without entities is no device')
})

t.test('names that look alike have different ids (home-assistant.md 1.1)', async (t) => {
  const pairs = [
    ['a b', 'c'],
    ['a', 'b c'],
    ['a', 'b/c'],
    ['a', '台所'],
    ['a', '寝室'],
  ] as const
  const topics = pairs.map(([site, name]) => configTopic(site, name))
  t.equal(new Set(topics).size, pairs.length)
  for (const topic of topics) t.match(topic, /^homeassistant\/device\/\w+\/config$/)
})

t.test(
  'values and fields become entities by their types (home-assistant.md 2.1, 2.3)',
  async (t) => {
    const { entities, problems } = plan({
      door: true,
      mode: 'eco',
      list: [1],
      photo: Uint8Array.of(1),
      nothing: null,
      room: { 'a"}}\ud800': 1, deep: { b: 2 } },
    })

    t.match(
      entities,
      wholeList([
        {
          platform: 'binary_sensor',
          payload_on: 'true',
          payload_off: 'false',
          value_template: '{{ value_json | lower if value_json is boolean else none }}',
        },
        {
          platform: 'sensor',
          state_class: undefined,
          value_template: '(value_json | string)[:255]',
        },
        {
          name: 'room a"}} ',
          state_topic: /\/value\/room$/,
          value_template:
            '{% set v = value_json.get("a\\"}}\\ud800") if value_json is mapping else',
        },
      ]),
    )
    t.equal(entities.length, 3)
    t.same(problems, [])
  },
)

t.test('a switch calls a listed method (home-assistant.md 2.2)', async (t) => {
  t.has(
    plan({ on: false }, { on: SWITCH }).entities,
    wholeList([
      {
        platform: 'switch',
        state_topic: 'lyre/house/node/kitchen/value/on',
        command_topic: 'lyre/house/node/kitchen/call/lamp/set',
        ...{ payload_on: '[true]', payload_off: '[false]', state_on: 'true', state_off: 'false' },
      },
    ]),
  )
  const stateless = plan({}, { on: { call: 'a.b.c/d' } })
  t.match(stateless.entities, wholeList([{ command_topic: /\/call\/a\.b\/c%2Fd$/ }]))
  const unlisted = plan({ on: true }, { on: { call: 'door.open' } })
  t.same(unlisted.entities, [])
  t.match(
    unlisted.problems,
    wholeList([/homeassistant\/on of kitchen names door.open: .* \(--call\)/]),
  )
})

t.test('a hint adds options or hides an entity (home-assistant.md 3.1)', async (t) => {
  const celsius = { device_class: 'temperature', unit_of_measurement: '°C', expire_after: 60 }
  const { entities, problems } = plan(
    { air: { t: 21, raw: 7 }, at: '2020-01-01', debug: { a: 1 }, list: [], watts: 'many' },
    {
      'air/t': { ...celsius, name: 'Air' },
      'air/raw': false,
      at: { device_class: 'date' },
      debug: false,
      list: {},
      watts: { unit_of_measurement: 'W' },
      later: { device_class: 'door', unknown: 1 },
    },
  )
  t.match(
    entities,
    wholeList([
      { ...celsius, name: 'Air', state_class: undefined },
      { device_class: 'date', value_template: 'is string' },
      { state_class: 'measurement', value_template: 'is not boolean' },
    ]),
  )
  t.equal(entities.length, 3)
  t.match(problems, wholeList([/list of kitchen has no effect/, /watts of kitchen needs a number/]))
  t.equal(problems.length, 2)
})

t.test('a wrong hint is ignored with its cause (home-assistant.md 3.2)', async (t) => {
  const wrong: [unknown, RegExp][] = [
    ['°C', /has to be an object/],
    [[], /has to be an object/],
    [{ platform: 'light' }, /platform has to be sensor or binary_sensor or switch/],
    [{ platform: 'switch' }, /call has to be a method/],
    [{ platform: 'sensor', call: 'lamp.set' }, /only a switch/],
    [{ ...SWITCH, command_topic: 'garage/open' }, /a switch has no field command_topic/],
    [{ value_template: '{{ 1 }}' }, /a sensor has no field value_template/],
    [{ platform: 'button' }, /call has to be a method/],
    [{ ...NUMBER, min: 100 }, /min has to be less than max, but they are 100 and 100/],
    [{ ...NUMBER, max: '9' }, /max has to be a number/],
    [{ ...NUMBER, step: 0 }, /step has to be a number from 0.001/],
    [{ icon: 'lamp' }, /icon has to be/],
    [{ expire_after: 1.5 }, /expire_after has to be an integer/],
    [{ entity_category: 'config' }, /entity_category has to be diagnostic/],
    [{ device_class: 'temperature', unit_of_measurement: 'C' }, /temperature has to be °C/],
    [{ state_class: 'measurement_angle' }, /measurement_angle has to be °/],
    [{ device_class: 'timestamp', state_class: 'total' }, /timestamp has no state_class/],
  ]

  for (const [hint, cause] of wrong) {
    const { messages, problems } = plan({ a: 1 }, { a: hint })
    t.match(problems, wholeList([cause]))
    t.same(messages, plan({ a: 1 }).messages)
  }
})

t.test('an entity is removed in two messages (home-assistant.md 4.1)', async (t) => {
  const { announced: former } = plan({ on: true, t: 1 })
  const { messages, entities } = plan({ on: true, t: 1 }, { on: SWITCH, t: false }, { former })
  t.match(entities, wholeList([{ platform: 'switch' }]))
  t.strictSame(Object.values(messages[0].components), [
    { platform: 'binary_sensor' },
    { platform: 'sensor' },
    ...entities,
  ])
  t.equal(messages.length, 2)
})

t.test('an entity outlives its value for ten minutes (home-assistant.md 4.2)', async (t) => {
  const first = plan({ a: 1, b: 1, c: 1, d: { e: 1 } })
  const later = (former, now: number, isHere = true) =>
    plan({ b: null }, { c: {}, 'd/e': {} }, { former, now, isHere })
  const missing = later(first.announced, 5)
  t.same([missing.messages, missing.dueAt], [[], 5 + GRACE_MS])
  t.same(later(missing.announced, 4 + GRACE_MS).messages, [])
  t.same(later(missing.announced, 5 + GRACE_MS).names, ['b', 'c', 'd e'])
  const away = later(missing.announced, 5 + GRACE_MS, false)
  t.same([away.messages, away.dueAt], [[], Number.POSITIVE_INFINITY])
})

t.test('a bridge goes on from the retained message (home-assistant.md 4.3)', async (t) => {
  const { bodies, announced } = plan({ b: 1, on: true }, { on: SWITCH })
  const former = readAnnounced(new Map([...bodies, ...bodies].entries()))
  t.same(former, announced, 'of two parts with one entity, the first counts')
  t.same(plan({ b: 'kept' }, {}, { former, isHere: false, hasHints: false }).messages, [])
  t.same(plan({ on: false, b: 2 }, { on: SWITCH }, { former }).messages, [])
  const components = {
    'a-sensor': { platform: 'sensor' },
    'b-light': { platform: 'light', unique_id: '_b' },
    'c-sensor': { platform: 'sensor', unique_id: '_c', deep: [] },
    d: null,
  }
  for (const foreign of ['', '{', 'null', JSON.stringify({ components })]) {
    t.equal(readAnnounced(new Map([[0, { payload: utf8(foreign) }]])).size, 0)
  }
})

t.test('buttons and numbers call a listed method (home-assistant.md 2.5)', async (t) => {
  const command = { command_topic: 'lyre/house/node/kitchen/call/lamp/set' }
  const range = { min: -5, max: 5, step: 0.5, mode: 'box' }
  const { entities, problems } = plan(
    { level: -1 },
    { blink: BUTTON, level: { ...NUMBER, ...range } },
  )
  const [button, number] = entities.map(({ unique_id: _, ...entity }) => entity)
  t.strictSame(button, { platform: 'button', name: 'blink', ...command, payload_press: '[]' })
  t.strictSame(number, {
    ...{ platform: 'number', name: 'level', ...range, ...command },
    command_template: '[{{ value }}]',
    state_topic: 'lyre/house/node/kitchen/value/level',
    value_template:
      '{{ value_json if value_json is number and value_json is not boolean else none }}',
  })
  t.same(problems, [])
  t.match(
    plan({ level: 101 }, { level: NUMBER }).problems,
    wholeList([/allows 0 to 100, so .* set min and max/]),
  )
  t.match(
    plan({}, { blink: { ...BUTTON, min: 1 } }).problems,
    wholeList([/a button has no field min/]),
  )
})

t.test(
  'a large node is one device in several parts (home-assistant.md 1.1, 1.2, 1.3)',
  async (t) => {
    const { bodies, messages, parts } = plan(many(256), {}, { bytesMax: 1_700 })
    t.same(parts, [...bodies.keys()])
    t.ok(bodies.every(({ payload }) => payload.length <= 1_700))
    const [whole] = plan(many(256)).messages
    const components = Object.assign({}, ...messages.map((message) => message.components))
    t.same({ ...messages.at(-1), components }, whole)
    t.equal(
      configTopic('house', 'kitchen', 'a/b', 1),
      `a/b/device/${whole.device.identifiers}_2/config`,
    )
    const tooMany = plan({ a: many(1_100) })
    t.equal(tooMany.announced.size, ENTITIES_MAX)
    t.match(tooMany.problems, wholeList([/kitchen has too many values/]))
    t.ok(tooMany.bodies.every(({ payload }) => payload.length <= PAYLOAD_BYTES_MAX))
  },
)

t.test('an entity that fits nowhere harms no other (home-assistant.md 1.4)', async (t) => {
  const { announced: former } = plan({ a: 1, b: 1 })
  const long = { name: 'n'.repeat(255) }
  const next = plan({ a: 1, b: 1, c: 1, d: 1 }, { a: long, c: long }, { former, bytesMax: 700 })
  t.same([next.parts, next.names], [[1], ['d']])
  t.match(
    next.problems,
    wholeList([/ha\/device\/\w+\/config is too large .* has \d+ bytes, and the broker takes 700/]),
  )
  const tiny = plan({ a: 1, b: 1 }, {}, { former, bytesMax: 400, isRepeated: true })
  t.same(tiny.names, ['a', 'b'], 'they are not unloaded')
})

t.test(
  'entities stay in their parts while others come and go (home-assistant.md 4.3, 4.4)',
  async (t) => {
    const bytesMax = 1_700
    const { announced: former } = plan(many(9), {}, { bytesMax })
    const next = plan(
      { ...many(9), a: 1 },
      { v4: false, v8: { icon: 'mdi:lamp' } },
      { former, bytesMax },
    )
    for (const [id, { part }] of next.announced) t.equal(part, former.get(id)?.part ?? part)
    t.notOk(next.parts.includes(0))
    t.same(
      plan(many(9), {}, { former, bytesMax: 800 }).messages,
      [],
      'a lower limit alone moves nothing',
    )
  },
)

t.test('a part that no longer fits migrates (home-assistant.md 4.4)', async (t) => {
  const first = plan(many(9))
  const step = ({ announced }) =>
    plan(many(9), { v0: false }, { former: announced, bytesMax: 1_700 })
  const unloaded = step(first)
  t.same([unloaded.parts, unloaded.messages], [[0], [{ migrate_discovery: true }]])
  const moved = step(unloaded)
  t.same(
    moved.messages.flatMap(({ components }) => Object.values(components)),
    first.entities,
  )
  const removed = step(moved)
  t.strictSame(Object.values(removed.messages[0].components)[0], { platform: 'sensor' })
  t.same(
    [unloaded, moved, removed].map(({ isUnfinished }) => isUnfinished),
    [true, true, false],
  )
})

t.test(
  'a repetition has all parts, and changes nothing (home-assistant.md 5.1, 5.2, 5.3, 5.4)',
  async (t) => {
    const first = plan(many(9), {}, { bytesMax: 1_700 })
    const again = plan(many(9), {}, { former: first.announced, bytesMax: 1_700, isRepeated: true })
    t.same(again.messages, first.messages)
    t.same([first.isChanged, again.isChanged], [true, false])
    t.same(birthTopics('homeassistant'), ['homeassistant/status'])
    t.same(birthTopics('ha'), ['homeassistant/status', 'ha/status'])
  },
)

t.test('no answer of a call goes below the discovery prefix (mqtt.md 5.4)', async (t) => {
  const topics = ['a/b/status', 'homeassistant/status', 'a/bc', 'a/c']
  t.same(
    topics.map((topic) => isResponseTopic(topic, 'a/b')),
    [false, false, true, true],
  )
})

t.test(
  'warnings are in the text of problems, and fail nothing (home-assistant.md 2.4)',
  async (t) => {
    const warning = { code: 'dry', subject: '', text: 'no rain', severity: 'warning', count: null }
    t.same(valueOfProblems([{ ...warning, ageMs: 1 }]), {
      isFailing: false,
      text: 'no rain',
      list: [warning],
    })
    t.same(valueOfProblems([]), { isFailing: false, text: 'ok', list: [] })
  },
)

t.test('an entity stays while its value is not listed (home-assistant.md 4.2)', async (t) => {
  const options = { former: plan({ a: 1 }).announced, isListed: () => false }
  t.has(plan({}, {}, options), { dueAt: Infinity, announced: options.former })
})

t.test('a field with the name of another value is left out (home-assistant.md 2.1)', async (t) => {
  const { entities, problems } = plan({ 'room/heat': 1, room: { heat: 2 } })
  t.match(entities, wholeList([{ state_topic: /value\/room%2Fheat$/ }]))
  t.match(problems, wholeList([/the field heat of the value room of kitchen is no entity/]))
})

t.test('a node that sleeps has the listed methods that its hints name', async (t) => {
  const hints = new Map(
    Object.entries({ a: SWITCH, b: { call: 'lamp.dim' }, c: false, d: { call: 'lamp' } }),
  )
  t.same(methodsInHints(hints, ['lamp.set']), { lamp: ['set'] })
})

t.test('a number of the class timestamp becomes a date (home-assistant.md 2.3)', async (t) => {
  const { entities } = plan(
    { watered: 1_767_225_600_000 },
    { watered: { device_class: 'timestamp' } },
  )
  t.match(
    entities,
    wholeList([
      { value_template: /value_json \/ 1000 .* \| timestamp_utc if value_json is number/ },
    ]),
  )
})
