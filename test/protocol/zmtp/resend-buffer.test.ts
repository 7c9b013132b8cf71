/** Written frames are kept until they are confirmed. */

import t from 'tap'
import { MORE } from '../../../protocol/zmtp/frame-reader.ts'
import { FrameWriter } from '../../../protocol/zmtp/frame-writer.ts'

/** Writes a message of two frames that contain its number. */
function send(writer: FrameWriter, number: number, size = 3): void {
  writer.copy(MORE, Uint8Array.of(number), 1)
  writer.frame(0, new Uint8Array(size).fill(number))
}

function give(writer: FrameWriter): void {
  while (writer.poll() !== undefined);
  writer.release(true)
}

function numbersOf(writer: FrameWriter): string[] {
  return [...writer.messagesToResend()].map(
    ([head, body]) => `${head?.[0]}: ${body?.length} of ${body?.at(-1)}`,
  )
}

t.test('a writer keeps messages of all sizes, but no commands (zmtp.md 8.5)', async (t) => {
  const writer = new FrameWriter(true)
  send(writer, 1)
  writer.command(Uint8Array.of(4, 80, 73, 78, 71), Uint8Array.of(0, 0))
  send(writer, 2, 300)
  give(writer)
  send(writer, 3, 70_000)
  send(writer, 4)
  give(writer)
  send(writer, 5)
  t.strictSame(numbersOf(writer), [
    '1: 3 of 1',
    '2: 300 of 2',
    '3: 70000 of 3',
    '4: 3 of 4',
    '5: 3 of 5',
  ])
})

t.test('confirmed messages are no longer kept (zmtp.md 8.6)', async (t) => {
  const writer = new FrameWriter()
  writer.startResendBuffer()
  const positions: number[] = []
  for (let number = 1; number <= 200; number++) {
    send(writer, number, number % 50 === 0 ? 5_000 : 100)
    positions.push(writer.position)
    if (number % 3 === 0) give(writer)
  }
  give(writer)
  const { resendBytes: keptBytes } = writer
  writer.confirm(positions[149] as number)
  t.equal(writer.resendBytes < keptBytes / 2, true)
  writer.confirm(positions[9] as number)
  t.strictSame(numbersOf(writer).length, 50, 'an earlier confirmation changes nothing')
  t.match(numbersOf(writer)[0], /^151/)
  writer.confirm(positions[199] as number)
  t.strictSame(numbersOf(writer), [])
  t.equal(writer.resendBytes, 0)
})

t.test('a writer whose messages are confirmed can be freed, also behind commands', async (t) => {
  const writer = new FrameWriter(true)
  send(writer, 1)
  give(writer)
  t.notOk(writer.idle)
  const { position } = writer
  writer.command(Uint8Array.of(4, 80, 73, 78, 71), Uint8Array.of(0, 0))
  give(writer)
  t.notOk(writer.idle, 'it may have to send the message again')
  writer.confirm(position)
  t.ok(writer.idle)
  send(writer, 2)
  give(writer)
  t.notOk(writer.idle)
})

t.test('a writer that keeps nothing ignores confirmations', async (t) => {
  const writer = new FrameWriter()
  send(writer, 1)
  give(writer)
  writer.confirm(100)
  t.strictSame([numbersOf(writer), writer.position, writer.resendBytes], [[], 0, 0])
})

t.test(
  'small messages that leave one by one share few chunks until they are confirmed',
  async (t) => {
    const writer = new FrameWriter(true)
    const chunks = new Set()
    for (let number = 0; number < 1_000; number++) {
      send(writer, number, 100)
      for (let part = writer.poll(); part; part = writer.poll()) chunks.add(part.buffer)
      writer.release(true)
    }
    t.ok(chunks.size < 16, `${chunks.size} chunks`)
  },
)

t.test('a writer that keeps messages can be freed after it wrote only a command', async (t) => {
  const writer = new FrameWriter(true)
  writer.command(Uint8Array.of(4, 80, 79, 78, 71), Uint8Array.of(0, 0))
  give(writer)
  t.ok(writer.idle)
})
