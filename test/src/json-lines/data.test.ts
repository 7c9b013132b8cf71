/** The data of calls as JSON. */

import t from 'tap'
import { dataFromJson, valueToJson } from '../../../src/json-lines/data.ts'
import { formatLine } from '../../../src/json-lines/event-lines.ts'

t.test('everything that a call can return has a form in JSON', async (t) => {
  for (const [value, json] of [
    [[2n ** 64n, 2n], '[18446744073709551616,2]'],
    [[Number.NaN, -1 / 0, undefined], '["NaN","-Infinity",null]'],
    [new Date(0), '"1970-01-01T00:00:00.000Z"'],
    [new Map([['a', new Set([1n])]]), '[["a",[1]]]'],
    [
      Object.assign(new TypeError('no'), { code: 7 }),
      '{"code":7,"name":"TypeError","message":"no"}',
    ],
    [{ a: [Buffer.of(1), Uint8Array.of(2).buffer] }, '{"a":[{"base64":"AQ=="},{"base64":"Ag=="}]}'],
    [[Float32Array.of(1.5, Number.NaN), BigInt64Array.of(-1n)], '[[1.5,"NaN"],[-1]]'],
    [new Int8Array(10_000), `[${Array(10_000).fill(0)}]`],
  ]) {
    t.equal(formatLine({ value: valueToJson(value) }), `{"value":${json}}\n`)
  }
})

t.test('bytes are read at any depth, and no key reaches a prototype', async (t) => {
  const data = dataFromJson(JSON.parse('[{"__proto__":{"base64":"AQ=="}},{"base64":"?","a":1}]'))
  t.strictSame(Object.entries(data[0]), [['__proto__', Buffer.of(1)]])
  t.strictSame(data[1], { base64: '?', a: 1 })
  t.throws(() => dataFromJson([{ base64: '?' }]), /no base64/)
})
