/** A logger says which fields its schema removes. */

import t from 'tap'
import * as z from 'zod'
import { saveFeedWith } from '../../../../src/libraries/feeds/archive/save-feed.ts'
import { openFeed } from '../../../../src/libraries/feeds/index.ts'
import { RemovedFields } from '../../../../src/libraries/feeds/removed-fields.ts'
import { jsonSchemaOf } from '../../../../src/libraries/kit.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

function removedBy(validator, values, { hasJsonSchema = true } = {}) {
  const names = []
  const schema = hasJsonSchema ? jsonSchemaOf(validator) : undefined
  const fields = new RemovedFields(schema, (name) => names.push(name))
  for (const value of values) fields.compare(value, validator.parse(value))
  return names
}

const plain = z.object({ a: z.number() })
const renaming = plain.transform(({ a }) => ({ celsius: a }))
const GROWN = { a: 1, co2: 2 }

for (const [name, validator, value, names] of [
  ['z.object()', plain, GROWN, ['co2']],
  ['an inner object', z.object({ air: plain }), { air: GROWN }, ['air.co2']],
  ['the items of a list', z.object({ all: plain.array() }), { all: [GROWN, GROWN] }, ['all.co2']],
  ['a default', plain.extend({ b: z.number().default(0) }), GROWN, ['co2']],
  ['z.looseObject()', z.looseObject({ a: z.number() }), GROWN, []],
  ['a transform that renames', renaming, { a: 1 }, []],
  ['such a transform in a list', renaming.array(), [GROWN], ['co2']],
  ['such a transform in a record', z.record(z.string(), renaming), { x: GROWN }, ['x.co2']],
  ['a record that changes keys', z.record(z.string().toLowerCase(), z.number()), { A: 1 }, []],
  ['a rename before the schema', z.preprocess(({ A }) => ({ a: A }), plain), { A: 1 }, []],
  ['a transform that picks', plain.transform(({ a }) => a), { a: 1 }, []],
  ['a date', z.object({ a: z.coerce.date() }), { a: '2027-01-01' }, []],
]) {
  t.test(`${name} removes [${names}], and each is named once`, async (t) => {
    t.same(removedBy(validator, [value, value]), names)
  })
}

t.test('without a JSON Schema, a new key counts as a rename', async (t) => {
  t.same(removedBy(plain, [GROWN], { hasJsonSchema: false }), ['co2'])
  t.same(removedBy(renaming, [{ a: 1 }], { hasJsonSchema: false }), [])
})

t.test('at most 20 fields are named', async (t) => {
  const values = Array.from({ length: 30 }, (_, index) => ({ a: 1, [`field${index}`]: 1 }))
  t.equal(removedBy(plain, values).length, 20)
})

t.test('a logger warns without a problem, and another reader is silent', async (t) => {
  const names = ['sensor', 'logger', 'display']
  const { simulation, nodes } = await startNodes(t, ...names.map((name) => ({ name, state: name })))
  const warnings = []
  for (const node of nodes) node.on('warning', ({ text }) => warnings.push(`${node.name}: ${text}`))
  const opening = nodes.map((node) => openFeed(node, 'air', { schema: plain }))
  const [writer, saved, shown] = await simulation.runUntil(Promise.all(opening))

  saveFeedWith(undefined, nodes[1], saved, { to: '/log' }).catch(() => {})
  shown.read(() => {}).catch(() => {})
  for (const _ of [1, 2]) await simulation.runUntil(writer.append(GROWN))
  await simulation.run(5_000)
  t.match(warnings, wholeList([/^logger: .* the field co2, .* z\.looseObject\(\)$/]))
  t.same(nodes[1].problems(), [])
})
