/** A logger with a schema saves all that was written. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import * as z from 'zod'
import { archivedValueOf } from '../../../../src/libraries/feeds/archived-value.ts'
import { exportFeed, saveFeed } from '../../../../src/libraries/feeds/index.ts'
import { jsonSchemaOf } from '../../../../src/libraries/kit.ts'
import { Farm } from './farm.ts'

const SAMPLE = '../../../fixtures/samples/saved-feed-invalid/invalid-00000001.ndjson'
const plain = z.object({ a: z.number() })
const GROWN = { a: 1, co2: 2 }

for (const [name, validator, written, saved = written] of [
  ['an inner object in a list', z.object({ all: plain.array() }), { all: [GROWN], b: 1 }],
  ['a default', plain.extend({ b: z.number().default(0) }), GROWN, { ...GROWN, b: 0 }],
  ['a rename', plain.transform(({ a }) => ({ c: a })), GROWN, { c: 1, co2: 2 }],
  ['a union', z.union([plain, z.object({ co2: z.number() })]), GROWN],
  ['a transform that picks', plain.transform(({ a }) => a), GROWN],
  ['a date', z.object({ a: z.coerce.date() }), { a: '2027-01-01' }],
]) {
  t.test(`a schema with ${name} loses no field`, async (t) => {
    t.strictSame(archivedValueOf(written, validator.parse(written), jsonSchemaOf(validator)), saved)
  })
}

async function exportOf(farm, options = {}) {
  const lyre = farm.simulation.createLyre({}, { machine: 'logger' })
  const rows = []
  const counts = []
  const onCoverage = ({ invalidCount }) => counts.push(invalidCount)
  const all = exportFeed(lyre, { folder: '/saved', onCoverage, onWarning() {}, ...options })
  const collect = async () => {
    for await (const row of all) rows.push(row)
  }
  await farm.until(collect())
  return { rows, counts, values: rows.map(({ value, isInvalid }) => (isInvalid ? [value] : value)) }
}

t.test('invalid entries are counted and no gap, until a later schema accepts them', async (t) => {
  const farm = new Farm()
  const bed = await farm.open('bed')
  await bed.appendEach(['a', 1, 'b', 2, 'c'])
  const save = async (schema, from) => {
    const { lyre, feed, stop } = await farm.open('logger', { schema })
    await farm.until(saveFeed(lyre, feed, { to: '/saved', idleMs: 1_000, from }))
    await stop()
  }
  await save(z.number())
  await save(z.number(), 'start')
  t.has(await exportOf(farm), { values: [1, 2], counts: [3] })
  t.has(await exportOf(farm, { every: 'day' }), { rows: [{ count: 2 }], counts: [3] })
  t.same((await exportOf(farm, { invalid: 'show' })).values, [1, 2, ['a'], ['b'], ['c']])
  const warnings = []
  await exportOf(farm, { invalid: 'show', onWarning: (text) => warnings.push(text) })
  t.same(warnings, [], 'an invalid first entry is no sign of an earlier archive')

  await save(undefined, 'start')
  t.same((await exportOf(farm, { invalid: 'show' })).values, [1, 2, 'a', 'b', 'c'])
})

t.test('the sample of these files is exported', async (t) => {
  const farm = new Farm()
  const bytes = readFileSync(new URL(SAMPLE, import.meta.url))
  farm.disk('logger').writeFile('/saved/invalid-00000001.ndjson', bytes)
  t.same((await exportOf(farm, { invalid: 'show' })).values, [[{ celsius: null }]])
})
