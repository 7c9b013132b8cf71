/** The list of problems of a node. */

import t from 'tap'
import { LOSS_MS, Problems } from '../../../src/base/problems.ts'

function create() {
  const time = { now: 0 }
  const problems = new Problems({}, () => time.now)
  const events = () =>
    problems.takeEvents().map(({ problem, isOver }) => `${problem.text}${isOver ? ' over' : ''}`)
  return { time, problems, events, texts: () => problems.list().map(({ text }) => text) }
}

t.test('a problem begins, changes and ends, and keeps its age meanwhile', async (t) => {
  const { time, problems, events } = create()
  problems.raise(t, 'probe', 'no answer', { subject: 'i2c' })
  t.same(events(), ['no answer'])
  time.now = 700
  problems.raise(t, 'probe', 'no answer', { subject: 'i2c' })
  t.same(events(), [])
  const end = problems.raise(t, 'probe', 'unplugged', { subject: 'i2c' })
  t.same(problems.list(), [
    {
      code: 'probe',
      subject: 'i2c',
      text: 'unplugged',
      severity: 'problem',
      ageMs: 700,
      count: null,
    },
  ])
  t.same(events(), ['unplugged'])
  end()
  t.same(events(), ['unplugged over'])
  problems.raise(t, 'probe', 'again', { subject: 'i2c' })
  end()
  t.same(events(), ['again'], 'an old function ends no new problem')
})

t.test('a problem that ends by itself in time is never seen', async (t) => {
  const { time, problems, events, texts } = create()
  problems.raise(t, 'a', 'brief', { afterMs: 1_000 })()
  problems.raise(t, 'b', 'lasting', { afterMs: 1_000, lastsMs: 3_000 })
  t.same([events(), texts(), problems.pollTimeout()], [[], [], 1_000])
  time.now = 1_000
  t.same([events(), problems.pollTimeout()], [['lasting'], 3_000])
  time.now = 3_000
  t.same(
    [texts(), events(), problems.pollTimeout()],
    [[], ['lasting over'], Number.POSITIVE_INFINITY],
  )
})

t.test('an owner clears only its own problems, and the worst come first', async (t) => {
  const { time, problems, texts } = create()
  const other = {}
  problems.raise(other, 'a', 'mild', { severity: 'warning' })
  problems.raise(other, 'b', 'old')
  time.now = 1
  problems.raise(t, 'b', 'new')
  t.same(texts(), ['old', 'new', 'mild'])
  problems.clear(other)
  t.same(texts(), ['new'])
})

t.test('a loss adds up, and lasts for a day after the last one', async (t) => {
  const { time, problems, texts } = create()
  const lose = (count: number) => problems.lose('gap', count, (sum) => `${sum} lost`, {})
  lose(100)
  time.now = 5_000
  lose(47)
  time.now = LOSS_MS
  t.has(problems.list(), [{ text: '147 lost', count: 147, ageMs: LOSS_MS - 5_000 }])
  time.now = LOSS_MS + 5_000
  t.same(texts(), [])
  lose(1)
  t.same(texts(), ['1 lost'])
})

t.test('a flood of one kind is counted, and hides no other kind', async (t) => {
  const { problems, texts } = create()
  for (let index = 0; index < 200; index++) problems.raise(t, 'a', 'flood', { subject: `${index}` })
  problems.raise(t, 'b', 'other')
  t.same([texts().length, texts().at(-1), problems.omittedCount], [129, 'other', 72])
})
