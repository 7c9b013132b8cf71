/** Splitting bytes into lines. */

import t from 'tap'
import { type BadLine, readLines } from '../../../src/json-lines/line-reader.ts'

async function linesOf(chunks: readonly Uint8Array[], lineBytesMax = 100): Promise<string[]> {
  const lines: string[] = []
  for await (const batch of readLines(feed(chunks), lineBytesMax)) {
    lines.push(...batch.map(describe))
  }
  return lines
}

function describe(line: string | BadLine): string {
  return typeof line === 'string' ? line : `! ${line.message}: ${line.beginning}`
}

async function* feed(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  yield* chunks
}

t.test('lines do not depend on how the bytes are split', async (t) => {
  const octets = Buffer.from('one\n\ntwö €\r\n\u{1f600}\rfour\r\r\n\n\rlast')
  const expected = ['one', '', 'twö €', '\u{1f600}', 'four', '', '', '', 'last']
  t.same(await linesOf([octets]), expected, 'whole')
  t.same(await linesOf([...octets].map((octet) => Buffer.of(octet))), expected, 'one by one')
  for (let index = 0; index < octets.length; index++) {
    t.same(await linesOf([octets.subarray(0, index), octets.subarray(index)]), expected)
  }
})

t.test('a line is returned as soon as it ends', async (t) => {
  let asked = 0
  const input = (async function* () {
    for (const text of ['one\r', '\ntwo\n']) {
      asked++
      yield Buffer.from(text)
    }
  })()
  const lines = readLines(input, 100)
  t.same((await lines.next()).value, ['one'])
  t.equal(asked, 1)
  t.same((await lines.next()).value, ['two'])
})

t.test('a line with zero bytes, as in UTF-16 without a mark, is refused singly', async (t) => {
  t.same(await linesOf([Buffer.from('a\0\nb')]), [
    '! this line is not UTF-8: save it as UTF-8: a\0',
    'b',
  ])
})

t.test('a byte order mark in the middle of joined files is ignored', async (t) => {
  t.same(await linesOf([Buffer.from('\ufeffone\n\ufefftwo')]), ['one', 'two'])
})

t.test('an empty input has no lines, and the last line feed starts none', async (t) => {
  t.same(await linesOf([]), [])
  t.same(await linesOf([Buffer.from('one\n')]), ['one'])
})

t.test('a bad line is reported with its beginning, and the next is read', async (t) => {
  const long = Buffer.from(`${'x'.repeat(101)}\r\n${'y'.repeat(100)}\n`)
  const tooLong = '! this line is too long: the limit is 100 bytes: '
  const expected = [tooLong + 'x'.repeat(101), 'y'.repeat(100)]
  t.same(await linesOf([long]), expected)
  t.same(await linesOf([...long].map((octet) => Buffer.of(octet))), expected)
  t.same(await linesOf([Buffer.of(0x61, 0xc3, 0x0d, 0x0a, 0x61)]), [
    '! this line is not UTF-8: save it as UTF-8: a\ufffd',
    'a',
  ])
})

t.test('only the beginning of a bad line is kept', async (t) => {
  const long = Buffer.from('x'.repeat(5_000))
  const [line = ''] = await linesOf([long.subarray(0, 50), long])
  t.ok(line.endsWith(`: ${'x'.repeat(1_024)}`))
  const [foreign = ''] = await linesOf([Buffer.of(0xff, ...long, 0x0a)], 10_000)
  t.ok(foreign.endsWith(`: \ufffd${'x'.repeat(1_023)}`))
})
