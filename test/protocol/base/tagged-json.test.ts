/** Exact data arrives as what it is, or is refused by name. */

import { isDeepStrictEqual } from 'node:util'
import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import { decodeCallMessage, encodeCallMessage } from '../../../protocol/services/calls.ts'
import { holds } from '../../support/holds.ts'

const encode = (value) => encodeCallMessage({ type: 'value', id: 1, value })
const travel = (value) => decodeCallMessage(encode(value)).value
const decode = (json, ...frames) =>
  decodeCallMessage([Uint8Array.of(8, 0, 0, 0, 0, 0, 0, 0, 1, 1, ...utf8(json)), ...frames])

t.test('any mixture of the types arrives as it was sent (calls.md 5.2)', async (t) => {
  const anything = fc.anything({
    key: fc.oneof(fc.string(), fc.constantFrom('~', '~Date', '~~Date', '__proto__', '7')),
    ...{ withBigInt: true, withMap: true, withSet: true, withTypedArray: true, maxDepth: 3 },
    values: [
      fc.constantFrom(undefined, null, true, -0),
      fc.double(),
      fc.string(),
      fc.date({ noInvalidDate: true }),
    ],
  })
  holds(t, 'it is equal', anything, (value) => isDeepStrictEqual(travel(value), value))
})

t.test('binary data keeps its class and its own bytes', async (t) => {
  const { buffer } = Uint8Array.from({ length: 32 }, (_, index) => index)
  for (const value of [
    ...[
      buffer,
      Buffer.from(buffer, 3, 4),
      new Uint8Array(buffer, 1, 2),
      new DataView(buffer, 1, 3),
    ],
    ...[new Float64Array(buffer, 8, 2), new BigInt64Array(buffer, 8, 1)],
  ]) {
    t.ok(isDeepStrictEqual(travel(value), value), value.constructor.name)
  }
})

t.test('an error keeps all but its stack', async (t) => {
  class Overheat extends Error {
    name = 'Overheat'
    degrees = 99
  }
  const error = travel(new TypeError('wrong', { cause: new Overheat('fan') }))
  t.ok(error instanceof TypeError)
  t.equal(error.stack, 'TypeError: wrong')
  t.ok(error.cause instanceof Error)
  t.same([error.cause.name, error.cause.message, error.cause.degrees], ['Overheat', 'fan', 99])
  t.equal(travel(new AggregateError([new Error('one')])).errors[0].message, 'one')
})

t.test('toJSON(), classes of fields and data of another vm context travel', async (t) => {
  class Account {
    pin = '0000'
    toJSON() {
      return { since: new Date(0) }
    }
  }
  class Point {
    x = 1
  }
  t.strictSame(travel([new Account(), new Point()]), [{ since: new Date(0) }, { x: 1 }])
  const foreign = travel(runInNewContext('({ at: new Date(NaN), error: new Error("a") })'))
  t.ok(Number.isNaN(foreign.at.getTime()) && foreign.error instanceof Error)
})

t.test('what cannot travel is named, with its place', async (t) => {
  class Lamp {
    on = true
    toggle() {}
  }
  class Dimmer extends Lamp {}
  class Rows extends Array {}
  for (const [value, name] of [
    [new Dimmer(), 'an instance of Dimmer'],
    [new URL('http://a/'), 'an instance of URL'],
    [new Rows(), 'an instance of Rows'],
    [/a/, 'an instance of RegExp'],
    [() => {}, 'a function'],
    [Symbol('a'), 'a symbol'],
    [10n ** 10_000n, 'a bigint of more than 10000 digits'],
  ]) {
    t.throws(() => encode([{ it: value }]), { message: `${name} at [0].it cannot travel: ` })
  }
})

t.test('wrong tags make a message unreadable (calls.md 5.2)', async (t) => {
  const bytes = new Uint8Array(3)
  t.same(decode('{"~Uint8Array":0}', bytes).value, bytes)
  for (const json of [
    ...['{"~Function":"a"}', '{"~number":1}', '{"~bigint":"0x1"}', '{"~Date":"1970"}'],
    ...['{"~Map":[1]}', '{"~Set":1}', '{"~Error":{"name":"a"}}', '{"~Int16Array":0}'],
    ...['{"~Buffer":1}', '[{"~Buffer":0},{"~Buffer":0}]'],
  ]) {
    t.equal(decode(json, bytes), undefined, json)
  }
})

t.test('what is slow to read is limited on both sides (calls.md 5.3)', async (t) => {
  const numbers = Array.from({ length: 10_000 }, (_, index) => index)
  const full = new Map(numbers.map((number) => [number, 1]))
  t.equal(travel([full, new Set(numbers.map(String))])[0].size, 10_000)
  for (const more of [new Set([1n]), new Error('a')]) {
    t.throws(() => encode([full, more]), { message: /^more than 10000 errors .* at \[1\]/ })
  }
  t.equal(decode(`{"~Set":[${numbers},-1]}`), undefined)
})

t.test('the toJSON() of a program counts for any type, in both forms', async (t) => {
  const hiding = (Class, ...args) => {
    class Hiding extends Class {
      toJSON() {
        return 'hidden'
      }
    }
    return new Hiding(...args)
  }
  const tagged = { [Symbol.toStringTag]: 'Decimal', toJSON: () => 'hidden' }
  const proxy = new Proxy({}, { get: (_, key) => tagged[key] })
  const values = [hiding(Date, 0), hiding(Uint8Array, 2), hiding(Map), tagged, proxy]
  t.same(travel(values), new Array(5).fill('hidden'))
})
