/** Text files as people and programs save them. */

import t from 'tap'
import { decodeText } from '../../../src/base/text-encoding.ts'
import { decodeStream } from '../../../src/json-lines/text-decoding.ts'

const TEXT = '{"text":"Küche 🎵"}\n{"n":2}\n'
const SAVED: Readonly<Record<string, Uint8Array>> = {
  'UTF-8': Buffer.from(TEXT),
  'UTF-8 with a byte-order mark': Buffer.from(`\ufeff${TEXT}`),
  'UTF-16 as PowerShell writes it': Buffer.from(`\ufeff${TEXT}`, 'utf16le'),
  'UTF-16 with the high byte first': Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16(),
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

t.test('each chunk is passed on before the next arrives', async (t) => {
  for (const encoding of ['utf8', 'utf16le'] as const) {
    let asked = 0
    const input = (async function* () {
      for (const text of [encoding === 'utf8' ? 'one' : '\ufeffone', 'two']) {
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

t.test('text that is not valid gets one message', async (t) => {
  const error = { name: 'UsageError', message: 'it is not UTF-8: save it as UTF-8' }
  const loneSurrogate = Buffer.from('feffd80a0041', 'hex')
  for (const bytes of [
    Buffer.from(TEXT, 'latin1'),
    Buffer.from('{}', 'utf16le'),
    Buffer.from('fffe00007b000000', 'hex'),
    loneSurrogate,
  ]) {
    t.throws(() => decodeText(bytes, 'it'), error)
  }
  await t.rejects(streamed([loneSurrogate]), error)
})

t.test('an input error is passed on, and an abandoned input is closed', async (t) => {
  const failing = (async function* () {
    yield Buffer.from('{')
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
