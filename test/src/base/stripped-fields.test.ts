/** The search for the fields that a validator strips. */

import t from 'tap'
import * as z from 'zod'
import { withIssues } from '../../../src/base/standard-schema.ts'
import { withoutStripped } from '../../../src/base/stripped-fields.ts'

const sentOf = async (schema, value) => (await withoutStripped(value, schema.parse)).sent
const Named = z.object({ name: z.string() })
const Counts = z.record(z.string(), z.number())
const Event = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('door'), code: z.number().optional() }),
  z.object({ kind: z.literal('bell') }),
])
const ADA = { name: 'Ada', pin: 1 }
const EVENTS = [
  { kind: 'bell', code: 1 },
  { kind: 'door', code: 2 },
]

class Secretive {
  #fields
  constructor(fields) {
    this.#fields = fields
  }
  read() {
    return this.#fields
  }
}

let ticks = 0
const readings = [0, 1, 1, 1]
for (const [name, schema, given, sent = given] of [
  [
    'a field goes from one member of a union',
    z.array(Event),
    EVENTS,
    [{ kind: 'bell' }, EVENTS[1]],
  ],
  [
    'a field goes from a union whose list is reversed',
    z.array(Event).transform((events) => events.reverse()),
    EVENTS,
    [{ kind: 'bell' }, EVENTS[1]],
  ],
  [
    'a field goes from the values of a Map',
    z.map(z.string(), Named),
    new Map([['a', ADA]]),
    new Map([['a', { name: 'Ada' }]]),
  ],
  ['a field goes from the result of toJSON()', Named, { toJSON: () => ADA }, { name: 'Ada' }],
  [
    'defaults and coerced values are not sent',
    z.object({ n: z.coerce.number().default(5), unit: z.string().default('l') }),
    { n: '5', pin: 1 },
    { n: '5' },
  ],
  [
    'a default that varies does not keep a field',
    Named.extend({ id: z.number().default(() => ticks++) }),
    ADA,
    { name: 'Ada' },
  ],
  [
    'a default from a clock that ticks during the search does not keep a field',
    Named.extend({ at: z.number().default(() => readings.shift()) }),
    ADA,
    { name: 'Ada' },
  ],
  [
    'a renamed field stays',
    Named.partial().transform(({ name }) => ({ who: name })),
    ADA,
    { name: 'Ada' },
  ],
  [
    'a field stays if the validator combines it with something that varies',
    z.object({ ms: z.number().default(0) }).transform(({ ms }) => ({ until: ticks++ + ms })),
    { ms: 500, pin: 1 },
    { ms: 500 },
  ],
  [
    'a renamed field stays if it equals its default',
    z.object({ unit: z.string().default('l') }).transform(({ unit }) => ({ in: unit })),
    { unit: 'l', pin: 1 },
    { unit: 'l' },
  ],
  [
    'a field stays if a fallback replaces it',
    z.object({ n: z.number().min(0).catch(0) }),
    { n: -1 },
  ],
  ['the content of a Set stays', Counts.transform((all) => new Set(Object.keys(all))), { a: 1 }],
  ['the content of hidden state stays', Counts.transform((all) => new Secretive(all)), { a: 1 }],
  ['an output that varies as a whole proves nothing', Counts.transform(() => ticks++), { a: 1 }],
]) {
  t.test(name, async (t) => t.strictSame(await sentOf(schema, given), sent))
}

t.test('a column goes from many rows in a few trials', async (t) => {
  let count = 0
  const schema = z.array(Named).transform((rows) => new Set(rows.map(({ name }) => name)))
  const rows = Array.from({ length: 5_000 }, (_, at) => ({ name: `${at}`, pin: at }))
  const { sent } = await withoutStripped(rows, (value) => ++count && schema.parse(value))
  t.ok(sent.every((row) => Object.keys(row).join() === 'name'))
  t.ok(count < 20)
})

t.test('fields that are converted in place need no trial', async (t) => {
  let count = 0
  const schema = z.array(z.object({ x: z.number().transform(Math.round) }))
  await withoutStripped([{ x: 0.3 }, { x: 1.3 }], (value) => ++count && schema.parse(value))
  t.equal(count, 1)
})

t.test('a filter also loses a declared field that it drops, but none that it uses', async (t) => {
  const schema = z
    .object({ token: z.string().optional(), ms: z.number().default(0) })
    .transform(({ ms }) => ({ ms }))
  const timed = schema.transform(({ ms }) => ({ until: ticks++ + ms }))
  const filter = ({ parse }) => withoutStripped({ token: 't', ms: 5 }, parse, { isFilter: true })
  t.strictSame(filter(schema).sent, { ms: 5 })
  t.equal(filter(timed).sent.ms, 5)
})

t.test('a validator that deletes in place changes nothing of the program', async (t) => {
  const given = { ...ADA }
  const { sent } = await withoutStripped(given, async (value) => delete value.pin && value)
  t.strictSame([sent, given], [{ name: 'Ada' }, ADA])
})

t.test('a field that the validator asks for in each place is tried only once', async (t) => {
  const Renamed = z.array(z.object({ c: z.number() }).transform(({ c }) => ({ celsius: c })))
  let count = 0
  const validate = (value) => {
    count++
    const { data, error } = Renamed.safeParse(value)
    if (error) throw withIssues(new Error('invalid'), error.issues)
    return data
  }
  const rows = Array.from({ length: 100 }, (_, c) => ({ c }))
  t.strictSame([withoutStripped(rows, validate).sent, count], [rows, 2])

  const withPins = rows.map((row) => ({ ...row, pin: 7 }))
  t.strictSame(withoutStripped(withPins, validate).sent, rows, 'and others still go')
})
