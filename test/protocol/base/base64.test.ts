import t from 'tap'
import { fromBase64, textFromPastedBase64, toBase64 } from '../../../protocol/base/base64.ts'

t.test('a long view has the same base64 with and without Buffer', async (t) => {
  const bytes = Uint8Array.from({ length: 20_000 }, (_, index) => index).subarray(1)
  const expected = Buffer.from(bytes).toString('base64')
  t.equal(toBase64(bytes), expected)
  t.equal(Buffer.compare(fromBase64(expected), bytes), 0)

  const original = globalThis.Buffer
  let inBrowser: string
  try {
    globalThis.Buffer = undefined
    inBrowser = toBase64(bytes)
  } finally {
    globalThis.Buffer = original
  }
  t.equal(inBrowser, expected)
})

t.test('only pasted base64 may have quotes and the alphabet of URLs', async (t) => {
  const pasted = '"Pj4- Pz8_"'
  t.throws(() => fromBase64(pasted))
  t.equal(textFromPastedBase64(pasted), '>>>???')
  t.equal(textFromPastedBase64('{}'), '')
})
