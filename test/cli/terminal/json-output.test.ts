/** Long lines of JSON on their way to a reader. */

import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setImmediate } from 'node:timers/promises'
import t from 'tap'
import { JsonOutput } from '../../../cli/terminal/json-output.ts'
import { eventToJson } from '../../../src/json-lines/event-lines.ts'
import { MemoryLimit } from '../../../src/json-lines/memory-limit.ts'

t.test('a long line is written as the reader takes it, and later lines wait', async (t) => {
  const stream = new PassThrough()
  const output = new JsonOutput(stream, () => {})
  const words = '\0\u009b€\u{1f600}'.repeat(100_000)
  const bytes = Buffer.alloc(1_000_000, 0xff)
  const content = [Buffer.from(words), bytes]

  output.writeLine(eventToJson({ type: 'whisper', peer: {}, content }, 7))
  const room = new MemoryLimit(1)
  output.writeLine({ words }, room)
  output.write('{}\n')
  await setImmediate()
  t.ok(stream.writableLength + stream.readableLength < 500_000)
  t.ok(room.isFull)

  const all = text(stream)
  await output.ready()
  stream.end()
  t.notMatch(await all, '\u009b')
  t.strictSame(
    (await all)
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line)),
    [
      { event: 'whisper', time: 7, content: [words, { base64: bytes.toString('base64') }] },
      { words },
      {},
    ],
  )
  t.equal(room.bytes, 0)
})
