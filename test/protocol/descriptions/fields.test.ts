/** The fields of a form that a JSON Schema gives. */

import t from 'tap'
import { z } from 'zod'
import { readArguments, readField } from '../../../protocol/descriptions/fields.ts'
import { wholeList } from '../../support/list-patterns.ts'

const schemaOf = (validator) => z.toJSONSchema(validator, { io: 'input' })
const fieldOf = (validator) => readField(schemaOf(validator))

t.test('a field has the metadata of its validator, also behind a reference or null', async (t) => {
  const notes = { title: 'Lock', description: 'Front door', unit: '%', call: 'lock.set' }
  const validator = z.boolean().meta({ id: 'lock', ...notes })
  const expected = { ...notes, kind: 'boolean', isNullable: true, default: false }
  t.strictSame(fieldOf(validator.nullable().default(false)), expected)
  t.strictSame(readField({ type: ['string', 'null'] }), { kind: 'string', isNullable: true })
})

t.test('the limits of a number lie on its steps', async (t) => {
  t.strictSame(fieldOf(z.int().positive()), { kind: 'number', isInteger: true, step: 1, min: 1 })
  t.has(fieldOf(z.number().min(0.25).lt(0.7).multipleOf(0.1)), { min: 0.3, max: 0.6 })
  t.has(fieldOf(z.number().gt(0).lt(1)), { min: 0, max: 1, excludesMin: true, excludesMax: true })
  t.has(readField({ type: 'number', minimum: 5, exclusiveMinimum: 1 }), { min: 5 })
})

t.test('enums and unions of literals are choices', async (t) => {
  const union = z.union([z.literal(1).meta({ title: 'Low' }), z.enum(['a', 'b']), z.null()])
  const pairs = fieldOf(union).choices.map(({ value, title }) => `${value} ${title}`)
  t.same(pairs, ['1 Low', 'a a', 'b b', 'null null'])
  t.same(readField({ const: 1, title: 'Mode' }).choices, [{ value: 1, title: '1' }])
})

t.test('arguments and properties say whether they are optional', async (t) => {
  const options = z.object({ a: z.string(), b: z.string().optional() })
  const [first, second] = readArguments(schemaOf(z.tuple([options, z.boolean().optional()])))
  const fields = [first, second, ...first.properties.map(({ field }) => field)]
  t.same(
    fields.map(({ isOptional }) => isOptional),
    [false, true, false, true],
  )
  t.has(readArguments({ prefixItems: [{}] }), wholeList([{ isOptional: false }]))
  t.same(readArguments(schemaOf(z.tuple([]))), [])
  t.equal(readArguments(schemaOf(z.tuple([z.string()], z.string()))), undefined)
})

t.test('references stay inside, and their work is bounded (descriptions.md 3.1)', async (t) => {
  const $defs = { loop: { $ref: '#/$defs/loop' }, many: { enum: new Array(900).fill(1) } }
  for (const $ref of ['other.json#/$defs/many', '#', '#/$defs/loop', '#/$defs/constructor']) {
    t.equal(readField({ $ref, $defs }).kind, 'other', $ref)
  }
  const prefixItems = new Array(3).fill({ $ref: '#/$defs/many' })
  t.same(
    readArguments({ prefixItems, $defs }).map(({ kind }) => kind),
    ['choice', 'choice', 'other'],
  )
})

t.test('a pattern reaches no form (descriptions.md 3.2)', async (t) => {
  t.strictSame(fieldOf(z.email().max(9)), { kind: 'string', maxLength: 9, format: 'email' })
})

t.test('anything else is any JSON (descriptions.md 3.3)', async (t) => {
  const validators = [z.array(z.int()), z.int().or(z.string()), z.object({ a: z.object({}) })]
  const odd = [undefined, null, true, { enum: [] }, { enum: [{}] }, { type: 'object', title: 7 }]
  for (const schema of [...validators.map(schemaOf), ...odd]) {
    t.strictSame(readField(schema), { kind: 'other' })
  }
})

t.test('descriptions.md 3.5: a secret is found at any depth, and nowhere else', async (t) => {
  const pin = z.string().meta({ format: 'password' })
  const tree = z.object({
    token: z.int().meta({ id: 'token', writeOnly: true }),
    get branches() {
      return z.array(tree)
    },
  })
  for (const validator of [pin, pin.nullable().default(null), z.array(pin), pin.or(z.int()), tree])
    t.equal(fieldOf(validator).isSecret, true)
  for (const validator of [z.email(), z.object({ format: z.string() }), z.array(z.string())])
    t.equal(fieldOf(validator).isSecret, undefined)

  const secretsOf = ({ properties }) => properties.map(({ field }) => field.isSecret)
  const card = z.object({ name: z.string(), pin })
  t.strictSame(secretsOf(fieldOf(card)), [undefined, true])
  t.strictSame(secretsOf(fieldOf(card.meta({ writeOnly: true }))), [true, true])
})
