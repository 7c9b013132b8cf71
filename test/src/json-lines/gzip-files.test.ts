import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import t from 'tap'
import { unpackStream, unpackWhole } from '../../../src/json-lines/gzip-files.ts'

const streamed = (bytes, path) => buffer(unpackStream(Readable.from([bytes]), path))

t.test('a file is unpacked only if its name ends in .gz', async (t) => {
  const packed = Buffer.concat([gzipSync('one '), gzipSync('two')])
  t.equal(String(await streamed(packed, 'a.gz')), 'one two')
  t.equal(String(unpackWhole(packed, 'A.GZ', 100)), 'one two')
  t.same(await streamed(packed, 'a.json'), packed)
  t.equal(unpackWhole(packed, 'a.json', 100), packed)
})

t.test('a truncated file is read as far as possible', async (t) => {
  const lines = Array.from({ length: 5_000 }, (_, index) => `${index ** 3}`).join('\n')
  const text = String(await streamed(gzipSync(lines).subarray(0, 9_000), 'a.gz'))
  t.ok(text.length > 5_000 && lines.startsWith(text))
})

t.test('a damaged file is named', async (t) => {
  await t.rejects(streamed(Buffer.from('plain'), 'a.gz'), /a\.gz is damaged: gzip reports /)
})
