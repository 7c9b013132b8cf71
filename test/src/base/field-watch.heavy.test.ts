/** The fields that a validator strips stay in, even if it creates an instance. */

import { scope, type } from 'arktype'
import t from 'tap'
import * as v from 'valibot'
import * as z from 'zod'
import * as mini from 'zod/mini'
import * as z3 from 'zod/v3'
import { withoutStripped } from '../../../src/base/stripped-fields.ts'
import { validate } from '../../../src/libraries/services/service.ts'

class Box {
  #content
  constructor(content) {
    this.#content = content
  }
  open() {
    return this.#content
  }
}

/** It has a field for the hash, whatever it gets. */
class User {
  constructor({ name, hash }) {
    Object.assign(this, { name, hash })
  }
  greet() {}
}

const box = (content) => new Box(content)
const keep = (row) => ({ name: row.name, doc: box(row) })
const same = (value) => value

async function sentOf(schema, value, isKept?) {
  const run = (tried) => validate(schema, tried, 'result')
  return (await withoutStripped(value, run, { schema, isKept, isFilter: true })).sent
}

/** Hides all of a validator except its JSON Schema, as the converter of Valibot does. */
const converted = (schema) => ({ '~standard': schema['~standard'] })

const SENT = { name: 'Ada', sum: '1.5' }
const ROW = { ...SENT, hash: 'x' }

const Zod = z.object({ name: z.string(), sum: z.string().transform(box) })
const Zod3 = z3.object({ name: z3.string(), sum: z3.string().transform(box) })
const Valibot = v.object({ name: v.string(), sum: v.pipe(v.string(), v.transform(box)) })
const Ark = type({ '+': 'delete', name: 'string', sum: type('string').pipe(box) })

function testEach(sentence, schemas, given, sent = given) {
  t.test(sentence, async (t) => {
    for (const [name, schema] of Object.entries(schemas))
      t.strictSame(await sentOf(schema, given), sent, name)
  })
}

testEach(
  'an ordinary object strips a field beside an instance',
  {
    Zod,
    Zod3,
    Valibot,
    Ark,
    mini: mini.object({ name: mini.string(), sum: mini.pipe(mini.string(), mini.transform(box)) }),
    'JSON Schema': converted(Zod),
    function: Zod.extend({ sum: z.string().transform((sum) => () => sum) }),
    asynchronous: Zod.refine(async () => true),
    'absent field': Zod.extend({ note: z.string().optional() }),
    wrapped: Zod.readonly().nullable().default(null),
    'wrapped by Valibot': v.nullish(v.lazy(() => Valibot)),
    'wrapped by Zod 3': z3.lazy(() => Zod3.brand().optional()).pipe(z3.any()),
    'or a string': z.union([z.string(), Zod]),
    'or null': Ark.or('null'),
    intersection: Zod.pick({ name: true })
      .and(z.object({ sum: z.string() }))
      .transform(box),
    preprocessed: z.preprocess(same, Zod),
    'preprocessed by Valibot': v.pipe(v.unknown(), v.transform(same), Valibot),
  },
  ROW,
  SENT,
)

testEach(
  'an object that becomes an instance strips a field, and keeps those that it declares',
  {
    Zod: Zod.transform(keep),
    Zod3: Zod3.transform(box),
    Valibot: v.pipe(Valibot, v.transform(box)),
    Ark: Ark.pipe(box),
    'any value': z.object({ name: z.any(), sum: z.any() }).transform(box),
  },
  ROW,
  SENT,
)

testEach(
  'a field goes although the class has one of its name',
  { Zod: z.object({ name: z.string() }).transform((row) => new User(row)) },
  { name: 'Ada', hash: 'x' },
  { name: 'Ada' },
)

const nested = (row) => [{ list: [row], byName: { ada: row } }]
const ZodNested = z.tuple([z.looseObject({ list: Zod.array(), byName: z.record(z.string(), Zod) })])
testEach(
  'a field goes at any depth',
  {
    Zod: ZodNested,
    Zod3: z3.object({ list: Zod3.array(), byName: z3.record(Zod3) }).array(),
    Valibot: v.tuple([v.object({ list: v.array(Valibot), byName: v.record(v.string(), Valibot) })]),
    Ark: type([{ list: Ark.array(), byName: { '[string]': Ark } }]),
    'JSON Schema': converted(ZodNested),
  },
  nested(ROW),
  nested(SENT),
)

