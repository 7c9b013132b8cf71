import t from 'tap'
import { EventStream } from '../../../../src/node/events/event-stream.ts'

t.test('an event that is caused by reading follows the one that was read', async (t) => {
  const backlog = { handleTaken: () => stream.push({ type: 'exit' }) }
  const stream = new EventStream({ eventsMax: 10, eventBytesMax: 100_000 }, backlog, () => {})
  stream.push({ type: 'enter' })
  const first = await stream.next()
  const second = await stream.next()
  t.strictSame([first.value.type, second.value.type], ['enter', 'exit'])
})
