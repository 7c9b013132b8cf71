/** Text files as people and programs save them. */

import { gzipSync } from 'node:zlib'
import t from 'tap'
import { decodeStream, decodeText } from '../../../src/json-lines/text-decoding.ts'

const TEXT = '{"text":"Küche 🎵"}\n{"n":2}\n'
const UTF16 = Buffer.from(TEXT, 'utf16le')
const SAVED: Readonly<Record<string, Uint8Array>> = {
  'UTF-8': Buffer.from(TEXT),
  'UTF-8 with a byte-order mark': Buffer.from(`\ufeff${TEXT}`),
  'UTF-16 as PowerShell writes it': Buffer.from(`\ufeff${TEXT}`, 'utf16le'),
  'UTF-16 without a byte-order mark': UTF16,
  'UTF-16 with the high byte first': Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16(),
  'the same without a byte-order mark': Buffer.from(UTF16).swap16(),
  gzip: gzipSync(TEXT),
  'gzip in two parts': Buffer.concat([gzipSync(TEXT.slice(0, 9)), gzipSync(TEXT.slice(9))]),
  'gzip of UTF-16': gzipSync(UTF16),
}

async function* feed(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  yield* chunks
}

async function streamed(chunks: readonly Uint8Array[]): Promise<string> {
  const parts: Uint8Array[] = []
  for await (const part of decodeStream(feed(chunks), 'it')) parts.push(part)
  return Buffer.concat(parts)
    .toString()
    .replace(/^\ufeff/, '')
}

for (const [what, bytes] of Object.entries(SAVED)) {
  t.test(`${what} is read, whole or in pieces`, async (t) => {
    t.equal(decodeText(bytes, 'it'), TEXT)
    t.equal(await streamed([bytes]), TEXT)
    t.equal(await streamed([...bytes].map((byte) => Buffer.of(byte))), TEXT)
  })
}

t.test('all line ends become line feeds', async (t) => {
  t.equal(decodeText(Buffer.from('a\r\nb\rc\n\r\n'), 'it'), 'a\nb\nc\n\n')
})

t.test('each chunk is passed on before the next arrives', async (t) => {
  for (const encoding of ['utf8', 'utf16le'] as const) {
    let asked = 0
    const input = (async function* () {
      for (const text of ['one', 'two']) {
        asked++
        yield Buffer.from(text, encoding)
      }
    })()
    const output = decodeStream(input, 'it')
    t.equal(Buffer.from((await output.next()).value ?? []).toString(), 'one')
    t.equal(asked, 1)
  }
})

t.test('an empty input is an empty text', async (t) => {
  t.equal(decodeText(new Uint8Array(), 'it'), '')
  t.equal(await streamed([]), '')
})

t.test('a truncated gzip file is read as far as possible', async (t) => {
  const lines = Array.from({ length: 5_000 }, (_, index) => `${index ** 3}`).join('\n')
  const cut = gzipSync(lines).subarray(0, 9_000)
  t.ok(decodeText(cut, 'it').length > 5_000)
  t.ok(lines.startsWith(await streamed([cut])))
})

t.test('an unsupported format is named, with advice', async (t) => {
  const tar = Buffer.alloc(512)
  tar.write('ustar', 257)
  for (const [bytes, message] of [
    [Buffer.from('PK\x03\x04rest'), 'it is a ZIP archive: unpack it first'],
    [tar, 'it is a tar archive: unpack it first'],
    [gzipSync(tar), 'it is a tar archive: unpack it first'],
    [gzipSync(gzipSync(TEXT)), 'it is compressed by gzip twice: unpack it first'],
    [Buffer.from('SQLite format 3\0'), 'it is an SQLite database: give a text file'],
    [Buffer.from('fffe00007b000000', 'hex'), 'it is UTF-32: save it as UTF-8'],
    [Buffer.from(`1f8b0800${'0'.repeat(12)}ffffffff`, 'hex'), /^it is damaged: gzip reports /],
    [Buffer.from('007bd80a0041', 'hex'), 'it is not UTF-8: save it as UTF-8'],
  ] as const) {
    const error = { name: 'UsageError', message }
    await t.rejects(streamed([bytes]), error)
    t.throws(() => decodeText(bytes, 'it'), error)
  }
})

t.test('an input error is passed on, and an abandoned input is closed', async (t) => {
  const failing = (async function* () {
    yield gzipSync(TEXT).subarray(0, 5)
    throw new Error('the disk is gone')
  })()
  const read = async (input: AsyncIterable<Uint8Array>) => {
    for await (const _ of decodeStream(input, 'it')) return
  }
  await t.rejects(read(failing), { message: 'the disk is gone' })
  let isClosed = false
  const endless = (async function* () {
    try {
      for (;;) yield Buffer.from('text')
    } finally {
      isClosed = true
    }
  })()
  await read(endless)
  t.ok(isClosed)
})
