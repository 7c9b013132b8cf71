/** The messages about live values. */

import t from 'tap'
import {
  decodeValue,
  decodeValues,
  encodeValue,
  encodeValues,
  VALUES_BYTES_MAX,
  VALUES_OVERHEAD_BYTES,
} from '../../../protocol/values/values.ts'

const utf8 = (text: string) => new TextEncoder().encode(text)
const deep = (depth: number) => `${'['.repeat(depth)}${']'.repeat(depth)}`

/**
 * Worked by hand from the grammar: door is "open" since 258 ms and stays for 1 s, and temperature
 * was taken back.
 */
const MESSAGE = Uint8Array.from([
  ...[2, 4, ...utf8('door'), 0, 0, 0, 7, 1, ...utf8('"open"'), 0, 0, 1, 2, 0, 0, 3, 232],
  ...[11, ...utf8('temperature'), 0, 0, 0, 0],
])

t.test('a message is encoded as its grammar says', async (t) => {
  const message = {
    isAll: false,
    entries: [
      { key: 'door', data: Uint8Array.from([1, ...utf8('"open"')]), ageMs: 258, keepMs: 1_000 },
      { key: 'temperature', data: undefined, ageMs: 0, keepMs: 0 },
    ],
  }
  t.same(encodeValues(message), MESSAGE)
  t.same(decodeValues([MESSAGE]), message)
  t.same(decodeValues([Uint8Array.of(1)]), { isAll: true, entries: [] })
})

t.test('a message that does not match the grammar is refused (values.md 3.1)', async (t) => {
  const refused = { name: 'WireError', rule: 'values.md 3.1' }
  for (const frames of [
    [],
    [MESSAGE, MESSAGE],
    [Uint8Array.of()],
    [Uint8Array.of(3)],
    [Uint8Array.of(1, 0, 0, 0, 0, 0)],
    [Uint8Array.from([...MESSAGE, ...MESSAGE.subarray(1)])],
    [new Uint8Array(VALUES_BYTES_MAX + VALUES_OVERHEAD_BYTES + 1).fill(1)],
  ]) {
    t.throws(() => decodeValues(frames), refused)
  }
  for (let length = 2; length < MESSAGE.length; length++) {
    // After the first entry, the message could end.
    if (length === 25) continue
    t.throws(() => decodeValues([MESSAGE.subarray(0, length)]), refused, `${length} bytes`)
  }
  for (const data of ['', '\u0001', '\u0001{', '\u0003x', `\u0001${deep(129)}`]) {
    t.throws(() => decodeValue(utf8(data)), refused, data.slice(0, 9))
  }
})

t.test('a value is JSON data or bytes', async (t) => {
  const brackets = ['['.repeat(300), '\\"[{'.repeat(100)]
  for (const value of [0, '', null, false, 'ä', { a: [1, { b: 2 }] }, brackets]) {
    t.same(decodeValue(encodeValue(value) as Uint8Array), value)
  }
  const bytes = Uint8Array.of(1, 2, 3)
  t.same(decodeValue(encodeValue(bytes) as Uint8Array), bytes)
  t.same(decodeValue(encodeValue(JSON.parse(deep(128))) as Uint8Array), JSON.parse(deep(128)))
  const circular: unknown[] = []
  circular.push(circular)
  for (const value of [undefined, Number.NaN, 1n, () => 1, circular, JSON.parse(deep(129))]) {
    t.equal(encodeValue(value), undefined)
  }
})
