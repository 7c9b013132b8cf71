/** The fields of a record arrive readably, and only what is too large is shortened. */

import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import t from 'tap'
import { convertedJsonFor } from '../../../protocol/log/fields.ts'
import { decodeLog, encodeLog, jsonFor, type LogFields } from '../../../protocol/log/log.ts'
import { plainJsonOf } from '../../../protocol/log/plain-fields.ts'
import { holds } from '../../support/holds.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { NODE } from '../../support/log.ts'

const HEAD = { version: 2, level: 1, event: 16, epoch: 1, sequence: 1, timeMs: 1 } as const
const RECORD = { ...HEAD, node: NODE, peer: undefined, group: '', text: '', fields: undefined }

/** The fields as a collector reads them. It throws if they exceed a limit. */
function arrived(fields: object): LogFields {
  return decodeLog([encodeLog(RECORD, jsonFor(fields as LogFields))]).fields
}

const numbers = (length: number) => Array.from({ length }, (_, index) => index)
const tantrum = () => {
  throw new Error('a tantrum')
}

t.test('an error keeps its name, message, stack, fields and causes (log.md 4.4)', async (t) => {
  const cause = new AggregateError([runInNewContext('new TypeError("far")'), 7], 'all failed')
  const error = Object.assign(new RangeError('stuck', { cause }), { code: 'EIO', bus: 2 })
  t.match(arrived({ error }).error, {
    ...{ name: 'RangeError', message: 'stuck', stack: error.stack, code: 'EIO', bus: 2 },
    cause: { message: 'all failed', errors: wholeList([{ name: 'TypeError', message: 'far' }, 7]) },
  })
  t.match(arrived(error), { message: 'stuck' }, 'also in place of the fields')
})

t.test('an error with toJSON() keeps its stack, and hides what it hides', async (t) => {
  const error = Object.assign(new Error('no'), { token: 'x', toJSON: () => ({ status: 401 }) })
  t.same(arrived({ error }).error, {
    name: 'Error',
    message: 'no',
    stack: error.stack,
    status: 401,
  })
})

t.test('values that JSON does not have arrive readably (log.md 4.4)', async (t) => {
  class Sensor {
    readonly pin = 4
  }
  class Lock {}

  const circle: { self?: unknown } = {}
  circle.self = circle
  const shared = { a: 1 }
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()

  t.equal(jsonFor(undefined), '')
  t.match(arrived({ proxy }), { proxy: /^\[unreadable: TypeError/ })

  for (const [value, wanted] of [
    [new Map([['north', 21]]), { north: 21 }],
    [new Map([[1, 'one']]), [[1, 'one']]],
    [new Set(['a']), ['a']],
    [Number.NaN, 'NaN'],
    [Number.NEGATIVE_INFINITY, '-Infinity'],
    [Buffer.from([1, 255]), '[2 bytes: 01ff]'],
    [new ArrayBuffer(1), '[1 bytes: 00]'],
    [Float32Array.of(1.5), [1.5]],
    [new Date(0), '1970-01-01T00:00:00.000Z'],
    [new Date(Number.NaN), 'Invalid Date'],
    [new Sensor(), { pin: 4 }],
    [new Lock(), '[Lock]'],
    [/a+/, '/a+/'],
    [Object('boxed'), 'boxed'],
    [Symbol('it'), 'Symbol(it)'],
    [tantrum, '[function tantrum]'],
    [{ gone: undefined, list: [undefined] }, { list: [null] }],
    [circle, { self: '[circular]' }],
    [
      { one: shared, other: shared },
      { one: shared, other: shared },
    ],
    [{ toJSON: tantrum }, '[unreadable: Error: a tantrum]'],
  ]) {
    t.strictSame(arrived({ value, other: 1 }), { value: wanted, other: 1 })
  }

  const fields = Object.defineProperty({ other: 1 }, 'bad', { get: tantrum, enumerable: true })
  t.same(arrived(fields), { other: 1, bad: '[unreadable: Error: a tantrum]' })
  t.same(arrived(new Set([1])), { value: [1] })
})

t.test(
  'only the field that is too large is shortened, and it is marked (log.md 4.4)',
  async (t) => {
    const error = new Error('stuck')
    const others = { error, rooms: numbers(40), note: 'n'.repeat(3_000) }
    const whole = arrived(others)
    const endless = (): object => ({ toJSON: () => ({ a: endless(), b: endless() }) })
    for (const [large, mark] of [
      [numbers(10_000), /^\[0,1,2,.*,"… 9\d{3} more"\]$/],
      [new Array(2 ** 32 - 1), /"… \d{10} more"\]$/],
      [numbers(300).map((id) => ({ id, on: true })), /"on":true\},"… \d+ more"\]$/],
      [numbers(200).map(() => 'x'.repeat(1_000)), /x","… \d+ more"\]$/],
      [new Map(numbers(1_000).map((id) => [`k${id}`, id])), /"…":"\d+ more"\}$/],
      ['😀\n'.repeat(1_000_000), /^"(😀|\\n){500,}…(😀|\\n){500,}"$/u],
      [new Uint8Array(10_000_000), /^"\[10000000 bytes: 0+…\]"$/],
      [JSON.parse(`${'['.repeat(20)}${']'.repeat(20)}`), /^\[{7}"\[1 items …\]"\]{7}$/],
      [endless(), /\[Object …\]/],
    ] as const) {
      const { large: shortened, ...rest } = arrived({ large, ...others })
      t.strictSame(rest, whole)
      t.match(JSON.stringify(shortened), mark)
    }
  },
)

