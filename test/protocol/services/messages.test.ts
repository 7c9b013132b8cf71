/** The messages of calls, and what is no such message. */

import { isDeepStrictEqual } from 'node:util'
import fc from 'fast-check'
import t from 'tap'
import {
  type CallMessage,
  copyCallValue,
  decodeCallMessage,
  encodeCallMessage,
  measureCallMessage,
  THROWN_BYTES_MAX,
} from '../../../protocol/services/calls.ts'
import { holds } from '../../support/holds.ts'

const utf8 = (text: string) => new TextEncoder().encode(text)
/** The head of a message with the id 1, whose value is plain JSON. */
const plainHead = (code: number, rest: string) =>
  Uint8Array.of(code, 0, 0, 0, 0, 0, 0, 0, 1, ...utf8(rest))

const id = fc.maxSafeNat()
const running = fc.nat(0xffff)
const name = fc.string({ maxLength: 80 })
/** JSON data with bytes in it. */
const { data } = fc.letrec<{ data: unknown }>((tie) => ({
  data: fc.oneof(
    { maxDepth: 3 },
    fc.constant(null),
    fc.boolean(),
    fc.integer(),
    fc.string(),
    fc.uint8Array(),
    fc.array(tie('data'), { maxLength: 4 }),
    fc.dictionary(fc.string(), tie('data'), { maxKeys: 4 }),
  ),
}))
const message: fc.Arbitrary<CallMessage> = fc.oneof(
  fc.record({
    ...{ type: fc.constant('call' as const), id, service: name, method: name },
    ...{ value: fc.array(data), isIdempotent: fc.boolean() },
  }),
  fc.record({ type: fc.constantFrom('cancel' as const, 'stream' as const), id }),
  fc.record({ type: fc.constant('more' as const), id, count: running }),
  fc.record({ type: fc.constant('end' as const), id, running }),
  fc.record({ type: fc.constant('value' as const), id, value: data }),
  fc.record({
    ...{ type: fc.constant('result' as const), id, running },
    value: fc.oneof(data, fc.constant(undefined)),
  }),
  fc.record({
    ...{ type: fc.constantFrom('error' as const, 'refusal' as const), id, running },
    ...{ code: name, text: fc.string() },
  }),
)

t.test('messages survive the wire, with bytes anywhere in them (calls.md 1.2)', async (t) => {
  holds(t, 'what was encoded is decoded again', message, (given) =>
    isDeepStrictEqual(decodeCallMessage(encodeCallMessage(given)), plain(given)),
  )
})

/** Objects of fast-check may have no prototype, and those of JSON have one. */
function plain(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(plain)
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) {
    return Object.is(value, -0) ? 0 : value
  }
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, plain(item)]))
}

t.test('anything else is ignored (calls.md 1.1 and 1.2)', async (t) => {
  const given = plainHead(8, '[null,1,{}]')
  t.same(decodeCallMessage([given, utf8('[[0]]'), utf8('x')]), {
    type: 'value',
    id: 1,
    value: [utf8('x'), 1, {}],
  })
  for (const content of [
    [],
    [utf8('')],
    [Uint8Array.of(77, ...new Array(8).fill(0))],
    [given.slice(0, 5)],
    [given.slice(0, -1)],
    [given, utf8('[[0]]')],
    [given, utf8('{'), utf8('x')],
    ...['[[1]]', '[[7]]', '[["__proto__"]]', '[[2,"__proto__","polluted"]]', '[0]', '[null]'].map(
      (paths) => [given, utf8(paths), utf8('x')],
    ),
  ]) {
    t.equal(decodeCallMessage(content), undefined)
  }
  t.notOk('polluted' in {})
  const [call] = encodeCallMessage({ type: 'value', id: 1, value: {} })
  t.equal(decodeCallMessage([Uint8Array.of(1, ...(call?.slice(1) ?? []))]), undefined)
})

t.test(
  'a node cannot announce any number of services, or names of any length (calls.md 1.1)',
  async (t) => {
    const announce = (value) => {
      const content = encodeCallMessage({ type: 'services', id: 0, running: 0, value })
      return decodeCallMessage(content)
    }
    t.match(announce(new Array(1_024).fill('lamp')), { type: 'services' })
    t.equal(announce(new Array(1_025).fill('lamp')), undefined)
    t.match(announce(['x'.repeat(255)]), { type: 'services' })
    t.equal(announce(['x'.repeat(256)]), undefined)
  },
)

