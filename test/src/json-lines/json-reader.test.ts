/** JSON of other programs: its limits, its numbers, and long content. */

import t from 'tap'
import { fromStrictBase64, parseJson, salvageFields } from '../../../src/json-lines/json-reader.ts'

const parse = (json, bytesMax = 2_000) => parseJson(Buffer.from(json), bytesMax)

t.test('JSON above a limit is refused before it is parsed', async (t) => {
  t.throws(() => parse(`"${'x'.repeat(2_000)}`), /2001 bytes of JSON.*--json-bytes-max/)
  t.throws(() => parse(`[${'0,'.repeat(200)}`), /201 values.*--json-bytes-max/)
  t.throws(() => parse('['.repeat(1_001), 1e6), /1000 levels of nesting$/)
})

t.test('content and base64 do not count, however their writer escapes them', async (t) => {
  const text = 'aä"\\\n€\u{1f600}'.repeat(30_001)
  const ascii = JSON.stringify(text).replace(
    /[^ -~]/g,
    (half) => `\\u${half.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
  const bytes = Buffer.alloc(100_000, 0xff)
  const base64 = bytes.toString('base64').replaceAll('/', '\\/')
  const { content, args } = parse(
    `{"content" : [${JSON.stringify(text)}, ${ascii}, "short"], "args": [{ "base64": "${base64}" }]}`,
  )
  t.ok(content[0].equals(Buffer.from(text)))
  t.ok(content[1].equals(Buffer.from(text)))
  t.equal(content[2], 'short')
  t.ok(args[0].equals(bytes))
  for (const value of [{ content: text }, { base64: text, more: 1 }]) {
    t.throws(() => parse(JSON.stringify({ value })), /bytes of JSON/)
  }
  t.throws(() => parse(JSON.stringify({ base64: text })), /no base64/)
})

t.test('a number that would lose digits is refused', async (t) => {
  for (const number of [
    ...['9007199254740993', '-89490200001234567891', '1152921504606846976', '9007199254740993.0'],
    ...['1234567890.98765432101', '1e400', '1e-400', '1'.repeat(500)],
  ]) {
    t.throws(() => parse(`{"a":[${number}]}`), /would become/, number.slice(0, 30))
  }
  t.same(parse('["89490200001234567891"]'), ['89490200001234567891'])
})

t.test('doubles pass as any language prints them', async (t) => {
  for (const number of [
    ...['9007199254740991', '1e22', '1E+2', '-0.0', '21.500000000000000000', '5e-324'],
    ...['1700000000.123456789', '3.14159265358979323846'],
    ...['0.10000000000000001', '0.10000000000000000555', '9.9999999999999992e+22'],
  ]) {
    t.equal(parse(number), Number(number), number)
  }
})

t.test('wrong base64 is refused, also a long run of padding', async (t) => {
  for (const wrong of ['A', 'AB', 'a b', 'AA==AA', '-_-_', `${'='.repeat(5_000_000)}x`]) {
    t.equal(fromStrictBase64(wrong), undefined, wrong.slice(0, 9))
  }
})

t.test('the id of a refused command is found', async (t) => {
  const json = `{"call":"a.b","args":[{"id":1},${'['.repeat(2_000)}${']'.repeat(2_000)}],"id" : "x"`
  t.strictSame(salvageFields(Buffer.from(json), ['id', 'answer', 'args']), { id: 'x' })
})