testEach(
  'a field goes from the items of a Map and a Set',
  {
    Zod: z.map(z.string(), z.set(Zod)),
    Valibot: v.map(v.string(), v.set(Valibot)),
  },
  new Map([['a', new Set([ROW])]]),
  new Map([['a', new Set([SENT])]]),
)

const Tree = Zod.extend({ child: z.lazy(() => Tree).optional() })
const { tree } = scope({
  tree: { '+': 'delete', name: 'string', sum: ['string', '=>', box], 'child?': 'tree' },
}).export()
testEach(
  'a field goes from a recursive type',
  { Zod: Tree, 'JSON Schema': converted(Tree), Ark: tree },
  { ...ROW, child: ROW },
  { ...SENT, child: SENT },
)

const zodMembers = [
  Zod.extend({ name: z.literal('Bob'), hash: z.string() }),
  Zod.extend({ name: z.literal('Ada') }),
]
const valibotMembers = [
  v.object({ ...Valibot.entries, name: v.literal('Bob'), hash: v.string() }),
  v.object({ ...Valibot.entries, name: v.literal('Ada') }),
]
testEach(
  'a field goes from the member of a union that does not declare it',
  {
    discriminated: z.discriminatedUnion('name', zodMembers).array(),
    Zod: z.union(zodMembers).array(),
    'JSON Schema': converted(z.union(zodMembers).array()),
    variant: v.array(v.variant('name', valibotMembers)),
    Valibot: v.array(v.union(valibotMembers)),
    Ark: Ark.merge({ '+': 'delete', name: '"Bob"', hash: 'string' })
      .or(Ark.merge({ '+': 'delete', name: '"Ada"' }))
      .array(),
  },
  [ROW, { ...ROW, name: 'Bob' }],
  [SENT, { ...ROW, name: 'Bob' }],
)

const Kept = z.object({ name: z.string(), doc: z.instanceof(Box) })
testEach(
  'a validator that keeps its input gets all of it',
  {
    Zod: z.custom().transform(keep),
    Zod3: z3.custom().transform(keep),
    Valibot: v.pipe(v.custom(same), v.transform(keep)),
    Ark: type('object').pipe(keep),
    'JSON Schema': converted(z.custom().transform(keep)),
    'Ark without delete': type({ name: 'string' }).pipe(keep),
    loose: Zod.loose().transform(keep),
    'loose JSON Schema': converted(Zod.loose().transform(keep)),
    'loose in Valibot': v.pipe(v.looseObject({}), v.transform(box)),
    preprocessed: z.preprocess(keep, Kept),
    'changed in place': z.preprocess((row) => Object.assign(row, { doc: box(row) }), Kept),
    intersection: Zod.and(z.custom().transform((row) => ({ doc: box(row) }))),
    'a fallback takes it': z
      .union([Zod.extend({ name: z.literal('Bob').catch('Bob'), hash: z.string() }), Zod])
      .transform(box),
  },
  ROW,
)

testEach(
  'a field goes beside a part that is kept whole',
  {
    Zod: z.object({
      row: z.custom().transform(keep),
      copy: z.any().transform((one) => structuredClone(one)),
    }),
    Valibot: v.object({ row: v.pipe(v.any(), v.transform(keep)), copy: v.any() }),
  },
  { row: ROW, copy: ROW, hash: 'x' },
  { row: ROW, copy: ROW },
)

testEach(
  'a field stays if a function before the object reads it',
  { Zod: z.preprocess(({ name, sum, hash }) => ({ name, sum: sum + hash }), Zod) },
  ROW,
)

t.test('a field stays if its owner keeps it', async (t) => {
  const isKept = (path) => path.join() === '0,hash'
  t.strictSame(await sentOf(Zod.array(), [ROW, ROW], isKept), [ROW, SENT])
})
