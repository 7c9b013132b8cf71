/** JSON of others is parsed within limits, and without rounding. */

import t from 'tap'
import { heapBytesOf, parseForeignJson } from '../../../protocol/base/untrusted-json.ts'

t.test('only integers that a number would round become texts', async (t) => {
  const kept = [2 ** 53, 1e20, 0.12345678901234568, 'a"12345678901234567891\\']
  t.strictSame(parseForeignJson(JSON.stringify(kept), 1_000), kept)
  const json = String.raw`["\\",9007199254740993,-12345678901234567891]`
  t.strictSame(parseForeignJson(json, 1_000), ['\\', '9007199254740993', '-12345678901234567891'])
})

t.test('a long integer is found at any depth, and beside long decimals', async (t) => {
  const json = '{"a":0.30000000000000004,"b":[{"c": -9007199254740993}]}'
  t.strictSame(parseForeignJson(json, 1_000), { a: 0.1 + 0.2, b: [{ c: '-9007199254740993' }] })
  t.equal(parseForeignJson('9'.repeat(400), 1_000), '9'.repeat(400))
})

t.test('JSON beyond the limits is refused before it is parsed', async (t) => {
  t.throws(() => parseForeignJson('['.repeat(2_000), 1e6), {
    name: 'RangeError',
    message: /nesting/,
  })
  t.throws(() => parseForeignJson(`[${'0,'.repeat(600)}`, 2_000), { message: /601 values/ })
  t.equal(parseForeignJson(`"${'x'.repeat(2_000)}"`, 1e6).length, 2_000)
})

t.test('the memory of a value grows with its texts and its items', async (t) => {
  t.ok(heapBytesOf({ text: 'x'.repeat(1_000) }) > 2_000)
  t.ok(heapBytesOf(Array.from({ length: 100 }, () => ({ none: null }))) > 5_000)
})
