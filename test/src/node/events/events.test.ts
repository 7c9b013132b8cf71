import t from 'tap'
import { EventStream } from '../../../../src/node/events/event-stream.ts'
import { type LyreEvent, type OverrunEvent, text } from '../../../../src/node/events/events.ts'

const PEER = {
  uuid: 'a'.repeat(32),
  name: 'alice',
  endpoint: 'tcp://127.0.0.1:9',
  headers: {},
  groups: [],
  state: 'entered',
} as const
const MIB = 2 ** 20
const LIMITS = { eventsMax: 3, eventBytesMax: MIB }

function whisper(size: number): LyreEvent {
  return { type: 'whisper', peer: PEER, content: [new Uint8Array(size)] }
}

function join(group: string): LyreEvent {
  return { type: 'join', peer: PEER, group }
}

function plain(event: LyreEvent | OverrunEvent): string {
  if (event.type === 'overrun') return `overrun ${event.count}`
  if ('group' in event) return `${event.type} ${event.group}`
  return event.type
}

/** Reads this number of events. */
async function read(stream: EventStream, count: number): Promise<string[]> {
  const events: string[] = []
  for (let index = 0; index < count; index++) {
    const { done, value } = await stream.next()
    events.push(done ? 'done' : plain(value))
  }
  return events
}

t.test('events come in order, read before or after they happen', async (t) => {
  const stream = new EventStream(LIMITS, undefined, () => {})
  stream.push(join('A'))
  stream.push(join('B'))
  const reading = read(stream, 4)
  await Promise.resolve()
  stream.push(join('C'))
  stream.push(join('D'))
  t.strictSame(await reading, ['join A', 'join B', 'join C', 'join D'])
})

t.test('several next() calls may wait, and each gets its own event', async (t) => {
  const stream = new EventStream(LIMITS, undefined, () => {})
  const waiting = [stream.next(), stream.next(), stream.next()]
  for (const group of ['A', 'B']) stream.push(join(group))
  stream.end()
  const results = await Promise.all(waiting)
  t.strictSame(
    results.map(({ done, value }) => (done ? 'done' : plain(value))),
    ['join A', 'join B', 'done'],
  )
})

t.test('dropped events are counted by an overrun in their place', async (t) => {
  const stream = new EventStream(LIMITS, undefined, () => {})
  for (const group of ['A', 'B', 'C', 'D', 'E']) stream.push(join(group))
  t.strictSame(await read(stream, 2), ['join A', 'join B'])
  stream.push(join('F')) // There would be room, but this event would come before the gap.
  t.strictSame(await read(stream, 2), ['join C', 'overrun 3'])
  stream.push(join('G'))
  t.strictSame(await read(stream, 1), ['join G'])
})

t.test('the bytes of content count, but one message always fits', async (t) => {
  const stream = new EventStream(LIMITS, undefined, () => {})
  stream.push(whisper(0.6 * MIB))
  stream.push(whisper(0.5 * MIB))
  stream.push(whisper(1))
  t.strictSame(await read(stream, 2), ['whisper', 'overrun 2'])
  stream.push(whisper(10 * MIB))
  t.strictSame(await read(stream, 1), ['whisper'])
  stream.push(whisper(0.4 * MIB))
  stream.push(whisper(0.4 * MIB))
  t.strictSame(await read(stream, 2), ['whisper', 'whisper'], 'what was read no longer counts')
})

t.test('the memory of live values counts', async (t) => {
  const stream = new EventStream(LIMITS, undefined, () => {})
  const text = 'x'.repeat(0.1 * MIB)
  const previous = { texts: [text, null], bytes: new Uint8Array(0.1 * MIB) }
  for (const value of [1, 2, 3, 4]) {
    stream.push({ type: 'value', peer: PEER, key: 'a', value, previous })
  }
  t.strictSame(await read(stream, 4), ['value', 'value', 'value', 'overrun 1'])
})

t.test('memory shared by several events is counted once', async (t) => {
  const stream = new EventStream({ eventsMax: 1_000, eventBytesMax: MIB }, undefined, () => {})
  const octets = new ArrayBuffer(0.6 * MIB)
  const part = (offset: number): LyreEvent => {
    const content = [new Uint8Array(octets, offset, 1), new Uint8Array(octets, offset + 1, 1)]
    return { type: 'whisper', peer: PEER, content }
  }
  for (const offset of [1, 3, 5]) stream.push(part(offset))
  t.strictSame(await read(stream, 2), ['whisper', 'whisper'])
  stream.push(whisper(0.5 * MIB))
  t.strictSame(await read(stream, 2), ['whisper', 'overrun 1'], 'the third part still held it')
  stream.push(whisper(0.5 * MIB))
  stream.push(whisper(0.4 * MIB))
  t.strictSame(await read(stream, 2), ['whisper', 'whisper'])
})

t.test('transferred memory is not counted after it was read', async (t) => {
  const stream = new EventStream(LIMITS, undefined, () => {})
  for (let round = 0; round < 5; round++) {
    const octets = new ArrayBuffer(0.6 * MIB)
    stream.push({ type: 'whisper', peer: PEER, content: [new Uint8Array(octets, 8, 8)] })
    stream.push(join('A'))
    structuredClone(octets, { transfer: [octets] })
    t.strictSame(await read(stream, 2), ['whisper', 'join A'])
  }
})

t.test('an event that a reader waits for is never dropped', async (t) => {
  const stream = new EventStream({ eventsMax: 1, eventBytesMax: 1 }, undefined, () => {})
  for (let index = 0; index < 10; index++) {
    const reading = read(stream, 1)
    stream.push(whisper(1_000))
    t.strictSame(await reading, ['whisper'])
  }
})

t.test('queued events and the overrun can be read after the end', async (t) => {
  let endCount = 0
  const stream = new EventStream(LIMITS, undefined, () => endCount++)
  for (const group of ['A', 'B', 'C', 'D']) stream.push(join(group))
  stream.end()
  stream.end()
  t.equal(endCount, 1)
  t.strictSame(await read(stream, 6), ['join A', 'join B', 'join C', 'overrun 1', 'done', 'done'])
})

t.test('leaving the loop ends its stream', async (t) => {
  let endCount = 0
  const stream = new EventStream(LIMITS, undefined, () => endCount++)
  stream.push(join('A'))
  stream.push(join('B'))
  for await (const event of stream) {
    t.equal(plain(event), 'join A')
    break
  }
  t.equal(endCount, 1)
  t.strictSame(await read(stream, 1), ['done'])
  const waiting = new EventStream(LIMITS, undefined, () => {})
  const next = waiting.next()
  await waiting.return()
  t.equal((await next).done, true, 'who waits is released')
})

t.test('a long queue is read completely', async (t) => {
  const stream = new EventStream(
    { eventsMax: 10_000, eventBytesMax: 10 * MIB },
    undefined,
    () => {},
  )
  const groups = Array.from({ length: 5_000 }, (_, index) => `join ${index}`)
  for (let index = 0; index < 5_000; index++) stream.push(join(String(index)))
  t.strictSame(await read(stream, 5_000), groups)
})

t.test('text() decodes one frame or all frames as UTF-8', async (t) => {
  const bytes = (content: string) => new TextEncoder().encode(content)
  t.equal(text(bytes('ö☂')), 'ö☂')
  t.equal(text([bytes('one'), bytes(''), bytes('three')]), 'one\n\nthree')
  t.equal(text([]), '')
  t.equal(text(Uint8Array.of(0x61, 0xff)), 'a\ufffd')
  t.equal(text(bytes('\ufeffx')), '\ufeffx', 'a byte order mark is text')
})
