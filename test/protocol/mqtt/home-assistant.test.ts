/** The discovery messages for Home Assistant. The expected messages are written by hand from its schemas. */

import t from 'tap'
import { fromUtf8, utf8 } from '../../../protocol/base/bytes.ts'
import {
  configTopic,
  encodeDiscovery,
  GRACE_MS,
  planDiscovery,
  readAnnounced,
} from '../../../protocol/mqtt/home-assistant.ts'
import { PAYLOAD_BYTES_MAX } from '../../../protocol/mqtt/payloads.ts'
import { valueOfProblems } from '../../../protocol/mqtt/problems.ts'

const NAMES = { site: 'house', name: 'kitchen' }
const SWITCH = { platform: 'switch', call: 'lamp.set' }

function plan(values, hints = {}, { former = new Map(), now = 0, isHere = true } = {}) {
  const node = {
    ...NAMES,
    methods: { lamp: ['set'], 'a.b': ['c/d'] },
    values: new Map(Object.entries(values).map(([key, value]) => [key, { value }])),
    hints: new Map(Object.entries(hints)),
  }
  const result = planDiscovery(node, former, { now, isHere })
  const messages = result.bodies.map(({ payload }) => JSON.parse(fromUtf8(payload)))
  const entities: Record<string, string>[] = Object.values(messages.at(-1)?.components ?? {})
  return { ...result, messages, entities, names: entities.map(({ name }) => name) }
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
    t.match(entities, [
      {
        platform: 'binary_sensor',
        payload_on: 'true',
        payload_off: 'false',
        value_template: '{{ value_json | lower if value_json is boolean else none }}',
      },
      { platform: 'sensor', state_class: undefined, value_template: '(value_json | string)[:255]' },
      {
        name: 'room a"}} ',
        state_topic: /\/value\/room$/,
        value_template: '{% set v = value_json.get("a\\"}}\\ud800") if value_json is mapping else',
      },
    ])
    t.equal(entities.length, 3)
    t.same(problems, [])
  },
)

t.test('a switch calls a listed method (home-assistant.md 2.2)', async (t) => {
  t.has(plan({ on: false }, { on: SWITCH }).entities, [
    {
      platform: 'switch',
      state_topic: 'lyre/house/node/kitchen/value/on',
      command_topic: 'lyre/house/node/kitchen/call/lamp/set',
      ...{ payload_on: '[true]', payload_off: '[false]', state_on: 'true', state_off: 'false' },
    },
  ])
  const stateless = plan({}, { on: { call: 'a.b.c/d' } })
  t.match(stateless.entities, [{ command_topic: /\/call\/a\.b\/c%2Fd$/ }])
  const unlisted = plan({ on: true }, { on: { call: 'door.open' } })
  t.same(unlisted.entities, [])
  t.match(unlisted.problems, [/homeassistant\/on of kitchen names door.open: .* \(--call\)/])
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
  t.match(entities, [
    { ...celsius, name: 'Air', state_class: undefined },
    { device_class: 'date', value_template: 'is string' },
    { state_class: 'measurement', value_template: 'is not boolean' },
  ])
  t.equal(entities.length, 3)
  t.match(problems, [/list of kitchen has no effect/, /watts of kitchen needs a number/])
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
    [{ icon: 'lamp' }, /icon has to be/],
    [{ expire_after: 1.5 }, /expire_after has to be an integer/],
    [{ entity_category: 'config' }, /entity_category has to be diagnostic/],
    [{ device_class: 'temperature', unit_of_measurement: 'C' }, /temperature has to be °C/],
    [{ state_class: 'measurement_angle' }, /measurement_angle has to be °/],
    [{ device_class: 'timestamp', state_class: 'total' }, /timestamp has no state_class/],
  ]
  for (const [hint, cause] of wrong) {
    const { messages, problems } = plan({ a: 1 }, { a: hint })
    t.match(problems, [cause])
    t.same(messages, plan({ a: 1 }).messages)
  }
})

t.test('an entity is removed in two messages (home-assistant.md 4.1)', async (t) => {
  const { announced: former } = plan({ on: true, t: 1 })
  const { messages, entities } = plan({ on: true, t: 1 }, { on: SWITCH, t: false }, { former })
  t.match(entities, [{ platform: 'switch' }])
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
  const former = readAnnounced(encodeDiscovery(NAMES, announced))
  t.same(encodeDiscovery(NAMES, former), bodies[0])
  t.same(plan({ on: false, b: 2 }, { on: SWITCH }, { former }).messages, [])
  const components = {
    'a-sensor': { platform: 'sensor' },
    'b-light': { platform: 'light', unique_id: '_b' },
    'c-sensor': { platform: 'sensor', unique_id: '_c', deep: [] },
    d: null,
  }
  for (const foreign of ['', '{', 'null', JSON.stringify({ components })]) {
    t.equal(readAnnounced({ payload: utf8(foreign) }).size, 0)
  }
})

t.test('messages stay within the limit of a payload (home-assistant.md 1.3)', async (t) => {
  const many = (prefix: string, count: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, at]))
  t.equal(plan(many('temperature/', 256)).entities.length, 256)
  const first = plan({ a: many('a', 1_000) })
  t.match(first.problems, [/kitchen has too many values/])
  const { bodies } = plan({ b: many('b', 1_000) }, {}, { former: first.announced })
  t.equal(bodies.length, 2)
  for (const { payload } of bodies) t.ok(payload.length < PAYLOAD_BYTES_MAX)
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
