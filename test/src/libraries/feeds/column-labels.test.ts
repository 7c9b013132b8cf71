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
