import t from 'tap'
import { SerialQueue } from '../../../src/base/serial-queue.ts'

t.test('a job begins when the one before has ended, also if that one fails', async (t) => {
  const turns = new SerialQueue()
  const story = []
  const first = turns.take(async () => {
    await new Promise(setImmediate)
    story.push('first')
    throw new Error('broken')
  })
  const second = turns.take(async () => story.push('second'))
  t.equal(turns.isIdle, false)
  await t.rejects(first, /broken/)
  await second
  t.same([story, turns.isIdle], [['first', 'second'], true])
})
