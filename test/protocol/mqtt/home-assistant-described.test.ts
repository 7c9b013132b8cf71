/** The entities that follow from the description of a node. */

import t from 'tap'
import { withDescribedHints } from '../../../protocol/mqtt/home-assistant-described.ts'
import { describe } from '../../../protocol/mqtt/home-assistant-entities.ts'
import { wholeList } from '../../support/list-patterns.ts'

const call = 'lamp.set'
const WATTS = { type: 'number', title: 'Power', unit: 'W' }

function entityOf(value, schema, hint) {
  const values = new Map([
    ['key', { value }],
    ['undescribed', { value: [] }],
  ])
  const given = new Map(hint === undefined ? [] : [['key', hint]])
  const description = schema && { values: [{ key: 'k*', schema }] }
  const hints = withDescribedHints({ values, hints: given }, description, [call])
  const node = { site: 'house', name: 'lamp', methods: { lamp: ['set', 'other'] }, values, hints }
  return [...describe(node).entities.values()][0]
}

t.test('titles count only for a node with a unit or a call (home-assistant.md 6.1)', async (t) => {
  t.strictSame(entityOf(1, { type: 'number', title: 'Power' }), entityOf(1))
  const sensor = { platform: 'sensor', name: 'Power', unit_of_measurement: 'W' }
  t.has(entityOf(1, WATTS), sensor)
  t.has(entityOf({ watts: 1 }, { type: 'object', properties: { watts: WATTS } }), sensor)
  t.equal(entityOf([1], WATTS), undefined)
})

t.test('a value with a listed method is a control (home-assistant.md 6.2)', async (t) => {
  t.has(entityOf(true, { type: 'boolean', call }), { platform: 'switch' })
  t.has(entityOf(true, { type: 'boolean', call: 'lamp.other' }), { platform: 'binary_sensor' })
  t.has(entityOf('a', { type: 'string', call }), { platform: 'sensor' })
  const fraction = { type: 'number', exclusiveMinimum: 0, exclusiveMaximum: 1, call }
  t.has(entityOf(0.5, fraction), { platform: 'number', min: 0.01, max: 0.99, step: 0.01 })
  t.has(entityOf(1, { type: 'number', call }), { min: -1e15, max: 1e15, step: 0.001 })
})

t.test('a select shows titles and sends values (home-assistant.md 6.3)', async (t) => {
  const anyOf = [{ const: 1, title: 'Bell' }, { const: 2, title: 'Bell' }, { const: null }]
  t.has(entityOf(1, { anyOf, call }), {
    platform: 'select',
    options: wholeList(['Bell', '2']),
    command_template: '{{ {"Bell": "[1]", "2": "[2]"}[value] }}',
    value_template:
      '{{ {1: "Bell", 2: "2"}.get(value_json) if value_json is string or value_json is number else none }}',
  })
  t.has(entityOf(1, undefined, { platform: 'select', call }), { platform: 'sensor' })
})

t.test('a hint adds to the description, or replaces it (home-assistant.md 6.4)', async (t) => {
  t.has(entityOf(1, WATTS, { device_class: 'power' }), { name: 'Power', device_class: 'power' })
  for (const hint of [false, { platform: 'sensor' }, { call }]) {
    t.strictSame(entityOf(1, WATTS, hint), entityOf(1, undefined, hint))
  }
})