t.test('a call in plain JSON is read too (calls.md 5.1)', async (t) => {
  const call = decodeCallMessage([plainHead(1, '\x04lamp\x03set[true]')])
  t.strictSame(call, {
    ...{ type: 'call', id: 1, service: 'lamp', method: 'set' },
    ...{ value: [true], isIdempotent: false },
  })
})

t.test('what is no data cannot be encoded', async (t) => {
  for (const value of [() => {}, Symbol('x')]) {
    t.throws(() => encodeCallMessage({ type: 'value', id: 1, value }), TypeError)
  }
})

t.test('a message is measured without being parsed (calls.md 1.3)', async (t) => {
  const measure = (message) =>
    measureCallMessage(encodeCallMessage({ id: 7, running: 0x5b5b, ...message }))
  const call = { type: 'call', id: 7, service: '[[', method: '"', value: [[1, 2]] }
  t.same(measureCallMessage(encodeCallMessage(call)), {
    ...{ type: 'call', id: 7, json: { bytes: 8, values: 3, depth: 2 } },
    memoryBytes: 14 + 4 * (8 + 3 * 64),
  })
  const value = { a: new Uint8Array(1_000).fill(0x5b) }
  t.same(
    measureCallMessage([plainHead(8, '{"a":null}'), utf8('[["a"]]'), value.a]).json,
    { bytes: 17, values: 6, depth: 2 },
    'with its paths',
  )
  t.match(measure({ type: 'result', value }).json, { values: 8, depth: 2 })
  t.equal(measure({ type: 'error', code: 'a', text: '[[[' }).json.bytes, 0)
  t.equal(measureCallMessage([Uint8Array.of(77, ...new Array(8).fill(0))]), undefined)
})

t.test('a catalog has only what the grammar names (calls.md 1.1)', async (t) => {
  const travel = (value) => {
    const content = [plainHead(12, '\0'.repeat(8) + JSON.stringify(value))]
    t.equal(measureCallMessage(content).json.bytes, JSON.stringify(value).length)
    return decodeCallMessage(content)?.value
  }
  t.same(travel([{ name: 'lamp', isExact: true, methods: ['set'], more: 1 }, { name: 'fan' }]), [
    { name: 'lamp', methods: ['set'] },
    { name: 'fan', methods: null },
  ])
  const many = [{ name: 'lamp', methods: new Array(1_025).fill('set') }]
  for (const wrong of [7, [null], [{ name: 1 }], many]) t.equal(travel(wrong), undefined)
})

t.test('a catalog says that each service takes exact data (calls.md 3.7)', async (t) => {
  const value = [{ name: 'lamp', methods: null }]
  const [head] = encodeCallMessage({ type: 'catalog', id: 0, roomBytes: 5, value })
  t.match(new TextDecoder().decode(head), '[{"name":"lamp","isExact":true,"methods":null}]')
})

t.test('a toJSON() may encode another message meanwhile', async (t) => {
  const toJSON = () => encodeCallMessage({ type: 'cancel', id: 2 }).length
  const content = encodeCallMessage({ type: 'value', id: 1, value: { toJSON } })
  t.same(decodeCallMessage(content), { type: 'value', id: 1, value: 1 })
})

t.test('an error carries what was thrown, unless that is too large (calls.md 5.5)', async (t) => {
  const error = { type: 'error', id: 1, running: 0, code: 'failed', text: 'stuck' }
  const thrownAfter = (thrown) => decodeCallMessage(encodeCallMessage({ ...error, thrown })).thrown
  t.equal(thrownAfter('{"code":"EIO"}'), '{"code":"EIO"}')
  t.equal(thrownAfter(JSON.stringify('x'.repeat(THROWN_BYTES_MAX))), undefined)
})

t.test('a copy of a value has bytes of its own', async (t) => {
  const picture = Uint8Array.of(1, 2)
  const copy = copyCallValue({ picture })
  picture.fill(0)
  t.strictSame(copy, { picture: Uint8Array.of(1, 2) })
})
