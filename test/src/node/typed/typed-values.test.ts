/** Live values behind validators, between simulated nodes. */

import t from 'tap'
import { createLyre, typedValues } from '../../../../src/index.ts'
import { startNodes } from '../../../support/simulation.ts'

const schema = (validate) => ({ '~standard': { version: 1, vendor: 'test', validate } })
const ofType = (type) =>
  schema((value) => (typeof value === type ? { value } : { issues: [{ message: `no ${type}` }] }))
const keys = {
  limit: ofType('number'),
  'card/*': ofType('string'),
  'card/at/*': schema((value) => ({ value: new Date(value) })),
}

t.test('an invalid value is hidden, and is a problem until it is replaced', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'sensor' }, { want: [] })
  const [sensor, display] = nodes
  const values = typedValues(display, keys)
  const heard = []
  const hear = ({ key, value, previous }) => heard.push(`${key} ${previous} -> ${value}`)
  values.on('value', hear).want()
  display.want('other')
  const after = async (value) => {
    sensor.set('limit', value)
    await simulation.run(2_000)
    return [values.values().map(({ value }) => value), display.problems().map(({ text }) => text)]
  }
  sensor.set('other', 1)
  const problem = 'a value of sensor is hidden, because the value of limit is invalid: no number'
  t.strictSame(await after(1), [[1], []])
  t.strictSame(await after('2'), [[], [problem]])
  t.strictSame(await after('3'), [[], [problem]])
  t.strictSame(await after(4), [[4], []])
  values.off('value', hear)
  await after(5)
  t.strictSame(heard, ['limit undefined -> 1', 'limit 1 -> undefined', 'limit undefined -> 4'])
})

t.test('readers get the output of the validator with the longest pattern', async (t) => {
  const { simulation, nodes } = await startNodes(t, {}, { want: '*' })
  const [writer, reader] = nodes.map((lyre) => typedValues(lyre, keys))
  writer.set('card/at/1', 7)
  writer.set('card/1', 'Ada')
  writer.set('limit', 1)
  await simulation.run(2_000)
  t.strictSame(reader.values('card/at/1')[0].value, new Date(7))
  t.equal(reader.values('card/*').length, 2)
})

t.test('mistakes of the program are errors that name them', async (t) => {
  const lyre = createLyre()
  const values = typedValues(lyre, {
    ...keys,
    date: schema((value) => (value instanceof Date ? { value } : { issues: [{ message: value }] })),
    slow: schema(() => Promise.reject(new Error('late'))),
    broken: schema(() => JSON.parse('{')),
  })

  const mistakes = [
    [() => values.set('limit', '1'), 'the value of limit is invalid: no number'],
    [() => values.set('date', new Date(0)), 'invalid: 1970-01-01'],
    [() => values.set('slow', 1), 'the validator of slow has to be synchronous'],
    [() => values.set('broken', 1), 'the validator of broken has thrown'],
    [
      () => values.set('limt', undefined),
      'there is no key "limt" in keys, which has limit, card/*',
    ],
    [() => values.values('constructor'), 'there is no key "constructor"'],
    [() => values.want(['limit', 'limt']), 'there is no key "limt"'],
    [() => values.on('shout', () => {}), "only on('value', handler)"],
    [() => typedValues(keys), 'takes the node'],
    [() => typedValues(lyre, keys.limit), 'not one validator'],
    [() => typedValues(lyre, {}), 'keys names no key'],
    [() => typedValues(lyre, { '': keys.limit }), 'a key or a pattern'],
    [() => typedValues(lyre, { limit: Number }), 'needs a validator with Standard Schema'],
  ]

  for (const [act, message] of mistakes) t.throws(act, { name: 'UsageError', message })
  t.strictSame(lyre.ownValues(), [])
})
