import t from 'tap'
import { fromUtf8, utf8 } from '../../../protocol/base/bytes.ts'
import { encodeExactShout, readableContent } from '../../../protocol/services/exact-shouts.ts'

t.test('exact data is shown as text (calls.md 5.4)', async (t) => {
  const value = {
    at: [new Date(0), new Date(Number.NaN)],
    odd: [5n, Number.NaN, undefined, new Error('no')],
    more: [new Map([['a', new Set([1])]]), new Uint8Array(2)],
  }
  t.strictSame(readableContent(encodeExactShout(value)).map(fromUtf8), [
    '{"at":[Date(1970-01-01T00:00:00.000Z),Date(invalid)],"odd":[5n,NaN,undefined,Error("no")],"more":[Map([["a",Set([1])]]),Uint8Array(2 bytes)]}',
  ])
})

t.test('other, unreadable and too deeply nested content is shown as it is', async (t) => {
  for (const content of [[], [utf8('hello')], [utf8('\x01{')], [utf8(`\x01${'['.repeat(2_000)}`)]])
    t.equal(readableContent(content), content)
})