t.test('a large field of an error leaves its stack and its cause whole', async (t) => {
  const cause = Object.assign(new Error('why'), { stack: 'at cause\n'.repeat(500) })
  const error = Object.assign(new Error('no', { cause }), {
    stack: 'at error\n'.repeat(500),
    rows: numbers(999),
  })
  t.match(arrived({ error }).error, { stack: error.stack, cause: { stack: cause.stack } })
})

t.test('an error during a disposal keeps the one that it has suppressed', async (t) => {
  const hidden = { error: { value: new Error('close') }, suppressed: { value: new Error('use') } }
  const error = Object.defineProperties(new Error('suppressed'), hidden)
  t.match(arrived({ error }).error, { error: { message: 'close' }, suppressed: { message: 'use' } })
})

t.test('fields that just fit stay whole (log.md 4.3)', async (t) => {
  for (const fields of [{ list: numbers(255) }, { a: ['x'.repeat(16_384 - 10)] }]) {
    t.strictSame(arrived(fields), fields)
  }
})

const large = fc.oneof(
  fc.anything({
    withMap: true,
    withSet: true,
    withBigInt: true,
    withTypedArray: true,
    maxDepth: 9,
  }),
  fc.tuple(fc.string({ unit: 'binary' }), fc.nat(3_000)).map(([text, count]) => text.repeat(count)),
)
const repeated = fc.tuple(large, fc.nat(300), fc.nat(300)).map(([value, count, length]) => {
  const entries = numbers(count).map((index) => [`${index}${'ß'.repeat(length)}`, value])
  return length % 2 === 0 ? entries : Object.fromEntries(entries)
})
holds(
  t,
  'a collector accepts the JSON of any fields (log.md 4.3)',
  fc.dictionary(fc.string(), fc.oneof(large, repeated)),
  (fields) => arrived(fields) !== undefined,
)

t.test('a key stays if it fits to the last byte', async (t) => {
  // An entry needs 4 + 161 + 32 bytes. 83 of them, a brace and the marker of the rest fill 16 KiB.
  const keys = numbers(200).map((index) => String(index).padStart(161, 'k'))
  const fields = arrived(Object.fromEntries(keys.map((key) => [key, 'x'.repeat(100)])))
  t.equal(keys.filter((key) => key in fields).length, 83)
})

t.test('a long error keeps its first and last line, and its stack (log.md 4.4)', async (t) => {
  const output = `${'a frame is done\n'.repeat(5_000)}no space left`
  const convertVideo = () => Object.assign(new Error(`ffmpeg has failed\n${output}`), { output })
  t.match(arrived({ error: convertVideo() }).error, {
    message: /^ffmpeg has failed\n.*….*no space left$/s,
    stack: /no space left\n +at convertVideo/,
    output: /no space left$/,
  })
})

t.test('the fast path gives what the conversion gives (log.md 4.4)', async (t) => {
  const hide = (text) => text.replace('a', '*')
  const errors = fc
    .tuple(fc.string(), fc.jsonValue())
    .map(([message, cause]) => Object.assign(new Error(message, { cause }), { stack: 'E: 1' }))
  const values = fc.oneof(fc.jsonValue(), fc.anything(), errors)
  for (const rules of [undefined, hide]) {
    holds(t, rules ? 'with a secret' : 'without', fc.dictionary(fc.string(), values), (fields) => {
      const json = plainJsonOf(fields, rules)
      return json === undefined || json === convertedJsonFor(fields, rules)
    })
  }
})
