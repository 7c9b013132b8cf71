/** The titles and units that a schema gives the columns of an export. */

import t from 'tap'
import * as z from 'zod'
import { labelsOf } from '../../../../src/libraries/feeds/archive/column-labels.ts'
import { jsonSchemaOf } from '../../../../src/libraries/kit.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const WARMTH = { title: 'Warmth', unit: '°C' }
const warmth = z.number().meta(WARMTH)

for (const [kind, validator, path] of [
  [
    'without a type',
    z.looseObject({ a: z.unknown().optional().meta(WARMTH) }).or(z.unknown()),
    ['a'],
  ],
  ['that may be null', z.object({ a: warmth.nullable() }), ['a']],
  ['in an object', z.object({ a: z.object({ b: warmth }).nullish() }), ['a', 'b']],
  ['of one kind of entry', z.union([z.object({ b: z.number() }), z.object({ a: warmth })]), ['a']],
  ['that is the whole value', warmth, []],
]) {
  t.test(`a field ${kind} has its title and unit`, async (t) => {
    const name = path.join('.') || 'value'
    t.same(labelsOf([['unnamed'], path], jsonSchemaOf(validator)), [{ name, ...WARMTH }])
  })
}

t.test('fields with one validator can be told apart', async (t) => {
  const schema = jsonSchemaOf(z.object({ in: warmth, out: warmth }))
  t.has(
    labelsOf([['in'], ['out']], schema),
    wholeList([{ title: 'Warmth: in' }, { title: 'Warmth: out' }]),
  )
})

for (const [name, other, labels] of [
  ['another title', { title: 'Humidity', unit: '°C' }, []],
  ['another unit', { unit: '%' }, []],
  ['the same title', { title: 'Warmth' }, [{ name: 'a', ...WARMTH }]],
  ['no notes', {}, [{ name: 'a', ...WARMTH }]],
]) {
  t.test(`an alternative with ${name} leaves a field ${labels.length} labels`, async (t) => {
    const kinds = [z.object({ a: warmth }), z.object({ a: z.number().meta(other) })]
    for (const union of [z.union(kinds), z.union([z.union(kinds), kinds[0]])])
      t.same(labelsOf([['a']], jsonSchemaOf(union)), labels)
  })
}

for (const [figures, expected] of [
  [
    ['max', 'min'],
    ['min', 'max'],
  ],
  [[], []],
  [['min', 'average'], undefined],
]) {
  t.test(`a field with the figures [${figures}] has [${expected ?? 'all'}]`, async (t) => {
    const [label] = labelsOf([[]], jsonSchemaOf(z.number().meta({ figures })))
    t.strictSame(label?.figures, expected)
  })
}
