/** Typed data in all five interfaces, with the validators of Zod, Valibot and ArkType. */

import { isDeepStrictEqual } from 'node:util'
import { type } from 'arktype'
import fc from 'fast-check'
import t from 'tap'
import * as v from 'valibot'
import * as z from 'zod'
import { text, typedGroup, typedValues } from '../../src/index.ts'
import { openFeed } from '../../src/libraries/feeds/index.ts'
import { openMap } from '../../src/libraries/maps/index.ts'
import { defineService, serve, use } from '../../src/libraries/services/index.ts'
import { holdsLater } from '../support/holds.ts'
import { startNodes } from '../support/simulation.ts'

/** Each takes any `reading`, restores the Date `at`, and strips all other fields. */
const SCHEMAS = {
  zod: z.object({ reading: z.unknown(), at: z.coerce.date() }),
  valibot: v.object({
    reading: v.unknown(),
    at: v.pipe(v.unknown(), v.toDate()),
  }),
  arktype: type({ reading: 'unknown', at: 'Date | string.date.parse', '+': 'delete' }),
}

/**
 * Each way sends with the schema, and receives without one, so that it shows what has travelled.
 * @returns for each way a function that resolves to what has arrived.
 */
async function openWays(t, schema) {
  const names = ['ada', 'bob'].map((name) => ({ name, state: '/state' }))
  const { simulation, nodes } = await startNodes(t, ...names)
  const [ada, bob] = nodes
  const until = (promise) => simulation.runUntil(promise)
  let arrived: unknown
  const receive = ({ value }) => {
    arrived = value
  }
  for (const node of nodes) node.on('warning', () => {})

  const checked = { put: { arguments: argumentsOf(schema) }, get: { result: schema } }
  let result: unknown
  serve(bob, defineService('in'), { put: (value) => receive({ value }) })
  serve(ada, defineService('out', checked), { get: () => result }, { onError() {} })
  typedGroup(bob, 'data', z.unknown()).subscribe(receive)
  bob.on('value', receive)
  const [map, copy, feed, reader] = await until(
    Promise.all([
      openMap(ada, 'data', { schema }),
      openMap(bob, 'data'),
      openFeed(ada, 'data', { schema }),
      openFeed(bob, 'data'),
    ]),
  )
  copy.watch('*', receive)
  void reader.read(receive)
  await simulation.run(3_000)

  const values = typedValues(ada, { data: schema })
  const senders = {
    argument: (value) => use(ada, defineService('in', checked)).put(value),
    async result(value) {
      result = value
      receive({ value: await use(bob, defineService('out')).get() })
    },
    shout: async (value) => typedGroup(ada, 'data', schema).shout(value),
    value: async (value) => values.set('data', value),
    map: (value) => map.set('data', value),
    feed: (value) => feed.append(value),
  }
  const deliver = async (way, value) => {
    arrived = undefined
    await until(senders[way](value))
    await simulation.run(200)
    return arrived
  }
  return { deliver, bob, ways: Object.keys(senders) }
}

/** A list of one argument, for a schema of any package. */
function argumentsOf(schema) {
  const validate = ([argument]) => {
    const result = schema['~standard'].validate(argument)
    return result.issues ? result : { value: [result.value] }
  }
  return { '~standard': { version: 1, vendor: 'test', validate } }
}

class Probe {
  room = 'hall'
  get celsius() {
    return this.room.length
  }
}

const { reading: READING } = fc.letrec((tie) => ({
  reading: fc.oneof(
    { maxDepth: 2 },
    fc.oneof(
      fc.string(),
      fc.integer(),
      fc.constantFrom(null, true, 0.5, Number.NaN, Number.POSITIVE_INFINITY, 5n),
      fc.constantFrom([undefined], new Date(Number.NaN), new Probe(), [Uint8Array.of(1)]),
      fc.constantFrom(new Map([[1, 2]]), new Set(['a'])),
    ),
    fc.array(tie('reading'), { maxLength: 2 }),
    fc.dictionary(fc.constantFrom('a', '~Date'), tie('reading'), { noNullPrototype: true }),
  ),
}))

/** Two invalid dates are not deeply equal in each version of Node.js. */
const comparable = (value) => {
  if (value instanceof Date) return ['date', value.getTime()]
  if (Array.isArray(value)) return value.map(comparable)
  return value?.constructor === Object ? comparable(Object.entries(value)) : value
}

for (const [vendor, schema] of Object.entries(SCHEMAS)) {
  t.test(vendor, async (t) => {
    const { deliver, ways } = await openWays(t, schema)
    const at = new Date(1e12)
    const name = 'data arrives unchanged without its stripped field, or the error names the field'
    await holdsLater(t, name, READING, async (reading) => {
      const refusers = []
      for (const way of ways) {
        const outcome = await deliver(way, { reading, at, pin: 4711 }).catch((error) => error)
        if (outcome instanceof Error) {
          refusers.push(way)
          if (!outcome.message.includes('reading')) throw outcome
          continue
        }
        const isWhole = isDeepStrictEqual(comparable(outcome.reading), comparable(reading))
        if (!isWhole || 'pin' in outcome || +new Date(outcome.at) !== +at) throw new Error(way)
      }
      return refusers.includes('shout') === refusers.includes('argument')
    })
  })
}

t.test('values, maps and feeds explain why a Date fails, or would be replaced', async (t) => {
  for (const at of [z.date(), z.date().catch(new Date(0))]) {
    const { deliver } = await openWays(t, z.object({ at }))
    for (const way of ['value', 'map', 'feed'])
      await t.rejects(deliver(way, { at: new Date(5) }), /\bat\b.*such as z\.coerce\.date\(\)$/)
    t.strictSame(await deliver('shout', { at: new Date(5) }), { at: new Date(5) })
  }
})

t.test('a shout stays JSON if only a stripped field is no JSON data', async (t) => {
  const { deliver, bob } = await openWays(t, z.object({ id: z.number() }))
  const frames = []
  bob.on('shout', ({ content }) => frames.push(...content.map(text)))
  await deliver('shout', { id: 1, photo: Uint8Array.of(1) })
  t.strictSame(frames, ['{"id":1}'])
})
