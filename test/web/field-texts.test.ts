/** How the forms for arguments and settings read what a user has entered. */

import t from 'tap'
import { z } from 'zod'
import { readArguments, readField } from '../../protocol/descriptions/fields.ts'
import { jsonSchemaOf } from '../../src/base/json-schema.ts'
import { fill, withLabels } from '../../web/page/fields/field-texts.ts'
import { jsonWordOf } from '../../web/page/fields/number-texts.ts'
import { argumentFieldsOf, fillArguments } from '../../web/page/operations/described-arguments.ts'
import { wholeList } from '../support/list-patterns.ts'

const resultOf = ({ inputs, word }) => inputs.find(({ mistake }) => mistake)?.mistake ?? word

function enter(validator, edits, present?) {
  return resultOf(fill(readField(jsonSchemaOf(validator)), new Map(Object.entries(edits)), present))
}

t.test('an input gives the type of its field, or says what to enter', async (t) => {
  const minutes = z.int().min(1).max(120).meta({ unit: 'min' })
  for (const [validator, text, result] of [
    [minutes, ' 45 ', '45'],
    [minutes, '450', 'Enter 1 to 120 min.'],
    [minutes, '4.5', 'Enter a whole number.'],
    [minutes, ' ', 'Enter a number.'],
    [z.number().multipleOf(0.1), '0,3', '0.3'],
    [z.number(), '1.025', '1.025'],
    [z.number(), '1,025', 'Do you mean 1025 or 1.0250? Enter one of these.'],
    [z.number(), '-2,500', 'Do you mean -2500 or -2.5? Enter one of these.'],
    [z.unknown(), '10,000', 'Do you mean 10000 or 10? Enter one of these.'],
    [z.number(), '1e3', '1000'],
    [z.number(), '0x10', 'Enter a number.'],
    [z.number(), '0b1', 'Enter a number.'],
    [z.number(), '-0,025', '-0.025'],
    [z.number(), '1,025,000', 'Enter a number.'],
    [z.number(), '1.025,5', 'Enter a number.'],
    [z.number().positive(), '0', 'Enter more than 0.'],
    [z.number().nullable(), '', 'null'],
    [z.string(), '17', '"17"'],
    [z.string().min(4), '17', 'Enter at least 4 characters.'],
    [z.enum(['bell']), '', 'Choose one.'],
    [z.boolean(), '', 'false'],
    [z.array(z.number()), '[1]', '[1]'],
  ]) {
    t.equal(enter(validator, { '': text }), result)
  }
})

t.test(
  'an edit of an object keeps its other properties, also unknown and empty ones',
  async (t) => {
    const note = z.string().nullish()
    const card = z.object({
      name: z.string(),
      a: note,
      b: note,
      c: note,
      isOn: z.boolean().optional(),
    })
    const present = { name: 'Ada', pin: 4711, a: '', b: null }
    t.strictSame(JSON.parse(enter(card, { name: 'Bo' }, present)), { ...present, name: 'Bo' })
  },
)

t.test('an edit of an object neither stores a default nor converts another property', async (t) => {
  const card = z.object({
    name: z.string(),
    room: z.string(),
    level: z.int().default(3),
    isOn: z.boolean().default(true),
  })
  const present = { name: 'Ada', room: 17 }
  t.strictSame(JSON.parse(enter(card, { name: 'Bo' }, present)), { name: 'Bo', room: 17 })
})

t.test('a number may have the digits and the minus sign of any locale', async (t) => {
  for (const locale of ['fa', 'ar-EG', 'bn', 'mr', 'my', 'sv', 'he', 'th-u-nu-thai']) {
    const typed = (-1_234_567_890.5).toLocaleString(locale, { useGrouping: false })
    t.equal(enter(z.number(), { '': typed }), '-1234567890.5', locale)
  }
  t.match(enter(z.number(), { '': '۱,۵۰۰' }), 'Do you mean 1500 or 1.5?')
  t.equal(enter(z.number(), { '': '۱٬۵۰۰' }), 'Enter a number.')
  t.strictSame(['−۲۱', '۰۰۷', 'اتاق ۲'].map(jsonWordOf), ['-21', '۰۰۷', 'اتاق ۲'])
})

t.test('an optional argument is left out, unless a later one is given', async (t) => {
  const fields = readArguments(jsonSchemaOf(z.tuple([z.int().optional(), z.int().optional()])))
  t.strictSame(fillArguments(fields, []).map(resultOf), ['', ''])
  const edits = [new Map(), new Map([['', '2']])]
  t.strictSame(fillArguments(fields, edits).map(resultOf), ['Enter a number.', '2'])
})

t.test(
  'a call that may reach a node without a description keeps the fields for JSON',
  async (t) => {
    const methods = [
      { service: 'door', method: 'lock', schema: jsonSchemaOf(z.tuple([z.boolean()])) },
    ]
    const rows = [{ nodes: ['new'], methods, settings: [], isPartial: false }]
    const nodeOf = (uuid) => ({ uuid, name: uuid, methods: ['lock'] })
    const fieldsOf = (...uuids) => argumentFieldsOf(rows, uuids.map(nodeOf), 'door', 'lock')
    t.match(fieldsOf('new'), wholeList([{ kind: 'boolean' }]))
    t.equal(fieldsOf('new', 'old'), undefined)
  },
)

t.test('a secret whose input was typed in and emptied again stays as it is', async (t) => {
  const pin = { kind: 'string', isSecret: true }
  const login = { kind: 'object', properties: [{ name: 'pin', field: pin }] }
  t.equal(fill(pin, new Map([['', '']]), '1234').word, '"1234"')
  t.equal(fill(login, new Map([['pin', '']]), { pin: '1234' }).word, '{"pin":"1234"}')
  t.equal(fill({ kind: 'string' }, new Map([['', '']]), '1234').word, '""', 'unless it is shown')
})

t.test("a validator's message names each field by its label", async (t) => {
  const properties = [
    { name: 'to', field: { kind: 'string', title: 'Phone' } },
    { name: 'the text', field: { kind: 'string' } },
  ]
  const message = 'value.to: too short; value.the text: missing; value: not today'
  t.equal(
    withLabels(message, 'value', { kind: 'object', properties }, 'Alarm'),
    'Phone: too short; the text: missing; Alarm: not today',
  )
})
